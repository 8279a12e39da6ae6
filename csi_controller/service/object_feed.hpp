// A cache of the cluster's LogicalVolume objects, filled by a watch. It keeps a summary of each
// object, and passes whole objects to the calls that have subscribed to them.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "csi_controller/service/object_summary.hpp"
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

// Selects objects for a list.
struct Selection {
  // If not empty, selects only objects with this handle.
  std::string handle{};
  // Must not use the feed.
  std::function<bool(const ObjectSummary&)> matches{};
};

// The number of objects of a node, or of all nodes.
struct NodeUse {
  std::size_t volumes = 0;
  std::size_t snapshots = 0;
};

// Thread-safe. All objects belong to one API group, so a name identifies an object.
class ObjectFeed {
 public:
  void put(const api::LogicalVolume& object);
  void erase(const std::string& name);
  // end_list() erases the objects that were not put since begin_list(). A list thus needs no second
  // copy of the cache.
  void begin_list();
  void end_list();

  // Makes all current and future calls of Subscription::next() return nullopt at once.
  void stop();

  [[nodiscard]] std::optional<ObjectSummary> get(const std::string& name) const;
  // Returns the objects whose UID or volume ID is `handle`.
  [[nodiscard]] std::vector<ObjectSummary> with_handle(const std::string& handle) const;
  // Returns the first `limit` selected objects whose names follow `after`, sorted by name. Omits
  // an object that has no status.volumeID, or whose ID is the UID of another object [C-OBJ-3].
  [[nodiscard]] std::vector<ObjectSummary> select(const Selection& selection,
                                                  const std::string& after,
                                                  std::size_t limit) const;
  // `visit` must not use the feed.
  void for_each(const std::function<void(const ObjectSummary&)>& visit) const;

  [[nodiscard]] NodeUse total() const;
  // Returns the nodes that have objects, by spec.nodeName.
  [[nodiscard]] std::map<std::string, NodeUse> nodes() const;

  // Subscribes to future events for an object, which does not have to exist yet.
  [[nodiscard]] Subscription subscribe(const std::string& name);

 private:
  struct Entry : ObjectSummary {
    // The value of `lists_` when the object was put.
    std::uint64_t list = 0;
  };
  struct ByName {
    using is_transparent = void;  // NOLINT(readability-identifier-naming): std::set requires it.
    bool operator()(const Entry& a, const Entry& b) const { return a.name < b.name; }
    bool operator()(const Entry& a, const std::string& b) const { return a.name < b; }
    bool operator()(const std::string& a, const Entry& b) const { return a < b.name; }
  };
  using Entries = std::set<Entry, ByName>;

  // The caller holds the mutex for all of these.
  Entries::iterator remove(Entries::iterator entry);
  [[nodiscard]] std::vector<const Entry*> holders(const std::string& handle) const;
  [[nodiscard]] bool owns_handle(const Entry& entry) const;
  void notify(const std::string& name, const ObjectOrDeleted& event);

  mutable std::mutex mutex_;
  Entries objects_;
  // Has the UID and the foreign handle of each object. Points into `objects_`.
  std::multimap<std::string_view, const Entry*> by_handle_;
  std::map<std::string, NodeUse> by_node_;
  NodeUse total_;
  std::uint64_t lists_ = 0;
  std::multimap<std::string, std::weak_ptr<Subscription::Queue>> subscribers_;
  bool is_stopped_ = false;
};

}  // namespace lvmd::controller
