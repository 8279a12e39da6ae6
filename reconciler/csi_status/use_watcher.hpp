// Watches which volumes lvmd's CSI driver has staged and published [R-CSI-2].
#pragma once

#include <functional>
#include <mutex>
#include <optional>
#include <set>
#include <stop_token>
#include <string>
#include <thread>

#include "lib/client/volume_use_service.hpp"

namespace lvmd::reconciler {

// The staging and publication state of one volume.
struct CsiUse {
  // lvmd's CSI driver is enabled.
  bool is_enabled = false;
  client::VolumeUse volume{};

  friend bool operator==(const CsiUse&, const CsiUse&) = default;
};

// Caches the latest report from lvmd. Thread-safe.
class UseTable {
 public:
  // The volumes whose state differs from the previous report.
  struct Changes {
    // All volumes are affected: this is the first report, or the driver was enabled or disabled.
    bool affects_all = false;
    std::set<std::string> volumes{};

    friend bool operator==(const Changes&, const Changes&) = default;
  };

  Changes set(client::VolumeUses uses);

  // Returns nullopt until the first report arrives.
  [[nodiscard]] std::optional<CsiUse> of(const std::string& volume) const;
  [[nodiscard]] bool is_enabled() const;

 private:
  mutable std::mutex mutex_;
  std::optional<client::VolumeUses> newest_;
};

class UseWatcher {
 public:
  using Changed = std::function<void(const UseTable::Changes&)>;

  // Stores each report in `table`, and then calls `changed` on the watcher's thread. `service` and
  // `table` must outlive the watcher.
  UseWatcher(client::VolumeUseService& service, UseTable& table, Changed changed);
  UseWatcher(const UseWatcher&) = delete;
  UseWatcher& operator=(const UseWatcher&) = delete;
  ~UseWatcher() { stop(); }

  // Idempotent. Stop `service` first, or a pending RPC blocks this call.
  void stop();

 private:
  void watch(const std::stop_token& stop);

  client::VolumeUseService& service_;
  UseTable& table_;
  const Changed changed_;
  std::jthread thread_;
};

}  // namespace lvmd::reconciler
