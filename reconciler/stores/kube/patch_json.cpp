#include "reconciler/stores/kube/patch_json.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "lib/kube/json_member.hpp"
#include "lib/kube/object_json.hpp"

namespace lvmd::reconciler::kube_store {
namespace {

using nlohmann::json;

// A merge patch replaces the whole list, so it includes the conditions of other writers as they
// were read.
json conditions_of(const VolumeStatus& status) {
  json list = json::array();
  for (const Condition& condition : status.conditions) {
    json entry;
    for (const auto& [name, member] : kConditionStringFields) entry[name] = condition.*member;
    if (condition.observed_generation) entry["observedGeneration"] = *condition.observed_generation;
    list.push_back(std::move(entry));
  }
  return list;
}

// An object that never had these fields gets none.
void add_csi(const std::optional<CsiStatus>& before, const std::optional<CsiStatus>& csi,
             json& fields) {
  if (!before && !csi) return;
  fields["csiStatus"] = csi ? json(csi->state) : json{};
  fields["csiPublications"] = csi ? json(csi->publications) : json{};
  json& failure = fields["csiFailure"];
  if (!csi || !csi->failure) return;
  for (const auto& [name, member] : kCsiFailureStringFields)
    failure[name] = text_or_null((*csi->failure).*member);
}

}  // namespace

std::string finalizer_patch(const LogicalVolume& object) {
  std::vector<std::string> finalizers = object.finalizers;
  const std::string ours = finalizer_of(object.key.group);
  if (!std::ranges::contains(finalizers, ours)) finalizers.push_back(ours);
  json metadata{
      {"resourceVersion", object.resource_version},
      {"finalizers", finalizers},
      {"labels",
       {{std::string{kCreatedByLabel}, kCreatedByValue}, {kVolumeIdLabel, object.volume_id()}}}};
  // The class is stored only before the volume is created, because the spec no longer determines it
  // afterwards. Nothing is stored while the class for spec.vgName is unknown.
  const bool has_class = !object.spec.device_class.empty() || object.spec.vg_name.empty();
  if (object.is_imported() || (!has_volume(object) && has_class))
    metadata["annotations"][std::string{kDeviceClassAnnotation}] = object.spec.device_class;
  if (!object.restore_from.empty())
    metadata["annotations"][std::string{kRestoreFromAnnotation}] = object.restore_from;
  if (const auto backup = backup_of(object))
    metadata["annotations"][kBackupAnnotation] = to_string(*backup);
  return to_body({{"metadata", std::move(metadata)}});
}

std::string finalizer_removal_patch(const LogicalVolume& object) {
  std::vector<std::string> finalizers = object.finalizers;
  std::erase(finalizers, finalizer_of(object.key.group));
  return to_body(
      {{"metadata", {{"resourceVersion", object.resource_version}, {"finalizers", finalizers}}}});
}

std::string status_patch(const LogicalVolume& object, const VolumeStatus& status) {
  json fields{
      {"volumeID", text_or_null(status.volume_id)},
      {"code", status.code},
      {"message", text_or_null(status.message)},
      {"currentSize", status.current_size ? json(format_quantity(*status.current_size)) : json{}},
      {"observedGeneration", status.observed_generation},
      {"conditions", conditions_of(status)}};
  if (!status.io_limits.empty() || !object.status.io_limits.empty())
    fields["ioLimits"] = text_or_null(status.io_limits);
  if (!status.revert_to.empty()) {
    fields["revertTo"] = status.revert_to;
    fields["revertRequestedAt"] = text_or_null(status.revert_requested_at);
  }
  add_csi(object.status.csi, status.csi, fields);
  // The patch never removes status.snapshot, or overwrites that of another operator [R-ONLINE-13].
  if (status.snapshot && is_written_by_lvmd(*status.snapshot))
    fields["snapshot"] = to_json(status.snapshot);
  return to_body({{"metadata", {{"resourceVersion", object.resource_version}}},
                  {"status", std::move(fields)}});
}

}  // namespace lvmd::reconciler::kube_store
