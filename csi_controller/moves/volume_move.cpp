#include "csi_controller/moves/volume_move.hpp"

#include "lib/kube/json_member.hpp"

namespace lvmd::controller {
namespace {

constexpr StringFields<MovedVolume, 7> kMovedVolumeFields{{
    {"claim", &MovedVolume::claim},
    {"persistentVolume", &MovedVolume::persistent_volume},
    {"source", &MovedVolume::source},
    {"target", &MovedVolume::target},
    {"sourceUID", &MovedVolume::source_uid},
    {"sourceVolumeID", &MovedVolume::source_id},
    {"sourceNode", &MovedVolume::source_node},
}};
constexpr StringFields<VolumeMoveStatus, 6> kMoveStatusFields{{
    {"message", &VolumeMoveStatus::message},
    {"failure", &VolumeMoveStatus::failure},
    {"progress", &VolumeMoveStatus::progress},
    {"timeLeft", &VolumeMoveStatus::time_left},
    {"downtime", &VolumeMoveStatus::downtime},
    {"lastProgressTime", &VolumeMoveStatus::last_progress_time},
}};
constexpr std::array<std::pair<const char*, std::uint64_t VolumeMoveStatus::*>, 3> kMoveSums{{
    {"rounds", &VolumeMoveStatus::rounds},
    {"bytesDone", &VolumeMoveStatus::done_bytes},
    {"totalBytes", &VolumeMoveStatus::total_bytes},
}};

std::vector<std::string> strings_in(const nlohmann::json& list) {
  std::vector<std::string> strings;
  for (const nlohmann::json& item : list)
    if (item.is_string()) strings.push_back(item.get<std::string>());
  return strings;
}

}  // namespace

using kube::member;
using kube::string_member;
using nlohmann::json;

VolumeMove volume_move_from(const json& object) {
  const json& metadata = member(object, "metadata");
  const json& spec = member(object, "spec");
  const json& status = member(object, "status");
  VolumeMove move{.name = string_member(metadata, "name"),
                  .uid = string_member(metadata, "uid"),
                  .resource_version = string_member(metadata, "resourceVersion"),
                  .finalizers = strings_in(member(metadata, "finalizers")),
                  .is_being_deleted = metadata.contains("deletionTimestamp"),
                  .namespace_name = string_member(spec, "namespace"),
                  .claims = strings_in(member(spec, "claims")),
                  .target_node = string_member(spec, "targetNode"),
                  .device_class = string_member(spec, "deviceClass"),
                  .cancels = kube::bool_member(spec, "cancel")};
  const std::string rate = string_member(spec, "rateLimit");
  if (rate == "unlimited") move.bytes_per_second = 0;
  if (const auto bytes = parse_quantity(rate); bytes && bytes->value > 0)
    move.bytes_per_second = static_cast<std::uint64_t>(bytes->value);

  move.status.phase =
      value_of(kMovePhases, string_member(status, "phase")).value_or(MovePhase::kPending);
  kube::read_string_fields(status, kMoveStatusFields, move.status);
  for (const auto& [name, sum] : kMoveSums)
    move.status.*sum = static_cast<std::uint64_t>(kube::integer_member(status, name));
  for (const json& item : member(status, "volumes")) {
    MovedVolume& volume = move.status.volumes.emplace_back();
    kube::read_string_fields(item, kMovedVolumeFields, volume);
    volume.replacement = member(item, "replacement");
  }
  return move;
}

json to_json(const VolumeMoveStatus& status) {
  json object{{"phase", name_of(kMovePhases, status.phase)}, {"volumes", json::array()}};
  for (const auto& [name, field] : kMoveStatusFields)
    object[name] = kube::text_or_null(status.*field);
  for (const auto& [name, sum] : kMoveSums) object[name] = status.*sum;
  for (const MovedVolume& volume : status.volumes) {
    json& item = object["volumes"].emplace_back();
    for (const auto& [name, field] : kMovedVolumeFields) item[name] = volume.*field;
    if (!volume.replacement.is_null()) item["replacement"] = volume.replacement;
  }
  return object;
}

json replacement_of(const json& volume, const std::string& handle, const std::string& topology_key,
                    const std::string& node) {
  json made{{"apiVersion", "v1"}, {"kind", "PersistentVolume"}, {"spec", member(volume, "spec")}};
  for (const char* const key : {"name", "labels", "annotations", "finalizers", "ownerReferences"})
    if (const json& value = member(member(volume, "metadata"), key); !value.is_null())
      made["metadata"][key] = value;
  json& spec = made["spec"];
  spec["csi"]["volumeHandle"] = handle;
  spec["nodeAffinity"] = {};
  spec["nodeAffinity"]["required"]["nodeSelectorTerms"][0]["matchExpressions"][0] = {
      {"key", topology_key}, {"operator", "In"}, {"values", json::array({node})}};
  return made;
}

}  // namespace lvmd::controller
