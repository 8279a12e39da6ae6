// A thread-safe delaying queue of object keys. Only one worker at a time holds a key [R-RUN-2].
#pragma once

#include <chrono>
#include <condition_variable>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <utility>

#include "lib/api/logical_volume.hpp"

namespace lvmd::reconciler {

class WorkQueue {
 public:
  using Clock = std::chrono::steady_clock;

  // Schedules the key for `when`, unless it is already scheduled earlier. If a worker holds the
  // key, pop() returns it again only after done(). All operations take logarithmic time.
  void add(const Key& key, Clock::time_point when);

  // Blocks until a key is due, and returns the most overdue one. Returns nullopt after close().
  [[nodiscard]] std::optional<Key> pop();

  // Releases a key that pop() returned.
  void done(const Key& key);

  // Makes all current and future calls of pop() return nullopt.
  void close();

 private:
  void insert(const Key& key, Clock::time_point when);

  std::mutex mutex_;
  std::condition_variable changed_;
  // The waiting keys, indexed by key and by due time.
  std::map<Key, Clock::time_point> due_;
  std::set<std::pair<Clock::time_point, Key>> order_;
  // The keys that workers hold, each with its next due time if it was added again.
  std::map<Key, std::optional<Clock::time_point>> held_;
  bool closed_ = false;
};

}  // namespace lvmd::reconciler
