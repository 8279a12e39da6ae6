#include "reconciler/snapshots/plan.hpp"

#include <cstdint>
#include <utility>
#include <variant>

#include "lib/api/condition.hpp"
#include "lib/api/reason.hpp"
#include "reconciler/snapshots/repository_plan.hpp"
#include "reconciler/snapshots/snapshot_status.hpp"
#include "reconciler/volumes/object_progress.hpp"

namespace lvmd::reconciler {
namespace {

Step write_if_changed(const LogicalVolume& desired, SnapshotUpdate report) {
  if (merge(desired, report) == desired.status) return Nothing{};
  return WriteSnapshotStatus{std::move(report)};
}

bool same_but_progress(SnapshotStatus a, const SnapshotStatus& b) {
  a.progress = b.progress;
  a.message = b.message;
  return a == b;
}

Step name_repository_of_restore(const LogicalVolume& desired, const VolumeObserved& volume) {
  if (!volume.source) return FindSource{};
  if (auto unmet = check_backup_complete(desired, *volume.source))
    return UnmetTransferPrecondition{std::move(*unmet)};
  const SnapshotStatus& backup = *volume.source->snapshot;
  SnapshotStatus named = *desired.status.snapshot;
  named.repository = backup.repository;
  named.storage = backup.storage;
  if (const auto& requested = desired.spec.restore_from;
      requested && !requested->storage.is_empty())
    named.storage = requested->storage;
  named.snapshot_id = backup.snapshot_id;
  return WriteSnapshotStatus{snapshot_update(desired, std::move(named))};
}

// The PersistentVolume that spec.name names must exist before the restore starts.
std::optional<Step> require_persistent_volume(const LogicalVolume& desired,
                                              const SnapshotObserved& observed,
                                              const VolumeObserved& volume) {
  if (observed.online.gate == RestoreGate::kVolumeId) return std::nullopt;
  if (!observed.persistent_volume) return FindPersistentVolume{desired.spec.name};
  if (observed.persistent_volume->found) return std::nullopt;
  // If the PVC was deleted meanwhile, the source's deletion would wait forever [R-ONLINE-16].
  if (!volume.source) return FindSource{};
  if (volume.source->removal_wanted) return std::nullopt;
  Error error =
      desired.spec.name.empty()
          ? make_error(
                Code::kFailedPrecondition,
                "spec.name is empty: it must name the PersistentVolume of the restored volume")
          : make_error(Code::kUnavailable, "there is no PersistentVolume \"{}\" yet",
                       desired.spec.name);
  return UnmetTransferPrecondition{
      std::move(error).because(reconciler_reason::kNoPersistentVolume)};
}

Step start_step(Operation operation) {
  switch (operation) {
    case Operation::kBackup:
      return StartBackup{};
    case Operation::kRestore:
      return StartRestore{};
    case Operation::kDelete:
      return DeleteBackup{};
  }
  return Nothing{};
}

// Plans the lookups that the Start RPC needs, and then the RPC.
Step plan_start(const LogicalVolume& desired, const SnapshotObserved& observed,
                const VolumeObserved& volume) {
  const SnapshotStatus& now = *desired.status.snapshot;
  if (now.operation == Operation::kRestore)
    if (auto step = require_persistent_volume(desired, observed, volume)) return std::move(*step);
  if (now.repository.empty())
    return now.operation == Operation::kRestore
               ? name_repository_of_restore(desired, volume)
               : name_repository_of_backup(desired, observed, volume);
  if (now.operation != Operation::kDelete)
    if (auto step = resolve_class(desired, volume)) return std::move(*step);
  if (auto step = require_location(desired, observed)) return std::move(*step);
  return start_step(now.operation);
}

Step plan_running(const LogicalVolume& desired, const SnapshotObserved& observed,
                  const VolumeObserved& volume) {
  const SnapshotStatus& now = *desired.status.snapshot;
  if (observed.transfer_unknown) return plan_start(desired, observed, volume);  // [R-ONLINE-10]
  if (!observed.transfer) return FollowTransfer{now.operation};
  SnapshotStatus reported = advance(now, *observed.transfer);
  if (reported == now || (same_but_progress(reported, now) && !observed.progress_due))
    return AwaitTransfer{now.operation};
  SnapshotUpdate update = snapshot_update(desired, std::move(reported));
  // If a restore needs more space than the volume had, the status reports that size, so that
  // csi-controller makes a restored volume large enough.
  if (const Quantity needed{observed.transfer->restore_size_bytes}; needed.value != 0)
    update.volume = provisioned_status(desired, needed, needed);
  return WriteSnapshotStatus{std::move(update)};
}

Step plan_retry(const LogicalVolume& desired, const SnapshotObserved& observed) {
  const SnapshotStatus& now = *desired.status.snapshot;
  const std::string request = retry_request(desired);
  if (!request.empty() && request != now.retry_requested_at)
    return WriteSnapshotStatus{snapshot_update(desired, pending_retry(desired, true))};
  if (has_given_up(now)) return Nothing{};
  if (!observed.retry_due) return AwaitRetry{now.attempts};
  return WriteSnapshotStatus{snapshot_update(desired, pending_retry(desired, false))};
}

// Removes the local snapshot after a successful backup.
Step plan_cleaning(const LogicalVolume& desired, const SnapshotObserved& observed,
                   const VolumeObserved& volume) {
  if (const auto wrong = check_backup_valid(desired))
    return write_if_changed(desired, blocked_update(desired, *wrong));
  const Condition* const reported = find_condition(desired.status.conditions, kSnapshotCleanedType);
  if (reported != nullptr && reported->status == kTrue) return Nothing{};
  if (!observed.volume_removed && (!desired.is_imported() || volume.size)) {
    if (auto step = resolve_class(desired, volume)) return std::move(*step);
    return RemoveSnapshotVolume{};
  }
  return WriteSnapshotStatus{volume_removed_update()};
}

Step plan_transfer(const LogicalVolume& desired, const SnapshotObserved& observed,
                   const VolumeObserved& volume) {
  const SnapshotStatus& now = *desired.status.snapshot;
  switch (now.phase) {
    case SnapshotPhase::kSucceeded:
      return now.operation == Operation::kBackup ? plan_cleaning(desired, observed, volume)
                                                 : Step{Nothing{}};
    case SnapshotPhase::kFailed:
      return plan_retry(desired, observed);
    case SnapshotPhase::kRunning:
      return plan_running(desired, observed, volume);
    case SnapshotPhase::kPending:
      if (!observed.transfer) return plan_start(desired, observed, volume);
      return WriteSnapshotStatus{snapshot_update(desired, advance(now, *observed.transfer))};
  }
  return Nothing{};
}

// The object has a volume, which needs nothing now.
Step plan_existing(const LogicalVolume& desired, const SnapshotObserved& observed,
                   const VolumeObserved& volume) {
  if (desired.status.snapshot) {
    const SnapshotStatus& snapshot = *desired.status.snapshot;
    if (is_written_by_lvmd(snapshot)) return plan_transfer(desired, observed, volume);
    if (snapshot.operation == Operation::kRestore) return Nothing{};  // The restore has succeeded.
    return write_if_changed(desired, blocked_update(desired, *check_backup_valid(desired)));
  }
  // The volume may have been used since. The result of the restore is unknown.
  if (!desired.restore_from.empty())
    return UnmetTransferPrecondition{
        make_error(
            Code::kFailedPrecondition,
            "status.snapshot was removed, so it is unknown whether volume {} was restored from "
            "backup {}; the volume is left unchanged: create a new object to restore the backup",
            desired.volume_id(), desired.restore_from)
            .because(reconciler_reason::kRestoreUnknown)};
  if (!may_have_snapshot_class(desired)) return Nothing{};
  if (!observed.own_class) return FindSnapshotClass{};
  if (!is_online(observed.own_class->found)) return Nothing{};
  return WriteSnapshotStatus{
      snapshot_update(desired, pending_backup(desired, observed.own_class->found->storage))};
}

// Returns a step while a restore still needs the backup, and nullopt otherwise [R-ONLINE-15].
std::optional<Step> wait_for_restores(const LogicalVolume& desired,
                                      const SnapshotObserved& observed,
                                      const VolumeObserved& volume) {
  if (!observed.dependents) return FindDependents{};
  auto needed = check_dependents(desired, *observed.dependents);
  if (!needed) return std::nullopt;
  const SnapshotStatus& now = *desired.status.snapshot;
  if (now.operation == Operation::kBackup && now.phase != SnapshotPhase::kSucceeded) {
    Step step = plan_transfer(desired, observed, volume);
    if (get_kind<Nothing>(step) == nullptr) return step;
  }
  return UnmetTransferPrecondition{std::move(*needed)};
}

// Returns the step that must precede the removal of the volume, if any [R-ONLINE-8].
std::optional<Step> plan_before_removal(const LogicalVolume& desired,
                                        const SnapshotObserved& observed,
                                        const VolumeObserved& volume) {
  if (auto step = plan_imported_transfer(desired, observed, volume)) return step;
  const auto& snapshot = desired.status.snapshot;
  if (!snapshot || !is_written_by_lvmd(*snapshot)) return std::nullopt;
  const bool is_about_to_delete =
      snapshot->operation == Operation::kDelete && snapshot->phase == SnapshotPhase::kPending;
  if (snapshot->operation == Operation::kBackup || is_about_to_delete)
    if (auto step = wait_for_restores(desired, observed, volume)) return step;
  // Without a repository no transfer was started.
  if (snapshot->repository.empty()) return std::nullopt;
  if (snapshot->operation == Operation::kDelete) {
    if (snapshot->phase == SnapshotPhase::kSucceeded) return std::nullopt;
    return plan_transfer(desired, observed, volume);
  }
  const bool may_run =
      snapshot->phase == SnapshotPhase::kPending || snapshot->phase == SnapshotPhase::kRunning;
  const bool is_over =
      observed.transfer_unknown || (observed.transfer && has_ended(*observed.transfer));
  if (may_run && !is_over) {
    if (observed.transfer) return AwaitTransfer{snapshot->operation};
    return CancelTransfer{snapshot->operation};
  }
  if (snapshot->operation == Operation::kRestore) return std::nullopt;
  return WriteSnapshotStatus{snapshot_update(desired, pending_deletion(desired))};
}

// Returns whether the volume is restored from a backup, or the step that is needed to decide that.
std::variant<bool, Step> decide_restore(const LogicalVolume& desired,
                                        const SnapshotObserved& observed,
                                        const VolumeObserved& volume) {
  if (!desired.restore_from.empty() || desired.spec.restore_from) return true;
  if (desired.spec.source.empty() || volume.size) return false;
  if (!volume.source) return Step{FindSource{}};
  if (should_restore(*volume.source, std::nullopt)) return true;
  if (!volume.source->is_snapshot) return false;  // It has no snapshot class.
  if (!observed.source_class) return Step{FindSnapshotClass{.of_source = true}};
  if (is_online(observed.source_class->found))
    if (auto unusable = check_source_snapshot(desired, *volume.source))
      return Step{UnmetPrecondition{std::move(*unusable)}};
  return should_restore(*volume.source, observed.source_class->found);
}

// How a volume that does not exist yet is created, and what this controller does first.
struct Creation {
  CreationMode mode = CreationMode::kPlain;
  std::string restore_from{};
  std::optional<Step> step{};
};

// Returns the update that sets the restore of an empty volume to Pending [R-ONLINE-3].
SnapshotUpdate restore_report(const LogicalVolume& desired, RestoreGate gate, Quantity size,
                              Quantity wanted) {
  SnapshotUpdate report = snapshot_update(desired, pending_restore(desired));
  if (gate == RestoreGate::kPhase) {
    report.volume = provisioned_status(desired, size, wanted);
  } else {
    report.volume = desired.status;
    report.volume->current_size = size;
  }
  return report;
}

Creation plan_creation(const LogicalVolume& desired, const SnapshotObserved& observed,
                       const VolumeObserved& volume) {
  auto restored = decide_restore(desired, observed, volume);
  if (auto* const step = std::get_if<Step>(&restored))
    return {.mode = CreationMode::kUndecided, .step = std::move(*step)};
  const auto wanted = parse_wanted_size(desired.spec.size);
  if (!std::get<bool>(restored) || !wanted)
    return {.mode = wants_backup(desired) ? CreationMode::kBackup : CreationMode::kPlain};
  const bool has_source = !source_name(desired).empty();
  const bool is_decided = !desired.restore_from.empty();
  if (has_source && (!is_decided || !volume.size)) {
    if (!volume.source) return {.mode = CreationMode::kUndecided, .step = FindSource{}};
    if (auto unmet = check_restore_source(desired, *volume.source, *wanted))
      return {.mode = CreationMode::kUndecided, .step = UnmetPrecondition{std::move(*unmet)}};
  }
  Creation creation{.mode = CreationMode::kRestore, .restore_from = desired.restore_from};
  if (!is_decided)
    creation.restore_from =
        has_source ? volume.source->backup_id : desired.spec.restore_from->snapshot_id;
  if (volume.size)
    creation.step =
        WriteSnapshotStatus{restore_report(desired, observed.online.gate, *volume.size, *wanted)};
  return creation;
}

// Returns true if volumeID stays empty until the restore has succeeded [R-ONLINE-4].
bool is_withheld(const LogicalVolume& desired) {
  return !has_volume(desired) && desired.status.snapshot &&
         desired.status.snapshot->operation == Operation::kRestore;
}

Step plan_withheld(const LogicalVolume& desired, const SnapshotObserved& observed,
                   const VolumeObserved& volume) {
  const auto& size = desired.status.current_size;
  const auto wanted = parse_wanted_size(desired.spec.size);
  if (observed.online.gate == RestoreGate::kPhase && size && wanted)
    return WriteStatus{provisioned_status(desired, *size, *wanted)};
  return plan_transfer(desired, observed, volume);
}

// Returns true if the status reports that --online-snapshots is not set [R-ONLINE-14].
bool shows_online_snapshots_off(const LogicalVolume& desired) {
  const Condition* const ready = find_condition(desired.status.conditions, kReadyType);
  return ready != nullptr && ready->status == kFalse &&
         ready->reason == camel_case(reconciler_reason::kOnlineSnapshotsOff);
}

}  // namespace

SnapshotConstraint constrain_volume(const LogicalVolume& desired, const SnapshotObserved& observed,
                                    const VolumeObserved& volume) {
  SnapshotConstraint constraint{.is_enabled = observed.online.enabled,
                                .refusal = desired.removal_wanted
                                               ? check_removal(desired, observed.online)
                                               : check_restore(desired, observed.online)};
  if (!constraint.is_enabled) return constraint;
  if (desired.removal_wanted) {
    constraint.blocks_removal = plan_before_removal(desired, observed, volume).has_value();
    return constraint;
  }
  constraint.is_refusal_outdated = shows_online_snapshots_off(desired);
  constraint.blocks_expansion =
      desired.status.snapshot && desired.status.snapshot->phase == SnapshotPhase::kRunning;
  constraint.withholds_volume_id = is_withheld(desired);
  if (!has_volume(desired) && !constraint.withholds_volume_id) {
    Creation creation = plan_creation(desired, observed, volume);
    constraint.creation = creation.mode;
    constraint.restore_from = std::move(creation.restore_from);
  }
  return constraint;
}

Step plan_snapshot(const LogicalVolume& desired, const SnapshotObserved& observed,
                   const VolumeObserved& volume) {
  if (!observed.online.enabled) return Nothing{};
  if (desired.removal_wanted)
    return plan_before_removal(desired, observed, volume).value_or(Step{Nothing{}});
  if (desired.is_imported())
    return plan_imported_transfer(desired, observed, volume)
        .value_or(plan_existing(desired, observed, volume));
  if (is_withheld(desired)) return plan_withheld(desired, observed, volume);
  if (!has_volume(desired))
    return plan_creation(desired, observed, volume).step.value_or(Step{Nothing{}});
  return plan_existing(desired, observed, volume);
}

}  // namespace lvmd::reconciler
