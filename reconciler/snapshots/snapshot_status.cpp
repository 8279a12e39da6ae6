#include "reconciler/snapshots/snapshot_status.hpp"

#include <fmt/ranges.h>

#include <chrono>
#include <ranges>
#include <string>
#include <string_view>
#include <utility>

#include "lib/api/condition.hpp"
#include "lib/api/names.hpp"
#include "lib/api/reason.hpp"
#include "lib/api/text_limit.hpp"
#include "lib/base/reason.hpp"
#include "reconciler/volumes/failure.hpp"
#include "reconciler/volumes/object_progress.hpp"

namespace lvmd::reconciler {

VolumeStatus merge(const LogicalVolume& object, const SnapshotUpdate& update) {
  VolumeStatus status = update.volume ? merge(object, *update.volume) : object.status;
  if (update.snapshot) status.snapshot = update.snapshot;
  status.observed_generation = object.generation;
  if (!update.condition.type.empty()) set_condition(status.conditions, update.condition);
  return status;
}

VolumeStatus merge(const LogicalVolume& object, const VolumeStatus& volume) {
  VolumeStatus status = volume;
  status.snapshot = object.status.snapshot;
  status.csi = object.status.csi;
  status.conditions = object.status.conditions;
  for (const Condition& condition : volume.conditions)
    if (is_owned_condition(condition.type)) set_condition(status.conditions, condition);
  return status;
}

namespace {

SnapshotStatus pending(const LogicalVolume& desired, Operation operation) {
  return {.operation = operation,
          .phase = SnapshotPhase::kPending,
          .version = std::string{kBackupFormatVersion},
          .attempts = 1,
          .retry_requested_at = retry_request(desired)};
}

SnapshotStatus pending_for_same_backup(const LogicalVolume& desired, Operation operation) {
  const SnapshotStatus& before = *desired.status.snapshot;
  SnapshotStatus snapshot = pending(desired, operation);
  snapshot.repository = before.repository;
  snapshot.storage = before.storage;
  snapshot.snapshot_id = before.snapshot_id;
  snapshot.backup_id = before.backup_id;
  return snapshot;
}

// The condition type, reasons and error code of an operation.
struct OperationWords {
  std::string_view condition_type;
  std::string_view running;
  std::string_view succeeded;
  std::string_view failed_code;
};

OperationWords words_of(Operation operation) {
  switch (operation) {
    case Operation::kBackup:
      return {kBackupReadyType, reconciler_reason::kBackupRunning,
              reconciler_reason::kBackupSucceeded, "SnapshotExecutionFailed"};
    case Operation::kRestore:
      return {kRestoreReadyType, reconciler_reason::kRestoreRunning,
              reconciler_reason::kRestoreSucceeded, "RestoreExecutionFailed"};
    case Operation::kDelete:
      return {kSnapshotDeletedType, reconciler_reason::kDeleteRunning,
              reconciler_reason::kDeleteSucceeded, "DeleteExecutionFailed"};
  }
  return {};
}

Condition condition_of(const SnapshotStatus& snapshot) {
  const OperationWords words = words_of(snapshot.operation);
  switch (snapshot.phase) {
    case SnapshotPhase::kPending:
      return make_condition(words.condition_type, kUnknown, reconciler_reason::kPending);
    case SnapshotPhase::kRunning:
      return make_condition(words.condition_type, kUnknown, words.running);
    case SnapshotPhase::kSucceeded:
      return make_condition(words.condition_type, kTrue, words.succeeded);
    case SnapshotPhase::kFailed:
      break;
  }
  if (!snapshot.error) return make_condition(words.condition_type, kFalse, words.failed_code);
  const TransferError& error = *snapshot.error;
  return make_condition(words.condition_type, kFalse,
                        error.reason.empty() ? error.code : error.reason, error.message);
}

// The error of a failed transfer, with defaults for what lvmd did not report.
TransferError error_of(Operation operation, const Transfer& transfer) {
  TransferError error = transfer.error.value_or(TransferError{});
  if (error.code.empty()) error.code = words_of(operation).failed_code;
  if (error.message.empty())
    error.message = transfer.phase == TransferPhase::kCancelled
                        ? "the transfer was cancelled"
                        : "lvmd did not report a reason for the failure";
  error.message = truncate_text(error.message);
  return error;
}

// Lists the newest backups whose IDs are UUIDs. The others were made on a host without Kubernetes,
// and never have an object.
std::string listing_of(const std::vector<std::string>& ids) {
  std::vector<std::string> newest;
  for (const std::string& id : std::views::reverse(ids))
    if (is_uuid(id) && newest.size() < kMaxListedBackups) newest.push_back(short_backup_id(id));
  return fmt::format("{}", fmt::join(newest, ","));
}

SnapshotStatus ended(SnapshotStatus snapshot, const Transfer& transfer) {
  if (transfer.completion_time) {
    snapshot.completion_time = to_timestamp(*transfer.completion_time);
    if (transfer.start_time)
      snapshot.duration = format_duration(std::chrono::duration_cast<std::chrono::seconds>(
          *transfer.completion_time - *transfer.start_time));
  }
  if (transfer.phase == TransferPhase::kSucceeded) {
    snapshot.phase = SnapshotPhase::kSucceeded;
    snapshot.message = truncate_text(transfer.index_error);
    snapshot.listing = listing_of(transfer.backup_ids);
    if (!transfer.snapshot_id.empty()) snapshot.snapshot_id = transfer.snapshot_id;
    return snapshot;
  }
  snapshot.phase = SnapshotPhase::kFailed;
  snapshot.error = error_of(snapshot.operation, transfer);
  snapshot.message = snapshot.error->message;
  return snapshot;
}

std::string_view blocked_condition(const LogicalVolume& desired) {
  if (desired.removal_wanted) return kSnapshotDeletedType;
  const auto& snapshot = desired.status.snapshot;
  if (snapshot && snapshot->operation == Operation::kBackup &&
      snapshot->phase == SnapshotPhase::kSucceeded)
    return kSnapshotCleanedType;
  if (snapshot) return words_of(snapshot->operation).condition_type;
  return desired.restore_from.empty() ? kBackupReadyType : kRestoreReadyType;
}

}  // namespace

SnapshotStatus pending_backup(const LogicalVolume& desired, const LocationName& storage) {
  SnapshotStatus snapshot = pending(desired, Operation::kBackup);
  snapshot.storage = storage;
  snapshot.backup_id = desired.volume_id();
  return snapshot;
}

SnapshotStatus pending_restore(const LogicalVolume& desired) {
  SnapshotStatus snapshot = pending(desired, Operation::kRestore);
  const auto& requested = desired.spec.restore_from;
  if (requested && requested->backup.empty()) {
    snapshot.repository = requested->repository;
    snapshot.storage = requested->storage;
    snapshot.snapshot_id = requested->snapshot_id;
  } else {
    snapshot.backup_id = truncate_text(desired.restore_from, kStatusFieldBytes);
  }
  return snapshot;
}

SnapshotStatus pending_deletion(const LogicalVolume& desired) {
  return pending_for_same_backup(desired, Operation::kDelete);
}

SnapshotStatus pending_retry(const LogicalVolume& desired, bool requested) {
  const SnapshotStatus& before = *desired.status.snapshot;
  SnapshotStatus snapshot = pending_for_same_backup(desired, before.operation);
  snapshot.attempts = requested ? 1 : before.attempts + 1;
  return snapshot;
}

SnapshotStatus advance(const SnapshotStatus& before, const Transfer& transfer) {
  SnapshotStatus after = before;
  const bool failed = has_ended(transfer) && transfer.phase != TransferPhase::kSucceeded;
  if (transfer.start_time) after.start_time = to_timestamp(*transfer.start_time);
  if (transfer.progress != TransferProgress{}) after.progress = transfer.progress;
  // The status passes through Running even if the transfer succeeded immediately.
  if (before.phase == SnapshotPhase::kRunning || failed) {
    if (has_ended(transfer)) return ended(std::move(after), transfer);
  }
  after.phase = SnapshotPhase::kRunning;
  after.message = transfer.step;
  after.error.reset();
  return after;
}

std::optional<Transfer> refused_transfer(Operation operation, const Error& error) {
  const bool is_waiting = is_transient(error.code) || error.code == Code::kResourceExhausted ||
                          error.code == Code::kUnimplemented;
  if (is_waiting) return std::nullopt;
  std::string message = describe(error);
  if (operation == Operation::kBackup && error.reason == reason::kVolumeNotFound)
    message +=
        ". lvmd removes the snapshot of a thick volume after an overflow, a failed backup or ten "
        "minutes without a backup: create a new snapshot";
  return Transfer{.phase = TransferPhase::kFailed,
                  .error = TransferError{.code = std::string{words_of(operation).failed_code},
                                         .reason = camel_case(reason_of(error)),
                                         .message = std::move(message),
                                         .transient = error.code == Code::kInternal}};
}

SnapshotUpdate snapshot_update(const LogicalVolume& desired, SnapshotStatus snapshot) {
  SnapshotUpdate update{.condition = condition_of(snapshot)};
  const VolumeStatus& status = desired.status;
  const bool is_restored =
      snapshot.operation == Operation::kRestore && snapshot.phase == SnapshotPhase::kSucceeded;
  if (is_restored && status.volume_id.empty() && status.current_size) {
    const Quantity wanted = parse_wanted_size(desired.spec.size).value_or(*status.current_size);
    update.volume = provisioned_status(desired, *status.current_size, wanted);
  }
  update.snapshot = std::move(snapshot);
  return update;
}

SnapshotUpdate volume_removed_update() {
  return {.condition =
              make_condition(kSnapshotCleanedType, kTrue, reconciler_reason::kVolumeRemoved)};
}

SnapshotUpdate blocked_update(const LogicalVolume& desired, const Error& error) {
  const std::string_view type = blocked_condition(desired);
  // csi-provisioner creates the PersistentVolume only after the volume, so each restore waits.
  const bool is_normal = type == kRestoreReadyType && error.code == Code::kUnavailable &&
                         error.reason == reconciler_reason::kNoPersistentVolume;
  SnapshotUpdate update{.condition = make_condition(type, is_normal ? kUnknown : kFalse,
                                                    camel_case(reason_of(error)), describe(error))};
  const auto& snapshot = desired.status.snapshot;
  if (snapshot && is_written_by_lvmd(*snapshot) && snapshot->phase != SnapshotPhase::kSucceeded) {
    update.snapshot = snapshot;
    update.snapshot->message = truncate_text(describe(error));
  }
  return update;
}

}  // namespace lvmd::reconciler
