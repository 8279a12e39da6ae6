// The server's end of the control channel, a socket on which the supervisor (the parent process)
// sends messages called frames: the setup, configuration updates, pings and the request to stop.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <mutex>
#include <thread>
#include <vector>

#include "internal/control.pb.h"
#include "lib/base/result.hpp"
#include "lib/base/unique_fd.hpp"
#include "lvmd/ipc/channel.hpp"
#include "lvmd/server/host.hpp"
#include "lvmd/server/module.hpp"

namespace lvmd::server {

// The first frame on the channel, with the listening sockets that it carries.
struct Setup {
  internal::ServerSetup message;
  // In the order of `message.listening_sockets`.
  std::vector<UniqueFd> sockets;
};

// Returns InvalidArgument if the first frame is not a ServerSetup, and Unavailable if the
// supervisor closed the channel. Exits the process if the supervisor has a different version.
[[nodiscard]] Result<Setup> receive_setup(ipc::Channel& control);

// Reads all later frames on a dedicated thread, until the channel closes.
class Control {
 public:
  enum class RunState : std::uint8_t {
    kRun,
    // The supervisor requested a graceful shutdown. Calls in flight run to completion.
    kStop,
    // The channel is closed or broken, so calls in flight cannot complete.
    kDisconnected,
  };

  // The arguments must outlive this object. The modules receive frames until it is destroyed.
  Control(ipc::Channel& control, Host& host, const Modules& modules);

  // Sets a liveness probe, which runs on the reader thread. The server responds to a ping only if
  // the probe returns true or is empty.
  void set_liveness_probe(std::function<bool()> is_responsive);
  Control(const Control&) = delete;
  Control& operator=(const Control&) = delete;
  ~Control();

  // Waits up to `limit` for the state to differ from `present`. Returns the current state.
  [[nodiscard]] RunState wait(RunState present, std::chrono::milliseconds limit);

 private:
  void read_frames();
  [[nodiscard]] Status respond_to_ping(const internal::Ping& ping);
  [[nodiscard]] Status handle(SupervisorFrame frame);
  [[nodiscard]] Status reconfigure(const internal::Configuration& configuration);
  void set(RunState state);

  ipc::Channel& control_;
  Host& host_;
  const Modules& modules_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::function<bool()> liveness_probe_;
  RunState state_ = RunState::kRun;
  std::thread reader_;
};

}  // namespace lvmd::server
