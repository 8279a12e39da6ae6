// The main loop of the supervisor, the `lvmd` process that starts and monitors all other processes.
#pragma once

#include <optional>
#include <string>

#include "lib/base/result.hpp"
#include "lvmd/config/config.hpp"
#include "lvmd/supervisor/module.hpp"

namespace lvmd::supervisor {

inline constexpr const char* kRuntimeDirectory = "/run/lvmd";

struct StartupConfig {
  config::Config config;
  std::string config_path;
  // The metrics address from the configuration or the command line. Unset if metrics are disabled.
  std::optional<config::MetricsAddress> metrics;
};

// Opens the sockets, starts the children and notifies systemd. SIGHUP reloads the configuration.
// Returns after SIGTERM or SIGINT has shut everything down, or with an error if startup failed.
// Call it once, from a single-threaded process, because it forks.
[[nodiscard]] Status run(const StartupConfig& start, MakeModules make_modules);

}  // namespace lvmd::supervisor
