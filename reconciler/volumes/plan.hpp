// Plans the next step that creates, expands or removes the volume of a LogicalVolume object.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "lib/api/logical_volume.hpp"
#include "lib/base/error.hpp"
#include "reconciler/volumes/observed.hpp"
#include "reconciler/volumes/step.hpp"

namespace lvmd::reconciler {

enum class CreationMode : std::uint8_t {
  kPlain,      // an empty volume, or a snapshot of the source's volume
  kBackup,     // a snapshot that exists only until it is backed up
  kRestore,    // an empty volume that is then filled from a backup
  kUndecided,  // the snapshot controller needs more information first
};

// The limits that a backup or restore of the object puts on the changes to its volume.
struct SnapshotConstraint {
  // --online-snapshots is set, so plan_snapshot() runs after plan_volume().
  bool is_enabled = false;
  // An error that prevents any change or removal of the volume. The status reports it.
  std::optional<Error> refusal{};
  // The status still reports an earlier `refusal`, although it no longer applies [R-ONLINE-14].
  bool is_refusal_outdated = false;
  // A backup or restore must end, or a backup must be deleted, before the volume is removed.
  bool blocks_removal = false;
  // A backup or restore is using the volume, so the volume must not be expanded.
  bool blocks_expansion = false;
  // The volume exists, but volumeID stays empty until its restore has succeeded [R-ONLINE-4].
  bool withholds_volume_id = false;
  CreationMode creation = CreationMode::kPlain;
  // For kRestore, the backup id to store in the object before the volume is created [R-ONLINE-2].
  std::string restore_from{};
};

// Returns the next step for an object of this node [R-NODE-1], by sections 2 to 5 of
// docs/internals/reconciler.md. The function is pure. The caller executes each step and plans
// again, until the step is Nothing, or Yield if online snapshots are enabled.
[[nodiscard]] VolumeStep plan_volume(const LogicalVolume& desired, const VolumeObserved& observed,
                                     const SnapshotConstraint& constraint = {});

}  // namespace lvmd::reconciler
