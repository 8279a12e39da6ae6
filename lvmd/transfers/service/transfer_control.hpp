// Starts and cancels transfers (such as backups) in lvmd-server. Merges identical start requests,
// enforces the concurrency limit, and asks the privileged supervisor to run the mover process.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "internal/control.pb.h"
#include "internal/transfer.pb.h"
#include "lib/base/result.hpp"
#include "lvmd/ipc/channel.hpp"
#include "lvmd/ipc/pending_replies.hpp"
#include "lvmd/transfers/service/restore_tags.hpp"
#include "lvmd/transfers/service/transfer_index.hpp"
#include "lvmd/volumes/service/backend.hpp"

namespace lvmd::transfers {

// Sends transfer requests to the supervisor. Thread-safe. Callbacks run without a lock held, on the
// thread that reads the control channel or, if sending fails, on the caller's thread.
class SupervisorLink {
 public:
  using Send = std::function<Status(const internal::ChildEvent&)>;
  using Callback = std::function<void(const Status&)>;

  // `send` must be thread-safe and return Unavailable if the supervisor has exited.
  explicit SupervisorLink(Send send) : send_(std::move(send)) {}

  // Numbers and sends the request, and calls `done` once with the supervisor's reply. Wipes the
  // credentials in the request before it returns.
  void request(internal::TransferRequest request, Callback done);

  void handle_reply(const internal::TransferReply& reply);
  // Fails all pending and future requests with Unavailable.
  void supervisor_lost();

 private:
  const Send send_;
  ipc::PendingReplies<Status> replies_;
};

// Owns a job and wipes its credentials on destruction.
class SecretJob {
 public:
  explicit SecretJob(internal::MoverJob job) : job_(std::move(job)) {}
  ~SecretJob() { ipc::wipe(*job_.mutable_credentials()); }
  SecretJob(const SecretJob&) = delete;
  SecretJob& operator=(const SecretJob&) = delete;

  [[nodiscard]] internal::MoverJob& operator*() { return job_; }
  [[nodiscard]] internal::MoverJob* operator->() { return &job_; }

 private:
  internal::MoverJob job_;
};

// Thread-safe. Calls each callback exactly once, without a lock held, on the caller's thread or on
// a thread that receives replies from the supervisor or a worker.
class TransferControl {
 public:
  using TransferResult = Result<v1::Transfer>;
  using Callback = std::function<void(const TransferResult&)>;

  // `link` and `backend` must outlive this object and must stop calling back before it is gone.
  TransferControl(const internal::TransferSetup& setup, SupervisorLink& link,
                  volumes::Backend& backend);

  [[nodiscard]] TransferIndex& index() { return index_; }
  // The directories that may contain local repositories.
  [[nodiscard]] const std::vector<std::string>& local_roots() const { return local_roots_; }
  void set_restic(const internal::Restic& restic);

  // Returns the running or successful transfer that `job` duplicates [P-XFER-1], or nullopt if
  // there is none or it may be restarted. Returns AlreadyExists if a different request has this id.
  [[nodiscard]] Result<std::optional<v1::Transfer>> find_duplicate(const internal::MoverJob& job);

  // Starts the transfer, or joins an identical start in progress. A restore first tags its volume
  // [P-XFER-21]. `done` receives the transfer once its mover has started.
  void begin(internal::MoverJob job, Callback done);
  // `done` receives the transfer once its mover has been asked to stop.
  void cancel(const TransferKey& key, Callback done);

 private:
  // A start request that is waiting for the supervisor's reply.
  struct Start {
    std::string spec_digest;
    std::vector<Callback> waiters;
  };

  [[nodiscard]] Status check_restic() const;
  // Wipes the job's credentials before it returns.
  void send_start(internal::MoverJob& job);
  // Counts running transfers and pending starts. The caller holds the lock.
  [[nodiscard]] std::size_t count_running_or_starting() const;
  // Returns the error in `result` if there is one, otherwise the transfer's current state.
  [[nodiscard]] TransferResult result_of(const TransferKey& key, const Status& result);
  void finish_start(const TransferKey& key, const Status& result);

  const std::vector<std::string> local_roots_;
  const std::size_t max_running_;
  SupervisorLink& link_;
  RestoreTags restore_tags_;
  TransferIndex index_;
  mutable std::mutex mutex_;
  std::map<TransferKey, Start> starts_;
  // Why restic is unusable. An empty string if it is usable; nullopt until its version is known.
  std::optional<std::string> restic_error_;
};

}  // namespace lvmd::transfers
