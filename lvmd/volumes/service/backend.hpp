// The state that the volume services in lvmd-server share. For each volume group (VG), it holds the
// cached state, the health, and the connections to two processes: the worker, which changes the VG,
// and the observer, which reads it.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <stop_token>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "lvmd.pb.h"
#include "lvmd/ipc/channel.hpp"
#include "lvmd/model/device_class.hpp"
#include "lvmd/server/broadcast.hpp"
#include "lvmd/server/metrics.hpp"
#include "lvmd/volumes/service/health_tracker.hpp"
#include "lvmd/volumes/service/observer_client.hpp"
#include "lvmd/volumes/service/read_model.hpp"
#include "lvmd/volumes/service/worker_client.hpp"

namespace lvmd::volumes {

// Decides whether the Watch RPC sends `newer` after `sent` [P-WATCH-20]. Returns false if only thin
// pool percentages changed, each by less than 0.1 and without crossing a usage limit (high-water
// mark) of the device class.
[[nodiscard]] bool is_significant_change(const model::ClassCatalog& catalog,
                                         const proto::WatchResponse& sent,
                                         const proto::WatchResponse& newer);

// Thread-safe, except that one thread must make all calls to attach_*() and reconfigure().
class Backend {
 public:
  // `metrics` must outlive the backend.
  Backend(model::ClassCatalog catalog, const std::vector<std::string>& volume_groups,
          server::Metrics& metrics);
  Backend(const Backend&) = delete;
  Backend& operator=(const Backend&) = delete;
  ~Backend();

  // Connects to a process that the supervisor started. Returns InvalidArgument for an unknown VG.
  [[nodiscard]] Status attach_worker(std::string_view volume_group, ipc::Channel channel);
  [[nodiscard]] Status attach_observer(std::string_view volume_group, ipc::Channel channel);

  // Hides the volumes that were still being created when the previous server process exited. Call
  // it before the first VG state arrives.
  void hide(std::string_view volume_group, const std::vector<std::string>& volumes) {
    read_model_.hide(volume_group, volumes);
  }
  // Applies a new configuration. Calls in flight keep using the previous one. The worker of a
  // removed VG may still complete its current request.
  void reconfigure(model::ClassCatalog catalog, const std::vector<std::string>& volume_groups);

  // Waits up to `limit` until every VG has been read and has a worker, so that early clients do not
  // get UNAVAILABLE. Then starts publishing to the Watch and health streams.
  void open(std::chrono::milliseconds limit);
  // Interrupts the wait in open().
  void stop_waiting();
  // Closes the channels to all workers and observers. No callback runs after this returns.
  void detach();
  // Ends all current streams and rejects new ones.
  void end_streams(const Error& reason);
  // Fails every queued or running request with `reason` at shutdown. Workers still finish the
  // request that they are running. Do not call it concurrently with attach_*().
  void end_changes(const Error& reason);

  // Returns an immutable snapshot of the configured device classes. Read it once per call.
  [[nodiscard]] std::shared_ptr<const model::ClassCatalog> catalog() const;
  [[nodiscard]] const ReadModel& read_model() const { return read_model_; }
  // Returns null if no device class uses the VG.
  [[nodiscard]] std::shared_ptr<WorkerClient> worker(std::string_view volume_group) const;
  [[nodiscard]] server::Broadcast<proto::WatchResponse>& watch_feed() { return watch_feed_; }
  [[nodiscard]] HealthTracker& health() { return health_; }
  // Replaces the function that is called after each change of the state. It must not block.
  void set_listener(std::function<void()> listener) {
    const std::lock_guard lock{change_mutex_};
    listener_ = std::move(listener);
  }
  [[nodiscard]] std::vector<prometheus::MetricFamily> metrics() const;

 private:
  void changed();
  [[nodiscard]] bool is_complete() const;
  // Returns a copy for use without the lock, because request callbacks may look up a worker.
  [[nodiscard]] std::vector<std::shared_ptr<WorkerClient>> current_workers() const;
  [[nodiscard]] bool is_attached(std::string_view volume_group) const;
  [[nodiscard]] std::shared_ptr<ObserverClient> observer(std::string_view volume_group) const;
  [[nodiscard]] std::optional<RunningStep> observer_step(std::string_view volume_group) const;
  [[nodiscard]] std::shared_ptr<WorkerClient> make_worker(const std::string& volume_group);
  [[nodiscard]] std::shared_ptr<ObserverClient> make_observer(const std::string& volume_group);
  void make_clients(const std::vector<std::string>& volume_groups);
  // Asks the worker of each VG that has become usable to finish interrupted changes.
  void trigger_recovery();
  void step_begun();
  // Calls changed() when a step (see current_step.hpp) times out, because no event reports that.
  void watch_steps(const std::stop_token& stop);
  [[nodiscard]] std::optional<MonotonicTime> next_stuck_at(MonotonicTime now) const;
  void log_removed_group(const std::string& volume_group) const;

  server::Metrics& metrics_;
  ReadModel read_model_;
  server::Broadcast<proto::WatchResponse> watch_feed_;
  HealthTracker health_;
  std::atomic<bool> open_ = false;
  std::mutex change_mutex_;
  bool waiting_stopped_ = false;
  std::function<void()> listener_;
  std::condition_variable change_;
  // Guards the next three members. Lock it before the read model's and the workers' mutexes.
  mutable std::mutex configuration_mutex_;
  std::shared_ptr<const model::ClassCatalog> catalog_;
  std::map<std::string, std::shared_ptr<WorkerClient>, std::less<>> workers_;
  std::map<std::string, std::shared_ptr<ObserverClient>, std::less<>> observers_;
  // The clients of removed VGs, until their processes exit. Only the thread that calls attach_*()
  // uses them.
  std::vector<std::shared_ptr<WorkerClient>> retired_;
  std::vector<std::shared_ptr<ObserverClient>> retired_observers_;
  // The VGs that were usable at the last check, each with a summary of its disks.
  std::mutex usable_mutex_;
  std::map<std::string, std::string> usable_;
  std::mutex steps_mutex_;
  std::condition_variable_any steps_;
  std::uint64_t steps_begun_ = 0;
  std::jthread step_watcher_;
};

}  // namespace lvmd::volumes
