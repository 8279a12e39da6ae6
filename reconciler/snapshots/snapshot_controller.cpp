#include "reconciler/snapshots/snapshot_controller.hpp"

#include <utility>

#include "lib/api/backoff.hpp"
#include "lib/api/names.hpp"
#include "lib/api/persistent_volume_record.hpp"
#include "lib/base/timestamp.hpp"
#include "reconciler/snapshots/snapshot_status.hpp"
#include "reconciler/volumes/removal.hpp"

namespace lvmd::reconciler {

SnapshotController::SnapshotController(const OnlineServices& services, VolumeStore& store,
                                       client::VolumeService& service, ObjectProgress& progress)
    : services_(services), store_(store), service_(service), progress_(progress) {
  reset();
}

void SnapshotController::reset() {
  observed_ = {.online = {.enabled = services_.are_enabled(), .gate = services_.gate}};
}

void SnapshotController::update_progress_due() {
  observed_.progress_due = progress_.written_at + kProgressInterval <= ObjectProgress::Clock::now();
}

void SnapshotController::status_written(const SnapshotStatus& snapshot) {
  progress_.written_at = ObjectProgress::Clock::now();
  if (snapshot.phase != SnapshotPhase::kPending) return;
  // Earlier reports from lvmd belong to the previous attempt.
  observed_.transfer.reset();
  observed_.transfer_unknown = observed_.retry_due = false;
  progress_.retry_at.reset();
  // A restore may have been decided between the list and this write [R-ONLINE-15].
  observed_.dependents.reset();
}

std::optional<std::chrono::milliseconds> SnapshotController::delay_before(const Step& step) {
  if (get_kind<AwaitTransfer>(step) != nullptr) return kProgressInterval;
  const auto* const retry = get_kind<AwaitRetry>(step);
  if (retry == nullptr) return std::nullopt;
  const auto now = ObjectProgress::Clock::now();
  if (!progress_.retry_at) progress_.retry_at = now + retry_after(retry->attempts, random_jitter());
  if (*progress_.retry_at <= now) return std::nullopt;
  return std::chrono::ceil<std::chrono::milliseconds>(*progress_.retry_at - now);
}

template <>
Status SnapshotController::run(const FindSnapshotClass& step, const VolumeController& volume) {
  // The plan requests the source's class only when there is a source.
  const LogicalVolume& snapshot = step.of_source && volume.source() ? *volume.source() : object();
  ASSIGN_OR_RETURN(auto found, services_.catalog->find_class(snapshot));
  auto& result = step.of_source ? observed_.source_class : observed_.own_class;
  result = LookedUp<SnapshotClass>{std::move(found)};
  return {};
}

template <>
Status SnapshotController::run(const FindPersistentVolume& step,
                               const VolumeController& /*volume*/) {
  ASSIGN_OR_RETURN(auto found, services_.catalog->find_persistent_volume(step.name));
  observed_.persistent_volume = LookedUp<PersistentVolume>{std::move(found)};
  return {};
}

template <>
Status SnapshotController::run(const FindBackupLocation& step, const VolumeController& /*volume*/) {
  ASSIGN_OR_RETURN(auto settings, services_.catalog->open_location(object(), step.storage));
  observed_.location_base = std::move(settings.location);
  return {};
}

template <>
Status SnapshotController::run(const FindBackup& /*step*/, const VolumeController& /*volume*/) {
  const SnapshotStatus& snapshot = *object().status.snapshot;
  ASSIGN_OR_RETURN(auto settings, services_.catalog->open_location(object(), snapshot.storage));
  // The deadline is short, because the call blocks one of the reconciler's workers.
  constexpr int kLookupSeconds = 120;
  settings.deadline_seconds = kLookupSeconds;
  ASSIGN_OR_RETURN(auto check, services_.transfers->check(object().uid,
                                                          {.location = snapshot.repository,
                                                           .settings = std::move(settings)},
                                                          client::BackupId{object().volume_id()}));
  if (check.phase != TransferPhase::kSucceeded)
    return fail(Code::kUnavailable, "cannot list the backups in {}: {}", snapshot.repository,
                check.error ? check.error->message : "the transfer was cancelled");
  observed_.backup = LookedUp<StoredBackup>{std::move(check.backup)};
  return {};
}

template <>
Status SnapshotController::run(const FindDependents& /*step*/, const VolumeController& /*volume*/) {
  ASSIGN_OR_RETURN(observed_.dependents, store_.dependents_of(object()));
  return {};
}

template <>
Status SnapshotController::run(const UnmetTransferPrecondition& step,
                               const VolumeController& /*volume*/) {
  return std::unexpected(step.error);
}

template <>
Status SnapshotController::run(const StartBackup& /*step*/, const VolumeController& volume) {
  return start(volume, Operation::kBackup);
}

template <>
Status SnapshotController::run(const StartRestore& /*step*/, const VolumeController& volume) {
  return start(volume, Operation::kRestore);
}

template <>
Status SnapshotController::run(const DeleteBackup& /*step*/, const VolumeController& volume) {
  return start(volume, Operation::kDelete);
}

// [R-ONLINE-9]: the credentials are read here, and sent with the request.
Status SnapshotController::start(const VolumeController& volume, Operation operation) {
  const SnapshotStatus& snapshot = *object().status.snapshot;
  ASSIGN_OR_RETURN(auto settings, services_.catalog->open_location(object(), snapshot.storage));
  const bool needs_snapshot = operation == Operation::kRestore && snapshot.backup_id.empty();
  // The directory store has no claims, and so no index.
  const std::string path = settings.location.empty() ? "" : path_of_repository(snapshot.repository);
  const auto entry = parse_persistent_volume_record(annotation_of(object(), kIndexAnnotation));
  auto transfer = services_.transfers->start(
      operation,
      {.id = object().volume_id(),
       .volume = volume.name(),
       .repository = {.location = snapshot.repository, .settings = std::move(settings)},
       .snapshot_id = needs_snapshot ? snapshot.snapshot_id : std::string{},
       .backup_id = snapshot.backup_id,
       .source = is_uuid(entry.claim_uid) ? entry.claim_uid : "",
       .index_path = path,
       .index_entry = to_string(entry, kMaxIndexRecordBytes),
       .data_time = parse_time(object().creation_timestamp).value_or(UnixTime{}).seconds});
  // The object's transfer exists with other arguments, because its location has changed since.
  if (!transfer && transfer.error().code == Code::kAlreadyExists)
    transfer = services_.transfers->get({operation, object().volume_id()});
  if (!transfer) {
    auto refused = refused_transfer(operation, transfer.error());
    if (!refused) return std::unexpected(std::move(transfer.error()));
    transfer = std::move(*refused);
  }
  return save_transfer(std::move(transfer));
}

template <>
Status SnapshotController::run(const FollowTransfer& step, const VolumeController& /*volume*/) {
  return save_transfer_if_known(services_.transfers->get({step.operation, object().volume_id()}));
}

template <>
Status SnapshotController::run(const CancelTransfer& step, const VolumeController& /*volume*/) {
  return save_transfer_if_known(
      services_.transfers->cancel({step.operation, object().volume_id()}));
}

Status SnapshotController::save_transfer_if_known(Result<Transfer> transfer) {
  if (transfer || transfer.error().code != Code::kNotFound)
    return save_transfer(std::move(transfer));
  observed_.transfer_unknown = true;
  return {};
}

Status SnapshotController::save_transfer(Result<Transfer> transfer) {
  RETURN_IF_ERROR(transfer);
  observed_.transfer = std::move(*transfer);
  observed_.transfer_unknown = false;
  return {};
}

// This step runs only after delay_before() has found that the backoff has expired.
template <>
Status SnapshotController::run(const AwaitRetry& /*step*/, const VolumeController& /*volume*/) {
  observed_.retry_due = true;
  return {};
}

// [R-ONLINE-5]
template <>
Status SnapshotController::run(const RemoveSnapshotVolume& /*step*/,
                               const VolumeController& volume) {
  RETURN_IF_ERROR(remove_from_any_class(service_, volume.name(), object().key));
  observed_.volume_removed = true;
  return {};
}

Status SnapshotController::execute(const SnapshotStep& step, const VolumeController& volume) {
  return std::visit([&](const auto& kind) { return run(kind, volume); }, step);
}

}  // namespace lvmd::reconciler
