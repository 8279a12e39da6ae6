#include "lvmd/supervisor/process_supervisor.hpp"

#include <fmt/format.h>
#include <sys/wait.h>

#include <algorithm>
#include <array>
#include <csignal>

#include "lib/base/files.hpp"
#include "lib/base/log.hpp"
#include "lvmd/ipc/convert.hpp"
#include "lvmd/ipc/version.hpp"
#include "lvmd/supervisor/sandbox.hpp"

namespace lvmd::supervisor {
namespace {

// The supervisor pings every child at this interval and kills one that does not respond within the
// timeout. Together they stay below 20 s.
constexpr std::chrono::seconds kPingInterval{5};
constexpr std::chrono::seconds kPingTimeout{9};
// A check that is later than this means that the host or lvmd itself was paused.
constexpr std::chrono::seconds kPauseSuspected{3};
// The time within which the kernel should end a killed process.
constexpr std::chrono::seconds kKillTimeout{2};
// Each new process scans all disks. Too many scans at once all time out, and their retries keep the
// host overloaded. Beyond the limit, processes start one by one, because some may hang [P-STOP-1].
constexpr std::size_t kMaxStarting = 4;
constexpr std::chrono::seconds kStartingTimeout{10};

// Detects SIGSTOP or a debugger. In /proc/<pid>/stat, the state follows the name in parentheses.
bool is_stopped(pid_t pid) {
  const std::string line = first_line(fmt::format("/proc/{}/stat", pid));
  const std::size_t end = line.rfind(") ");
  return end != std::string::npos && end + 2 < line.size() && line[end + 2] == 'T';
}

std::string describe_exit(int status) {
  if (WIFSIGNALED(status)) return fmt::format("was killed by signal {}", WTERMSIG(status));
  return fmt::format("ended with exit code {}", WEXITSTATUS(status));
}

constexpr std::string_view kServer = "lvmd-server";

}  // namespace

ProcessSupervisor::ProcessSupervisor(ServerSpec server)
    : server_spec_(std::move(server)), server_(slots_[std::string{kServer}]) {
  next_check_ = Clock::now() + kPingInterval;
}

void ProcessSupervisor::use(const Modules& modules) {
  modules_ = &modules;
  update_slots();
}

void ProcessSupervisor::update_slots() {
  for (auto& [name, slot] : slots_)
    if (&slot != &server_) slot.retired = true;
  for (const auto& module : *modules_)
    for (ServiceProcess& process : module->processes()) {
      Slot& slot = slots_[process.name];
      slot.process = std::move(process);
      slot.retired = false;
    }
}

void ProcessSupervisor::start_due(Clock::time_point now) {
  if (stopping_) return;
  // Wait for the server, which would otherwise report the removed volume groups as lost.
  if (is_config_applied()) end_retired();
  const auto start_one = [this, now](std::string_view name, Slot& slot) {
    if (slot.child || slot.retired || slot.due > now) return false;
    if (auto started = start(slot); !started) {
      slot.due = now + slot.delay.next({});
      log::error(fmt::format("{} could not be started: {}", name, started.error().message));
    }
    return true;
  };
  if (start_one(kServer, server_)) return;
  // The server would drop the channel of a process whose volume group it does not know yet.
  if (!server_.child || !is_config_applied() || now < earliest_start()) return;
  for (auto& [name, slot] : slots_)
    if (start_one(name, slot)) return;
}

Clock::time_point ProcessSupervisor::earliest_start() const {
  const auto is_starting = [](const Slot& slot) { return slot.last_response == MonotonicTime{}; };
  std::size_t starting = 0;
  const Slot* latest = nullptr;
  for (const auto& [name, slot] : slots_) {
    if (&slot == &server_ || !slot.child) continue;
    if (is_starting(slot)) ++starting;
    if (latest == nullptr || slot.child->started > latest->child->started) latest = &slot;
  }
  if (latest == nullptr || starting < kMaxStarting || !is_starting(*latest)) return {};
  return latest->child->started + kStartingTimeout;
}

std::optional<Clock::time_point> ProcessSupervisor::next_due() const {
  if (stopping_) return std::nullopt;
  Clock::time_point next = next_check_;
  const Clock::time_point earliest = earliest_start();
  for (const auto& [name, slot] : slots_) {
    if (slot.child || slot.retired) continue;
    if (&slot == &server_)
      next = std::min(next, slot.due);
    else if (server_.child && is_config_applied())
      next = std::min(next, std::max(slot.due, earliest));
  }
  return next;
}

void ProcessSupervisor::reap(Clock::time_point now) {
  for (auto& [name, slot] : slots_) reap_child(name, slot, now);
}

void ProcessSupervisor::reap_child(std::string_view name, Slot& slot, Clock::time_point now) {
  if (!slot.child) return;
  int status = 0;
  if (::waitpid(slot.child->pid, &status, WNOHANG) != slot.child->pid) return;
  if (WIFEXITED(status) && WEXITSTATUS(status) == ipc::kExitVersionMismatch)
    other_version_ = std::string{name};
  if (slot.retired) {
    log::info(fmt::format("{} (pid {}) has exited: no device class uses its volume group any more",
                          name, slot.child->pid));
  } else if (!stopping_) {
    slot.due = now + slot.delay.next(now - slot.child->started);
    log::warning(fmt::format("{} (pid {}) {}: starting it again", name, slot.child->pid,
                             describe_exit(status)));
    ++slot.restarts;
    send_restarts(name, slot);
  }
  slot.child.reset();
}

std::vector<int> ProcessSupervisor::control_fds() const {
  std::vector<int> fds;
  for (const auto& [name, slot] : slots_)
    if (slot.child && slot.child->control) fds.push_back(slot.child->control.fd());
  return fds;
}

void ProcessSupervisor::on_readable(int fd) {
  for (auto& [name, slot] : slots_) {
    if (!slot.child || slot.child->control.fd() != fd) continue;
    auto event = slot.child->control.receive<internal::ChildEvent>();
    if (!event) log::warning(fmt::format("{}: {}", name, event.error().message));
    // SIGCHLD follows when the channel closes. Until then, poll() must not report it again.
    if (!event || !*event)
      slot.child->control = {};
    else
      on_message(slot, (*event)->message);
    return;
  }
}

void ProcessSupervisor::on_message(Slot& slot, internal::ChildEvent& message) {
  if (message.has_configured()) {
    slot.acknowledged = message.configured().generation();
    send_configuration(slot);
  } else if (message.has_ready()) {
    slot.child->ready = true;
    if (&slot == &server_)
      serving_ = true;
    else
      ping(slot, Clock::now());  // The response shows that its first LVM commands have ended.
  } else if (message.has_alive()) {
    if (message.alive().number() == slot.ping) slot.pinged.reset();
    slot.last_response = monotonic_now();
  } else if (message.has_busy()) {
    slot.step = message.busy().command();
  } else if (message.has_idle()) {
    slot.step.clear();
    // Restart the timeout, because the child only now reads the pending ping.
    if (slot.pinged) slot.pinged = Clock::now();
  } else if (&slot == &server_) {
    for (const auto& module : *modules_)
      if (module->handle(message)) return;
  }
}

void ProcessSupervisor::check_liveness(Clock::time_point now) {
  if (stopping_ || now < next_check_) return;
  const bool late = now - next_check_ > kPauseSuspected;
  next_check_ = now + kPingInterval;
  for (auto& [name, slot] : slots_) {
    if (!slot.child || !slot.child->control) continue;
    if (late && slot.pinged) slot.pinged = now;
    check_response(name, slot, now);
    ping(slot, now);
  }
}

void ProcessSupervisor::ping(Slot& slot, Clock::time_point now) {
  // Send at most one ping at a time, so that pings cannot fill the child's channel.
  if (!slot.child->ready || slot.pinged || slot.killed) return;
  internal::ControlFrame frame;
  frame.mutable_ping()->set_number(++slot.ping);
  if (&slot == &server_)
    for (const auto& [name, other] : slots_) {
      if (!other.child || other.last_response == MonotonicTime{}) continue;
      internal::Heartbeat& heartbeat = *frame.mutable_ping()->add_heartbeats();
      heartbeat.set_child(name);
      heartbeat.set_at(other.last_response.nanoseconds);
    }
  slot.pinged = now;
  // If the send fails, the child has exited, and reap() handles that.
  static_cast<void>(send(*slot.child, frame));
}

void ProcessSupervisor::check_response(std::string_view name, Slot& slot, Clock::time_point now) {
  if (slot.killed) {
    if (now - *slot.killed >= kKillTimeout && !std::exchange(slot.logged_unkillable, true))
      log::error(
          fmt::format("{} (pid {}) hangs in the kernel and can't be killed: lvmd will restart it "
                      "after it exits",
                      name, slot.child->pid));
    return;
  }
  if (!slot.pinged || now - *slot.pinged < kPingTimeout) return;
  // A busy process need not respond, unless a signal has stopped it.
  if (!slot.step.empty() && !is_stopped(slot.child->pid)) return;
  log::error(
      fmt::format("{} (pid {}) has not responded for {} s: killing it", name, slot.child->pid,
                  std::chrono::duration_cast<std::chrono::seconds>(now - *slot.pinged).count()));
  ::kill(slot.child->pid, SIGKILL);
  slot.killed = now;
}

void ProcessSupervisor::stop() {
  stopping_ = true;
  for (const auto& module : *modules_) module->stop();
  internal::ControlFrame frame;
  frame.mutable_stop();
  if (server_.child) {
    if (auto sent = send(*server_.child, frame); !sent)
      log::warning(fmt::format("{}: {}", kServer, sent.error().message));
  }
  // Closing the channel, unlike a signal, lets a worker finish its command before it exits.
  for (auto& [name, slot] : slots_)
    if (&slot != &server_ && slot.child) slot.child->control = {};
}

void ProcessSupervisor::kill_remaining() {
  for (const auto& [name, slot] : slots_)
    if (slot.child && (!slot.process || slot.process->shutdown_label.empty()))
      ::kill(slot.child->pid, SIGKILL);
}

void ProcessSupervisor::stop_waiting_for_children() {
  if (std::exchange(stopped_waiting_, true)) return;
  for (const auto& [name, slot] : slots_) {
    if (!slot.child || &slot == &server_) continue;
    log::warning(fmt::format(
        "{} (pid {}) is still running{}: lvmd stops without waiting for it, and it will exit on "
        "its own",
        name, slot.child->pid, slot.step.empty() ? "" : fmt::format(" in \"{}\"", slot.step)));
  }
}

bool ProcessSupervisor::all_exited() const {
  if (stopped_waiting_) return !server_.child;
  return std::ranges::none_of(slots_,
                              [](const auto& item) { return item.second.child.has_value(); });
}

std::vector<std::string> ProcessSupervisor::pending_shutdown_labels() const {
  std::vector<std::string> subjects;
  for (const auto& [name, slot] : slots_)
    if (slot.child && slot.process && !slot.process->shutdown_label.empty())
      subjects.push_back(slot.process->shutdown_label);
  return subjects;
}

Status ProcessSupervisor::send(Child& child, const internal::ControlFrame& frame,
                               std::span<const int> fds) {
  if (!child.control) return fail(Code::kUnavailable, "its control channel is closed");
  return child.control.send(frame, fds);
}

void ProcessSupervisor::assign_child(Slot& slot, Child child) const {
  slot.child = std::move(child);
  slot.step.clear();
  slot.pinged.reset();
  slot.last_response = {};
  slot.killed.reset();
  slot.logged_unkillable = false;
  // The child's setup contains the configuration.
  slot.sent = slot.acknowledged = generation_;
}

void ProcessSupervisor::reconfigure(const internal::ClassCatalog& catalog,
                                    const std::vector<std::string>& volume_groups) {
  ++generation_;
  server_spec_.setup.mutable_volume_groups()->Assign(volume_groups.begin(), volume_groups.end());
  *server_spec_.setup.mutable_catalog() = catalog;
  update_slots();
  for (auto& [name, slot] : slots_)
    if (slot.process) send_configuration(slot);
  send_configuration(server_);
}

void ProcessSupervisor::end_retired() {
  // A process exits when its channel closes. If it is needed again, it restarts after that.
  for (auto& [name, slot] : slots_)
    if (slot.retired && slot.child) slot.child->control = {};
  std::erase_if(slots_, [](const auto& item) { return item.second.retired && !item.second.child; });
}

void ProcessSupervisor::send_restarts(std::string_view name, const Slot& slot) {
  // A new server gets its own count in its setup.
  if (&slot == &server_) return;
  internal::ControlFrame frame;
  frame.mutable_restarts()->set_child(std::string{name});
  frame.mutable_restarts()->set_count(slot.restarts);
  send_to_server(frame);
}

void ProcessSupervisor::send_to_server(const internal::ControlFrame& frame,
                                       std::span<const int> fds) {
  if (!server_.child || !server_.child->control) return;
  if (auto sent = send(*server_.child, frame, fds); !sent)
    log::notice(fmt::format("{}: {}", kServer, sent.error().message));
}

void ProcessSupervisor::send_configuration(Slot& slot) {
  if (!slot.child || !slot.child->control || slot.sent == generation_ ||
      slot.sent != slot.acknowledged)
    return;
  internal::ControlFrame frame;
  internal::Configuration& configuration = *frame.mutable_configuration();
  configuration.set_generation(generation_);
  *configuration.mutable_catalog() = server_spec_.setup.catalog();
  *configuration.mutable_volume_groups() = server_spec_.setup.volume_groups();
  slot.sent = generation_;
  // If the send fails, the child has exited. Its replacement gets the configuration in its setup.
  if (auto sent = send(*slot.child, frame); !sent)
    log::notice(fmt::format("pid {} did not get the new configuration: {}", slot.child->pid,
                            sent.error().message));
}

bool ProcessSupervisor::is_config_applied() const {
  return !server_.child || !server_.child->control || server_.acknowledged == generation_;
}

Status ProcessSupervisor::start(Slot& slot) {
  return &slot == &server_ ? start_server() : start_process(slot);
}

Status ProcessSupervisor::start_server() {
  ASSIGN_OR_RETURN(auto child,
                   spawn({.file = server_spec_.program, .arguments = {}, .confine = [this] {
                            return confine_server(server_spec_.account);
                          }}));
  assign_child(server_, std::move(child));
  internal::ControlFrame frame;
  internal::ServerSetup& setup = *frame.mutable_server();
  setup = server_spec_.setup;
  for (const auto& module : *modules_) module->add_setup(setup);
  for (const auto& [name, slot] : slots_) {
    internal::Restarts& restarts = *setup.add_restarts();
    restarts.set_child(name);
    restarts.set_count(slot.restarts);
  }
  std::vector<int> fds;
  fds.reserve(server_spec_.sockets.size());
  for (const UniqueFd& socket : server_spec_.sockets) fds.push_back(socket.get());
  return send(*server_.child, frame, fds);
}

Status ProcessSupervisor::start_process(Slot& slot) {
  const ServiceProcess& process = *slot.process;
  ASSIGN_OR_RETURN(auto to_server, ipc::make_pair());
  ASSIGN_OR_RETURN(auto child, spawn({.file = *process.program,
                                      .arguments = process.arguments,
                                      .confine = process.confine}));
  assign_child(slot, std::move(child));
  const std::array own_end{to_server.first.fd()};
  RETURN_IF_ERROR(send(*slot.child, process.setup(), own_end));
  const std::array server_end{to_server.second.fd()};
  return send(*server_.child, process.attached, server_end);
}

}  // namespace lvmd::supervisor
