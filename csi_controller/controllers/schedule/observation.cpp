#include "csi_controller/controllers/schedule/observation.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <ctime>
#include <nlohmann/json.hpp>

#include "lib/api/backup_location.hpp"
#include "lib/api/persistent_volume_record.hpp"
#include "lib/base/split.hpp"
#include "lib/base/timestamp.hpp"
#include "lib/kube/json_member.hpp"
#include "lib/kube/kube_api.hpp"
#include "lib/kube/node_capacity.hpp"
#include "lib/kube/object_json.hpp"

namespace lvmd::controller::backups {
namespace {

using kube::integer_member;
using kube::member;
using kube::string_member;
using nlohmann::json;

constexpr const char* kRecordAnnotation = "lvmd.io/schedule-record";
// The admission policy of the jobs reads it too.
constexpr const char* kRetainedAnnotation = "lvmd.io/retained-by-schedule";

template <typename Visit>
Status for_each_item(kube::HttpClient& http, const std::string& collection,
                     const std::string& selector, const Visit& visit) {
  std::string continuation;
  std::size_t listed = 0;
  do {
    const std::string path =
        fmt::format("{}&labelSelector={}", kube::list_path(collection, "", continuation, listed),
                    kube::percent_encode(selector));
    const auto body = kube::body_of(http.send({.path = path}));
    if (!body)
      return fail(body.error().code, "cannot list {}: {}", collection, body.error().message);
    ASSIGN_OR_RETURN(const auto page, kube::parse_response(*body));
    for (const json& item : member(page, "items")) visit(item);
    listed += member(page, "items").size();
    continuation = string_member(member(page, "metadata"), "continue");
  } while (!continuation.empty());
  return {};
}

std::int64_t creation_time(const json& metadata) {
  return parse_time(string_member(metadata, "creationTimestamp")).value_or(UnixTime{}).seconds;
}

bool has_label(const json& metadata, const Schedule& schedule) {
  return string_member(member(metadata, "labels"), kScheduleLabel) == schedule.name;
}

Result<std::vector<Claim>> read_claims(kube::HttpClient& http, const Schedule& schedule) {
  std::map<std::string, Claim> claims;
  for (const std::string& selector : {std::string{}, schedule.selector})
    RETURN_IF_ERROR(
        for_each_item(http, "/api/v1/persistentvolumeclaims", selector, [&](const json& object) {
          const json& metadata = member(object, "metadata");
          const std::string name_space = string_member(metadata, "namespace");
          const std::string key = name_space + "/" + string_member(metadata, "name");
          const bool is_bound = string_member(member(object, "status"), "phase") == "Bound";
          const bool is_permitted =
              schedule.namespaces.empty() || std::ranges::contains(schedule.namespaces, name_space);
          claims[key] = {.key = key,
                         .uid = string_member(metadata, "uid"),
                         .volume = string_member(member(object, "spec"), "volumeName"),
                         .time = creation_time(metadata),
                         .is_selected = !selector.empty() && is_bound && is_permitted,
                         .is_being_deleted = metadata.contains("deletionTimestamp")};
        }));
  std::vector<Claim> found;
  found.reserve(claims.size());
  for (auto& [key, claim] : claims) found.push_back(std::move(claim));
  return found;
}

Snapshot snapshot_from(const json& object, const Schedule& schedule) {
  const json& metadata = member(object, "metadata");
  const json& spec = member(object, "spec");
  const json& status = member(object, "status");
  const std::string name_space = string_member(metadata, "namespace");
  const std::string claim = string_member(member(spec, "source"), "persistentVolumeClaimName");
  return {.namespace_name = name_space,
          .name = string_member(metadata, "name"),
          .uid = string_member(metadata, "uid"),
          .claim = claim.empty() ? "" : name_space + "/" + claim,
          .snapshot_class = string_member(spec, "volumeSnapshotClassName"),
          .time = creation_time(metadata),
          .has_label = has_label(metadata, schedule),
          .is_ready = kube::bool_member(status, "readyToUse"),
          .is_being_deleted = metadata.contains("deletionTimestamp"),
          .error = string_member(member(status, "error"), "message")};
}

Record record_from(const json& object) {
  return {.claim = string_member(object, "claim"),
          .claim_uid = string_member(object, "claimUID"),
          .time = integer_member(object, "time"),
          .snapshot = string_member(object, "snapshot"),
          .is_compared = kube::bool_member(object, "compared"),
          .unknown = split(string_member(object, "unknown"), ','),
          .doubtful = split(string_member(object, "doubtful"), ','),
          .is_lost = kube::bool_member(object, "lost"),
          .absent_seconds = integer_member(object, "absentSeconds"),
          .absent_until = integer_member(object, "absentUntil")};
}

json to_json(const Record& record) {
  return {{"claim", record.claim},
          {"claimUID", record.claim_uid},
          {"time", record.time},
          {"snapshot", record.snapshot},
          {"compared", record.is_compared},
          {"unknown", fmt::format("{}", fmt::join(record.unknown, ","))},
          {"doubtful", fmt::format("{}", fmt::join(record.doubtful, ","))},
          {"lost", record.is_lost},
          {"absentSeconds", record.absent_seconds},
          {"absentUntil", record.absent_until}};
}

Content content_from(const json& object, const Schedule& schedule) {
  const json& metadata = member(object, "metadata");
  const json& annotations = member(metadata, "annotations");
  const json& spec = member(object, "spec");
  Content content{.name = string_member(metadata, "name"),
                  .uid = string_member(metadata, "uid"),
                  .resource_version = string_member(metadata, "resourceVersion"),
                  .snapshot_uid = string_member(member(spec, "volumeSnapshotRef"), "uid"),
                  .handle = kube::snapshot_handle_of(object),
                  .has_label = has_label(metadata, schedule),
                  .retains = string_member(spec, "deletionPolicy") == "Retain",
                  .is_retained_by_schedule = annotations.contains(kRetainedAnnotation),
                  .is_being_deleted = metadata.contains("deletionTimestamp")};
  if (annotations.contains(kRecordAnnotation))
    content.record = record_from(json::parse(string_member(annotations, kRecordAnnotation), nullptr,
                                             /*allow_exceptions=*/false));
  return content;
}

Volume::Phase phase_of(const api::LogicalVolume& object) {
  const auto& backup = object.status.snapshot;
  if (object.removal_wanted) return Volume::Phase::kBeingDeleted;
  if (backup && api::is_restorable_backup(*backup)) return Volume::Phase::kStored;
  // An imported object has not found its backup yet, which proves nothing about that.
  if (object.is_imported()) return Volume::Phase::kUnderWay;
  if (backup) return has_given_up(*backup) ? Volume::Phase::kFailed : Volume::Phase::kUnderWay;
  return object.status.code != 0 ? Volume::Phase::kWithoutBackup : Volume::Phase::kUnderWay;
}

Volume volume_from(const api::LogicalVolume& object) {
  const api::SnapshotStatus backup = object.status.snapshot.value_or(api::SnapshotStatus{});
  return {
      .name = object.key.name,
      .id = object.volume_id(),
      .phase = phase_of(object),
      .source = object.spec.source,
      .claim_uid = api::parse_persistent_volume_record(annotation_of(object, api::kIndexAnnotation))
                       .claim_uid,
      .node = object.spec.node_name,
      .storage = to_string(backup.storage),
      .repository = backup.repository,
      .listing = split(backup.listing, ','),
      .message = backup.message};
}

Status find_dead_nodes(kube::HttpClient& http, Observed& observed) {
  std::map<std::string, bool> is_dead;
  for (Volume& volume : observed.volumes) {
    if (volume.phase != Volume::Phase::kUnderWay) continue;
    if (!is_dead.contains(volume.node)) {
      ASSIGN_OR_RETURN(
          is_dead[volume.node],
          kube::is_dead_node(http.send({.path = kube::node_path(volume.node)}), observed.now));
    }
    volume.is_node_dead = is_dead[volume.node];
  }
  return {};
}

}  // namespace

Result<Observed> observe(kube::HttpClient& http, api::Group group, const Schedule& schedule) {
  Observed observed;
  ASSIGN_OR_RETURN(observed.claims, read_claims(http, schedule));
  const auto add_snapshot = [&](const json& object) {
    observed.snapshots.push_back(snapshot_from(object, schedule));
  };
  const auto add_content = [&](const json& object) {
    if (api::parse_group(string_member(member(object, "spec"), "driver")) == group)
      observed.contents.push_back(content_from(object, schedule));
  };
  const auto add_volume = [&](const json& item) {
    if (const auto object = kube::object_from_json(group, item);
        object && is_snapshot(*object) && (wants_backup(*object) || object->status.snapshot))
      observed.volumes.push_back(volume_from(*object));
  };
  // The kinds are listed in the order in which their objects are created, so that the state of each
  // object is at least as new as that of the object that refers to it.
  const std::string api = kSnapshotApi;
  RETURN_IF_ERROR(for_each_item(http, api + "/volumesnapshots", "", add_snapshot));
  RETURN_IF_ERROR(for_each_item(http, api + "/volumesnapshotcontents", "", add_content));
  RETURN_IF_ERROR(for_each_item(http, kube::volumes_path(group), "", add_volume));
  observed.now = std::time(nullptr);
  RETURN_IF_ERROR(find_dead_nodes(http, observed));
  return observed;
}

json content_patch(const Content& content, const Schedule& schedule) {
  json annotations{{kRecordAnnotation, kube::to_body(to_json(content.record.value_or(Record{})))}};
  if (content.is_retained_by_schedule) annotations[kRetainedAnnotation] = "true";
  return {{"metadata",
           {{"resourceVersion", content.resource_version},
            {"labels", {{kScheduleLabel, content.has_label ? json(schedule.name) : json{}}}},
            {"annotations", std::move(annotations)}}},
          {"spec", {{"deletionPolicy", content.retains ? "Retain" : "Delete"}}}};
}

}  // namespace lvmd::controller::backups
