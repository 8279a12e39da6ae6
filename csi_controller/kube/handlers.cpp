#include "csi_controller/kube/handlers.hpp"

#include <cstdint>
#include <nlohmann/json.hpp>
#include <ranges>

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

std::string VolumesHandler::name() const { return std::string{to_string(group_)}; }

std::string VolumesHandler::path() const { return kube::volumes_path(group_); }

Status VolumesHandler::add_listed(const json& object) {
  ASSIGN_OR_RETURN(auto volume, kube::object_from_json(group_, object));
  listed_.push_back(std::move(volume));
  return {};
}

Status VolumesHandler::put(const json& object) {
  ASSIGN_OR_RETURN(const auto volume, kube::object_from_json(group_, object));
  feed_.put(volume);
  return {};
}

Status VolumesHandler::erase(const json& object) {
  feed_.erase(string_member(member(object, "metadata"), "name"));
  return {};
}

std::vector<StorageNode> NodesHandler::all() const {
  const std::lock_guard lock{mutex_};
  const auto nodes = std::views::values(nodes_);
  return {nodes.begin(), nodes.end()};
}

std::string NodesHandler::path() const { return std::string{kube::kNodesPath}; }

Status NodesHandler::add_listed(const json& object) {
  add(object, listed_);
  return {};
}

void NodesHandler::end_list() {
  const std::lock_guard lock{mutex_};
  nodes_ = std::exchange(listed_, {});
}

Status NodesHandler::put(const json& object) {
  const std::lock_guard lock{mutex_};
  add(object, nodes_);
  return {};
}

Status NodesHandler::erase(const json& object) {
  const std::lock_guard lock{mutex_};
  nodes_.erase(string_member(member(object, "metadata"), "name"));
  return {};
}

void NodesHandler::add(const json& object, Nodes& nodes) const {
  const json& metadata = member(object, "metadata");
  const std::string name = string_member(metadata, "name");
  StorageNode node{.name =
                       string_member(member(metadata, "labels"), driver_.topology_key().c_str())};
  if (node.name.empty()) {
    nodes.erase(name);
    return;
  }
  const std::string prefix = driver_.capacity_prefix();
  for (const auto& [key, value] : map_member(metadata, "annotations")) {
    // Annotations that are not numbers are ignored.
    const auto bytes = parse_number<std::int64_t>(value);
    if (key.starts_with(prefix) && bytes) node.capacities[key.substr(prefix.size())] = *bytes;
  }
  nodes.insert_or_assign(name, std::move(node));
}

}  // namespace lvmd::controller
