// Handles the list and watch events for LogicalVolumes and Nodes, and keeps the caches up to date.
#pragma once

#include <map>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "csi_controller/service/driver.hpp"
#include "csi_controller/service/object_feed.hpp"
#include "csi_controller/service/placement.hpp"
#include "lib/kube/reflector.hpp"

namespace lvmd::controller {

// Caches the LogicalVolumes of all nodes in an ObjectFeed.
class VolumesHandler final : public kube::ResourceHandler {
 public:
  // `feed` must outlive the handler.
  VolumesHandler(api::Group group, ObjectFeed& feed) : group_(group), feed_(feed) {}

  [[nodiscard]] std::string name() const override;
  [[nodiscard]] std::string path() const override;

  void begin_list() override { listed_.clear(); }
  [[nodiscard]] Status add_listed(const nlohmann::json& object) override;
  void end_list() override { feed_.replace(std::exchange(listed_, {})); }
  [[nodiscard]] Status put(const nlohmann::json& object) override;
  [[nodiscard]] Status erase(const nlohmann::json& object) override;

 private:
  const api::Group group_;
  ObjectFeed& feed_;
  std::vector<api::LogicalVolume> listed_;
};

// Caches the Nodes that have the driver's topology label, with the free capacity from their
// annotations [C-KUBE-3]. Requests only the metadata of Nodes.
class NodesHandler final : public kube::ResourceHandler {
 public:
  explicit NodesHandler(Driver driver) : driver_(std::move(driver)) {}

  // Returns the nodes sorted by name. Thread-safe.
  [[nodiscard]] std::vector<StorageNode> all() const;

  [[nodiscard]] std::string name() const override { return "nodes"; }
  [[nodiscard]] std::string path() const override;
  [[nodiscard]] bool wants_only_metadata() const override { return true; }

  void begin_list() override { listed_.clear(); }
  [[nodiscard]] Status add_listed(const nlohmann::json& object) override;
  void end_list() override;
  [[nodiscard]] Status put(const nlohmann::json& object) override;
  [[nodiscard]] Status erase(const nlohmann::json& object) override;

 private:
  // By metadata.name.
  using Nodes = std::map<std::string, StorageNode>;

  void add(const nlohmann::json& object, Nodes& nodes) const;

  const Driver driver_;
  mutable std::mutex mutex_;
  Nodes nodes_;
  // Only the reflector's thread uses it.
  Nodes listed_;
};

}  // namespace lvmd::controller
