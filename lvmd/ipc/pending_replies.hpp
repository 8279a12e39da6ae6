// Matches the replies of another process to the pending requests by request number.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <utility>

#include "lib/base/clock.hpp"

namespace lvmd::ipc {

// Thread-safe. Calls each callback once, without holding a lock.
template <typename Reply>
class PendingReplies {
 public:
  using Callback = std::function<void(const Reply&)>;

  // Registers `done` for a reply and returns the request number. Call it before sending the
  // request. After end(), it calls `done` at once with the reply passed to end() and returns
  // nullopt. Numbers are never reused, even after the process restarts.
  [[nodiscard]] std::optional<std::uint64_t> add(Callback done) {
    std::unique_lock lock{mutex_};
    if (!end_) {
      waiting_.emplace(++last_number_, std::move(done));
      return last_number_;
    }
    const Reply reply = *end_;
    lock.unlock();
    done(reply);
    return std::nullopt;
  }

  // Passes `reply` to the callback of the request. Returns false if no such request is pending.
  bool complete(std::uint64_t number, const Reply& reply) {
    Callback done;
    {
      const std::lock_guard lock{mutex_};
      auto found = waiting_.extract(number);
      if (found.empty()) return false;
      done = std::move(found.mapped());
    }
    done(reply);
    return true;
  }

  // Completes all pending and future requests with `reply`. Call it when the other process ends.
  void end(const Reply& reply) {
    std::map<std::uint64_t, Callback> ended;
    {
      const std::lock_guard lock{mutex_};
      end_ = reply;
      ended = std::exchange(waiting_, {});
    }
    for (const auto& [number, done] : ended) done(reply);
  }

 private:
  std::mutex mutex_;
  std::map<std::uint64_t, Callback> waiting_;
  std::uint64_t last_number_ = static_cast<std::uint64_t>(monotonic_now().nanoseconds);
  std::optional<Reply> end_;
};

}  // namespace lvmd::ipc
