// Removes the temporary snapshots that their clients have left behind [P-SNAP-18]. A thick one
// slows its source down and blocks its expansion, and a thin one keeps space in its pool. That of
// a move stays until its source is gone or expanded, or its pool is nearly full [P-MOVE-1].
// The same thread deactivates an unfinished copy whose source is away [P-MOVE-10].
#pragma once

#include <chrono>
#include <condition_variable>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <thread>

#include "lvmd/transfers/service/transfer_index.hpp"
#include "lvmd/volumes/service/backend.hpp"

namespace lvmd::transfers {

// Returns how long the snapshot may exist without a request for its backup and without a running
// one, or nullopt if lvmd keeps it. `backup` is the last attempt, if there was one. Pure.
[[nodiscard]] std::optional<std::chrono::seconds> idle_limit(
    const model::VolumeGroup& group, const model::LogicalVolume& lv,
    const std::optional<v1::Transfer>& backup);

using Groups = std::set<std::shared_ptr<const model::VolumeGroup>>;

// True if `lv` is the active, unfinished copy of a volume that has no device in these groups. udev
// then has no link for the UUID of their file system, so libblkid scans all devices for it. Pure.
[[nodiscard]] bool stands_in_for_source(const model::LogicalVolume& lv, const Groups& groups);

// Thread-safe. Its thread sleeps while there is no temporary snapshot and nothing changes.
class TemporarySnapshots {
 public:
  // Both references must outlive the object.
  TemporarySnapshots(volumes::Backend& backend, TransferIndex& index);
  TemporarySnapshots(const TemporarySnapshots&) = delete;
  TemporarySnapshots& operator=(const TemporarySnapshots&) = delete;
  ~TemporarySnapshots() { backend_.set_listener({}); }

  // Records that a client has asked for this backup, even if it cannot start yet.
  void renew(const std::string& backup_id);

 private:
  using Clock = std::chrono::steady_clock;
  struct Snapshot {
    std::string backup_id;
    Clock::time_point used_at = Clock::now();
    Clock::time_point retry_at{};
  };

  void run(const std::stop_token& stop);
  void sweep();
  // Adds the UUIDs of the copies that need a deactivation to `seen`.
  void sweep_targets(const model::ClassCatalog& catalog, std::set<std::string>& seen);
  [[nodiscard]] bool is_due(const model::VolumeGroup& group, const model::LogicalVolume& lv,
                            const std::string& backup_id);

  volumes::Backend& backend_;
  TransferIndex& index_;
  std::mutex mutex_;
  std::condition_variable_any changed_;
  bool has_changed_ = true;
  // By the UUID of the LV.
  std::map<std::string, Snapshot> snapshots_;
  std::jthread thread_;
};

}  // namespace lvmd::transfers
