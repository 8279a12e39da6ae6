// Computes the free capacity of nodes and chooses the node for a new volume. See the C-PLACE and
// C-CAPA rules in docs/internals/csi.md.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "csi_controller/service/driver.hpp"
#include "csi_controller/service/node_cache.hpp"
#include "lib/api/quantity.hpp"
#include "lib/base/result.hpp"

namespace lvmd::controller {

// Returns the free bytes, or nullopt if the node lacks the class. "" means the default class.
[[nodiscard]] std::optional<std::int64_t> capacity_of(const StorageNode& node,
                                                      std::string_view device_class);

using Features = std::span<const std::string_view>;

// Returns FailedPrecondition, naming the feature, unless the node advertises all [C-ATTR-2].
// Also fails for a node that has a problem.
[[nodiscard]] Status check_features(const StorageNode& node, Features features);

// Returns the distinct nodes that the requirement permits, with the preferred ones first, or
// nullopt if it permits every node. A preferred node must also be requisite, if any node is.
// Returns InvalidArgument if no segment has `topology_key`.
[[nodiscard]] Result<std::optional<std::vector<std::string>>> permitted_nodes(
    const csi_v1::TopologyRequirement& requirement, const std::string& topology_key);

[[nodiscard]] bool permits(const std::optional<std::vector<std::string>>& permitted,
                           const std::string& node);

// Returns the first permitted node with enough free capacity, or the node with the most if every
// node is permitted. Returns ResourceExhausted if none fits, so that the pod is rescheduled.
[[nodiscard]] Result<std::string> choose_node(
    const std::optional<std::vector<std::string>>& permitted, const NodeCache& nodes,
    const std::string& device_class, api::Quantity size, Features features = {});

struct FreeCapacity {
  // The sum over all nodes, in bytes.
  std::int64_t total = 0;
  // The size of the largest volume that fits on a single node.
  std::int64_t largest = 0;
};

// Covers all nodes if `node` is nullopt. An unknown node or device class has a capacity of 0, and
// so has a node that lacks one of `features`.
[[nodiscard]] FreeCapacity free_capacity(const std::optional<std::string>& node,
                                         const NodeCache& nodes, const std::string& device_class,
                                         Features features = {});

}  // namespace lvmd::controller
