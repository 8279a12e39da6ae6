#include "csi_controller/service/placement.hpp"

#include <fmt/ranges.h>

#include <algorithm>
#include <cstddef>
#include <limits>
#include <unordered_set>

#include "lib/base/reason.hpp"

namespace lvmd::controller {
namespace {

std::string text_of(const std::string& device_class) {
  return device_class.empty() ? "the default device class" : "device class " + device_class;
}

// A request can name every node of the cluster.
std::string text_of(const std::optional<std::vector<std::string>>& permitted) {
  constexpr std::size_t kMostNames = 5;
  if (!permitted) return "the nodes";
  if (permitted->size() > kMostNames)
    return fmt::format("the {} permitted nodes", permitted->size());
  return fmt::format("the nodes {}", fmt::join(*permitted, ", "));
}

std::vector<std::string_view> nodes_in(
    const google::protobuf::RepeatedPtrField<csi_v1::Topology>& topologies,
    const std::string& topology_key) {
  std::vector<std::string_view> names;
  for (const csi_v1::Topology& topology : topologies)
    if (const auto segment = topology.segments().find(topology_key);
        segment != topology.segments().end() && !segment->second.empty())
      names.emplace_back(segment->second);
  return names;
}

}  // namespace

std::optional<std::int64_t> capacity_of(const StorageNode& node, std::string_view device_class) {
  const auto found = node.capacities.find(device_class.empty() ? kDefaultClass : device_class);
  if (found == node.capacities.end()) return std::nullopt;
  return std::max<std::int64_t>(found->second, 0);
}

Status check_features(const StorageNode& node, Features features) {
  if (!node.problem.empty()) return fail(Code::kFailedPrecondition, "{}", node.problem);
  for (const std::string_view name : features)
    if (!std::ranges::contains(node.features, name))
      return fail(
          Code::kFailedPrecondition,
          "node {} does not advertise the feature {}: upgrade lvmd and lvmd-reconciler there{}",
          node.name, name,
          name == api::kMovesFeature ? ", and set the chart's value moves.enabled" : "");
  return {};
}

Result<std::optional<std::vector<std::string>>> permitted_nodes(
    const csi_v1::TopologyRequirement& requirement, const std::string& topology_key) {
  if (requirement.preferred().empty() && requirement.requisite().empty()) return std::nullopt;
  const auto preferred = nodes_in(requirement.preferred(), topology_key);
  const auto requisite = nodes_in(requirement.requisite(), topology_key);
  const auto& allowed = requirement.requisite().empty() ? preferred : requisite;
  std::unordered_set<std::string_view> unused{allowed.begin(), allowed.end()};
  std::vector<std::string> names;
  names.reserve(unused.size());
  for (const auto* const list : {&preferred, &requisite})
    for (const std::string_view name : *list)
      if (unused.erase(name) > 0) names.emplace_back(name);
  if (names.empty())
    return fail(Code::kInvalidArgument, "accessibility_requirements has no segment {}",
                topology_key)
        .about("accessibility_requirements", topology_key);
  return names;
}

bool permits(const std::optional<std::vector<std::string>>& permitted, const std::string& node) {
  return !permitted || std::ranges::contains(*permitted, node);
}

Result<std::string> choose_node(const std::optional<std::vector<std::string>>& permitted,
                                const NodeCache& nodes, const std::string& device_class,
                                api::Quantity size, Features features) {
  std::string best;
  Status supported;
  std::int64_t most = -1;
  const auto consider = [&](const StorageNode& node) {
    const auto capacity = capacity_of(node, device_class);
    if (!capacity && node.problem.empty()) return;
    if (auto has_all = check_features(node, features); !has_all) {
      supported = std::move(has_all);
      return;
    }
    if (*capacity > most) {
      best = node.name;
      most = *capacity;
    }
  };
  if (!permitted) {
    nodes.for_each(consider);
  } else {
    for (auto name = permitted->begin(); name != permitted->end() && most < size.value; ++name)
      if (const auto node = nodes.find(*name)) consider(*node);
  }
  if (most >= size.value) return best;
  if (best.empty() && !supported)
    return fail(Code::kResourceExhausted, "{}", supported.error().message);
  if (best.empty())
    return fail(Code::kResourceExhausted, "none of {} has {}", text_of(permitted),
                text_of(device_class))
        .because(reason::kUnknownDeviceClass)
        .with(key::kDeviceClass, device_class);
  return fail(Code::kResourceExhausted,
              "none of {} has {} bytes free in {}: node {} has the most, {} bytes",
              text_of(permitted), size.value, text_of(device_class), best, most)
      .because(reason::kNotEnoughSpace)
      .with(key::kRequested, size.value)
      .with(key::kAvailable, most);
}

FreeCapacity free_capacity(const std::optional<std::string>& node, const NodeCache& nodes,
                           const std::string& device_class, Features features) {
  FreeCapacity free;
  const auto add = [&](const StorageNode& one) {
    if (!check_features(one, features)) return;
    const std::int64_t capacity = capacity_of(one, device_class).value_or(0);
    // A node can report any number.
    free.total += std::min(capacity, std::numeric_limits<std::int64_t>::max() - free.total);
    free.largest = std::max(free.largest, capacity);
  };
  if (!node)
    nodes.for_each(add);
  else if (const auto found = nodes.find(*node))
    add(*found);
  return free;
}

}  // namespace lvmd::controller
