// A cache of the cluster's LogicalVolume objects, filled by a watch, with per-object subscriptions.
#pragma once

#include <chrono>
#include <condition_variable>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "lib/api/logical_volume.hpp"

namespace lvmd::controller {

// The new state of an object, or nullopt if it was deleted.
using ObjectOrDeleted = std::optional<api::LogicalVolume>;

// A queue of the watch events for one object. Only one thread at a time may use it.
class Subscription {
 public:
  using Time = std::chrono::steady_clock::time_point;

  // Waits for the next event. Returns nullopt on timeout, or if the feed was stopped.
  [[nodiscard]] std::optional<ObjectOrDeleted> next(Time until);

  [[nodiscard]] bool is_stopped() const;

 private:
  friend class ObjectFeed;

  struct Queue {
    std::mutex mutex;
    std::condition_variable changed;
    std::deque<ObjectOrDeleted> events;
    bool is_stopped = false;
  };

  explicit Subscription(std::shared_ptr<Queue> queue) : queue_(std::move(queue)) {}

  std::shared_ptr<Queue> queue_;
};

// Thread-safe. All objects belong to one API group, so a name identifies an object.
class ObjectFeed {
 public:
  void put(const api::LogicalVolume& object);
  void erase(const std::string& name);
  // Objects that are not in `objects` are removed.
  void replace(const std::vector<api::LogicalVolume>& objects);

  // Makes all current and future calls of Subscription::next() return nullopt at once.
  void stop();

  [[nodiscard]] std::optional<api::LogicalVolume> get(const std::string& name) const;
  [[nodiscard]] std::vector<api::LogicalVolume> all() const;
  // Returns the objects whose LV was created, which have a status.volumeID. Omits an object if that
  // ID is the UID of another object [C-OBJ-3].
  [[nodiscard]] std::vector<api::LogicalVolume> all_created() const;
  // Returns the objects whose UID or status.volumeID is `handle`.
  [[nodiscard]] std::vector<api::LogicalVolume> with_handle(const std::string& handle) const;

  // Subscribes to future events for an object, which does not have to exist yet.
  [[nodiscard]] Subscription subscribe(const std::string& name);

 private:
  void notify(const std::string& name, const ObjectOrDeleted& event);

  mutable std::mutex mutex_;
  std::map<std::string, api::LogicalVolume> objects_;
  std::multimap<std::string, std::weak_ptr<Subscription::Queue>> subscribers_;
  bool is_stopped_ = false;
};

}  // namespace lvmd::controller
