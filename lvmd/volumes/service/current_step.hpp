// Tracks what the worker or observer process of a volume group is busy with. Before a step that can
// block, such as an LVM command or a disk read, the process reports the step to the server.
#pragma once

#include <chrono>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "internal/worker.pb.h"
#include "lib/base/clock.hpp"

namespace lvmd::volumes {

// While a command runs longer than this, its volume group rejects changes, and the health check
// names the command [P-STATE-4].
inline constexpr std::chrono::seconds kStuckAfter{10};

struct RunningStep {
  // For example, "lvcreate vg0/pvc-1" or "read /dev/sdb".
  std::string what;
  MonotonicTime since;
  // An optional timeout, after which the step counts as stuck and the volume group is NOT_SERVING.
  std::optional<std::chrono::seconds> limit;

  [[nodiscard]] std::optional<MonotonicTime> stuck_at() const {
    if (!limit) return std::nullopt;
    return MonotonicTime{since.nanoseconds + std::chrono::nanoseconds{*limit}.count()};
  }
  [[nodiscard]] bool is_stuck(MonotonicTime now) const {
    const auto at = stuck_at();
    return at && *at <= now;
  }
};

// Thread-safe.
class CurrentStep {
 public:
  void begin(const internal::WorkerBusy& busy) {
    const std::lock_guard lock{mutex_};
    step_ = RunningStep{.what = busy.command(), .since = {busy.since()}, .limit = std::nullopt};
    if (busy.limit_seconds() != 0) step_->limit = std::chrono::seconds{busy.limit_seconds()};
  }
  // Clears the current step and returns it, if there was one.
  std::optional<RunningStep> end() {
    const std::lock_guard lock{mutex_};
    return std::exchange(step_, std::nullopt);
  }
  [[nodiscard]] std::optional<RunningStep> current() const {
    const std::lock_guard lock{mutex_};
    return step_;
  }

 private:
  mutable std::mutex mutex_;
  std::optional<RunningStep> step_;
};

}  // namespace lvmd::volumes
