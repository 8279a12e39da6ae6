// The server's connection to an observer, the process that watches one volume group. The observer
// sends the state of the volume group, and the client stores it in the server's cache (ReadModel).
#pragma once

#include <atomic>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <utility>

#include "internal/control.pb.h"
#include "lib/base/clock.hpp"
#include "lvmd/ipc/channel.hpp"
#include "lvmd/ipc/state_stream.hpp"
#include "lvmd/volumes/service/current_step.hpp"
#include "lvmd/volumes/service/read_model.hpp"

namespace lvmd::volumes {

// Only is_attached(), step() and announce_change() are thread-safe. While no observer is attached,
// the server keeps serving the last state.
class ObserverClient {
 public:
  // A step is an operation of the observer that can block, such as a disk read. Calls `step_begun`
  // when one begins. Calls `changed` when a step ends after its timeout, and when an observer
  // connects or disconnects. Both run on the reader thread or the thread that calls attach().
  ObserverClient(std::string volume_group, ReadModel& read_model, std::function<void()> changed,
                 std::function<void()> step_begun)
      : volume_group_(std::move(volume_group)),
        read_model_(read_model),
        changed_(std::move(changed)),
        step_begun_(std::move(step_begun)) {}
  ObserverClient(const ObserverClient&) = delete;
  ObserverClient& operator=(const ObserverClient&) = delete;
  ~ObserverClient() { detach(); }

  // Disconnects from the previous observer and starts reading from `channel`.
  void attach(ipc::Channel channel);
  void detach();
  [[nodiscard]] bool is_attached() const { return attached_; }
  // Returns the operation that the observer is busy with, if any.
  [[nodiscard]] std::optional<RunningStep> step() const { return step_.current(); }

  // Tells the observer to postpone its next read, because the volume group is about to change.
  // Sends at most five messages per second, so that the channel to a hung observer does not fill
  // up.
  void announce_change();

 private:
  void read_events();
  void handle(const internal::ObserverEvent& event);
  void apply_state(const internal::VgState& state);
  void end_step();

  const std::string volume_group_;
  ReadModel& read_model_;
  const std::function<void()> changed_;
  const std::function<void()> step_begun_;
  CurrentStep step_;
  std::atomic<bool> attached_ = false;
  // Protects the sending side of the channel.
  std::mutex mutex_;
  ipc::Channel channel_;
  ipc::StateReader states_;
  MonotonicTime announced_;
  std::thread reader_;
};

}  // namespace lvmd::volumes
