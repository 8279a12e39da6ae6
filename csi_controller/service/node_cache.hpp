// A cache of the cluster's Nodes with their free capacity, filled by a watch [C-KUBE-3].
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace lvmd::controller {

struct StorageNode {
  // The value of the driver's topology label, which is the name of the node in lvmd and in
  // spec.nodeName. Empty if the Node does not have the label.
  std::string name{};
  // The free bytes by device class. The default class has the key kDefaultClass.
  std::map<std::string, std::int64_t, std::less<>> capacities{};
  // The features that its lvmd advertises.
  std::vector<std::string> features{};
  // Set if the label is not the name of the Node. It then has no capacities [C-KUBE-3].
  std::string problem{};

  friend bool operator==(const StorageNode&, const StorageNode&) = default;
};

inline constexpr std::string_view kDefaultClass = "00default";

// Thread-safe.
class NodeCache {
 public:
  using Time = std::chrono::steady_clock::time_point;
  // By the metadata.name of the Node.
  using Nodes = std::map<std::string, StorageNode>;

  void put(const std::string& object_name, StorageNode node);
  void erase(const std::string& object_name);
  void replace(Nodes nodes);

  // These three cover only the Nodes that have the topology label. Of several with the same label,
  // find() and for_each() use one with a problem, because a pod can be scheduled to each.
  [[nodiscard]] std::optional<StorageNode> find(const std::string& name) const;
  [[nodiscard]] std::size_t size() const;
  // Visits the nodes in the order of their names. `visit` must not use the cache.
  void for_each(const std::function<void(const StorageNode&)>& visit) const;

  // Returns the problem of the label `name` if no Node has that name, and "" otherwise.
  [[nodiscard]] std::string why_unserved(const std::string& name) const;

  // Returns those of `names` that no Node has as its name or label, each with the `now` of the
  // first call that returned it. That time restarts if such a Node appears, however briefly, if a
  // call omits the name, and after replace(), because a list does not show what came and went.
  [[nodiscard]] std::map<std::string, Time> track_absence(const std::vector<std::string>& names,
                                                          Time now);
  // Returns the number of nodes of the last track_absence() that are still absent.
  [[nodiscard]] std::size_t absent_count() const;

 private:
  [[nodiscard]] const StorageNode* with_label(std::string_view name) const;
  void remove(const std::string& object_name);

  mutable std::mutex mutex_;
  Nodes nodes_;
  // Points into `nodes_`.
  std::multimap<std::string_view, const StorageNode*> by_label_;
  std::map<std::string, Time> absent_since_;
};

}  // namespace lvmd::controller
