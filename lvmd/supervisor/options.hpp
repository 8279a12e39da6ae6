// Parses the command line of lvmd [P-CLI-1 to P-CLI-6, P-CLI-11].
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "lib/base/result.hpp"

namespace lvmd::supervisor {

enum class Action {
  kServe,
  kCheckConfig,
  kHealth,
  kReleaseStaging,
  kEraseFreeSpace,
  kAcceptVolumeGroup
};

struct Options {
  Action action = Action::kServe;
  // The value of --config, or the argument of check-config.
  std::string config_path;
  // The value of TopoLVM's deprecated --lvm-path. It acts as a one-element lvm-command-prefix and
  // cannot be combined with that key [P-CFG-30].
  std::optional<std::string> lvm_path;
  // The value of TopoLVM's --metrics-bind-address. Overrides the file's metrics-address (P-CLI-8).
  std::optional<std::string> metrics_flag;
  // The TopoLVM flags that were given but have no effect in lvmd.
  std::vector<std::string> ignored_flags;
  // The argument of erase-free-space and accept-volume-group.
  std::string volume_group{};
};

// If the parser printed the help, the version or a usage error, `options` is unset and the process
// must exit with `exit_status`.
struct ParsedCommandLine {
  std::optional<Options> options;
  int exit_status = 0;
};

[[nodiscard]] ParsedCommandLine parse_command_line(int argc, const char* const* argv);

}  // namespace lvmd::supervisor
