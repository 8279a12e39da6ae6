#include "csi_controller/kube/handlers.hpp"

#include <poll.h>

#include <cstdint>
#include <nlohmann/json.hpp>

#include "csi_controller/kube/object_requests.hpp"
#include "lib/base/log.hpp"
#include "lib/base/parse_number.hpp"
#include "lib/kube/json_member.hpp"
#include "lib/kube/kube_api.hpp"
#include "lib/kube/node_capacity.hpp"
#include "lib/kube/object_json.hpp"

namespace lvmd::controller {

using kube::map_member;
using kube::member;
using kube::string_member;
using nlohmann::json;

namespace {

std::string object_name_of(const json& object) {
  return string_member(member(object, "metadata"), "name");
}

}  // namespace

std::string VolumesHandler::name() const { return std::string{to_string(group_)}; }

std::string VolumesHandler::path() const { return kube::volumes_path(group_); }

Status VolumesHandler::put(const json& object) {
  ASSIGN_OR_RETURN(const auto volume, kube::object_from_json(group_, object));
  feed_.put(volume);
  tell_listener(object);
  return {};
}

Status VolumesHandler::erase(const json& object) {
  feed_.erase(object_name_of(object));
  tell_listener(object);
  return {};
}

void VolumesHandler::tell_listener(const json& object) const {
  const json& spec = member(object, "spec");
  if (listener_ && (spec.contains("moveTo") || spec.contains("moveFrom")))
    listener_(object_name_of(object));
}

std::string NodesHandler::path() const { return std::string{kube::kNodesPath}; }

Status NodesHandler::add_listed(const json& object) {
  listed_[object_name_of(object)] = parse(object);
  return {};
}

Status NodesHandler::put(const json& object) {
  cache_.put(object_name_of(object), parse(object));
  return {};
}

Status NodesHandler::erase(const json& object) {
  cache_.erase(object_name_of(object));
  return {};
}

StorageNode NodesHandler::parse(const json& object) const {
  const json& metadata = member(object, "metadata");
  StorageNode node{.name =
                       string_member(member(metadata, "labels"), driver_.topology_key().c_str())};
  if (const std::string name = object_name_of(object); !node.name.empty() && node.name != name) {
    node.problem = fmt::format(
        "Node {0} has the label {1}={2}, so its lvmd and its reconciler use different names: "
        "register the host as {2} again, or follow \"A renamed node\" in "
        "docs/guides/recover-cluster.md",
        name, driver_.topology_key(), node.name);
    if (cache_.find(node.name) != node) log::warning("offering no capacity: " + node.problem);
    return node;
  }
  const std::string prefix = driver_.capacity_prefix();
  for (const auto& [key, value] : map_member(metadata, "annotations")) {
    // Annotations that are not numbers are ignored.
    const auto bytes = parse_number<std::int64_t>(value);
    if (!key.starts_with(prefix) || !bytes) continue;
    if (const std::string suffix = key.substr(prefix.size());
        suffix.starts_with(kube::kFeaturePrefix))
      node.features.push_back(suffix.substr(kube::kFeaturePrefix.size()));
    else
      node.capacities[suffix] = *bytes;
  }
  return node;
}

std::string PersistentVolumesHandler::path() const { return kPersistentVolumesPath; }

void PersistentVolumesHandler::begin_list() {
  constexpr int kPollMilliseconds = 100;
  pollfd stop{.fd = stop_fd_, .events = POLLIN, .revents = 0};
  while (!store_.is_ready())
    if (::poll(&stop, 1, kPollMilliseconds) > 0) return;
}

PersistentVolumesHandler::Use PersistentVolumesHandler::use_of(const PersistentVolumeSpec& volume) {
  const std::hash<std::string> hash;
  return {hash(volume.handle), hash(volume.record.name)};
}

Status PersistentVolumesHandler::put(const json& object) {
  const PersistentVolumeSpec volume = parse_volume_spec(object, driver_);
  if (!volume.handle.empty()) {
    const std::lock_guard lock{mutex_};
    uses_.insert(use_of(volume));
  }
  if (controller_ != nullptr) controller_->observe(volume);
  return {};
}

Status PersistentVolumesHandler::erase(const json& object) {
  const PersistentVolumeSpec volume = parse_volume_spec(object, driver_);
  if (controller_ != nullptr) controller_->forget(volume);
  const std::lock_guard lock{mutex_};
  uses_.erase(use_of(volume));
  return {};
}

bool PersistentVolumesHandler::may_be_shared(const std::string& handle) const {
  const std::size_t hash = std::hash<std::string>{}(handle);
  const std::lock_guard lock{mutex_};
  return std::distance(uses_.lower_bound({hash, 0}), uses_.upper_bound({hash, SIZE_MAX})) > 1;
}

}  // namespace lvmd::controller
