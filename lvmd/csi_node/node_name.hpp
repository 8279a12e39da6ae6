// Determines the Kubernetes node name of this host [P-CSI-7].
#pragma once

#include <mutex>
#include <string>
#include <string_view>
#include <utility>

#include "lvmd/server/health_service.hpp"

namespace lvmd::csi_node {

// Also wraps another HealthSource, and adds a warning to its reports while the hostname differs
// from the name that kubelet registered. Thread-safe.
class NodeName final : public server::HealthSource {
 public:
  // `configured` is csi.node-name from lvmd.yaml and may be empty. `health` must outlive this
  // object.
  NodeName(std::string configured, server::HealthSource& health)
      : configured_(std::move(configured)), health_(health) {}
  NodeName(const NodeName&) = delete;
  NodeName& operator=(const NodeName&) = delete;
  ~NodeName() = default;

  // Reads the hostname again. Call it when kubelet starts to register the driver.
  void refresh();
  // Returns the configured name, or else the lowercase hostname as of the last refresh(). Reads the
  // hostname if refresh() was never called.
  [[nodiscard]] std::string get();
  // Returns a warning if the hostname has changed, or an empty string. Logs each change once.
  std::string check_unchanged() const;

  [[nodiscard]] Result<server::HealthReport> check(std::string_view service) const override;
  [[nodiscard]] server::Broadcast<server::HealthMessage>& statuses(
      std::string_view service) override {
    return health_.statuses(service);
  }

 private:
  const std::string configured_;
  server::HealthSource& health_;
  mutable std::mutex mutex_;
  std::string registered_;
  mutable std::string logged_;
};

}  // namespace lvmd::csi_node
