// Caches the LogicalVolume objects of this node, as the API server's watches report them.
#pragma once

#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "lib/kube/reflector.hpp"
#include "reconciler/stores/kube/kube_store.hpp"
#include "reconciler/stores/stores.hpp"

namespace lvmd::reconciler::kube_store {

// Only the reflectors (the list-and-watch loops) update the cache, because the response to a write
// may be older than the latest watch event. Thread-safe. Calls `changed` with no lock held.
class ObjectCache {
 public:
  explicit ObjectCache(std::string node_name) : node_name_(std::move(node_name)) {}

  // Call it before the first put().
  void on_change(VolumeStore::Changed changed) { changed_ = std::move(changed); }

  // Adds or updates the object, or erases it if it belongs to another node [R-NODE-1].
  void put(const LogicalVolume& object);
  void erase(const Key& key);

  // Replaces all objects of the API group with `objects` [R-KUBE-3].
  void replace(Group group, const std::vector<LogicalVolume>& objects);

  [[nodiscard]] std::vector<Key> keys() const;
  [[nodiscard]] std::vector<VolumeReference> volume_references() const;
  [[nodiscard]] std::optional<LogicalVolume> get(const Key& key) const;

 private:
  std::string node_name_;
  VolumeStore::Changed changed_;
  mutable std::mutex mutex_;
  std::map<Key, LogicalVolume> objects_;
};

class VolumeHandler final : public ResourceHandler {
 public:
  // Fills `cache` with the objects of one API group. `cache` must outlive the handler.
  VolumeHandler(Group group, std::string node_name, ObjectCache& cache)
      : group_(group), node_name_(std::move(node_name)), cache_(cache) {}

  [[nodiscard]] std::string name() const override;
  [[nodiscard]] std::string path() const override;
  [[nodiscard]] std::string field_selector() const override;

  void begin_list() override { listed_.clear(); }
  [[nodiscard]] Status add_listed(const nlohmann::json& object) override;
  void end_list() override;
  [[nodiscard]] Status put(const nlohmann::json& object) override;
  [[nodiscard]] Status erase(const nlohmann::json& object) override;

 private:
  const Group group_;
  const std::string node_name_;
  ObjectCache& cache_;
  std::vector<LogicalVolume> listed_;
};

}  // namespace lvmd::reconciler::kube_store
