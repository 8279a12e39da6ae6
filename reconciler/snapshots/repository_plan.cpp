#include "reconciler/snapshots/repository_plan.hpp"

#include "lib/api/backup_location.hpp"
#include "lib/api/reason.hpp"
#include "lib/base/reason.hpp"
#include "reconciler/snapshots/snapshot_status.hpp"
#include "reconciler/volumes/import.hpp"
#include "reconciler/volumes/object_progress.hpp"

namespace lvmd::reconciler {
namespace {

PersistentVolume split_claim(const std::string& claim) {
  const std::size_t slash = claim.find('/');
  return {.claim_namespace = claim.substr(0, slash), .claim_name = claim.substr(slash + 1)};
}

Step write_snapshot(const LogicalVolume& desired, SnapshotStatus snapshot) {
  return WriteSnapshotStatus{snapshot_update(desired, std::move(snapshot))};
}

Step name_repository(const LogicalVolume& desired, std::string repository) {
  SnapshotStatus named = *desired.status.snapshot;
  named.repository = std::move(repository);
  return write_snapshot(desired, std::move(named));
}

// The LV's tag decides, because a pod may have written to the volume since the status was saved.
std::optional<Step> plan_imported_restore(const LogicalVolume& desired,
                                          const VolumeObserved& volume) {
  if (!volume.imported || !volume.imported->volume || !volume.imported->volume->details)
    return std::nullopt;
  const bool is_complete = !volume.imported->volume->details->is_incomplete;
  const auto& now = desired.status.snapshot;
  if (now && (!is_complete || now->phase == SnapshotPhase::kSucceeded)) return std::nullopt;
  SnapshotStatus restore = pending_restore(desired);
  if (is_complete) restore.phase = SnapshotPhase::kSucceeded;
  return write_snapshot(desired, std::move(restore));
}

// The snapshot has no LV, so only the repository can have its data.
Step plan_backup_lookup(const LogicalVolume& desired, const SnapshotObserved& observed) {
  const SnapshotStatus& now = *desired.status.snapshot;
  if (auto step = require_location(desired, observed)) return std::move(*step);
  if (!observed.backup) return FindBackup{};
  const auto& found = observed.backup->found;
  if (!found)
    return UnmetPrecondition{make_error(Code::kNotFound,
                                        "neither node {} nor the repository {} has the snapshot {}",
                                        desired.spec.node_name, now.repository, desired.volume_id())
                                 .because(reason::kVolumeNotFound)};
  if (found->is_encrypted != desired.spec.attributes.is_encrypted())
    return UnmetPrecondition{make_error(Code::kFailedPrecondition,
                                        "backup {} is {}encrypted, but spec.encryption is \"{}\"",
                                        desired.volume_id(), found->is_encrypted ? "" : "not ",
                                        desired.spec.attributes.encryption)
                                 .because(reconciler_reason::kForeignVolumeId)};
  SnapshotStatus stored = pending_backup(desired, now.storage);
  stored.phase = SnapshotPhase::kSucceeded;
  stored.repository = now.repository;
  stored.snapshot_id = found->snapshot_id;
  SnapshotUpdate update = snapshot_update(desired, std::move(stored));
  const Quantity size{found->size_bytes};
  update.volume = provisioned_status(desired, size, size);
  return WriteSnapshotStatus{std::move(update)};
}

}  // namespace

std::optional<Step> require_location(const LogicalVolume& desired,
                                     const SnapshotObserved& observed) {
  const SnapshotStatus& now = *desired.status.snapshot;
  if (!observed.location_base) return FindBackupLocation{now.storage};
  // The storage and the path identify a repository. The address of the storage can change.
  if (!observed.location_base->empty() && now.repository != *observed.location_base) {
    std::string current = relocate_repository(now.repository, *observed.location_base);
    if (current != now.repository) return name_repository(desired, std::move(current));
  }
  if (is_within(*observed.location_base, now.repository)) return std::nullopt;
  return UnmetTransferPrecondition{
      make_error(Code::kFailedPrecondition,
                 "status.snapshot.repository \"{}\" is not within the backup "
                 "location \"{}\": refusing to send the credentials to it",
                 now.repository, *observed.location_base)
          .because(reconciler_reason::kForeignRepository)};
}

Step name_repository_of_backup(const LogicalVolume& desired, const SnapshotObserved& observed,
                               const VolumeObserved& volume) {
  const SnapshotStatus& now = *desired.status.snapshot;
  if (!observed.location_base) return FindBackupLocation{now.storage};
  const std::string& base = *observed.location_base;
  if (const auto backup = backup_of(desired); backup && desired.is_imported())
    return name_repository(desired, repository_at(base, backup->path));
  if (!volume.source) return FindSource{};
  if (!volume.source->claim.empty())
    return name_repository(desired, repository_for(base, split_claim(volume.source->claim)));
  // The PVC is that of the snapshot's source volume.
  const std::string& name = volume.source->exists ? volume.source->spec_name : desired.spec.source;
  if (!observed.persistent_volume) return FindPersistentVolume{name};
  if (!observed.persistent_volume->found)
    return UnmetTransferPrecondition{
        make_error(
            Code::kUnavailable,
            "there is no PersistentVolume \"{}\", so the PVC of spec.source \"{}\" is unknown",
            name, desired.spec.source)
            .because(reconciler_reason::kNoPersistentVolume)};
  return name_repository(desired, repository_for(base, *observed.persistent_volume->found));
}

std::optional<Step> plan_imported_transfer(const LogicalVolume& desired,
                                           const SnapshotObserved& observed,
                                           const VolumeObserved& volume) {
  const auto& now = desired.status.snapshot;
  if (!desired.is_imported() || (now && !is_written_by_lvmd(*now))) return std::nullopt;
  if (!desired.restore_from.empty())
    return desired.removal_wanted ? std::nullopt : plan_imported_restore(desired, volume);
  // A restored status can show the deletion of the backup although this object is not being
  // deleted. The status is reset, so that the backup stays.
  if (now && now->operation == Operation::kDelete && !desired.removal_wanted)
    return write_snapshot(desired, pending_backup(desired, now->storage));

  const auto backup = backup_of(desired);
  const bool needs_data = !volume.size && !desired.removal_wanted;
  if (!backup && !needs_data) return std::nullopt;
  if (!now && backup) return write_snapshot(desired, pending_backup(desired, backup->storage));
  if (!now) {
    if (!observed.own_class) return FindSnapshotClass{};
    if (!is_online(observed.own_class->found)) return UnmetPrecondition{missing_import(desired)};
    return write_snapshot(desired, pending_backup(desired, observed.own_class->found->storage));
  }
  if (now->repository.empty()) return name_repository_of_backup(desired, observed, volume);
  if (!needs_data || (has_volume(desired) && is_restorable_backup(*now))) return std::nullopt;
  return plan_backup_lookup(desired, observed);
}

}  // namespace lvmd::reconciler
