// Watches the VolumeMoves, and runs their passes on one thread.
#pragma once

#include <condition_variable>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "csi_controller/service/object_store.hpp"
#include "lib/kube/reflector.hpp"

namespace lvmd::controller {

// Thread-safe. It sends no request while all moves have ended and released their sources.
class MoveRunner final : private kube::ResourceHandler {
 public:
  struct Summary {
    MovePhase phase = MovePhase::kPending;
    // Seconds since 1970. Unset if no progress is to be expected.
    std::optional<std::int64_t> last_progress{};
  };

  MoveRunner(kube::KubeOptions access, kube::StopSignal stop)
      : access_(std::move(access)), stop_(std::move(stop)) {}
  MoveRunner(const MoveRunner&) = delete;
  MoveRunner& operator=(const MoveRunner&) = delete;
  ~MoveRunner() override = default;

  // Runs the passes until a stop is requested. Call it once.
  void run(ObjectStore& store, const std::stop_token& stop);

  // Call it when a LogicalVolume that takes part in a move has changed.
  void volume_changed(const std::string& name);

  // By the name of the VolumeMove.
  [[nodiscard]] std::map<std::string, Summary> summaries() const;

 private:
  using Clock = std::chrono::steady_clock;

  struct Entry {
    Summary summary{};
    std::vector<std::string> volumes{};
    Clock::time_point due{};
    bool is_listed = true;
  };

  [[nodiscard]] std::string name() const override { return "volumemoves"; }
  [[nodiscard]] std::string path() const override;
  void begin_list() override;
  [[nodiscard]] Status add_listed(const nlohmann::json& object) override { return put(object); }
  void end_list() override;
  [[nodiscard]] Status put(const nlohmann::json& object) override;
  [[nodiscard]] Status erase(const nlohmann::json& object) override;

  // Waits until a pass is due, and returns the name of its move. Returns "" after a stop.
  [[nodiscard]] std::string next(const std::stop_token& stop);
  // The caller holds the mutex.
  void schedule(Entry& entry, Clock::time_point time);

  const kube::KubeOptions access_;
  const kube::StopSignal stop_;
  mutable std::mutex mutex_;
  std::condition_variable_any changed_;
  bool is_changed_ = false;
  std::map<std::string, Entry> moves_;
};

}  // namespace lvmd::controller
