#include "csi_controller/controllers/schedule/schedule.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "lib/api/names.hpp"
#include "lib/base/duration.hpp"
#include "lib/kube/json_member.hpp"

namespace lvmd::controller {

using kube::member;
using kube::string_member;
using nlohmann::json;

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
  if (object.contains("keepDeleted")) {
    const auto time = parse_duration(string_member(object, "keepDeleted"));
    if (!time) return invalid("keepDeleted", "be a duration such as 720h");
    schedule.keep_deleted = std::chrono::duration_cast<std::chrono::seconds>(*time);
  }
  for (const json& name : member(object, "namespaces")) {
    if (!name.is_string()) return invalid("namespaces", "be a list of names");
    schedule.namespaces.push_back(name.get<std::string>());
  }
  return schedule;
}

}  // namespace lvmd::controller
