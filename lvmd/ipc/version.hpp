// Checks that a child process has the same version as the supervisor, lvmd's main process. The
// supervisor sends its version in the first message to each child. A child of another version could
// misinterpret the messages, so it exits. Channels between two children need no check, because the
// same supervisor started both.
#pragma once

#include <string_view>

#include "lib/base/result.hpp"

namespace lvmd::ipc {

// The exit code of a child whose version differs from the supervisor's.
inline constexpr int kExitVersionMismatch = 78;

[[nodiscard]] std::string_view version();

// Returns FailedPrecondition, naming both versions, if the supervisor's version `theirs` differs
// from version().
[[nodiscard]] Status check_version(std::string_view theirs);

// Like check_version(), but logs the error and exits the process with kExitVersionMismatch.
void require_version(std::string_view theirs);

}  // namespace lvmd::ipc
