// Runs restic commands for a transfer, including the steps that all operations share.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "lvmd/transfers/mover/credentials.hpp"
#include "lvmd/transfers/mover/program.hpp"
#include "lvmd/transfers/mover/restic_command.hpp"
#include "lvmd/transfers/mover/restic_errors.hpp"
#include "lvmd/transfers/mover/restic_output.hpp"
#include "lvmd/transfers/mover/step_result.hpp"

namespace lvmd::transfers::mover {

using OutputHandler = std::function<std::optional<TransferFailure>(std::string_view)>;

// One invocation of restic. See Program in program.hpp for the members that are not described here.
struct ResticCall {
  // The name of the command in messages, such as "backup".
  std::string_view name;
  CommandLine command;
  bool reads_are_progress = true;  // Whether bytes that restic reads reset the stall timeout.
  // If true, restic gets the capabilities to access the volume's files. Otherwise it gets none.
  bool with_capabilities = false;
  // Exit codes that the caller handles.
  std::vector<int> expected_exit_codes{0};
  OutputHandler on_output{};
  // Receives each line of standard error. Returning a failure ends the transfer.
  std::function<std::optional<TransferFailure>(const ErrorLine&)> on_error{};
  std::function<StepResult<std::string>()> input{};
};

// Runs restic on the repository of one transfer. Not thread-safe.
class Restic {
 public:
  Restic(const internal::MoverJob& job, const SecretFiles& files, Supervision& supervision);

  [[nodiscard]] const ResticCommands& commands() const { return commands_; }
  [[nodiscard]] Supervision& supervision() { return supervision_; }

  // Runs a command and returns its exit code. An unexpected code is a failure [P-XFER-12].
  [[nodiscard]] StepResult<int> call(ResticCall call);
  // Like call(), but discards the exit code.
  [[nodiscard]] StepResult<void> run(ResticCall call);
  // Runs commands concurrently. The first failure stops all of them.
  [[nodiscard]] StepResult<void> run_together(const std::vector<ResticCall>& calls);
  // Runs a command and returns its standard output, or nullopt for an expected nonzero exit code.
  [[nodiscard]] StepResult<std::optional<std::string>> output_of(ResticCall call);

  // Returns whether the repository exists. Call it before any other command. Fails immediately if
  // the storage backend rejects the request or the bucket does not exist, and after a minute if it
  // is unreachable.
  [[nodiscard]] StepResult<bool> open();
  // Like open(), but omits the option s3.region, so that restic asks S3 for the bucket's region.
  [[nodiscard]] StepResult<bool> open_without_region();
  // Creates the repository, unless a backup of any host does so first. In a local repository, also
  // recovers from a creation that was interrupted [P-XFER-7].
  [[nodiscard]] StepResult<void> create_repository();
  // If open() found locks, removes the stale ones: those of dead processes on this host, and any
  // that are older than 30 minutes [P-XFER-13].
  [[nodiscard]] StepResult<void> remove_stale_locks();
  // Removes snapshots, but none of their data. Fails if the repository still has one [P-XFER-11].
  [[nodiscard]] StepResult<void> forget(const std::vector<std::string>& snapshot_ids);
  // Returns the restic snapshots of a backup, or of all backups for an empty id, newest first.
  // With `origin_id`, also returns the backups of that volume's files.
  [[nodiscard]] StepResult<std::vector<Snapshot>> snapshots_of(std::string_view backup_id,
                                                               std::string_view origin_id = {});

 private:
  class Prepared;

  // Returns the exit code of the first call.
  [[nodiscard]] StepResult<int> call_all(const std::vector<ResticCall>& calls);
  [[nodiscard]] StepResult<void> initialize();

  [[nodiscard]] StepResult<bool> open(CommandLine list_locks);
  // Returns a ResticFailure for `command` that has no error output yet.
  [[nodiscard]] ResticFailure make_failure(std::string_view command) const;

  const internal::MoverJob& job_;
  const SecretFiles& files_;
  ResticCommands commands_;
  Redactor redact_;
  Supervision& supervision_;
  std::vector<std::string> locks_;
  // The operation only reads, and the store accepts no changes of locks [P-XFER-13].
  bool is_lockless_ = false;
};

// Returns a handler that passes each complete line of the output to `on_line`.
[[nodiscard]] OutputHandler by_lines(OutputHandler on_line);

}  // namespace lvmd::transfers::mover
