// Computes status.snapshot and the related conditions, which describe a transfer (a backup, a
// restore, or the deletion of a backup). The functions do no I/O. Rules: R-ONLINE-4, R-ONLINE-6,
// R-ONLINE-7.
//
//   (none) → Pending → Running → Succeeded
//               │         └────→ Failed ─→ Pending, by a retry
//               └──────────────→ Failed
#pragma once

#include <optional>

#include "lib/api/logical_volume.hpp"

namespace lvmd::reconciler {

// A status update from the snapshot controller.
struct SnapshotUpdate {
  // If empty, status.snapshot stays unchanged.
  std::optional<SnapshotStatus> snapshot{};
  // A condition without a type is not written.
  Condition condition{};
  // Set if the update also changes the fields that describe the volume [R-ONLINE-3, R-ONLINE-4].
  std::optional<VolumeStatus> volume{};

  friend bool operator==(const SnapshotUpdate&, const SnapshotUpdate&) = default;
};

// Returns the object's status with `update` applied.
[[nodiscard]] VolumeStatus merge(const LogicalVolume& object, const SnapshotUpdate& update);

// Returns the object's status with the volume fields of `volume`. status.snapshot stays unchanged.
[[nodiscard]] VolumeStatus merge(const LogicalVolume& object, const VolumeStatus& volume);

// These functions return status.snapshot for a transfer that has not started yet.
[[nodiscard]] SnapshotStatus pending_backup(const LogicalVolume& desired,
                                            const LocationName& storage);
[[nodiscard]] SnapshotStatus pending_restore(const LogicalVolume& desired);
// For the deletion of the backup. Keeps the repository and the backup location.
[[nodiscard]] SnapshotStatus pending_deletion(const LogicalVolume& desired);
// For a retry. `requested` means that the user asked for it with an annotation. The attempt count
// then restarts at 1.
[[nodiscard]] SnapshotStatus pending_retry(const LogicalVolume& desired, bool requested);

// Applies the state that lvmd reported: either one phase transition, or newer progress.
[[nodiscard]] SnapshotStatus advance(const SnapshotStatus& before, const Transfer& transfer);

// Converts the error of a Start RPC into a failed transfer. Returns nullopt if the RPC should be
// retried because lvmd is unavailable, too old, or at its limit of concurrent transfers.
[[nodiscard]] std::optional<Transfer> refused_transfer(Operation operation, const Error& error);

// Returns the update for `snapshot` and its condition. After a successful restore, the update also
// sets volumeID if that is still empty.
[[nodiscard]] SnapshotUpdate snapshot_update(const LogicalVolume& desired, SnapshotStatus snapshot);

// Returns the update for the removal of a backed-up snapshot's local volume [R-ONLINE-5].
[[nodiscard]] SnapshotUpdate volume_removed_update();

// Returns the update for an unmet precondition of the transfer. It sets a condition and never
// status.code, because clients give up when they see a code.
[[nodiscard]] SnapshotUpdate blocked_update(const LogicalVolume& desired, const Error& error);

}  // namespace lvmd::reconciler
