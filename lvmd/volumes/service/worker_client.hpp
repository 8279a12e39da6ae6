// The server's connection to a worker, the process that runs the LVM commands for one volume group
// (VG). The client queues change requests and sends them to the worker one at a time. While the
// worker has postponed a change, those of other volumes pass it [P-RUN-1].
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "internal/worker.pb.h"
#include "lib/base/clock.hpp"
#include "lib/base/result.hpp"
#include "lvmd/ipc/channel.hpp"
#include "lvmd/ipc/state_stream.hpp"
#include "lvmd/model/logical_volume.hpp"
#include "lvmd/server/metrics.hpp"
#include "lvmd/volumes/service/current_step.hpp"
#include "lvmd/volumes/service/read_model.hpp"

namespace lvmd::volumes {

// The maximum length of the queue [P-SOCK-24].
inline constexpr std::size_t kMaxQueuedChanges = 1024;

// The volume after a change, or nullopt after a removal.
using ChangeResult = Result<std::optional<model::LogicalVolume>>;

// Thread-safe, except that attach() and the destructor must run on the same thread. Callbacks run
// with no lock held, on the reader thread or, if a method fails them, on the caller's thread.
class WorkerClient {
 public:
  using Callback = std::function<void(const ChangeResult&)>;

  // A step is an operation that can block, such as an LVM command (see current_step.hpp).
  struct Callbacks {
    // Returns the step of the process that monitors the VG. Changes fail while that step is stuck.
    std::function<std::optional<RunningStep>()> observer;
    std::function<void()> change_begun;
    // Runs when the worker connects or disconnects, and when a stuck step ends.
    std::function<void()> changed;
    std::function<void()> step_begun;
  };
  WorkerClient(std::string volume_group, ReadModel& read_model, server::Metrics& metrics,
               Callbacks callbacks);
  WorkerClient(const WorkerClient&) = delete;
  WorkerClient& operator=(const WorkerClient&) = delete;
  ~WorkerClient() { detach(); }

  [[nodiscard]] const std::string& volume_group() const { return volume_group_; }

  // Connects to a new worker, after failing all changes that were pending for the previous one.
  void attach(ipc::Channel channel);
  // Closes the channel, and fails all pending changes with Unavailable before it returns.
  void detach();
  // Like detach(), but for shutdown. Changes fail with `error`.
  void end(const Error& error);
  [[nodiscard]] bool is_attached() const;
  // Returns the number of queued changes, including the running one.
  [[nodiscard]] std::size_t queued() const;
  // Returns the operation that the worker is busy with, if any.
  [[nodiscard]] std::optional<RunningStep> step() const { return step_.current(); }

  // Returns the worker's warnings about volumes that it could not recover [P-INTENT-2].
  [[nodiscard]] std::vector<std::string> warnings() const;
  // Returns the erasure progress that the worker last reported [P-ERASE-4].
  [[nodiscard]] internal::ErasureProgress erasure() const;

  // If a disk of the VG hangs, fails all pending calls with Unavailable [P-STATE-8]. The worker
  // continues the changes that it has already received. The other changes are dropped.
  void fail_calls_if_disk_hangs();

  // Asks the worker to finish interrupted changes and to reconnect volumes, because the disks of
  // the VG have changed. It does so after its current request.
  void recover();

  // Queues the change and calls `done` exactly once, after the ReadModel has the new state
  // [P-RUN-3]. A request that equals a pending one shares its result. Fails immediately with
  // Unavailable if the worker is not running or is stuck. Ignores the id of `request`. `what`
  // describes the change in messages, for example "CreateLV vg0/pvc-1".
  void submit(internal::WorkerRequest request, std::string what, Callback done);

 private:
  enum class Stage { kQueued, kRunning, kPostponed };
  struct Change {
    std::string key;
    std::string what;
    internal::WorkerRequest request;
    std::vector<Callback> waiters;
    MonotonicTime submitted;
    // When the change was sent to the worker.
    MonotonicTime sent;
    Stage stage = Stage::kQueued;
  };

  void read_events();
  void handle(const internal::WorkerEvent& event);
  void handle_reply(const internal::WorkerReply& reply);
  void apply_state(const internal::VgState& state);
  void apply_hidden(const internal::HiddenVolumes& hidden);
  void end_step();
  void fail_all(const std::string& cause);
  void handle_postponement(std::uint64_t id);
  // Returns the change that occupies the worker, or nullptr.
  [[nodiscard]] const Change* running() const;
  // Sends the oldest change that can run now. Returns false if there is none.
  bool send_next();
  // Returns the error for a change that was still pending when the channel closed.
  [[nodiscard]] Error interrupted_error(const Change& change, const std::string& cause) const;
  [[nodiscard]] Status check_ready() const;
  [[nodiscard]] Status check_disks(const std::optional<RunningStep>& observer) const;
  [[nodiscard]] Failure stuck(const std::string& what, MonotonicTime since) const;

  const std::string volume_group_;
  ReadModel& read_model_;
  server::Metrics& metrics_;
  const Callbacks callbacks_;

  mutable std::mutex mutex_;
  ipc::Channel channel_;
  ipc::StateReader states_;
  bool attached_ = false;
  // Set by end().
  std::optional<Error> ended_;
  // At most one entry is running. The worker reads its channel only between changes, so
  // sending more could block.
  std::deque<Change> queue_;
  std::uint64_t last_id_ = 0;
  std::vector<std::string> warnings_;
  internal::ErasureProgress erasure_;
  CurrentStep step_;
  std::thread reader_;
};

}  // namespace lvmd::volumes
