// Plans the next step of a transfer: the backup or restore of a LogicalVolume, or the deletion of
// its backup. The functions are pure. Rules: R-ONLINE-2 to R-ONLINE-10, R-ONLINE-13 to R-ONLINE-16.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "lib/api/logical_volume.hpp"
#include "lib/api/snapshot_class.hpp"
#include "lib/api/transfer.hpp"
#include "reconciler/snapshots/online_snapshot.hpp"
#include "reconciler/snapshots/step.hpp"
#include "reconciler/volumes/observed.hpp"
#include "reconciler/volumes/plan.hpp"

namespace lvmd::reconciler {

// The result of a successful lookup. `found` is empty if the object does not exist.
template <typename T>
struct LookedUp {
  std::optional<T> found{};
};

// The results of the steps so far. plan_snapshot() requests each value when it needs it.
struct SnapshotObserved {
  // The other fields are used only while online snapshots are enabled.
  OnlineRules online{};
  // The snapshot classes of the source and of the object itself, after FindSnapshotClass.
  std::optional<LookedUp<SnapshotClass>> source_class{};
  std::optional<LookedUp<SnapshotClass>> own_class{};
  std::optional<LookedUp<PersistentVolume>> persistent_volume{};
  // The base URL or path of the backup location, after FindBackupLocation.
  std::optional<std::string> location_base{};
  // The state that lvmd last reported.
  std::optional<Transfer> transfer{};
  // lvmd returned NOT_FOUND for the transfer.
  bool transfer_unknown = false;
  // Enough time has passed to write the progress to the status again [R-ONLINE-7].
  bool progress_due = false;
  // The backoff before the next attempt has expired [R-ONLINE-6].
  bool retry_due = false;
  // The local volume of a backed-up snapshot was removed.
  bool volume_removed = false;
  // The objects that have this object as their source, after FindDependents.
  std::optional<std::vector<LogicalVolume>> dependents{};
  // After FindBackup.
  std::optional<LookedUp<StoredBackup>> backup{};
};

// Returns the limits that plan_volume() must respect.
[[nodiscard]] SnapshotConstraint constrain_volume(const LogicalVolume& desired,
                                                  const SnapshotObserved& observed,
                                                  const VolumeObserved& volume);

// Returns the next step after plan_volume() has returned Yield. A backup or restore is retried up
// to ten times after transient failures. A deletion is retried without limit [R-ONLINE-6].
[[nodiscard]] Step plan_snapshot(const LogicalVolume& desired, const SnapshotObserved& observed,
                                 const VolumeObserved& volume);

}  // namespace lvmd::reconciler
