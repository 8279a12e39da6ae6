// The single-threaded main loop of lvmd-worker, the process that changes one volume group (VG).
//
// The loop handles the requests of lvmd-server and runs background work between them. Before each
// request, it reads the newest configuration from the supervisor, lvmd's parent process.
//
// A change that has to wait for a flush or for space in a pool is postponed. The server then sends
// the next change of other volumes, and the loop repeats the postponed one until it is done.
//
// LVM commits a new volume before the volume is wiped, so clients must not see it yet. The loop
// sends the volume's name to the server before the LVM command and waits at most 5 s for an
// acknowledgement. The server hides the volume until it receives the response.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <filesystem>
#include <list>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "internal/control.pb.h"
#include "internal/worker.pb.h"
#include "lib/base/result.hpp"
#include "lib/base/unique_fd.hpp"
#include "lvmd/ipc/channel.hpp"
#include "lvmd/ipc/state_stream.hpp"
#include "lvmd/volumes/worker/execution/event_sink.hpp"
#include "lvmd/volumes/worker/volume_group_worker.hpp"

namespace lvmd::volumes::worker {

// Locks <directory>/<vg>.lock, so that a VG has only one worker (P-RUN-10), and writes this
// process's ID into it. Closing the descriptor releases the lock. Returns FailedPrecondition
// immediately if another process holds the lock. The file is never removed, because two processes
// could then lock different files of the same name.
[[nodiscard]] Result<UniqueFd> acquire_worker_lock(const std::filesystem::path& directory,
                                                   std::string_view volume_group);

class ServiceLoop final : private WorkerEventSink {
 public:
  struct Channels {
    ipc::Channel control;
    ipc::Channel server;
    // A non-blocking signalfd for kErasureSignal, by which `lvmd erase-free-space` wakes the
    // worker.
    UniqueFd signals;
  };

  ServiceLoop(VolumeGroupWorker::Setup setup, lvm::LvmRunner& lvm, Channels channels);

  // Runs until the supervisor or the server closes its channel, but never interrupts an LVM
  // command. Returns an error if a channel fails in another way. Call it only once.
  [[nodiscard]] Status run();

 private:
  enum class Next { kContinue, kStop };
  using Clock = std::chrono::steady_clock;
  struct Change {
    internal::WorkerRequest request;
    Clock::time_point since = Clock::now();
    Clock::time_point retry_at{};
    bool awaits_flush = false;
    // Set for a snapshot that is taken, and whose source is being thawed.
    std::optional<Result<std::optional<model::LogicalVolume>>> result{};
  };

  [[nodiscard]] Result<Next> next_event();
  [[nodiscard]] Result<Next> on_control();
  [[nodiscard]] Result<Next> drain_control();
  [[nodiscard]] Status apply_configuration(const internal::Configuration& configuration);
  [[nodiscard]] Result<Next> on_server();

  [[nodiscard]] Result<Next> handle(const internal::WorkerRequest& request);
  // Handles the server's notification that the VG has become usable.
  [[nodiscard]] Result<Next> on_recover();
  [[nodiscard]] Next begin_change(const internal::WorkerRequest& request);
  [[nodiscard]] bool is_due(const Change& change);
  // Returns the time until a postponed change or a flusher needs attention, or nullopt.
  [[nodiscard]] std::optional<std::chrono::milliseconds> postponed_due();
  // Advances at most one postponed change, so that they cannot starve the other work.
  [[nodiscard]] Next continue_postponed();
  // Returns nullopt if the change has to wait.
  [[nodiscard]] std::optional<ChangeOutcome> advance(Change& change);
  [[nodiscard]] Next reply(const internal::WorkerRequest& request, ChangeOutcome outcome);
  [[nodiscard]] ChangeOutcome execute(const internal::WorkerRequest& request);
  [[nodiscard]] Status send_state(model::VgState state);
  // Returns the timeout for poll(2) in milliseconds, or -1 for no timeout.
  [[nodiscard]] int poll_timeout(std::optional<std::chrono::milliseconds> due) const;
  void postpone_trim();
  // Returns free heap memory to the kernel if the worker has been idle long enough.
  void trim();
  // Runs one step of the background work and reports any change to the server.
  [[nodiscard]] Result<Next> work();
  // Sends the names of the hidden volumes and the VG's current state to the server.
  [[nodiscard]] Status report();
  [[nodiscard]] Status send_hidden(const std::vector<std::string>& volumes);

  void step_started(std::string_view what, std::optional<std::chrono::seconds> limit) override;
  void step_ended() override;
  void hidden_changed(const std::vector<std::string>& volumes) override;
  void warnings_changed(const std::vector<std::string>& warnings) override;
  void erasure_changed(const std::string& text, std::uint64_t remaining_bytes,
                       std::uint64_t failures) override;

  std::string volume_group_;
  Channels channels_;
  ipc::StateWriter states_;
  VolumeGroupWorker worker_;
  // Requests that arrived while hidden_changed() waited for an acknowledgement.
  std::deque<internal::WorkerRequest> deferred_;
  std::list<Change> postponed_;
  // The time of the next trim(). Empty if none is scheduled.
  std::optional<std::chrono::steady_clock::time_point> trim_due_;
  // The number of lists of hidden volumes that the server has not acknowledged.
  int unacknowledged_ = 0;
};

}  // namespace lvmd::volumes::worker
