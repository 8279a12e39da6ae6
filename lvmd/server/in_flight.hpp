// Counts the calls or streams in flight, so that a graceful shutdown can wait for them.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <mutex>

namespace lvmd::server {

// Thread-safe.
class InFlight {
 public:
  // Returns false after close(), and the call must then be rejected. Otherwise, call end() later.
  [[nodiscard]] bool begin() {
    const std::lock_guard lock{mutex_};
    if (closed_) return false;
    ++count_;
    return true;
  }

  void end() {
    const std::lock_guard lock{mutex_};
    --count_;
    empty_.notify_all();
  }

  void close() {
    const std::lock_guard lock{mutex_};
    closed_ = true;
  }

  // Waits up to `limit` for the count to reach zero. Returns false on timeout.
  [[nodiscard]] bool wait_until_empty(std::chrono::milliseconds limit) {
    std::unique_lock lock{mutex_};
    return empty_.wait_for(lock, limit, [this] { return count_ == 0; });
  }

 private:
  std::mutex mutex_;
  std::condition_variable empty_;
  std::size_t count_ = 0;
  bool closed_ = false;
};

}  // namespace lvmd::server
