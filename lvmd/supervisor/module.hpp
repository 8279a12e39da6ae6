// The interface between the supervisor (the `lvmd` process) and its modules. Each module starts the
// child processes for one feature, such as volumes or mounts.
#pragma once

#include <poll.h>

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "internal/control.pb.h"
#include "lib/base/result.hpp"
#include "lvmd/config/config.hpp"
#include "lvmd/supervisor/child.hpp"

namespace lvmd::supervisor {

using Clock = std::chrono::steady_clock;

// A long-running child process that has a channel to lvmd-server [P-RUN-6]. It must acknowledge
// each configuration update.
struct ServiceProcess {
  // A unique name for the log and for metrics, such as "lvmd-worker vg0".
  std::string name;
  // Must live as long as the module.
  const ProgramFile* program = nullptr;
  std::vector<std::string> arguments;
  // Drops privileges between fork and exec. See Program::confine.
  std::function<Status()> confine;
  // Builds the first message (frame) for the child from the current configuration. The frame
  // carries the child's end of its channel to the server.
  std::function<internal::ControlFrame()> setup;
  // The frame that passes the other end of that channel to the server.
  internal::ControlFrame attached{};
  // If not empty, a shutdown waits for the process and never kills it, because it may be running an
  // LVM command. `systemctl status` shows this text, such as "vg0", during the wait.
  std::string shutdown_label{};
};

// The facilities that the supervisor provides to its modules. Not thread-safe.
class Host {
 public:
  // Sends the frame to the server, or drops it if no server is running. The caller still owns
  // `fds`.
  virtual void send_to_server(const internal::ControlFrame& frame,
                              std::span<const int> fds = {}) = 0;

 protected:
  ~Host() = default;
};

// The supervisor calls all methods from its event loop, so they must not block.
class Module {
 public:
  virtual ~Module() = default;

  // Returns the processes that the current configuration needs. The supervisor restarts them when
  // they exit. The module itself starts any short-lived processes.
  [[nodiscard]] virtual std::vector<ServiceProcess> processes() const { return {}; }
  // Adds the module's settings to the first frame that a new server process receives.
  virtual void add_setup(internal::ServerSetup& /*setup*/) const {}
  virtual void reconfigure(const config::Config& /*config*/) {}

  // Handles the server's event and returns true if it belongs to this module. The event may contain
  // credentials.
  [[nodiscard]] virtual bool handle(internal::ChildEvent& /*event*/) { return false; }
  // Called when lvmd shuts down. The module must not start any more processes.
  virtual void stop() {}

  // Returns a descriptor to poll. process() is called when it is ready or next_due() has passed.
  [[nodiscard]] virtual std::optional<pollfd> polled() const { return std::nullopt; }
  [[nodiscard]] virtual std::optional<Clock::time_point> next_due() const { return std::nullopt; }
  virtual void process(Clock::time_point /*now*/) {}
  // Called on SIGCHLD. Reaps the processes that the module started itself.
  virtual void reap() {}
};

using Modules = std::vector<std::unique_ptr<Module>>;

struct ModuleContext {
  config::Config config;
  // The directory that contains lvmd's other executables.
  std::string program_directory;
  std::string runtime_directory;
  std::string state_directory;
  // The user and group that lvmd-server runs as.
  Account server;
};

// Creates the modules, opens their executables and creates their directories. `host` must outlive
// the modules. The server is not running yet.
using MakeModules = Result<Modules> (*)(const ModuleContext& context, Host& host);

// Defined in lvmd/programs/supervisor_modules.cpp.
[[nodiscard]] Result<Modules> make_modules(const ModuleContext& context, Host& host);

}  // namespace lvmd::supervisor
