// The name of this node in Kubernetes [P-CSI-7].
#pragma once

#include <mutex>
#include <string>
#include <string_view>
#include <utility>

#include "lvmd/server/health_service.hpp"

namespace lvmd::csi {

// As a HealthSource, adds a warning to another source's reports while the host has another name
// than the registered one. Thread-safe.
class NodeName final : public server::HealthSource {
 public:
  // `configured`: csi.node-name of lvmd.yaml, or empty. `health` must outlive the object.
  NodeName(std::string configured, server::HealthSource& health)
      : configured_(std::move(configured)), health_(health) {}
  NodeName(const NodeName&) = delete;
  NodeName& operator=(const NodeName&) = delete;
  virtual ~NodeName() = default;

  // Reads the host's name anew, because kubelet begins a registration.
  void refresh();
  // The configured name, or the host's name in lower case at the last refresh(). Without one
  // before, calls refresh().
  [[nodiscard]] std::string get();
  // Describes a change of the host's name since then, and logs each change once. Empty: no change.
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

}  // namespace lvmd::csi
