// The rules for online snapshots, which lvmd backs up to a restic repository and restores from
// there. Each check returns nullopt if it passes. Rules: R-ONLINE-1 to R-ONLINE-5, R-ONLINE-13 to
// R-ONLINE-16.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "lib/api/logical_volume.hpp"
#include "lib/api/snapshot_class.hpp"
#include "reconciler/volumes/observed.hpp"

namespace lvmd::reconciler {

// Determines when a restored volume gets its status.volumeID [R-ONLINE-4].
enum class RestoreGate : std::uint8_t {
  kPhase,     // immediately; status.snapshot.phase says whether the volume may be used
  kVolumeId,  // after the restore has succeeded
};

// The values of --online-snapshots and --restore-gate.
struct OnlineRules {
  bool enabled = false;
  RestoreGate gate = RestoreGate::kPhase;
};

// Returns true if the VolumeSnapshotClass exists and requests backups [R-ONLINE-1, R-ONLINE-5].
[[nodiscard]] bool is_online(const std::optional<SnapshotClass>& snapshot_class);

// Returns true if a new volume is restored from the backup of `source`, and false if it becomes an
// LVM snapshot. The class matters only if the source has no status.snapshot [R-ONLINE-2].
[[nodiscard]] bool should_restore(const Source& source,
                                  const std::optional<SnapshotClass>& snapshot_class);

// Checks that a volume of size `wanted` can be created for a restore from `source`. Unavailable
// means that the source has no volume yet [R-ONLINE-3].
[[nodiscard]] std::optional<Error> check_restore_source(const LogicalVolume& desired,
                                                        const Source& source, Quantity wanted);

// Checks that the backup of `source` is complete, so that the restore can start.
[[nodiscard]] std::optional<Error> check_backup_complete(const LogicalVolume& desired,
                                                         const Source& source);

// Fails with FailedPrecondition if the source's status.snapshot is unusable [R-ONLINE-13].
[[nodiscard]] std::optional<Error> check_source_snapshot(const LogicalVolume& desired,
                                                         const Source& source);

// Fails with FailedPrecondition if the object has an unfinished restore that this reconciler cannot
// finish. The volume must then stay unchanged [R-ONLINE-13, R-ONLINE-14].
[[nodiscard]] std::optional<Error> check_restore(const LogicalVolume& desired,
                                                 const OnlineRules& online);

// Refuses the removal of an object if this reconciler cannot delete its backup or stop its restore.
[[nodiscard]] std::optional<Error> check_removal(const LogicalVolume& desired,
                                                 const OnlineRules& online);

// Fails with Unavailable if one of `dependents`, the objects that have `desired` as their source,
// may still need its backup [R-ONLINE-15].
[[nodiscard]] std::optional<Error> check_dependents(const LogicalVolume& desired,
                                                    const std::vector<LogicalVolume>& dependents);

// Checks that a successful backup is valid, so that the local volume can be removed [R-ONLINE-13].
[[nodiscard]] std::optional<Error> check_backup_valid(const LogicalVolume& desired);

// Returns the repository for new backups of the volume's PVC, or `base` if there is no PVC. `base`
// is the URL or directory of the backup location [R-ONLINE-9].
[[nodiscard]] std::string repository_for(const std::string& base, const PersistentVolume& volume);

// Returns true if `location` is `base` or below it, or if `base` is empty. The reconciler sends the
// credentials of a backup location only to such repositories.
[[nodiscard]] bool is_within(const std::string& base, const std::string& location);

}  // namespace lvmd::reconciler
