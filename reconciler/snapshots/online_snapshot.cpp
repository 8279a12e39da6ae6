#include "reconciler/snapshots/online_snapshot.hpp"

#include <fmt/format.h>

#include <string_view>

#include "lib/api/backup_location.hpp"
#include "lib/api/reason.hpp"
#include "lib/base/reason.hpp"

namespace lvmd::reconciler {
namespace {

std::string_view field_of_source(const LogicalVolume& desired) {
  return desired.spec.source.empty() ? "spec.restoreFrom.backup" : "spec.source";
}

// A source that was recreated under the same name has different data.
std::optional<Error> check_identity(const LogicalVolume& desired, const Source& source) {
  const std::string& name = source_name(desired);
  if (!source.exists)
    return make_error(Code::kNotFound, "{} \"{}\": there is no such LogicalVolume in {}",
                      field_of_source(desired), name, to_string(desired.key.group))
        .because(reconciler_reason::kNoSourceObject);
  if (!desired.restore_from.empty() && source.backup_id != desired.restore_from)
    return make_error(Code::kFailedPrecondition,
                      "{} \"{}\" was replaced after the restore of this volume began: the original "
                      "object had the volume ID {}",
                      field_of_source(desired), name, desired.restore_from)
        .because(reconciler_reason::kSourceReplaced);
  return std::nullopt;
}

Error foreign_snapshot(std::string_view whose, const SnapshotStatus& snapshot) {
  return make_error(Code::kFailedPrecondition,
                    "{} was not written by lvmd-reconciler: its version is \"{}\", not \"{}\"; "
                    "only the operator that wrote it may change it",
                    whose, snapshot.version, kBackupFormatVersion)
      .because(reconciler_reason::kForeignSnapshot);
}

Error online_snapshots_off(std::string_view what) {
  return make_error(Code::kFailedPrecondition, "{}: run lvmd-reconciler with --online-snapshots",
                    what)
      .because(reconciler_reason::kOnlineSnapshotsOff);
}

// The phase is Succeeded, but a field that identifies the backup is empty.
Error incomplete_backup(std::string_view whose, const SnapshotStatus& snapshot) {
  return make_error(Code::kFailedPrecondition,
                    "{} says Succeeded, but its repository is \"{}\", its snapshotID \"{}\" and "
                    "its backupID \"{}\": all three must be set to find the backup",
                    whose, snapshot.repository, snapshot.snapshot_id, snapshot.backup_id)
      .because(reconciler_reason::kForeignSnapshot);
}

bool has_deletion_begun(const Source& source) {
  return source.snapshot && is_written_by_lvmd(*source.snapshot) &&
         source.snapshot->operation == Operation::kDelete;
}

bool needs_backup(const LogicalVolume& copy, const std::string& backup_id) {
  const bool is_decided = !copy.restore_from.empty();
  const bool has_other_source =
      is_decided && !source_name(copy).empty() && copy.restore_from != backup_id;
  if (copy.removal_wanted || has_other_source) return false;
  if (const auto& transfer = copy.status.snapshot)
    return transfer->operation == Operation::kRestore &&
           transfer->phase != SnapshotPhase::kSucceeded;
  if (has_volume(copy) || (copy.is_imported() && !is_decided)) return false;
  // The object's node may have read the source already and be about to choose a restore.
  const Condition* const ready = find_condition(copy.status.conditions, kReadyType);
  return is_decided || ready == nullptr ||
         ready->reason != camel_case(reconciler_reason::kSourceDeleted);
}

}  // namespace

bool is_online(const std::optional<SnapshotClass>& snapshot_class) {
  return snapshot_class && snapshot_class->mode == kOnlineMode;
}

bool should_restore(const Source& source, const std::optional<SnapshotClass>& snapshot_class) {
  if (!source.snapshot) return is_online(snapshot_class);
  return is_restorable_backup(*source.snapshot) || has_deletion_begun(source);
}

std::optional<Error> check_restore_source(const LogicalVolume& desired, const Source& source,
                                          Quantity wanted) {
  if (auto wrong = check_identity(desired, source)) return wrong;
  const std::string& name = source_name(desired);
  if (desired.restore_from.empty() && has_deletion_begun(source))
    return make_error(Code::kNotFound,
                      "the backup of {} \"{}\" is being deleted: use another source",
                      field_of_source(desired), name)
        .because(reconciler_reason::kSourceDeleted);
  if (!source.size)
    return make_error(Code::kUnavailable, "{} \"{}\" has no volume yet", field_of_source(desired),
                      name)
        .because(reconciler_reason::kSourceNotReady);
  if (wanted < *source.size)
    return make_error(Code::kOutOfRange,
                      "spec.size \"{}\" is less than the {} of {} \"{}\": a restored volume must "
                      "be at least as large as the backed-up volume",
                      desired.spec.size, format_quantity(*source.size), field_of_source(desired),
                      name)
        .because(reconciler_reason::kSmallerThanSource);
  return std::nullopt;
}

std::optional<Error> check_backup_complete(const LogicalVolume& desired, const Source& source) {
  if (auto wrong = check_identity(desired, source)) return wrong;
  if (auto unusable = check_source_snapshot(desired, source)) return unusable;
  const auto& snapshot = source.snapshot;
  if (snapshot && is_restorable_backup(*snapshot)) return std::nullopt;
  // The restore was decided before the deletion began, so the deletion waits for it.
  if (has_deletion_begun(source) && snapshot->phase == SnapshotPhase::kPending &&
      !snapshot->repository.empty() && !snapshot->snapshot_id.empty())
    return std::nullopt;
  std::string state = "not started";
  if (snapshot && snapshot->operation == Operation::kDelete)
    state = "being deleted";
  else if (snapshot)
    state = fmt::format("not complete, its phase is {}", to_string(snapshot->phase));
  return make_error(Code::kUnavailable, "the backup of {} \"{}\" is {}", field_of_source(desired),
                    source_name(desired), state)
      .because(reconciler_reason::kSourceNotStored);
}

std::optional<Error> check_source_snapshot(const LogicalVolume& desired, const Source& source) {
  const auto& snapshot = source.snapshot;
  if (!snapshot) return std::nullopt;
  const std::string whose =
      fmt::format("status.snapshot of {} \"{}\"", field_of_source(desired), source_name(desired));
  if (!is_written_by_lvmd(*snapshot)) return foreign_snapshot(whose, *snapshot);
  const bool is_said_to_be_stored =
      snapshot->operation == Operation::kBackup && snapshot->phase == SnapshotPhase::kSucceeded;
  if (is_said_to_be_stored && !is_restorable_backup(*snapshot))
    return incomplete_backup(whose, *snapshot);
  return std::nullopt;
}

std::optional<Error> check_restore(const LogicalVolume& desired, const OnlineRules& online) {
  const auto& snapshot = desired.status.snapshot;
  if (snapshot && snapshot->operation == Operation::kRestore) {
    if (snapshot->phase == SnapshotPhase::kSucceeded) return std::nullopt;
    if (!is_written_by_lvmd(*snapshot)) return foreign_snapshot("status.snapshot", *snapshot);
    if (online.enabled) return std::nullopt;
    return online_snapshots_off(
        fmt::format("the restore of this volume has not succeeded, its phase is {}",
                    to_string(snapshot->phase)));
  }
  if (online.enabled) return std::nullopt;
  if (desired.is_imported() && !snapshot && backup_of(desired))
    return online_snapshots_off("this object names a backup");
  if (!desired.restore_from.empty() && !desired.is_imported())
    return online_snapshots_off(
        fmt::format("this volume must be restored from backup {}", desired.restore_from));
  if (desired.spec.restore_from && !has_volume(desired))
    return online_snapshots_off("spec.restoreFrom is set");
  return std::nullopt;
}

std::optional<Error> check_removal(const LogicalVolume& desired, const OnlineRules& online) {
  const auto& snapshot = desired.status.snapshot;
  if (!online.enabled && desired.is_imported() && backup_of(desired))
    return online_snapshots_off("this object names a backup, which must be deleted first");
  if (!snapshot) return std::nullopt;
  const bool has_succeeded = snapshot->phase == SnapshotPhase::kSucceeded;
  const bool is_over = has_succeeded || snapshot->phase == SnapshotPhase::kFailed;
  if (snapshot->operation == Operation::kRestore) {
    // A transfer that can be running has to be cancelled first.
    if (is_over || !is_written_by_lvmd(*snapshot) || snapshot->repository.empty() || online.enabled)
      return std::nullopt;
    return online_snapshots_off("the restore of this volume may be running");
  }
  if (snapshot->operation == Operation::kDelete && has_succeeded) return std::nullopt;
  if (!is_written_by_lvmd(*snapshot)) {
    if (snapshot->phase == SnapshotPhase::kFailed && snapshot->repository.empty() &&
        snapshot->snapshot_id.empty())
      return std::nullopt;
    return foreign_snapshot("status.snapshot", *snapshot);
  }
  if (has_succeeded && (snapshot->repository.empty() || snapshot->backup_id.empty()))
    return incomplete_backup("status.snapshot", *snapshot);
  if (!snapshot->repository.empty() && snapshot->backup_id != desired.volume_id())
    return make_error(Code::kFailedPrecondition,
                      "status.snapshot.backupID \"{}\" is not the volume ID \"{}\", so that "
                      "backup is not deleted: correct the field, or set the annotation {}",
                      snapshot->backup_id, desired.volume_id(), kAbandonAnnotation)
        .because(reconciler_reason::kForeignSnapshot);
  if (online.enabled || snapshot->repository.empty()) return std::nullopt;
  return online_snapshots_off(
      fmt::format("repository {} may contain a backup of this object, which must be deleted first",
                  snapshot->repository));
}

std::optional<Error> check_dependents(const LogicalVolume& desired,
                                      const std::vector<LogicalVolume>& dependents) {
  for (const LogicalVolume& copy : dependents)
    if (needs_backup(copy, desired.volume_id()))
      return make_error(
                 Code::kUnavailable,
                 "LogicalVolume {} needs this backup: wait until it is restored, or delete it",
                 copy.key.name)
          .because(lvmd::reason::kRestoreUnderWay);
  return std::nullopt;
}

std::optional<Error> check_backup_valid(const LogicalVolume& desired) {
  const SnapshotStatus& snapshot = *desired.status.snapshot;
  if (!is_written_by_lvmd(snapshot)) return foreign_snapshot("status.snapshot", snapshot);
  if (!is_restorable_backup(snapshot)) return incomplete_backup("status.snapshot", snapshot);
  if (snapshot.backup_id != desired.volume_id())
    return make_error(Code::kFailedPrecondition,
                      "status.snapshot.backupID \"{}\" is not the volume ID \"{}\", so its "
                      "volume is not removed",
                      snapshot.backup_id, desired.volume_id())
        .because(reconciler_reason::kForeignSnapshot);
  return std::nullopt;
}

std::string repository_for(const std::string& base, const PersistentVolume& volume) {
  if (volume.claim_namespace.empty() && volume.claim_name.empty()) return base;
  return repository_at(base,
                       repository_path(base, volume.claim_namespace + "/" + volume.claim_name));
}

bool is_within(const std::string& base, const std::string& location) {
  if (base.empty() || location == base) return true;
  std::string_view root = base;
  while (root.ends_with('/')) root.remove_suffix(1);
  if (!location.starts_with(root)) return false;
  const std::string_view rest = std::string_view{location}.substr(root.size());
  return rest.starts_with('/') && !rest.contains("/../") && !rest.ends_with("/..");
}

}  // namespace lvmd::reconciler
