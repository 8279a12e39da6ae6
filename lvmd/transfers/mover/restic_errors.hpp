// Translates restic's exit codes and error output into transfer errors [P-XFER-12]. No other file
// looks into the English text of restic.
#pragma once

#include <chrono>
#include <string>
#include <string_view>

#include "internal/transfer.pb.h"

namespace lvmd::transfers::mover {

// restic's exit code when the repository does not exist.
inline constexpr int kNoRepository = 10;

struct ResticFailure {
  // The step that failed: a constant from namespace `code` (step_result.hpp).
  std::string_view step;
  // The exit code, or the negated number of a signal.
  int exit_code = 0;
  // Standard error after parse_error_line(), one message per line, with secrets removed.
  std::string errors{};
  // The location of the repository, for the message.
  std::string repository;
  // The name of the command for the message, such as "backup".
  std::string command;
};

// Derives the error from the exit code or, if that is not specific, from known error messages. An
// unknown message is quoted with the reason MoverFailed. This is a pure function.
[[nodiscard]] v1::TransferError explain(const ResticFailure& failure);

// Refines `stalled`, the error of a transfer that stopped making progress. Returns
// RepositoryUnreachable if restic's output shows that cause. Otherwise returns `stalled` with the
// last line of output appended. This is a pure function.
[[nodiscard]] v1::TransferError explain_stall(v1::TransferError stalled,
                                              const ResticFailure& failure);

// Returns true if the cause is permanent or restic has tried to open the repository for a minute
// [P-XFER-14]. restic itself would retry for 15 minutes. `line` is a line of its standard error,
// `error` is explain()'s result for it, and `tried` is the time since restic started.
[[nodiscard]] bool should_stop_retrying(const v1::TransferError& error, std::string_view line,
                                        std::chrono::steady_clock::duration tried);

// Returns true if the storage backend rejected a request because it is full. restic would retry for
// 15 minutes and may hang after that [P-XFER-14].
[[nodiscard]] bool is_out_of_space(const v1::TransferError& error, std::string_view line);

// Returns true if the line says that the store has refused to write or remove a lock file.
[[nodiscard]] bool is_refused_lock(std::string_view line);

// Returns true if the line says that `restic prune` could not remove a file of the repository.
[[nodiscard]] bool is_refused_removal(std::string_view line);

// Returns true if restic has named the snapshot with this id in the error.
[[nodiscard]] bool is_about_snapshot(const v1::TransferError& error, std::string_view id);

}  // namespace lvmd::transfers::mover
