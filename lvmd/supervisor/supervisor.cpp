#include "lvmd/supervisor/supervisor.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <poll.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <initializer_list>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "lib/base/log.hpp"
#include "lib/base/split.hpp"
#include "lib/base/state_directory.hpp"
#include "lib/base/this_process.hpp"
#include "lvmd/config/reload.hpp"
#include "lvmd/ipc/convert.hpp"
#include "lvmd/ipc/version.hpp"
#include "lvmd/supervisor/listening_sockets.hpp"
#include "lvmd/supervisor/metrics_listener.hpp"
#include "lvmd/supervisor/module.hpp"
#include "lvmd/supervisor/process_supervisor.hpp"
#include "lvmd/supervisor/systemd_notify.hpp"

namespace lvmd::supervisor {
namespace {

using std::chrono_literals::operator""ms;
using std::chrono_literals::operator""s;

constexpr const char* kServerUser = "lvmd-server";

// How long a shutdown waits for LVM commands and their calls. A worker that takes longer finishes
// its command after lvmd has exited. The unit's TimeoutStopSec is 30 s [P-STOP-2].
constexpr auto kWorkerStopLimit = 20s;
// How long the server may take to send its last responses after all workers have exited.
constexpr auto kServerStopLimit = 5s;
constexpr auto kSocketCheckInterval = 3s;

// LVMD_LIBEXEC overrides the installed directory, so that lvmd can run from a build tree.
std::string libexec_directory() {
  const char* const configured = std::getenv("LVMD_LIBEXEC");  // NOLINT(concurrency-mt-unsafe)
  return configured != nullptr ? configured : LVMD_LIBEXECDIR;
}

Status make_directory(const char* path, mode_t mode) {
  if ((::mkdir(path, mode) == 0 || errno == EEXIST) && ::chmod(path, mode) == 0) return {};
  return fail_errno(errno, path);
}

// A configured Unix group must exist, but the default group may be missing [P-SOCK-6].
Result<std::optional<gid_t>> socket_group(const std::string& name, std::string_view fallback) {
  const auto found = find_group(name);
  if (!found && name != fallback)
    return fail(Code::kFailedPrecondition,
                "socket-group {} does not exist: create it, or name another one in lvmd.yaml",
                name);
  if (!found)
    log::warning(
        fmt::format("group {} does not exist: only root may use its socket; run systemd-sysusers "
                    "to create the group",
                    name));
  return found;
}

void describe_socket(internal::ServerSetup& setup, internal::ListeningSocket::Kind kind,
                     const std::string& path, std::initializer_list<std::optional<gid_t>> groups) {
  internal::ListeningSocket& socket = *setup.add_listening_sockets();
  socket.set_kind(kind);
  socket.set_path(path);
  for (const std::optional<gid_t>& group : groups)
    if (group) socket.add_group_ids(*group);
}

// Returns lvmd's own gRPC sockets in the order in which prepare() adds them to the setup.
std::vector<SocketSpec> socket_specs(const config::Config& config, std::optional<gid_t> full_group,
                                     std::optional<gid_t> read_only_group) {
  return {{.path = config.socket_path, .group = full_group, .directory_mode = 0755},
          {.path = config.read_only_socket_path(), .group = read_only_group}};
}

// No socket unit provides these, because SELinux on RHEL forbids systemd to create them [P-CSI-2].
std::vector<std::string> csi_socket_paths(const config::Config& config) {
  if (!config.csi) return {};
  return {config.csi->socket_path(), config.csi->registration_socket_path()};
}

// A copy of kubelet's directory has files of these names too, but nothing listens on them.
std::vector<std::pair<dev_t, ino_t>> csi_socket_files(const config::Config& config) {
  std::vector<std::pair<dev_t, ino_t>> files;
  for (const std::string& path : csi_socket_paths(config))
    if (struct stat status{}; ::stat(path.c_str(), &status) == 0)
      files.emplace_back(status.st_dev, status.st_ino);
  return files;
}

void describe_csi(internal::ServerSetup& setup, const config::CsiSettings& csi) {
  describe_socket(setup, internal::ListeningSocket::CSI, csi.socket_path(), {});
  describe_socket(setup, internal::ListeningSocket::REGISTRATION, csi.registration_socket_path(),
                  {});
  internal::CsiSetup& message = *setup.mutable_csi();
  message.set_driver_name(csi.driver_name);
  message.set_node_name(csi.node_name);
  message.set_kubelet_root(csi.kubelet_root);
  std::error_code missing;
  message.set_resolved_kubelet_root(std::filesystem::canonical(csi.kubelet_root, missing));
  message.mutable_extra_mount_options()->Assign(csi.extra_mount_options.begin(),
                                                csi.extra_mount_options.end());
  message.set_endpoint(csi.socket_path());
  message.set_max_volumes(static_cast<std::int64_t>(csi.max_volumes));
}

Result<ServerSpec> prepare(const StartupConfig& start) {
  const config::Config& config = start.config;
  ASSIGN_OR_RETURN(auto program, ProgramFile::open(libexec_directory() + "/lvmd-server"));
  ASSIGN_OR_RETURN(const auto account, find_user(kServerUser));
  ASSIGN_OR_RETURN(const auto full_group,
                   socket_group(config.socket_group, config::kDefaultSocketGroup));
  const std::string read_only_name{config::kReadOnlySocketGroup};
  ASSIGN_OR_RETURN(const auto read_only_group,
                   socket_group(read_only_name, config::kReadOnlySocketGroup));
  // The unprivileged server must be able to open the modules' files below this directory.
  RETURN_IF_ERROR(make_directory(kRuntimeDirectory, 0711));
  RETURN_IF_ERROR(make_directory(kStateDirectory, 0700));
  ASSIGN_OR_RETURN(auto sockets,
                   open_listening_sockets(socket_specs(config, full_group, read_only_group)));
  for (const std::string& path : csi_socket_paths(config)) {
    ASSIGN_OR_RETURN(auto socket, listen_on({.key = "the path of a CSI socket",
                                             .path = path,
                                             .group = std::nullopt,
                                             .directory_mode = 0750}));
    sockets.push_back(std::move(socket));
  }

  internal::ServerSetup setup;
  describe_socket(setup, internal::ListeningSocket::FULL, config.socket_path, {full_group});
  describe_socket(setup, internal::ListeningSocket::READ_ONLY, config.read_only_socket_path(),
                  {full_group, read_only_group});
  if (config.csi) describe_csi(setup, *config.csi);
  if (start.metrics) {
    ASSIGN_OR_RETURN(auto metrics, open_metrics_listener(*start.metrics, read_only_group));
    sockets.push_back(std::move(metrics));
    describe_socket(setup, internal::ListeningSocket::METRICS, to_string(*start.metrics), {});
    log::info(fmt::format("metrics are served at {}", to_string(*start.metrics)));
  }
  setup.set_version(std::string{ipc::version()});
  *setup.mutable_catalog() = ipc::to_proto(config.catalog);
  const std::vector<std::string> volume_groups = config.volume_groups();
  setup.mutable_volume_groups()->Assign(volume_groups.begin(), volume_groups.end());
  return ServerSpec{.program = std::move(program),
                    .account = account,
                    .setup = std::move(setup),
                    .sockets = std::move(sockets)};
}

// The event loop. It handles signals, the children's channels, restarts and systemd notifications.
class Loop {
 public:
  Loop(ServerSpec server, UniqueFd signals, config::Config config, std::string config_path)
      : supervisor_(std::move(server)),
        signals_(std::move(signals)),
        config_(std::move(config)),
        config_path_(std::move(config_path)) {
    if (const auto interval = watchdog_interval()) watchdog_ = *interval / 2;
  }

  Status run(const Account& server, MakeModules make_modules) {
    ASSIGN_OR_RETURN(modules_, make_modules({.config = config_,
                                             .program_directory = libexec_directory(),
                                             .runtime_directory = kRuntimeDirectory,
                                             .state_directory = kStateDirectory,
                                             .server = server},
                                            supervisor_));
    supervisor_.use(modules_);
    for (;;) {
      supervisor_.start_due(Clock::now());
      supervisor_.check_liveness(Clock::now());
      check_csi_sockets();
      if (stopping_) enforce_stop_limits(Clock::now());
      notify_systemd();
      if (stopping_ && supervisor_.all_exited()) return exit_status_;
      // lvmd was started during an upgrade. The next start uses the files of one version.
      if (supervisor_.other_version())
        return fail(Code::kFailedPrecondition,
                    "the version of {} differs from lvmd {}: exiting so that lvmd can be restarted",
                    *supervisor_.other_version(), ipc::version());
      RETURN_IF_ERROR(wait());
    }
  }

 private:
  Status wait() {
    std::vector<pollfd> polled{{.fd = signals_.get(), .events = POLLIN, .revents = 0}};
    for (const int fd : supervisor_.control_fds())
      polled.push_back({.fd = fd, .events = POLLIN, .revents = 0});
    const std::size_t children = polled.size();
    for (const auto& module : modules_)
      if (const auto more = module->polled()) polled.push_back(*more);
    if (::poll(polled.data(), polled.size(), timeout()) < 0 && errno != EINTR)
      return fail_errno(errno, "poll");
    for (std::size_t i = 1; i < children; ++i)
      if (polled[i].revents != 0) supervisor_.on_readable(polled[i].fd);
    for (const auto& module : modules_) module->process(Clock::now());
    if (polled[0].revents != 0) on_signals();
    return {};
  }

  int timeout() const {
    std::optional<Clock::time_point> wake = supervisor_.next_due();
    const auto sooner = [&wake](Clock::time_point at) {
      if (!wake || at < *wake) wake = at;
    };
    for (const auto& module : modules_)
      if (const auto due = module->next_due()) sooner(*due);
    if (watchdog_) sooner(last_watchdog_ + *watchdog_);
    if (stopping_) {
      // Each timeout wakes the loop only once. SIGCHLD then reports the killed processes.
      for (const auto moment : {stop_begun_ + kWorkerStopLimit, idle_since_ + kServerStopLimit})
        if (Clock::now() < moment) sooner(moment);
    }
    if (!wake) return -1;
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(*wake - Clock::now());
    return static_cast<int>(std::max(left, 0ms).count());
  }

  void stop() {
    stopping_ = true;
    stop_begun_ = idle_since_ = Clock::now();
    notify_stopping();
    // kubelet unregisters the driver when its socket disappears.
    for (const std::string& path : csi_socket_paths(config_)) ::unlink(path.c_str());
    supervisor_.stop();
  }

  // systemd restarts lvmd after a failure, and the next start creates the sockets [P-COND-5].
  // The check needs no timer, because the pings of the children wake the loop.
  void check_csi_sockets() {
    // Only systemd sets a watchdog. Without it, nothing would start lvmd again.
    if (!watchdog_ || stopping_ || Clock::now() < socket_check_) return;
    socket_check_ = Clock::now() + kSocketCheckInterval;
    if (csi_socket_files(config_) == csi_sockets_) return;
    exit_status_ =
        fail(Code::kUnavailable,
             "a CSI socket in {} was deleted or replaced: exiting so that lvmd can be restarted",
             config_.csi->kubelet_root);
    stop();
  }

  void on_signals() {
    signalfd_siginfo info{};
    while (::read(signals_.get(), &info, sizeof info) == sizeof info) {
      const auto number = static_cast<int>(info.ssi_signo);
      if (number == SIGCHLD) {
        supervisor_.reap(Clock::now());
        for (const auto& module : modules_) module->reap();
      } else if (number == SIGHUP) {
        if (!stopping_) reload();
      } else if (!stopping_) {
        log::notice(fmt::format("stopping: signal {}", number));
        stop();
      }
    }
  }

  // If the file is invalid, the current configuration stays in effect [P-RELOAD-1].
  void reload() {
    if (announced_) notify_reloading();
    reloading_ = true;
    auto reloaded = config::reload_config(config_path_, config_);
    if (!reloaded) {
      std::string first;
      for (const std::string& finding : split(reloaded.error().message)) {
        if (first.empty()) first = finding;
        log::error(finding);
      }
      log::error(fmt::format("{} was not reloaded: the running configuration stays in force",
                             config_path_));
      status_ = fmt::format("serving; the reload was refused: {}", first);
      return;
    }
    for (const std::string& warning : reloaded->warnings) log::warning(warning);
    log::notice(fmt::format("reloaded {}: {}", config_path_,
                            config::describe_change(config_.catalog, reloaded->config.catalog)));
    status_ = "serving";
    config_ = std::move(reloaded->config);
    for (const auto& module : modules_) module->reconfigure(config_);
    supervisor_.reconfigure(ipc::to_proto(config_.catalog), config_.volume_groups());
  }

  void notify_systemd() {
    const auto now = Clock::now();
    if (supervisor_.serving() && !announced_) {
      announced_ = true;
      notify_ready(status_);
      log::info("serving");
    }
    if (reloading_ && supervisor_.is_config_applied()) {
      reloading_ = false;
      if (announced_) notify_ready(status_);
    }
    if (watchdog_ && now - last_watchdog_ >= *watchdog_) {
      last_watchdog_ = now;
      notify_watchdog();
    }
  }

  void enforce_stop_limits(Clock::time_point now) {
    const std::vector<std::string> running = supervisor_.pending_shutdown_labels();
    const bool is_over = now - stop_begun_ >= kWorkerStopLimit;
    if (!running.empty() && !is_over) idle_since_ = now;
    if (is_over || now - idle_since_ >= kServerStopLimit) {
      supervisor_.kill_remaining();
      supervisor_.stop_waiting_for_children();
    }
    if (running == waited_for_) return;
    waited_for_ = running;
    if (!running.empty())
      notify_status(
          fmt::format("stopping; LVM commands may still run for: {}", fmt::join(running, ", ")));
  }

  ProcessSupervisor supervisor_;
  Modules modules_;
  UniqueFd signals_;
  config::Config config_;
  std::string config_path_;
  std::string status_ = "serving";
  std::optional<std::chrono::microseconds> watchdog_;
  Clock::time_point last_watchdog_{};
  Clock::time_point stop_begun_{};
  // When the last worker exited.
  Clock::time_point idle_since_{};
  std::vector<std::string> waited_for_;
  Status exit_status_;
  Clock::time_point socket_check_{};
  std::vector<std::pair<dev_t, ino_t>> csi_sockets_ = csi_socket_files(config_);
  bool announced_ = false;
  bool reloading_ = false;
  bool stopping_ = false;
};

}  // namespace

Status run(const StartupConfig& start, MakeModules make_modules) {
  ASSIGN_OR_RETURN(auto server, prepare(start));
  ASSIGN_OR_RETURN(auto signals, watch_signals({SIGTERM, SIGINT, SIGHUP, SIGCHLD}));
  ::umask(0022);
  const Account account = server.account;
  Loop loop{std::move(server), std::move(signals), start.config, start.config_path};
  return loop.run(account, make_modules);
}

}  // namespace lvmd::supervisor
