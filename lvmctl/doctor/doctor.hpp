// The commands that show the health of the host.
#pragma once

#include <string>

#include "lib/base/result.hpp"
#include "lib/cli/options.hpp"

namespace lvmd::cli {

// An error without a message only sets the exit code: the output already shows the problem.
[[nodiscard]] Status show_status(const GlobalOptions& global, bool watch);
// Also writes an archive to the path `bundle` unless that is empty. `objects` is empty, or
// the file of `--objects`, with a cluster's objects from `kubectl get`, which are then checked too.
[[nodiscard]] Status doctor(const GlobalOptions& global, const std::string& bundle,
                            const std::string& objects);

}  // namespace lvmd::cli
