// Handles the objects of deleted Nodes, and the backups of dead ones. See the C-NODE rules in
// docs/internals/csi.md.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "csi_controller/service/object_store.hpp"
#include "lib/base/result.hpp"

namespace lvmd::controller {

struct CleanupOptions {
  // How long a Node must be absent before its objects are changed.
  std::chrono::milliseconds grace_period = std::chrono::hours{1};
  // Also delete the claims of the node's volumes.
  bool deletes_claims = false;
};

// Each step is idempotent and has a precondition, so every replica of csi-controller runs its own
// cleanup. Not thread-safe.
class NodeCleanup {
 public:
  using Time = NodeCache::Time;

  // `store` must outlive the cleanup.
  NodeCleanup(ObjectStore& store, CleanupOptions options) : store_(store), options_(options) {}

  // Calls run_once() periodically until a stop is requested.
  void run(const std::stop_token& stop);

  // Does what is due at `now`. Logs errors; the next call retries.
  void run_once(Time now);

 private:
  // The names of objects of one node.
  struct Work {
    std::vector<std::string> to_release{};
    std::vector<std::string> to_delete{};
  };

  [[nodiscard]] bool may_delete_claims(const std::map<std::string, Time>& absent,
                                       const std::map<std::string, NodeUse>& uses, Time now);
  void clean_up(const std::string& node, const Work& work, Time now);
  [[nodiscard]] Status release(const std::string& node, const std::string& name);
  void hand_over_waiting_backups(Time now);
  [[nodiscard]] Status hand_over_if_due(const ObjectSummary& summary, Time::duration waited);
  [[nodiscard]] Status give_way(const ObjectSummary& unfinished);
  [[nodiscard]] Status hand_over(const api::LogicalVolume& object);
  [[nodiscard]] Status delete_volume(const std::string& node, const std::string& name);

  ObjectStore& store_;
  const CleanupOptions options_;
  // When delete_volume() last succeeded, by object. One that stays is checked once per grace
  // period.
  std::map<std::string, Time> checked_;
  // Since when a backup has waited for a node, by the UID of its object and the name of that node.
  std::map<std::string, Time> waiting_since_;
  // The last time at which most nodes were absent, if it is within the grace period.
  std::optional<Time> most_absent_at_;
};

}  // namespace lvmd::controller
