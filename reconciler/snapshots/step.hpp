// The steps of a transfer: the backup or restore of a LogicalVolume, or the deletion of its backup.
#pragma once

#include <cstdint>
#include <string>
#include <type_traits>
#include <variant>

#include "lib/api/transfer.hpp"
#include "lib/base/error.hpp"
#include "reconciler/snapshots/snapshot_status.hpp"
#include "reconciler/volumes/step.hpp"

namespace lvmd::reconciler {

// Reads the snapshot class of the object, or of its source [R-ONLINE-1].
struct FindSnapshotClass {
  static constexpr StepTraits kTraits = transfer_step("find snapshot class").read_only();
  bool of_source = false;
  friend bool operator==(const FindSnapshotClass&, const FindSnapshotClass&) = default;
};

struct FindPersistentVolume {
  static constexpr StepTraits kTraits = transfer_step("find persistent volume").read_only();
  std::string name;
  friend bool operator==(const FindPersistentVolume&, const FindPersistentVolume&) = default;
};

// Reads the backup location, to check that it can be used.
struct FindBackupLocation {
  static constexpr StepTraits kTraits = transfer_step("find backup location").read_only();
  LocationName storage;
  friend bool operator==(const FindBackupLocation&, const FindBackupLocation&) = default;
};

// Looks for the backup of an imported object in the repository of status.snapshot [R-IMPORT-5].
struct FindBackup : NoArguments {
  static constexpr StepTraits kTraits = transfer_step("find backup");
};

// Reads the objects of all nodes that have this object as their source [R-ONLINE-15].
struct FindDependents : NoArguments {
  static constexpr StepTraits kTraits = transfer_step("find copies").read_only();
};

// Reports an unmet precondition of the transfer, which is then retried. The volume is not affected.
struct UnmetTransferPrecondition {
  static constexpr StepTraits kTraits = transfer_step("check transfer").read_only();
  Error error;
  friend bool operator==(const UnmetTransferPrecondition&,
                         const UnmetTransferPrecondition&) = default;
};

// The next three steps read their arguments from status.snapshot.
struct StartBackup : NoArguments {
  static constexpr StepTraits kTraits = transfer_step("start backup");
};

struct StartRestore : NoArguments {
  static constexpr StepTraits kTraits = transfer_step("start restore");
};

struct DeleteBackup : NoArguments {
  static constexpr StepTraits kTraits = transfer_step("delete backup");
};

// Reads the transfer's progress from lvmd.
struct FollowTransfer {
  static constexpr StepTraits kTraits = transfer_step("follow transfer").read_only().periodic();
  Operation operation = Operation::kBackup;
  friend bool operator==(const FollowTransfer&, const FollowTransfer&) = default;
};

struct CancelTransfer {
  static constexpr StepTraits kTraits = transfer_step("cancel transfer");
  Operation operation = Operation::kBackup;
  friend bool operator==(const CancelTransfer&, const CancelTransfer&) = default;
};

// Waits until the state of the running transfer changes.
struct AwaitTransfer {
  static constexpr StepTraits kTraits = store_step("await transfer").read_only();
  Operation operation = Operation::kBackup;
  friend bool operator==(const AwaitTransfer&, const AwaitTransfer&) = default;
};

// Waits until the next attempt is due.
struct AwaitRetry {
  static constexpr StepTraits kTraits = store_step("await retry").read_only();
  std::uint32_t attempts = 0;
  friend bool operator==(const AwaitRetry&, const AwaitRetry&) = default;
};

// Removes the local volume of a backed-up snapshot, and keeps the object [R-ONLINE-5].
struct RemoveSnapshotVolume : NoArguments {
  static constexpr StepTraits kTraits = transfer_step("remove snapshot volume");
};

// Writes status.snapshot and its condition.
struct WriteSnapshotStatus {
  static constexpr StepTraits kTraits = store_step("write status");
  SnapshotUpdate report;
  friend bool operator==(const WriteSnapshotStatus&, const WriteSnapshotStatus&) = default;
};

using SnapshotStep =
    std::variant<FindSnapshotClass, FindPersistentVolume, FindBackupLocation, FindBackup,
                 FindDependents, UnmetTransferPrecondition, StartBackup, StartRestore, DeleteBackup,
                 FollowTransfer, CancelTransfer, AwaitTransfer, AwaitRetry, RemoveSnapshotVolume,
                 WriteSnapshotStatus>;

using Step = std::variant<VolumeStep, SnapshotStep>;

// Returns the step as `Kind`, or null if it has another type.
template <typename Kind>
[[nodiscard]] const Kind* get_kind(const Step& step) {
  const auto get = []<typename Other>(const Other& other) -> const Kind* {
    if constexpr (std::is_same_v<Kind, Other>)
      return &other;
    else
      return nullptr;
  };
  return std::visit([&](const auto& own) { return std::visit(get, own); }, step);
}

[[nodiscard]] inline const StepTraits& traits_of(const Step& step) {
  return std::visit([](const auto& own) -> const StepTraits& { return traits_of(own); }, step);
}

}  // namespace lvmd::reconciler
