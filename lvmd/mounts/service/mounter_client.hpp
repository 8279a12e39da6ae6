// Submits jobs to mounters on behalf of lvmd-server. A mounter (lvmd-mounter) is a privileged
// process that runs one job, such as a mount, and exits. The supervisor starts it.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "internal/control.pb.h"
#include "lib/base/result.hpp"
#include "lib/base/unique_fd.hpp"
#include "lvmd/ipc/channel.hpp"
#include "lvmd/ipc/pending_replies.hpp"

namespace lvmd::mounts {

// The mounter's reply if the job succeeded, or the error.
using MountResult = Result<internal::MountReply>;

// Thread-safe. Callbacks run without a lock held, on the reader thread, on the thread that receives
// the supervisor's messages, or on the caller's thread.
class MounterClient {
 public:
  using Callback = std::function<void(const MountResult&)>;
  // Sends an event to the supervisor. Returns Unavailable if it has exited. Thread-safe.
  using Send = std::function<Status(const internal::ChildEvent&)>;

  struct Job {
    std::string subject;
    // Each is empty if the job does not name it.
    std::string volume_group;
    std::string volume;
    std::chrono::steady_clock::time_point since;
    bool is_slow = false;

    // Says how long the job has run, and what to do.
    [[nodiscard]] std::string warning() const;
  };

  explicit MounterClient(Send send) : send_(std::move(send)) {}
  MounterClient(const MounterClient&) = delete;
  MounterClient& operator=(const MounterClient&) = delete;
  // Does not stop running mounters.
  ~MounterClient();

  // Starts the thread that reads the mounters' replies. Call it once, before the first job.
  [[nodiscard]] Status open();

  // Starts a mounter for the job and calls `done` once. Jobs have no timeout and do not wait for
  // each other [P-MOUNT-14]. Fails immediately with Unavailable while the server is stopping.
  void submit(internal::MountJob job, Callback done);

  // Call one of these when the supervisor has started a mounter for job `number`, or refused to.
  void started(std::uint64_t number, ipc::Channel channel);
  void refused(std::uint64_t number, const Error& error);

  // Fails all pending and future jobs with `error`. Does not stop running mounters.
  void end(const Error& error);

  // Returns the jobs that have run for 10 s or more, the oldest first [P-MOUNT-27].
  [[nodiscard]] std::vector<Job> slow_jobs();

 private:
  void complete(std::uint64_t number, const MountResult& result);
  // Marks and logs the jobs that have become slow. Returns true if others may still become slow.
  [[nodiscard]] bool mark_slow_jobs();
  void read_replies();
  void wake() const;

  const Send send_;
  ipc::PendingReplies<MountResult> replies_;
  std::mutex mutex_;
  // The channels of the running mounters, by job number.
  std::map<std::uint64_t, ipc::Channel> channels_;
  std::map<std::uint64_t, Job> jobs_;
  bool stopping_ = false;
  // An eventfd that signals a change of `channels_` or `stopping_`.
  UniqueFd wakeup_;
  std::thread reader_;
};

}  // namespace lvmd::mounts
