#include "csi_controller/service/node_cache.hpp"

#include <algorithm>
#include <utility>

namespace lvmd::controller {

void NodeCache::put(const std::string& object_name, StorageNode node) {
  const std::lock_guard lock{mutex_};
  remove(object_name);
  const StorageNode& added = nodes_.emplace(object_name, std::move(node)).first->second;
  if (!added.name.empty()) by_label_.emplace(added.name, &added);
  absent_since_.erase(object_name);
  absent_since_.erase(added.name);
}

void NodeCache::erase(const std::string& object_name) {
  const std::lock_guard lock{mutex_};
  remove(object_name);
}

void NodeCache::remove(const std::string& object_name) {
  const auto found = nodes_.find(object_name);
  if (found == nodes_.end()) return;
  const auto [begin, end] = by_label_.equal_range(found->second.name);
  const auto entry =
      std::find_if(begin, end, [&](const auto& one) { return one.second == &found->second; });
  if (entry != end) by_label_.erase(entry);
  nodes_.erase(found);
}

void NodeCache::replace(Nodes nodes) {
  const std::lock_guard lock{mutex_};
  by_label_.clear();
  absent_since_.clear();
  nodes_ = std::move(nodes);
  for (const auto& [object_name, node] : nodes_)
    if (!node.name.empty()) by_label_.emplace(node.name, &node);
}

const StorageNode* NodeCache::with_label(std::string_view name) const {
  const auto [begin, end] = by_label_.equal_range(name);
  if (begin == end) return nullptr;
  const auto misnamed =
      std::find_if(begin, end, [](const auto& one) { return !one.second->problem.empty(); });
  return (misnamed == end ? begin : misnamed)->second;
}

std::string NodeCache::why_unserved(const std::string& name) const {
  const std::lock_guard lock{mutex_};
  const StorageNode* const found = with_label(name);
  return found == nullptr || nodes_.contains(name) ? std::string{} : found->problem;
}

std::optional<StorageNode> NodeCache::find(const std::string& name) const {
  const std::lock_guard lock{mutex_};
  const StorageNode* const found = with_label(name);
  return found == nullptr ? std::nullopt : std::optional{*found};
}

std::size_t NodeCache::size() const {
  const std::lock_guard lock{mutex_};
  return by_label_.size();
}

void NodeCache::for_each(const std::function<void(const StorageNode&)>& visit) const {
  const std::lock_guard lock{mutex_};
  for (const auto& [name, node] : by_label_)
    if (node == with_label(name)) visit(*node);
}

std::map<std::string, NodeCache::Time> NodeCache::track_absence(
    const std::vector<std::string>& names, Time now) {
  const std::lock_guard lock{mutex_};
  std::map<std::string, Time> absent;
  for (const std::string& name : names) {
    if (nodes_.contains(name) || by_label_.contains(name)) continue;
    const auto known = absent_since_.find(name);
    absent[name] = known == absent_since_.end() ? now : known->second;
  }
  absent_since_ = absent;
  return absent;
}

std::size_t NodeCache::absent_count() const {
  const std::lock_guard lock{mutex_};
  return absent_since_.size();
}

}  // namespace lvmd::controller
