#include "csi_controller/controllers/moves/volume_move.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "csi_controller/service/driver.hpp"
#include "lib/kube/json_member.hpp"

namespace lvmd::controller {
namespace {

constexpr StringFields<MovedVolume, 10> kMovedVolumeFields{{
    {"claim", &MovedVolume::claim},
    {"persistentVolume", &MovedVolume::persistent_volume},
    {"source", &MovedVolume::source},
    {"target", &MovedVolume::target},
    {"claimUID", &MovedVolume::claim_uid},
    {"targetVolumeID", &MovedVolume::target_id},
    {"message", &MovedVolume::message},
    {"copyTime", &MovedVolume::copy_time},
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

// Version 0.2.0 recorded only the phase of the move.
MovePhase phase_of_claims(MovePhase move) {
  if (move <= MovePhase::kSealed) return MovePhase::kCopying;
  return move == MovePhase::kFailed ? MovePhase::kCancelled : move;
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
                  .deletion_time = string_member(metadata, "deletionTimestamp"),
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
    volume.phase = value_of(kMovePhases, string_member(item, "phase"))
                       .value_or(phase_of_claims(move.status.phase));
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
    item["phase"] = name_of(kMovePhases, volume.phase);
    for (const auto& [name, field] : kMovedVolumeFields)
      if (!(volume.*field).empty()) item[name] = volume.*field;
    if (!volume.replacement.is_null()) item["replacement"] = volume.replacement;
  }
  return object;
}

bool VolumeMove::has_finalizer() const { return std::ranges::contains(finalizers, kMoveFinalizer); }

std::optional<PersistentVolume> persistent_volume_from(const json& object) {
  if (object.is_null()) return std::nullopt;
  const json& metadata = member(object, "metadata");
  const json& spec = member(object, "spec");
  return PersistentVolume{
      .resource_version = string_member(metadata, "resourceVersion"),
      .handle = string_member(member(spec, "csi"), "volumeHandle"),
      .is_bound = string_member(member(object, "status"), "phase") == "Bound",
      .is_being_deleted = metadata.contains("deletionTimestamp"),
      .postponed_policy = string_member(member(metadata, "annotations"), kReclaimPolicyAnnotation),
      .manifest = object};
}

std::optional<Claim> claim_from(const json& object) {
  if (object.is_null()) return std::nullopt;
  const json& metadata = member(object, "metadata");
  const json& annotations = member(metadata, "annotations");
  return Claim{.uid = string_member(metadata, "uid"),
               .resource_version = string_member(metadata, "resourceVersion"),
               .volume_name = string_member(member(object, "spec"), "volumeName"),
               .is_bound = string_member(member(object, "status"), "phase") == "Bound",
               .is_being_deleted = metadata.contains("deletionTimestamp"),
               .has_selected_node = annotations.contains(kSelectedNodeAnnotation),
               .logical_volume = string_member(annotations, kLogicalVolumeAnnotation)};
}

bool needs_claim(const json& pod, const std::string& claim) {
  const json& metadata = member(pod, "metadata");
  const std::string phase = string_member(member(pod, "status"), "phase");
  if (phase == "Succeeded" || phase == "Failed") return false;
  return std::ranges::any_of(member(member(pod, "spec"), "volumes"), [&](const json& volume) {
    if (volume.contains("ephemeral"))
      return claim == string_member(metadata, "name") + "-" + string_member(volume, "name");
    return claim == string_member(member(volume, "persistentVolumeClaim"), "claimName");
  });
}

MovedVolume record_for(const VolumeMove& move, const std::string& name, const Claim& claim,
                       const LogicalVolume& source) {
  constexpr std::size_t kLongestPrefix = 200;
  std::string prefix = claim.volume_name.substr(0, kLongestPrefix);
  if (prefix.ends_with('.')) prefix.pop_back();
  const MoveTo to = source.spec.move_to.value_or(
      MoveTo{.name = fmt::format("{}-{}", prefix, move.uid.substr(0, move.uid.find('-')))});
  return {.claim = name,
          .persistent_volume = claim.volume_name,
          .source = source.key.name,
          .target = to.name,
          .claim_uid = claim.uid,
          .source_id = source.volume_id(),
          .target_id = to.volume_id,
          .source_node = source.spec.node_name};
}

NewObject target_for(const VolumeMove& move, const MovedVolume& record,
                     const LogicalVolume& source) {
  const VolumeSpec& from = source.spec;
  const bool keeps_class = move.device_class.empty() || move.device_class == from.device_class;
  NewObject target{.key = {.name = record.target},
                   .spec = {.name = record.persistent_volume,
                            .node_name = move.target_node,
                            .size = format_quantity(size_of(source)),
                            .device_class = keeps_class ? from.device_class : move.device_class,
                            .lvcreate_option_class = keeps_class ? from.lvcreate_option_class : "",
                            .attributes = from.attributes,
                            .io_limits = from.io_limits,
                            .move_from = record.source},
                   .annotations = initial_annotations(annotation_of(source, kContentAnnotation))};
  // The claim follows with the new PersistentVolume, so that only one volume has it [C-KEEP-2].
  // These settings let `lvmctl export` give the copy a claim if the source is lost.
  PersistentVolumeRecord settings = record_of(source);
  settings.name = record.target;
  settings.released = "true";
  if (!settings.storage_class.empty())
    target.annotations[kPersistentVolumeAnnotation] = to_string(settings);
  return target;
}

json replacement_of(const json& volume, const std::string& handle, const std::string& node) {
  json made{{"apiVersion", "v1"}, {"kind", "PersistentVolume"}, {"spec", member(volume, "spec")}};
  for (const char* const key : {"name", "labels", "annotations", "finalizers", "ownerReferences"})
    if (const json& value = member(member(volume, "metadata"), key); !value.is_null())
      made["metadata"][key] = value;
  json& spec = made["spec"];
  if (const std::string policy = string_member(spec, "persistentVolumeReclaimPolicy");
      policy != "Retain")
    made["metadata"]["annotations"][kReclaimPolicyAnnotation] = policy;
  spec["persistentVolumeReclaimPolicy"] = "Retain";
  spec["csi"]["volumeHandle"] = handle;
  const Driver driver{.name = string_member(spec["csi"], "driver")};
  spec["nodeAffinity"] = {};
  spec["nodeAffinity"]["required"]["nodeSelectorTerms"][0]["matchExpressions"][0] = {
      {"key", driver.topology_key()}, {"operator", "In"}, {"values", json::array({node})}};
  return made;
}

}  // namespace lvmd::controller
