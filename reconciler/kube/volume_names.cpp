#include "reconciler/kube/volume_names.hpp"

#include <functional>
#include <nlohmann/json.hpp>
#include <utility>

#include "reconciler/kube/json_member.hpp"
#include "reconciler/kube/kube_api.hpp"
#include "reconciler/kube/object_json.hpp"
#include "reconciler/kube/watch_event.hpp"

namespace lvmd::reconciler::kube {
namespace {

// NotFound only if the group has no CRD [R-KUBE-5].
Status visit_all_objects(HttpClient& http, Group group,
                         const std::function<Status(const nlohmann::json&)>& take) {
  std::string continuation;
  do {
    const auto body =
        body_of(http.send({.path = list_path(volumes_path(group), "", continuation)}));
    if (!body && !continuation.empty()) return fail(Code::kUnavailable, "{}", body.error().message);
    RETURN_IF_ERROR(body);
    ASSIGN_OR_RETURN(auto page, parse_list(*body));
    for (const nlohmann::json& object : page.items) RETURN_IF_ERROR(take(object));
    continuation = std::move(page.continuation);
  } while (!continuation.empty());
  return {};
}

}  // namespace

Result<std::set<std::string>> list_volume_names(HttpClient& http) {
  std::set<std::string> names;
  for (const Group group : {Group::kTopolvm, Group::kLegacy}) {
    const Status listed =
        visit_all_objects(http, group, [&](const nlohmann::json& object) -> Status {
          names.insert(string_member(member(object, "metadata"), "uid"));
          names.insert(string_member(member(object, "status"), "volumeID"));
          return {};
        });
    if (!listed && listed.error().code != Code::kNotFound) return std::unexpected(listed.error());
  }
  names.erase("");
  return names;
}

Result<std::vector<LogicalVolume>> list_copies(HttpClient& http, const Key& source) {
  std::vector<LogicalVolume> copies;
  const Status listed =
      visit_all_objects(http, source.group, [&](const nlohmann::json& object) -> Status {
        if (string_member(member(object, "spec"), "source") != source.name) return {};
        ASSIGN_OR_RETURN(auto copy, object_from_json(source.group, object));
        copies.push_back(std::move(copy));
        return {};
      });
  RETURN_IF_ERROR(listed);
  return copies;
}

}  // namespace lvmd::reconciler::kube
