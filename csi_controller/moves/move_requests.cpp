// The part of move_pass.hpp that talks to the API server.
#include <fmt/format.h>

#include "csi_controller/kube/object_requests.hpp"
#include "csi_controller/moves/move_pass.hpp"
#include "lib/base/log.hpp"
#include "lib/kube/json_member.hpp"
#include "lib/kube/kube_api.hpp"
#include "lib/kube/object_json.hpp"

namespace lvmd::controller {

using kube::member;
using kube::string_member;
using nlohmann::json;

Status MovePass::save(const VolumeMoveStatus& before) {
  const auto position = [](const VolumeMoveStatus& status) {
    return std::tuple{status.phase, status.rounds, status.done_bytes};
  };
  if (is_idle_ || is_final(status_.phase))
    status_.last_progress_time.clear();
  else if (status_.last_progress_time.empty() || position(status_) != position(before))
    status_.last_progress_time = to_timestamp(std::chrono::system_clock::now());
  const json status = to_json(status_);
  if (status == to_json(before)) return {};
  RETURN_IF_ERROR(
      send("PATCH", move_path(move_.name) + "/status",
           {{"metadata", {{"resourceVersion", move_.resource_version}}}, {"status", status}}));
  if (status_.phase != before.phase || status_.message != before.message) send_event();
  return {};
}

Status MovePass::set_finalizer(bool is_wanted) {
  if ((std::erase(move_.finalizers, kMoveFinalizer) != 0) == is_wanted) return {};
  if (is_wanted) move_.finalizers.emplace_back(kMoveFinalizer);
  ASSIGN_OR_RETURN(
      const auto changed,
      send("PATCH", move_path(move_.name),
           {{"metadata",
             {{"resourceVersion", move_.resource_version}, {"finalizers", move_.finalizers}}}}));
  move_.resource_version = string_member(member(changed, "metadata"), "resourceVersion");
  return {};
}

void MovePass::send_event() {
  const std::string_view phase = name_of(kMovePhases, status_.phase);
  log::info(fmt::format("VolumeMove {} is {}: {}", move_.name, phase, status_.message));
  const std::string now = to_timestamp(std::chrono::system_clock::now());
  // The status has the same information, so a lost event is not repeated.
  static_cast<void>(send("POST", "/api/v1/namespaces/default/events",
                         {{"metadata", {{"generateName", "volumemove-"}}},
                          {"involvedObject",
                           {{"apiVersion", "lvmd.io/v1"},
                            {"kind", "VolumeMove"},
                            {"name", move_.name},
                            {"uid", move_.uid}}},
                          {"type", status_.failure.empty() ? "Normal" : "Warning"},
                          {"reason", phase},
                          {"message", status_.message},
                          {"source", {{"component", "csi-controller"}}},
                          {"firstTimestamp", now},
                          {"lastTimestamp", now},
                          {"count", 1}}));
}

Result<json> MovePass::send(const char* method, const std::string& path, const json& body) {
  ASSIGN_OR_RETURN(
      const auto text,
      kube::body_of(http_.send({.method = method, .path = path, .body = kube::to_body(body)})));
  return kube::parse_response(text);
}

Result<json> MovePass::find(const std::string& path) {
  auto response = http_.send({.path = path});
  if (response && response->status == 404 && is_missing_object(response->body)) return json{};
  ASSIGN_OR_RETURN(const auto text, kube::body_of(std::move(response)));
  return kube::parse_response(text);
}

Result<std::optional<LogicalVolume>> MovePass::find_object(const std::string& name) {
  auto object = store_.read(name);
  if (!object && object.error().code == Code::kNotFound) return std::nullopt;
  return object;
}

Status MovePass::set_move_to(LogicalVolume& source, const std::optional<MoveTo>& to) {
  if (source.spec.move_to == to) return {};
  ASSIGN_OR_RETURN(const auto changed,
                   send("PATCH", kube::object_path(source.key) + "?fieldValidation=Strict",
                        {{"metadata", {{"resourceVersion", source.resource_version}}},
                         {"spec", {{"moveTo", to ? kube::to_json(*to) : json{}}}}}));
  ASSIGN_OR_RETURN(source, kube::object_from_json(source.key.group, changed));
  return {};
}

std::string MovePass::claim_path(const std::string& claim) const {
  return fmt::format("/api/v1/namespaces/{}/persistentvolumeclaims/{}",
                     kube::percent_encode(move_.namespace_name), kube::percent_encode(claim));
}

std::string MovePass::move_path(const std::string& name) {
  return fmt::format("{}/{}", kVolumeMovesPath, kube::percent_encode(name));
}

}  // namespace lvmd::controller
