#include "csi_controller/schedule/schedule.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <map>
#include <nlohmann/json.hpp>
#include <tuple>

#include "lib/api/names.hpp"
#include "lib/base/duration.hpp"
#include "lib/base/parse_number.hpp"
#include "lib/base/timestamp.hpp"
#include "lib/kube/json_member.hpp"
#include "lib/kube/kube_api.hpp"

namespace lvmd::controller {
namespace {

using kube::member;
using kube::string_member;
using nlohmann::json;

Status for_each_item(kube::HttpClient& http, const std::string& collection,
                     const std::string& selector, const std::function<void(const json&)>& visit) {
  std::string continuation;
  do {
    const std::string path =
        fmt::format("{}&labelSelector={}", kube::list_path(collection, "", continuation),
                    kube::percent_encode(selector));
    const auto body = kube::body_of(http.send({.path = path}));
    if (!body)
      return fail(body.error().code, "cannot list {}: {}", collection, body.error().message);
    ASSIGN_OR_RETURN(const auto page, kube::parse_response(*body));
    for (const json& item : member(page, "items")) visit(item);
    continuation = string_member(member(page, "metadata"), "continue");
  } while (!continuation.empty());
  return {};
}

std::int64_t creation_time(const json& metadata) {
  return parse_time(string_member(metadata, "creationTimestamp")).value_or(UnixTime{}).seconds;
}

ScheduledSnapshot snapshot_from(const json& object) {
  const json& metadata = member(object, "metadata");
  const json& status = member(object, "status");
  return {.name = string_member(metadata, "name"),
          .uid = string_member(metadata, "uid"),
          .time = creation_time(metadata),
          .is_ready = kube::bool_member(status, "readyToUse"),
          .is_being_deleted = !string_member(metadata, "deletionTimestamp").empty(),
          .error = string_member(member(status, "error"), "message")};
}

}  // namespace

Result<Schedule> parse_schedule(std::string_view text) {
  const json object = json::parse(text, nullptr, /*allow_exceptions=*/false);
  const json& keep = member(object, "keep");
  Schedule schedule{.name = string_member(object, "name"),
                    .selector = string_member(object, "selector"),
                    .snapshot_class = string_member(object, "snapshotClass"),
                    .keep = {.last = kube::integer_member(keep, "last"),
                             .hourly = kube::integer_member(keep, "hourly"),
                             .daily = kube::integer_member(keep, "daily"),
                             .weekly = kube::integer_member(keep, "weekly")}};
  const auto invalid = [](std::string_view field, std::string_view rule) {
    return fail(Code::kInvalidArgument, "\"{}\" of the schedule must {}", field, rule);
  };
  if (!api::is_label_value(schedule.name) || !api::is_object_name(schedule.name))
    return invalid("name", "be a name of at most 63 characters");
  if (schedule.selector.empty()) return invalid("selector", "select claims by their labels");
  if (!api::is_object_name(schedule.snapshot_class))
    return invalid("snapshotClass", "name a VolumeSnapshotClass");
  if (const auto& [last, hourly, daily, weekly] = schedule.keep;
      std::min({last, hourly, daily, weekly}) < 0 || std::max({last, hourly, daily, weekly}) == 0)
    return invalid("keep", "have a positive number in last, hourly, daily or weekly");
  const auto max_age = parse_duration(string_member(object, "maxAge"));
  if (!max_age) return invalid("maxAge", "be a duration such as 26h");
  schedule.max_age = std::chrono::duration_cast<std::chrono::seconds>(*max_age);
  for (const json& name : member(object, "namespaces")) {
    if (!name.is_string()) return invalid("namespaces", "be a list of names");
    schedule.namespaces.push_back(name.get<std::string>());
  }
  return schedule;
}

std::string volume_snapshots_path(const std::string& namespace_name) {
  return fmt::format(
      "/apis/snapshot.storage.k8s.io/v1{}/volumesnapshots",
      namespace_name.empty() ? "" : "/namespaces/" + kube::percent_encode(namespace_name));
}

Result<std::vector<ScheduledClaim>> read_scheduled_claims(kube::HttpClient& http,
                                                          const Schedule& schedule) {
  std::map<std::string, ScheduledClaim> claims;
  const auto add_claim = [&](const json& object) {
    const json& metadata = member(object, "metadata");
    const ScheduledClaim claim{
        .namespace_name = string_member(metadata, "namespace"),
        .name = string_member(metadata, "name"),
        .time = creation_time(metadata),
        .is_being_deleted = !string_member(metadata, "deletionTimestamp").empty()};
    if (string_member(member(object, "status"), "phase") == "Bound" &&
        (schedule.namespaces.empty() ||
         std::ranges::count(schedule.namespaces, claim.namespace_name) != 0))
      claims.emplace(claim.key(), claim);
  };
  const auto add_snapshot = [&](const json& object) {
    const auto claim = claims.find(
        string_member(member(object, "metadata"), "namespace") + "/" +
        string_member(member(member(object, "spec"), "source"), "persistentVolumeClaimName"));
    if (claim == claims.end()) return;
    ScheduledClaim& own = claim->second;
    ScheduledSnapshot snapshot = snapshot_from(object);
    const std::string number = snapshot.name.substr(snapshot.name.rfind('-') + 1);
    own.last_number = std::max(own.last_number, parse_number<std::uint32_t>(number).value_or(0));
    // The backups of a lost volume must not expire in favor of its empty successor.
    if (!snapshot.is_ready || snapshot.time >= own.time)
      own.snapshots.push_back(std::move(snapshot));
  };
  RETURN_IF_ERROR(
      for_each_item(http, "/api/v1/persistentvolumeclaims", schedule.selector, add_claim));
  RETURN_IF_ERROR(for_each_item(http, volume_snapshots_path(""),
                                fmt::format("{}={}", kScheduleLabel, schedule.name), add_snapshot));
  std::vector<ScheduledClaim> found;
  for (auto& [key, claim] : claims) {
    // Within a second, the number at the end of the name decides.
    std::ranges::sort(claim.snapshots, {}, [](const ScheduledSnapshot& one) {
      return std::tuple{one.time, one.name.size(), std::string_view{one.name}};
    });
    found.push_back(std::move(claim));
  }
  return found;
}

}  // namespace lvmd::controller
