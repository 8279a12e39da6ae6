#include "reconciler/volumes/plan.hpp"

#include <utility>

#include "lib/api/names.hpp"
#include "lib/api/reason.hpp"
#include "lib/api/text_limit.hpp"
#include "lib/base/attributes.hpp"
#include "lib/base/io_limits.hpp"
#include "reconciler/volumes/failure.hpp"
#include "reconciler/volumes/import.hpp"
#include "reconciler/volumes/object_progress.hpp"
#include "reconciler/volumes/old_status.hpp"

namespace lvmd::reconciler {
namespace {

VolumeStep refuse(const LogicalVolume& desired, const Error& error) {
  return write_if_changed(desired, failed_status(desired, error));
}

// A status that names another volume was copied from another object. Acting on that volume, or on
// this object's own, could destroy data.
std::optional<Error> check_volume_id(const LogicalVolume& desired) {
  const std::string& volume_id = desired.status.volume_id;
  if (volume_id.empty() || volume_id == desired.volume_id()) return std::nullopt;
  return make_error(Code::kFailedPrecondition,
                    "status.volumeID \"{}\" is not this object's volume \"{}\", so neither volume "
                    "is changed; to delete the object and keep the volume, set the annotation {}",
                    volume_id, desired.volume_id(), kAbandonAnnotation)
      .because(reconciler_reason::kForeignVolumeId);
}

Status check_attributes(const VolumeSpec& spec) {
  for (const AttributeKind& kind : kAttributeKinds)
    if (const std::string& value = spec.attributes.*kind.member;
        kind.is_boolean() && !value.empty() && value != kind.true_value)
      return fail(Code::kInvalidArgument, "spec.{} \"{}\" must be {} or empty", kind.field, value,
                  kind.true_value);
  RETURN_IF_ERROR(parse_io_limits("spec.ioLimits", spec.io_limits));
  return {};
}

// Also if the status agrees with the spec, because a crash may have lost a later status. lvmd runs
// no LVM command for unchanged limits.
bool needs_limits(const LogicalVolume& desired, const VolumeObserved& observed) {
  if (observed.io_limits) return *observed.io_limits != desired.spec.io_limits;
  return !desired.spec.io_limits.empty() || !desired.status.io_limits.empty();
}

VolumeStep write_with_limits(const LogicalVolume& desired, VolumeStatus status) {
  status.io_limits = desired.spec.io_limits;
  return write_if_changed(desired, std::move(status));
}

// [R-DELETE-6]
VolumeStep await_confirmation(const LogicalVolume& desired) {
  // Whoever saves the object in order to create it again needs the volume ID in it.
  if (!desired.has_metadata) return AddFinalizer{};
  return refuse(
      desired,
      make_error(Code::kFailedPrecondition,
                 "the data of a claim or a snapshot is removed only after a confirmation. To keep "
                 "it, run `kubectl annotate logicalvolumes.{0} {1}=true`. To destroy it, run "
                 "`kubectl annotate --overwrite logicalvolumes.{0} {2}={3}`",
                 to_string(desired.key), kAbandonAnnotation, kDestroyAnnotation, desired.uid)
          .because(reconciler_reason::kDeletionNotConfirmed));
}

VolumeStep plan_removal(const LogicalVolume& desired, const VolumeObserved& observed,
                        const SnapshotConstraint& constraint) {
  if (!desired.has_finalizer) return Nothing{};  // [R-PLAN-2]
  // A cluster names its LVs with UUIDs. Somebody else has created an imported LV with another name,
  // so the deletion of the object keeps it [R-IMPORT-3].
  const bool is_foreign_import = desired.is_imported() && !is_uuid(desired.volume_id());
  if (is_abandoned(desired) || is_foreign_import)
    return observed.owner_cleared ? VolumeStep{Abandon{}} : VolumeStep{ClearOwner{}};
  if (const auto foreign = check_volume_id(desired)) return refuse(desired, *foreign);
  if (desired.is_imported()) {
    if (!observed.imported) return FindImport{};
    if (observed.imported->is_duplicate && !has_volume(desired)) return Abandon{};
    if (const auto& conflict = observed.imported->conflict) return UnmetPrecondition{*conflict};
  }
  if (needs_confirmation(desired) && spare_of(desired).empty()) return await_confirmation(desired);
  if (!observed.removed && constraint.refusal) return refuse(desired, *constraint.refusal);
  if (!desired.removal_begun) return BeginRemoval{};  // [R-REC-3]
  if (observed.removed) return RemoveFinalizer{};
  if (constraint.blocks_removal) return Yield{};  // [R-ONLINE-8]
  if (observed.imported && !observed.imported->volume) return RemoveFinalizer{};
  if (auto step = resolve_class(desired, observed)) return std::move(*step);
  return Remove{};
}

// A client must not mistake the failure of an earlier request for the result of the current one
// [R-FAIL-11]. metadata.generation reveals spec changes, and `request_changed` reveals the others.
bool is_failure_outdated(const LogicalVolume& desired, const VolumeObserved& observed,
                         const SnapshotConstraint& constraint) {
  const bool changed =
      observed.request_changed || desired.status.observed_generation != desired.generation;
  return (changed || constraint.is_refusal_outdated) && shows_failure(desired.status);
}

// The decision to restore is persisted before the empty volume is created [R-ONLINE-3].
VolumeStep plan_restored(const LogicalVolume& desired, const VolumeObserved& observed,
                         const SnapshotConstraint& constraint, Quantity size) {
  if (!desired.has_metadata || desired.uid.empty() || desired.restore_from.empty())
    return AddFinalizer{constraint.restore_from};
  if (!observed.size) return Create{.size = size, .restore = desired.volume_id()};
  return Yield{};
}

// An expansion of the source can overtake a snapshot, even after the source's status was read, so
// only lvmd knows the size [R-SRC-3].
Quantity size_of_copy(const LogicalVolume& desired, const Source& source, Quantity wanted) {
  return is_snapshot(desired) && source.size && wanted <= *source.size ? Quantity{} : wanted;
}

// The finalizer is added only after the device class is found, because an object with a wrong class
// must not keep a finalizer or a record [R-REC-2].
VolumeStep plan_create(const LogicalVolume& desired, const VolumeObserved& observed,
                       const SnapshotConstraint& constraint, Quantity size) {
  if (auto step = resolve_class(desired, observed)) return std::move(*step);
  if (!observed.looked_up) return LookUp{};  // [R-CREATE-2]
  if (constraint.creation == CreationMode::kUndecided) return Yield{};
  if (constraint.creation == CreationMode::kRestore)
    return plan_restored(desired, observed, constraint, size);
  const bool is_copy = !desired.spec.source.empty();
  if (is_copy && !observed.size) {
    if (!observed.source) return FindSource{};
    if (auto unmet = check_source(desired, *observed.source, size))
      return UnmetPrecondition{std::move(*unmet)};
  }
  if (!desired.has_metadata || desired.uid.empty()) return AddFinalizer{};  // [R-CREATE-1, R-REC-1]
  if (!observed.size && is_copy)
    return CreateSnapshot{observed.source->volume_id, size_of_copy(desired, *observed.source, size),
                          constraint.creation == CreationMode::kBackup ? desired.volume_id() : ""};
  // No pod can use the target of a move before it is complete [R-CREATE-3, R-MOVE-1].
  if (!observed.size)
    return Create{size, desired.spec.move_from.empty() ? "" : desired.volume_id()};
  if (needs_limits(desired, observed)) return SetIoLimits{};  // [R-ATTR-2]
  return write_with_limits(desired,
                           provisioned_status(desired, *observed.size, size));  // [R-CREATE-4]
}

VolumeStep plan_expansion(const LogicalVolume& desired, const VolumeObserved& observed,
                          Quantity size) {
  const auto current = observed.size ? observed.size : desired.status.current_size;
  // After a crash, only a status that is not empty shows that the volume may have limits.
  if (!desired.spec.io_limits.empty() && desired.status.io_limits.empty()) {
    VolumeStatus status = desired.status;
    status.io_limits = to_string(IoLimits{});
    return WriteStatus{std::move(status)};
  }
  if (needs_limits(desired, observed))
    return resolve_class(desired, observed).value_or(SetIoLimits{});
  if (!current || *current < size) {
    // The limits are in force even if the expansion fails.
    if (desired.status.io_limits != desired.spec.io_limits)
      return write_with_limits(desired, desired.status);
    if (auto step = resolve_class(desired, observed)) return std::move(*step);
    return Resize{size};
  }
  return write_with_limits(desired, provisioned_status(desired, *current, size));
}

// Returns nullopt once the status has the volume. Nothing is ever created [R-IMPORT-2].
std::optional<VolumeStep> plan_import(const LogicalVolume& desired, const VolumeObserved& observed,
                                      const SnapshotConstraint& constraint, Quantity size) {
  if (!observed.imported) return FindImport{};
  if (const auto& conflict = observed.imported->conflict) return UnmetPrecondition{*conflict};
  const bool is_stored_backup = has_volume(desired) && is_backed_up(desired) &&
                                desired.status.snapshot->operation == Operation::kBackup;
  const bool is_found = observed.size || is_stored_backup;
  if (!is_found && !(constraint.is_enabled && is_snapshot(desired)))
    return UnmetPrecondition{missing_import(desired)};
  if (!desired.has_metadata) return AddFinalizer{};
  if (!is_found) return Yield{};
  if (has_volume(desired)) return std::nullopt;
  return WriteStatus{provisioned_status(desired, *observed.size, size)};
}

// The status records the request beside its result, so that each request gets one response.
std::optional<VolumeStep> plan_revert(const LogicalVolume& desired,
                                      const VolumeObserved& observed) {
  const std::string snapshot =
      truncate_text(annotation_of(desired, kRevertAnnotation), kStatusFieldBytes);
  if (snapshot.empty()) return std::nullopt;
  const std::string time =
      truncate_text(annotation_of(desired, kRevertTimeAnnotation), kStatusFieldBytes);
  if (desired.status.revert_to == snapshot && desired.status.revert_requested_at == time)
    return std::nullopt;
  if (has_old_revert_result(desired.status, snapshot, time)) return std::nullopt;
  if (!observed.revert) return resolve_class(desired, observed).value_or(Revert{});
  const Status& result = *observed.revert;
  std::string text = result ? "the volume was reverted" : describe(result.error());
  if (result && desired.spec.attributes.is_encrypted())
    text += ", and has the passphrase that it had when the snapshot was taken";
  VolumeStatus status = desired.status;
  status.revert_to = snapshot;
  status.revert_requested_at = time;
  set_condition(
      status.conditions,
      make_condition(kRevertedType, result ? kTrue : kFalse,
                     result ? std::string{reconciler_reason::kRevertSucceeded}
                            : camel_case(reason_of(result.error())),
                     fmt::format("request of \"{}\" for snapshot {}: {}", time, snapshot, text)));
  return WriteStatus{std::move(status)};
}

// A backed-up snapshot is never expanded or looked up, because its volume is removed [R-ONLINE-5].
VolumeStep plan_existing_volume(const LogicalVolume& desired, const VolumeObserved& observed,
                                Quantity size) {
  if (!is_backed_up(desired)) return plan_expansion(desired, observed, size);
  const auto current = desired.status.current_size;
  if (!current) return Nothing{};
  return write_if_changed(desired, provisioned_status(desired, *current, *current));
}

}  // namespace

VolumeStep plan_volume(const LogicalVolume& desired, const VolumeObserved& observed,
                       const SnapshotConstraint& constraint) {
  if (is_pending_deletion(desired)) return Nothing{};
  if (desired.removal_wanted) return plan_removal(desired, observed, constraint);
  if (desired.lacks_volume_id && !observed.has_own_volume) return RequireOwnVolume{};
  if (desired.defect) return refuse(desired, *desired.defect);
  if (const auto foreign = check_volume_id(desired)) return refuse(desired, *foreign);
  const auto size = parse_wanted_size(desired.spec.size);
  if (!size) return refuse(desired, size.error());
  if (const Status valid = check_attributes(desired.spec); !valid)
    return refuse(desired, valid.error());
  const auto wrong_source = check_source_fields(desired);
  if (wrong_source && !has_volume(desired)) return refuse(desired, *wrong_source);
  if (constraint.refusal) return refuse(desired, *constraint.refusal);
  if (is_failure_outdated(desired, observed, constraint))
    return WriteStatus{status_without_failure(desired)};
  if (desired.is_imported())
    if (auto step = plan_import(desired, observed, constraint, *size)) return std::move(*step);
  if (constraint.withholds_volume_id) return Yield{};
  if (!has_volume(desired)) return plan_create(desired, observed, constraint, *size);
  if (!desired.has_metadata) return AddFinalizer{};                         // [R-PLAN-7]
  if (auto step = plan_revert(desired, observed)) return std::move(*step);  // [R-REVERT-1]
  if (constraint.blocks_expansion) return Yield{};
  VolumeStep step = plan_existing_volume(desired, observed, *size);
  if (constraint.is_enabled && std::holds_alternative<Nothing>(step)) return Yield{};
  return step;
}

}  // namespace lvmd::reconciler
