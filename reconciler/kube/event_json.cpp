#include "reconciler/kube/event_json.hpp"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "reconciler/kube/json_member.hpp"
#include "reconciler/kube/kube_api.hpp"
#include "reconciler/model/text_limit.hpp"

namespace lvmd::reconciler::kube {
namespace {

using nlohmann::json;

constexpr const char* kNamespace = "default";
constexpr const char* kComponent = "lvmd-reconciler";
// The API server refuses longer messages.
constexpr std::size_t kMaxMessage = 1024;

}  // namespace

std::string events_path() { return fmt::format("/api/v1/namespaces/{}/events", kNamespace); }

std::string event_path(const std::string& name) {
  return fmt::format("{}/{}", events_path(), percent_encode(name));
}

std::string new_event(const LogicalVolume& object, const Event& event, const EventSeries& series,
                      const std::string& node_name) {
  return to_body({{"apiVersion", "v1"},
                  {"kind", "Event"},
                  {"metadata", {{"name", series.name}, {"namespace", kNamespace}}},
                  {"involvedObject",
                   {{"apiVersion", fmt::format("{}/{}", to_string(object.key.group), kVersion)},
                    {"kind", kKind},
                    {"name", object.key.name},
                    {"uid", object.uid},
                    {"resourceVersion", object.resource_version}}},
                  {"type", event.is_warning ? "Warning" : "Normal"},
                  {"reason", event.reason},
                  {"message", truncate_text(event.message, kMaxMessage)},
                  {"count", series.count},
                  {"firstTimestamp", to_timestamp(series.first)},
                  {"lastTimestamp", to_timestamp(series.last)},
                  {"source", {{"component", kComponent}, {"host", node_name}}},
                  {"reportingComponent", kComponent},
                  {"reportingInstance", node_name}});
}

std::string event_patch(const Event& event, const EventSeries& series) {
  return to_body({{"count", series.count},
                  {"lastTimestamp", to_timestamp(series.last)},
                  {"message", truncate_text(event.message, kMaxMessage)}});
}

}  // namespace lvmd::reconciler::kube
