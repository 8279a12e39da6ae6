// Starts, monitors and restarts lvmd's long-running child processes [P-RUN-6]. These are
// lvmd-server and the service processes of the modules: for each volume group, an observer that
// reads its state and a worker that changes it. A service process exits when its channel to the
// server closes, so a new server gets new service processes.
//
// The supervisor pings every child and kills one that does not respond, unless the child has
// reported that it is busy. So it never kills a process during an LVM command. If a child hangs in
// the kernel, its replacement starts only after it exits. This affects only its volume group.
//
// On a reload, the service processes are sent the new configuration before the server, so a worker
// has it before any request that depends on it. Once the server has acknowledged the configuration,
// the processes of added volume groups start, and those of removed ones exit.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "internal/control.pb.h"
#include "lib/base/clock.hpp"
#include "lib/base/result.hpp"
#include "lib/base/unique_fd.hpp"
#include "lvmd/supervisor/child.hpp"
#include "lvmd/supervisor/module.hpp"

namespace lvmd::supervisor {

// The backoff before a child is restarted. It starts at 100 ms, doubles up to 1 s, and resets after
// a child has run for 10 s. A crash loop thus uses little CPU, and outages stay short [P-RUN-6].
class RestartDelay {
 public:
  [[nodiscard]] std::chrono::milliseconds next(std::chrono::steady_clock::duration lived) {
    using std::chrono_literals::operator""ms;
    using std::chrono_literals::operator""s;
    constexpr std::chrono::milliseconds kFirst = 100ms;
    constexpr std::chrono::milliseconds kLongest = 1s;
    delay_ = lived >= 10s || delay_ == 0ms ? kFirst : std::min(delay_ * 2, kLongest);
    return delay_;
  }

 private:
  std::chrono::milliseconds delay_{0};
};

struct ServerSpec {
  ProgramFile program;
  Account account;
  // The server's first frame, before the modules add their settings.
  internal::ServerSetup setup;
  // In the order of `setup.listening_sockets`.
  std::vector<UniqueFd> sockets;
};

// Not thread-safe.
class ProcessSupervisor final : public Host {
 public:
  explicit ProcessSupervisor(ServerSpec server);

  // Call it once, before any other function. `modules` must outlive every later call.
  void use(const Modules& modules);

  void send_to_server(const internal::ControlFrame& frame, std::span<const int> fds = {}) override;

  // Starts at most one missing process whose restart delay has expired; next_due() reports the
  // others. So the caller can notify systemd in time while many processes start [P-STOP-1].
  void start_due(Clock::time_point now);
  // Returns when start_due() and check_liveness() must be called next.
  [[nodiscard]] std::optional<Clock::time_point> next_due() const;

  // Pings the children and kills those that did not respond. If the call is late, for example
  // because the machine was suspended, it kills no child.
  void check_liveness(Clock::time_point now);

  // Reaps children that have exited. Call it on SIGCHLD.
  void reap(Clock::time_point now);

  // Returns the descriptors to poll for reading. Call on_readable() for each one that is ready.
  [[nodiscard]] std::vector<int> control_fds() const;
  void on_readable(int fd);

  // Applies a new configuration without restarting anything. Newly needed processes start, and
  // processes that are no longer needed exit after their current command.
  void reconfigure(const internal::ClassCatalog& catalog,
                   const std::vector<std::string>& volume_groups);
  // Returns whether the server has applied the newest configuration, or is not running. A busy
  // worker may apply it later.
  [[nodiscard]] bool is_config_applied() const;

  // Returns whether a server has reported readiness at least once.
  [[nodiscard]] bool serving() const { return serving_; }
  // Returns the name of a child that exited because its version differs from the supervisor's.
  [[nodiscard]] const std::optional<std::string>& other_version() const { return other_version_; }

  // Begins the shutdown: asks the server to stop, and disables restarts.
  void stop();
  // Kills the server and the other processes that never run LVM commands.
  void kill_remaining();
  // Stops waiting for the remaining service processes, and logs their names. They exit on their
  // own, and a worker holds its volume group's lock until then. Idempotent.
  void stop_waiting_for_children();
  // Returns whether all children have exited. Ignores processes that modules start themselves.
  [[nodiscard]] bool all_exited() const;
  // Returns the shutdown_label of each process that the shutdown is waiting for.
  [[nodiscard]] std::vector<std::string> pending_shutdown_labels() const;

 private:
  struct Slot {
    // Unset for the server.
    std::optional<ServiceProcess> process;
    std::optional<Child> child;
    RestartDelay delay;
    Clock::time_point due{};
    // The last configuration generation sent to the child, and the last one it acknowledged.
    std::uint64_t sent = 0;
    std::uint64_t acknowledged = 0;
    std::uint64_t restarts = 0;
    // True if the current configuration no longer needs the process.
    bool retired = false;
    // The long operation that the child is busy with, if any. It does not respond to pings then.
    std::string step;
    // When the outstanding ping was sent. Unset if the child has responded.
    std::optional<Clock::time_point> pinged;
    std::uint64_t ping = 0;
    MonotonicTime last_response;
    // When the child was killed for not responding.
    std::optional<Clock::time_point> killed;
    bool logged_unkillable = false;
  };
  using Slots = std::map<std::string, Slot, std::less<>>;

  // Returns when the limit on processes that start at the same time allows another one.
  [[nodiscard]] Clock::time_point earliest_start() const;
  [[nodiscard]] Status start(Slot& slot);
  [[nodiscard]] Status start_server();
  [[nodiscard]] Status start_process(Slot& slot);
  [[nodiscard]] Status send(Child& child, const internal::ControlFrame& frame,
                            std::span<const int> fds = {});
  void update_slots();
  void assign_child(Slot& slot, Child child) const;
  void on_message(Slot& slot, internal::ChildEvent& message);
  void ping(Slot& slot, Clock::time_point now);
  void check_response(std::string_view name, Slot& slot, Clock::time_point now);
  // Stops the processes that are no longer needed, and removes the slots of those that have exited.
  void end_retired();
  // Sends the restart count to the server, which exports it as a metric.
  void send_restarts(std::string_view name, const Slot& slot);
  // Sends the newest configuration unless an earlier one is unacknowledged. Otherwise the channel
  // of a busy child could fill up and block the supervisor.
  void send_configuration(Slot& slot);
  void reap_child(std::string_view name, Slot& slot, Clock::time_point now);

  ServerSpec server_spec_;
  const Modules* modules_ = nullptr;
  // The server and the service processes, by name.
  Slots slots_;
  Slot& server_;
  std::uint64_t generation_ = 1;
  bool serving_ = false;
  std::optional<std::string> other_version_;
  bool stopping_ = false;
  bool stopped_waiting_ = false;
  Clock::time_point next_check_{};
};

}  // namespace lvmd::supervisor
