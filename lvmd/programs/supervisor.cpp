// lvmd: the supervisor, and the sub-commands for administrators.
#include "lvmd/supervisor/supervisor.hpp"

#include <fmt/format.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <filesystem>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "lib/base/log.hpp"
#include "lib/base/parse_number.hpp"
#include "lib/base/run_program.hpp"
#include "lib/base/split.hpp"
#include "lib/base/state_directory.hpp"
#include "lib/base/this_process.hpp"
#include "lvmd/config/config_file.hpp"
#include "lvmd/supervisor/erase_free_space.hpp"
#include "lvmd/supervisor/metrics_listener.hpp"
#include "lvmd/supervisor/options.hpp"
#include "lvmd/supervisor/socket_unit.hpp"

namespace {

using lvmd::supervisor::Action;
using lvmd::supervisor::Options;

// Describes a mismatch between the socket paths in lvmd.yaml and those of a systemd socket unit.
std::optional<std::string> problem_with(const std::string& unit,
                                        const std::vector<std::string>& needed) {
  const auto paths = lvmd::supervisor::paths_of_socket_unit(unit);
  if (!paths) return std::nullopt;
  return lvmd::supervisor::compare_with_socket_unit(unit, needed, *paths);
}

// A relative name is searched in the PATH that systemd gives to services.
bool is_installed(const std::string& program) {
  const auto is_in = [&program](std::string_view directory) {
    return ::access((std::filesystem::path{directory} / program).c_str(), X_OK) == 0;
  };
  return std::ranges::any_of(
      std::array{"/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"},
      is_in);
}

// [P-GROW-3]
void warn_of_lvm_autoextend(const std::string& path, const lvmd::config::Config& config) {
  const auto extends = [](const lvmd::model::DeviceClass& each) {
    return each.thin_pool && each.thin_pool->autoextend;
  };
  if (std::ranges::none_of(config.catalog.device_classes, extends)) return;
  const std::array<std::string, 3> arguments{"lvmconfig", "--type=full",
                                             "activation/thin_pool_autoextend_threshold"};
  const auto printed = lvmd::run_program("/sbin/lvm", arguments, std::chrono::seconds{10});
  if (!printed) return;
  const std::string line = printed->out.substr(0, printed->out.find('\n'));
  if (lvmd::parse_number<unsigned>(line.substr(line.find('=') + 1)).value_or(100) >= 100) return;
  fmt::print(stderr,
             "warning: {}: autoextend: lvm.conf has {}, so LVM extends pools too, and ignores "
             "max-size and reserve: set it to 100 there\n",
             path, line);
}

int check_config(const std::string& path) {
  const auto parsed = lvmd::config::load_config(path);
  if (!parsed) {
    fmt::print(stderr, "{}\n", parsed.error().message);
    return 1;
  }
  for (const std::string& warning : parsed->warnings) fmt::print(stderr, "warning: {}\n", warning);
  const lvmd::config::Config& config = parsed->config;
  warn_of_lvm_autoextend(path, config);
  if (const std::string& program = config.lvm_command_prefix.front();
      !config.uses_lvm_library() && !is_installed(program))
    fmt::print(stderr, "warning: {}: lvm-command-prefix: {} is not installed: remove the key\n",
               path, program);
  for (const auto& [unit, socket] : {std::pair{"lvmd.socket", config.socket_path},
                                     std::pair{"lvmd-ro.socket", config.read_only_socket_path()}})
    if (const auto problem = problem_with(unit, {socket}))
      fmt::print(stderr,
                 "warning: {}: socket-name: clients must connect to {} (--lvmd-socket of "
                 "lvmd-reconciler). lvmd creates this socket itself, so connections fail "
                 "while lvmd restarts, because {}\n",
                 path, socket, *problem);
  fmt::print("{}: ok\n", path);
  return 0;
}

// Deletes the recorded UUID. The volume group's observer process notices that without a restart.
int accept_volume_group(const std::string& name) {
  if (name.empty() || name.contains('/')) {
    fmt::print(stderr, "\"{}\" is not the name of a volume group\n", name);
    return 1;
  }
  const std::string record = lvmd::vg_uuid_file(lvmd::kStateDirectory, name).string();
  if (::unlink(record.c_str()) == 0) {
    fmt::print("lvmd will accept the next volume group named {} that it finds\n", name);
  } else if (errno == ENOENT) {
    fmt::print("lvmd has recorded no UUID for volume group {}: nothing to do\n", name);
  } else {
    fmt::print(stderr, "{}\n", lvmd::errno_error(errno, record).message);
    return 1;
  }
  return 0;
}

// Executes one of lvmd's programs. Returns only if that fails, with the exit status.
int execute(const std::string& name, std::vector<std::string> arguments) {
  const std::string program = LVMD_LIBEXECDIR "/" + name;
  arguments.insert(arguments.begin(), program);
  std::vector<char*> argv;
  argv.reserve(arguments.size() + 1);
  for (std::string& argument : arguments) argv.push_back(argument.data());
  argv.push_back(nullptr);
  ::execv(program.c_str(), argv.data());
  fmt::print(stderr, "{}\n", lvmd::errno_error(errno, program).message);
  return 1;
}

// A separate program is the client of gRPC's health service, because lvmd does not link gRPC.
int health(const std::string& config_path) {
  const auto parsed = lvmd::config::load_config(config_path);
  if (!parsed) {
    fmt::print(stderr, "{}\n", parsed.error().message);
    return 1;
  }
  const auto groups = parsed->config.volume_groups();
  std::vector<std::string> arguments{parsed->config.socket_path};
  arguments.reserve(arguments.size() + groups.size());
  for (const std::string& group : groups) arguments.push_back("vg/" + group);
  return execute("lvmd-health", std::move(arguments));
}

// A separate program unmounts, because lvmd does not link libmount.
int release_staging(const std::string& config_path) {
  const auto parsed = lvmd::config::load_config(config_path);
  if (!parsed) {
    fmt::print(stderr, "{}\n", parsed.error().message);
    return 1;
  }
  // Even without the `csi` key, mounts from an earlier configuration may remain.
  const auto csi = parsed->config.csi.value_or(lvmd::config::CsiSettings{});
  return execute("lvmd-release-staging", {csi.kubelet_root, csi.driver_name, csi.socket_path()});
}

using MetricsAddress = std::optional<lvmd::config::MetricsAddress>;

lvmd::Result<MetricsAddress> metrics_address(const Options& options, MetricsAddress from_file) {
  if (!options.metrics_flag) return from_file;
  ASSIGN_OR_RETURN(auto flag, lvmd::supervisor::parse_metrics_flag(*options.metrics_flag));
  if (flag.was_wildcard)
    lvmd::log::warning(
        fmt::format("--metrics-bind-address {} would be reachable from other hosts: metrics are "
                    "served at {} instead",
                    *options.metrics_flag, to_string(*flag.address)));
  return std::move(flag.address);
}

int serve(const Options& options) {
  lvmd::limit_heap();
  lvmd::log::init("lvmd");
  // This process handles credentials: no other process may read its memory, and no
  // core file may contain it [P-XFER-5].
  ::prctl(PR_SET_DUMPABLE, 0, 0, 0, 0);
  auto parsed = lvmd::config::load_config(options.config_path);
  if (!parsed) {
    for (const std::string& finding : lvmd::split(parsed.error().message))
      lvmd::log::error(finding);
    return 1;
  }
  for (const std::string& warning : parsed->warnings) lvmd::log::warning(warning);
  for (const std::string& flag : options.ignored_flags)
    lvmd::log::warning(
        fmt::format("{} is accepted for compatibility with TopoLVM and has no effect", flag));
  const auto metrics = metrics_address(options, parsed->config.metrics_address);
  if (!metrics) {
    lvmd::log::error(metrics.error().message);
    return 1;
  }
  const bool has_lvm_path = !options.lvm_path.value_or("").empty();
  if (has_lvm_path && !parsed->config.uses_lvm_library()) {
    lvmd::log::error("--lvm-path and lvm-command-prefix are mutually exclusive: remove --lvm-path");
    return 1;
  }
  if (has_lvm_path) parsed->config.lvm_command_prefix = {*options.lvm_path};
  lvmd::log::info(fmt::format("lvmd {} starts with {}", LVMD_VERSION, options.config_path));
  if (const auto done = lvmd::supervisor::run(
          {.config = parsed->config, .config_path = options.config_path, .metrics = *metrics},
          &lvmd::supervisor::make_modules);
      !done) {
    lvmd::log::error(describe(done.error()));
    return 1;
  }
  return 0;
}

// systemd 252 has a single restart delay, which is short so that lvmd recovers quickly from
// crashes. A failed start (such as an invalid lvmd.yaml) is stretched, so that systemd retries it
// every 5 s.
constexpr auto kFailedStart = std::chrono::seconds{4};

void prolong_failed_start(std::chrono::steady_clock::time_point begin) {
  const bool by_systemd = std::getenv("NOTIFY_SOCKET") != nullptr;  // NOLINT(concurrency-mt-unsafe)
  if (by_systemd) std::this_thread::sleep_until(begin + kFailedStart);
}

}  // namespace

int main(int argc, char** argv) {
  const auto begin = std::chrono::steady_clock::now();
  try {
    const auto [options, exit_status] = lvmd::supervisor::parse_command_line(argc, argv);
    if (!options) return exit_status;
    switch (options->action) {
      case Action::kCheckConfig:
        return check_config(options->config_path);
      case Action::kEraseFreeSpace: {
        const auto done =
            lvmd::supervisor::erase_free_space(options->config_path, options->volume_group);
        if (!done) fmt::print(stderr, "{}\n", done.error().message);
        return done ? 0 : 1;
      }
      case Action::kAcceptVolumeGroup:
        return accept_volume_group(options->volume_group);
      case Action::kHealth:
        return health(options->config_path);
      case Action::kReleaseStaging:
        return release_staging(options->config_path);
      case Action::kServe:
        if (serve(*options) == 0) return 0;
        prolong_failed_start(begin);
        return 1;
    }
  } catch (const std::exception& unexpected) {
    lvmd::log::error(fmt::format("unexpected exception: {}", unexpected.what()));
  }
  return 1;
}
