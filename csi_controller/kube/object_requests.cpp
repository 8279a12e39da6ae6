#include "csi_controller/kube/object_requests.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>
#include <vector>

#include "lib/api/text_fields.hpp"
#include "lib/fs_types/fs_type.hpp"
#include "lib/kube/json_member.hpp"
#include "lib/kube/object_json.hpp"

namespace lvmd::controller {

using api::LogicalVolume;
using kube::member;
using kube::string_member;
using kube::to_body;
using nlohmann::json;

std::string new_object_body(const NewObject& object) {
  json metadata{{"name", object.key.name}};
  for (const auto& [name, value] : object.annotations) metadata["annotations"][name] = value;
  if (!object.imported_id.empty()) {
    metadata["labels"][api::kVolumeIdLabel] = object.imported_id;
    metadata["finalizers"] = json::array({api::finalizer_of(object.key.group)});
  }
  json spec{{"size", object.spec.size}};
  for (const auto& [name, field] : api::kSpecStringFields)
    if (const std::string& text = object.spec.*field; !text.empty()) spec[name] = text;
  for (const AttributeKind& kind : kAttributeKinds)
    if (const std::string& text = object.spec.attributes.*kind.member; !text.empty())
      spec[kind.field] = text;
  const std::string version = fmt::format("{}/{}", to_string(object.key.group), api::kVersion);
  if (!object.spec.move_from.empty()) spec["moveFrom"] = object.spec.move_from;
  // Only the temporary source of a full copy is created with moveTo. The owner reference makes
  // Kubernetes delete that source together with its target.
  if (const auto& to = object.spec.move_to) {
    spec["moveTo"] = kube::to_json(*to);
    metadata["ownerReferences"][0] = {
        {"apiVersion", version}, {"kind", api::kKind}, {"name", to->name}, {"uid", to->volume_id}};
  }
  return to_body({{"apiVersion", version},
                  {"kind", api::kKind},
                  {"metadata", std::move(metadata)},
                  {"spec", std::move(spec)}});
}

std::string size_patch(const LogicalVolume& object, api::Quantity size,
                       const std::string& annotation, const std::string& timestamp) {
  return to_body(
      {{"metadata",
        {{"resourceVersion", object.resource_version}, {"annotations", {{annotation, timestamp}}}}},
       {"spec", {{"size", api::format_quantity(size)}}}});
}

std::string limits_patch(const LogicalVolume& object, const std::string& limits) {
  return to_body({{"metadata", {{"resourceVersion", object.resource_version}}},
                  {"spec", {{"ioLimits", limits}}}});
}

std::string node_patch(const LogicalVolume& object, const std::string& node) {
  return to_body({{"metadata", {{"resourceVersion", object.resource_version}}},
                  {"spec", {{"nodeName", node}}}});
}

std::string removal_body(const LogicalVolume& object, DeleteMode removal) {
  json preconditions{{"uid", object.uid}};
  if (removal == DeleteMode::kIfUnchanged)
    preconditions["resourceVersion"] = object.resource_version;
  return to_body({{"apiVersion", "v1"},
                  {"kind", "DeleteOptions"},
                  {"preconditions", std::move(preconditions)}});
}

std::string finalizer_patch(const LogicalVolume& object) {
  std::vector<std::string> others = object.finalizers;
  std::erase(others, api::finalizer_of(object.key.group));
  return to_body(
      {{"metadata", {{"resourceVersion", object.resource_version}, {"finalizers", others}}}});
}

std::string metadata_patch(const LogicalVolume& object, const MetadataChange& change) {
  json metadata{{"resourceVersion", object.resource_version}};
  if (!change.labels.empty()) metadata["labels"] = change.labels;
  if (!change.annotations.empty()) metadata["annotations"] = change.annotations;
  return to_body({{"metadata", std::move(metadata)}});
}

std::string handle_selector(std::string_view handle) {
  std::string selector = "status.volumeID=";
  for (const char c : handle) {
    if (c == '\\' || c == ',' || c == '=') selector += '\\';
    selector += c;
  }
  return selector;
}

std::string claim_removal_body(const ClaimReference& claim, DryRun dry_run) {
  json options{
      {"apiVersion", "v1"}, {"kind", "DeleteOptions"}, {"preconditions", {{"uid", claim.uid}}}};
  if (dry_run == DryRun::kYes) options["dryRun"] = json::array({"All"});
  return to_body(options);
}

namespace {

std::string joined(const json& list) {
  std::string text;
  for (const json& item : list)
    if (item.is_string()) text += (text.empty() ? "" : ",") + item.get<std::string>();
  return text;
}

std::string required_node(const json& spec, const Driver& driver) {
  const json& terms = member(member(member(spec, "nodeAffinity"), "required"), "nodeSelectorTerms");
  if (terms.size() != 1) return {};
  for (const std::string& key :
       {driver.topology_key(), {"metadata.name"}, {"kubernetes.io/hostname"}})
    for (const char* const kind : {"matchExpressions", "matchFields"})
      for (const json& match : member(terms.front(), kind))
        if (string_member(match, "key") == key && string_member(match, "operator") == "In" &&
            member(match, "values").size() == 1)
          return joined(member(match, "values"));
  return {};
}

}  // namespace

PersistentVolumeSpec parse_volume_spec(const json& volume, const Driver& driver) {
  const json& spec = member(volume, "spec");
  const json& csi = member(spec, "csi");
  const json& claim = member(spec, "claimRef");
  const json& secret = member(csi, "nodeStageSecretRef");
  const std::string phase = string_member(member(volume, "status"), "phase");
  return {.handle =
              string_member(csi, "driver") == driver.name ? string_member(csi, "volumeHandle") : "",
          .reclaim_policy = string_member(spec, "persistentVolumeReclaimPolicy"),
          .claim = {.namespace_name = string_member(claim, "namespace"),
                    .name = string_member(claim, "name"),
                    .uid = string_member(claim, "uid")},
          .node = required_node(spec, driver),
          .record = {
              .released = claim.is_null() || phase == "Released" || phase == "Failed" ? "true" : "",
              .name = string_member(member(volume, "metadata"), "name"),
              .content = string_member(spec, "volumeMode") == "Block"
                             ? std::string{api::kBlockContent}
                             : fs_types::driver_of(string_member(csi, "fsType")),
              .access_modes = joined(member(spec, "accessModes")),
              .storage_class = string_member(spec, "storageClassName"),
              .secret = secret.is_null() ? ""
                                         : string_member(secret, "namespace") + "/" +
                                               string_member(secret, "name"),
              .attributes_class = string_member(spec, "volumeAttributesClassName"),
              .mount_options = joined(member(spec, "mountOptions"))}};
}

api::PersistentVolumeRecord parse_claim_record(const json& claim) {
  const json& metadata = member(claim, "metadata");
  const json& spec = member(claim, "spec");
  std::vector<std::string> labels;
  for (const auto& [key, value] : kube::map_member(metadata, "labels"))
    labels.push_back(fmt::format("{}={}", key, value));
  std::ranges::sort(labels, {}, [](const std::string& one) {
    return std::pair{one.size(), std::string_view{one}};
  });
  return {.content =
              string_member(spec, "volumeMode") == "Block" ? std::string{api::kBlockContent} : "",
          .access_modes = joined(member(spec, "accessModes")),
          .storage_class = string_member(spec, "storageClassName"),
          .attributes_class = string_member(spec, "volumeAttributesClassName"),
          .claim = string_member(metadata, "namespace") + "/" + string_member(metadata, "name"),
          .claim_uid = string_member(metadata, "uid"),
          .labels = joined(labels)};
}

Result<ObjectOrDeleted> parse_removal(api::Group group, std::string_view text) {
  ASSIGN_OR_RETURN(const auto response, kube::parse_response(text));
  if (string_member(response, "kind") == "Status") return ObjectOrDeleted{};
  ASSIGN_OR_RETURN(auto object, kube::object_from_json(group, response));
  if (object.finalizers.empty()) return ObjectOrDeleted{};
  return ObjectOrDeleted{std::move(object)};
}

bool is_already_exists(std::string_view text) {
  const auto response = kube::parse_response(text);
  return response && string_member(*response, "reason") == "AlreadyExists";
}

bool is_missing_object(std::string_view text) {
  const auto response = kube::parse_response(text);
  return response && !string_member(member(*response, "details"), "name").empty();
}

}  // namespace lvmd::controller
