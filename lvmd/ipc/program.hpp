// The common main function of lvmd's child processes.
#pragma once

#include <string_view>

#include "lib/base/result.hpp"

namespace lvmd::ipc {

struct Program {
  // The name for --version, the log and ps(1), such as "lvmd-worker".
  const char* name;
  // The output of --help.
  std::string_view help;
  // Who starts the program, for the usage error "<started_by> starts this program". If set, the
  // program accepts no arguments and requires a socket as its standard input. If empty, it ignores
  // arguments other than --help and --version, so they can label the process in ps(1).
  std::string_view started_by{};
};

// Handles --help and --version, sets up the process name, heap and log, and calls `serve`. Returns
// the exit code: 0 on success, 1 after logging an error or exception, and 2 for a usage error.
[[nodiscard]] int run_main(int argc, const char* const* argv, const Program& program,
                           Status (*serve)());

}  // namespace lvmd::ipc
