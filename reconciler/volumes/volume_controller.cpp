#include "reconciler/volumes/volume_controller.hpp"

#include <fmt/format.h>

#include <utility>

#include "lib/api/names.hpp"
#include "lib/base/io_limits.hpp"
#include "lib/base/log.hpp"
#include "lib/base/reason.hpp"
#include "lib/base/timestamp.hpp"
#include "reconciler/volumes/event.hpp"
#include "reconciler/volumes/failure.hpp"
#include "reconciler/volumes/import.hpp"
#include "reconciler/volumes/removal.hpp"

namespace lvmd::reconciler {

VolumeController::VolumeController(VolumeStore& store, client::VolumeService& service,
                                   ObjectProgress& progress)
    : store_(store), service_(service), progress_(progress) {
  reset();
}

void VolumeController::reset() {
  observed_ = {.request_changed = progress_.request_changed};
  source_.reset();
}

client::VolumeName VolumeController::name() const {
  const LogicalVolume& object = progress_.seen;
  if (const auto& found = observed_.imported;
      found && found->volume && object.spec.device_class.empty())
    return {.name = object.volume_id(), .device_class = found->volume->device_class};
  return {.name = object.volume_id(),
          .device_class = device_class_of(object, observed_.classes.value_or(Classes{}))
                              .value_or(object.spec.device_class)};
}

void VolumeController::remove_new_volume() {
  const bool was_created = std::exchange(created_, false);
  if (!was_created || object().is_imported()) return;
  const Status removed = service_.remove(name());
  if (removed)
    log::notice(
        fmt::format("{} was deleted during the creation of its volume {}: removed the volume",
                    to_string(object().key), object().volume_id()));
  else if (removed.error().code != Code::kNotFound)
    log::error(fmt::format(
        "{} was deleted during the creation of its volume {}, which cannot be removed: {}",
        to_string(object().key), object().volume_id(), describe(removed.error())));
}

// The device class is persisted with the finalizer, so that it cannot change later [R-OBJ-17].
template <>
Status VolumeController::run(const AddFinalizer& step) {
  LogicalVolume finalized = object();
  finalized.spec.device_class = name().device_class;
  if (!step.restore_from.empty()) finalized.restore_from = step.restore_from;
  return progress_.replace(store_.add_finalizer(finalized));
}

template <>
Status VolumeController::run(const FindClasses& /*step*/) {
  if (object().spec.vg_name.empty()) return find_default_class();
  ASSIGN_OR_RETURN(const auto found, service_.classes(object().volume_id()));
  observed_.classes.emplace();
  for (const client::ClassVolumeGroup& entry : found)
    if (entry.volume_group == object().spec.vg_name)
      observed_.classes->push_back({.name = entry.device_class, .has_volume = entry.has_volume});
  return {};
}

// The class is chosen before the volume is created, so that a change of the default class cannot
// lead to a second volume [R-CREATE-8].
Status VolumeController::find_default_class() {
  ASSIGN_OR_RETURN(const auto found, service_.default_class());
  observed_.classes.emplace();
  if (!found.empty()) observed_.classes->push_back({.name = found});
  return {};
}

template <>
Status VolumeController::run(const LookUp& /*step*/) {
  ASSIGN_OR_RETURN(const auto found, service_.find(name()));
  observed_.looked_up = true;
  observed_.size = found;
  return {};
}

template <>
Status VolumeController::run(const FindImport& /*step*/) {
  ASSIGN_OR_RETURN(observed_.imported, find_import(store_, service_, object()));
  if (const auto& volume = observed_.imported->volume) observed_.size = volume->size;
  return {};
}

template <>
Status VolumeController::run(const RequireOwnVolume& /*step*/) {
  const auto found = find_anywhere(service_, object().uid);
  // The caller would take NotFound and Aborted for errors of the store.
  if (!found) return fail(Code::kUnavailable, "{}", found.error().message);
  observed_.has_own_volume = found->has_value();
  if (observed_.has_own_volume) return {};
  const Event event = missing_id_event(object());
  store_.record_event(object(), event);
  return fail(Code::kFailedPrecondition, "{}", event.message);
}

template <>
Status VolumeController::run(const FindSource& /*step*/) {
  const auto found = store_.reread({object().key.group, source_name(object())});
  if (!found && found.error().code != Code::kNotFound) return std::unexpected(found.error());
  observed_.source = found ? Source{.exists = true,
                                    .node_name = found->spec.node_name,
                                    .volume_id = found->status.volume_id,
                                    .size = found->status.current_size,
                                    .encryption = found->spec.attributes.encryption,
                                    .backup_id = found->volume_id(),
                                    .spec_name = found->spec.name,
                                    .is_snapshot = may_have_snapshot_class(*found),
                                    .snapshot = found->status.snapshot,
                                    .removal_wanted = found->removal_wanted,
                                    .claim = is_protected(*found) ? annotated_claim(*found) : ""}
                           : Source{};
  if (found) source_ = *found;
  return {};
}

template <>
Status VolumeController::run(const UnmetPrecondition& step) {
  return std::unexpected(step.error);
}

Status VolumeController::after_create(const Result<Quantity>& size) {
  RETURN_IF_ERROR(size);
  observed_.size = *size;
  created_ = true;
  return {};
}

template <>
Status VolumeController::run(const Create& step) {
  return after_create(service_.create({.volume = name(),
                                       .size = step.size,
                                       .option_class = object().spec.lvcreate_option_class,
                                       .owner = store_.owner(),
                                       .restore = step.restore,
                                       .claim = annotated_claim(object()),
                                       .attributes = object().spec.attributes}));
}

template <>
Status VolumeController::run(const CreateSnapshot& step) {
  return after_create(service_.create_snapshot(
      name(), step.source, client::AccessType{object().spec.access_type}, step.size,
      client::OwnerId{store_.owner()}, client::ClaimName{annotated_claim(object())},
      client::BackupId{step.backup}));
}

// [R-REVERT-1]
template <>
Status VolumeController::run(const Revert& /*step*/) {
  std::string snapshot = annotation_of(object(), kRevertAnnotation);
  const std::string time = annotation_of(object(), kRevertTimeAnnotation);
  if (!parse_time(time)) {
    observed_.revert =
        fail(Code::kInvalidArgument,
             "set the annotation {} to the current time, such as 2026-01-31T12:00:00Z",
             kRevertTimeAnnotation);
    return {};
  }
  if (is_object_name(snapshot)) {
    const auto found = store_.reread({object().key.group, snapshot});
    if (!found && found.error().code != Code::kNotFound) return std::unexpected(found.error());
    if (found && !found->uid.empty()) snapshot = found->volume_id();
  }
  Status result = service_.revert(name(), snapshot, time);
  // After a transient error, the volume may or may not be reverted. lvmd returns the outcome when
  // the request is repeated.
  if (!result && is_transient(result.error().code))
    return fail(Code::kUnavailable, "{}", result.error().message);
  observed_.revert = std::move(result);
  return {};
}

template <>
Status VolumeController::run(const Resize& step) {
  ASSIGN_OR_RETURN(observed_.size, service_.resize(name(), step.size));
  // This only saves the wait for kubelet, which repeats the expansion and reports its errors on the
  // claim [R-GROW-5]. It precedes the status, so kubelet does not call while it runs.
  if (const auto& csi = object().status.csi; csi && csi->publications > 0)
    if (const Status expanded = service_.expand_file_system(name()); !expanded)
      log::debug(fmt::format("{}: the file system is left to kubelet: {}", to_string(object().key),
                             describe(expanded.error())));
  return {};
}

template <>
Status VolumeController::run(const SetIoLimits& /*step*/) {
  const std::string& limits = object().spec.io_limits;
  RETURN_IF_ERROR(service_.set_io_limits(name(), limits.empty() ? to_string(IoLimits{}) : limits));
  observed_.io_limits = limits;
  return {};
}

template <>
Status VolumeController::run(const BeginRemoval& /*step*/) {
  return progress_.replace(store_.begin_removal(object()));
}

// [R-DELETE-2]
template <>
Status VolumeController::run(const Remove& /*step*/) {
  const Status removed =
      remove_from_any_class(service_, name(), object().key, client::MoveId{spare_of(object())});
  // The object of a backup can come from a deleted node with other classes [C-NODE-2].
  if (!removed &&
      !(is_backed_up(object()) && removed.error().reason == reason::kUnknownDeviceClass))
    return removed;
  observed_.removed = true;
  return {};
}

template <>
Status VolumeController::run(const RemoveFinalizer& /*step*/) {
  RETURN_IF_ERROR(store_.remove_finalizer(object()));
  store_.record_event(object(), deleted_event(object()));
  return {};
}

// [R-DELETE-5]
template <>
Status VolumeController::run(const ClearOwner& /*step*/) {
  RETURN_IF_ERROR(clear_owner(service_, object()));
  observed_.owner_cleared = true;
  return {};
}

template <>
Status VolumeController::run(const Abandon& /*step*/) {
  RETURN_IF_ERROR(store_.remove_finalizer(object()));
  const Event event = abandoned_event(object());
  log::warning(fmt::format("{}: {}", to_string(object().key), event.message));
  store_.record_event(object(), event);
  return {};
}

Status VolumeController::execute(const VolumeStep& step) {
  return std::visit([&](const auto& kind) { return run(kind); }, step);
}

}  // namespace lvmd::reconciler
