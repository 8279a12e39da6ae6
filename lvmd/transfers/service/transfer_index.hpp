// An in-memory view of this host's transfers (such as backups), read from the record files that the
// mover processes write [P-XFER-2, P-XFER-3]. It never writes, so a restart loses nothing.
#pragma once

#include <chrono>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "internal/transfer.pb.h"
#include "lib/base/result.hpp"
#include "lib/base/unique_fd.hpp"
#include "lvmd/server/broadcast.hpp"
#include "lvmd/transfers/record/record.hpp"

namespace lvmd::transfers {

// The work that must follow a successful restore before lvmd reports success: tagging the volume as
// restored [P-XFER-23].
struct Completion {
  // Returns true if no work remains. Must not block, because the index holds its lock.
  std::function<bool(const v1::Transfer&)> is_done;
  // Starts the remaining work and calls `done` after success or failure. The index calls it again
  // every second until is_done() returns true.
  std::function<void(const v1::Transfer&, std::function<void()> done)> start_work;
};

// Reports a transfer whose mover has died as FAILED with reason Interrupted, and a successful
// restore as RUNNING until its Completion is done. Watches the records with inotify, and checks
// running movers every second. Thread-safe.
class TransferIndex {
 public:
  using Subscriber = server::Broadcast<v1::Transfer>::Subscriber;

  // Without a Completion, restores are complete when their mover has succeeded.
  explicit TransferIndex(std::filesystem::path directory, Completion completion = {});
  TransferIndex(const TransferIndex&) = delete;
  TransferIndex& operator=(const TransferIndex&) = delete;
  ~TransferIndex();

  // Rereads the record and returns it as reported (see the class comment), or nullopt if unknown.
  [[nodiscard]] std::optional<internal::TransferRecord> look_up(const TransferKey& key);

  // Returns all transfers, sorted by operation and id.
  [[nodiscard]] std::vector<v1::Transfer> list();
  // Returns the transfers whose mover has not ended.
  [[nodiscard]] std::set<TransferKey> running() const;

  // Sends the subscriber the current state before returning, and then every change. Ends the
  // subscription with NotFound for an unknown transfer, and with ResourceExhausted above
  // kMaxSubscribers [P-SOCK-23]. The subscriber must not block or call the index.
  void add(const TransferKey& key, Subscriber& subscriber);
  // After this returns, the subscriber is no longer called. Ignores an unknown subscriber.
  void remove(Subscriber& subscriber);
  // Ends all current and future subscriptions.
  void end(const Error& reason);

 private:
  struct Entry {
    internal::TransferRecord on_disk;
    internal::TransferRecord reported;
    std::shared_ptr<const v1::Transfer> sent;
    // True for a successful restore with no remaining work.
    bool complete = false;

    [[nodiscard]] bool is_completing() const;
  };

  void watch();
  void drain_events();
  void rescan();
  void check_running();
  void complete_restores();
  [[nodiscard]] bool has_running() const;
  // Rereads one record. The caller holds the lock.
  void update(const TransferKey& key);
  void forget(const TransferKey& key);

  const std::filesystem::path directory_;
  const Completion completion_;
  UniqueFd events_;
  UniqueFd stop_;
  mutable std::mutex mutex_;
  std::map<TransferKey, Entry> entries_;
  std::map<Subscriber*, TransferKey> subscribers_;
  std::optional<Error> ended_;
  std::thread watcher_;
};

// Returns true if a restore's mover has succeeded but its Completion is not done yet.
[[nodiscard]] bool is_completing(const v1::Transfer& transfer);

[[nodiscard]] Error transfer_not_found(const TransferKey& key);

}  // namespace lvmd::transfers
