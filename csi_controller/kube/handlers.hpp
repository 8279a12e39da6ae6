// Handles the list and watch events for LogicalVolumes, Nodes and PersistentVolumes.
#pragma once

#include <mutex>
#include <set>
#include <string>
#include <utility>

#include "csi_controller/kube/kube_object_store.hpp"
#include "csi_controller/service/driver.hpp"
#include "csi_controller/service/node_cache.hpp"
#include "csi_controller/service/object_feed.hpp"
#include "csi_controller/service/object_store.hpp"
#include "csi_controller/service/persistent_volumes.hpp"
#include "lib/kube/reflector.hpp"

namespace lvmd::controller {

// Caches the LogicalVolumes of all nodes in an ObjectFeed.
class VolumesHandler final : public kube::ResourceHandler {
 public:
  // `feed` must outlive the handler.
  VolumesHandler(api::Group group, ObjectFeed& feed, MoveListener listener = {})
      : group_(group), feed_(feed), listener_(std::move(listener)) {}

  [[nodiscard]] std::string name() const override;
  [[nodiscard]] std::string path() const override;

  void begin_list() override { feed_.begin_list(); }
  [[nodiscard]] Status add_listed(const nlohmann::json& object) override { return put(object); }
  void end_list() override { feed_.end_list(); }
  [[nodiscard]] Status put(const nlohmann::json& object) override;
  [[nodiscard]] Status erase(const nlohmann::json& object) override;

 private:
  void tell_listener(const nlohmann::json& object) const;

  const api::Group group_;
  ObjectFeed& feed_;
  const MoveListener listener_;
};

// Caches the Nodes with their topology label and the free capacity from their annotations
// [C-KUBE-3]. Requests only the metadata of Nodes.
class NodesHandler final : public kube::ResourceHandler {
 public:
  // `cache` must outlive the handler.
  NodesHandler(Driver driver, NodeCache& cache) : driver_(std::move(driver)), cache_(cache) {}

  [[nodiscard]] std::string name() const override { return "nodes"; }
  [[nodiscard]] std::string path() const override;
  [[nodiscard]] bool wants_only_metadata() const override { return true; }

  void begin_list() override { listed_.clear(); }
  [[nodiscard]] Status add_listed(const nlohmann::json& object) override;
  void end_list() override { cache_.replace(std::exchange(listed_, {})); }
  [[nodiscard]] Status put(const nlohmann::json& object) override;
  [[nodiscard]] Status erase(const nlohmann::json& object) override;

 private:
  [[nodiscard]] StorageNode parse(const nlohmann::json& object) const;

  const Driver driver_;
  NodeCache& cache_;
  NodeCache::Nodes listed_;
};

// Records each PersistentVolume of the driver in its LogicalVolume, and caches only hashes
// [C-KEEP-2].
class PersistentVolumesHandler final : public kube::ResourceHandler {
 public:
  // The references must outlive the handler, which waits for the store's caches until `stop_fd` is
  // readable.
  PersistentVolumesHandler(Driver driver, const ObjectStore& store,
                           PersistentVolumeController* controller, int stop_fd)
      : driver_(std::move(driver)), store_(store), controller_(controller), stop_fd_(stop_fd) {}

  [[nodiscard]] std::string name() const override { return "persistentvolumes"; }
  [[nodiscard]] std::string path() const override;
  void begin_list() override;
  [[nodiscard]] Status add_listed(const nlohmann::json& object) override { return put(object); }
  void end_list() override {}
  [[nodiscard]] Status put(const nlohmann::json& object) override;
  [[nodiscard]] Status erase(const nlohmann::json& object) override;

  // Returns false if at most one PersistentVolume has the handle. Thread-safe.
  [[nodiscard]] bool may_be_shared(const std::string& handle) const;

 private:
  // The hashes of a handle and of the name of its PersistentVolume.
  using Use = std::pair<std::size_t, std::size_t>;

  [[nodiscard]] static Use use_of(const PersistentVolumeSpec& volume);

  mutable std::mutex mutex_;
  // One that was deleted while the watch was down stays, and only causes a search.
  std::set<Use> uses_;
  const Driver driver_;
  const ObjectStore& store_;
  PersistentVolumeController* controller_;
  const int stop_fd_;
};

}  // namespace lvmd::controller
