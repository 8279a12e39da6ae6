// Runs the child processes of a transfer (restic) with minimal capabilities and with timeouts.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "internal/transfer.pb.h"
#include "lib/base/result.hpp"
#include "lib/base/unique_fd.hpp"
#include "lvmd/transfers/mover/record_writer.hpp"
#include "lvmd/transfers/mover/restic_command.hpp"
#include "lvmd/transfers/mover/step_result.hpp"

namespace lvmd::transfers::mover {

// Detects that a transfer must stop: on a signal, at its deadline, or when it stalls. Blocks
// SIGTERM and SIGINT in the process and reads them from a signalfd. Not thread-safe.
class Supervision {
 public:
  using Clock = RecordWriter::Clock;

  // The deadline is the job's `deadline_seconds` from now (0: none). `record` must outlive this
  // object.
  [[nodiscard]] static Result<Supervision> begin(const internal::MoverJob& job,
                                                 RecordWriter& record);

  // Sets the error code to report if the current step fails: a constant from namespace `code`
  // (step_result.hpp).
  void set_code(std::string_view code) { code_ = code; }
  [[nodiscard]] std::string_view code() const { return code_; }

  // Writes the progress, and returns a failure if the transfer must stop. Call it every second.
  [[nodiscard]] std::optional<TransferFailure> check();
  // Becomes readable when a stop signal arrives.
  [[nodiscard]] int signal_fd() const { return signals_.get(); }
  [[nodiscard]] RecordWriter& record() { return *record_; }

 private:
  Supervision(UniqueFd signals, RecordWriter& record, const internal::MoverJob& job);

  UniqueFd signals_;
  RecordWriter* record_;
  std::string_view code_;
  std::optional<Clock::time_point> deadline_;
  std::uint32_t deadline_seconds_;
  std::chrono::seconds stall_timeout_;
  bool cancelled_ = false;
};

// A set of Linux capabilities: bit N is capability number N.
using Capabilities = std::uint64_t;

// Returns the capabilities that restic needs [P-XFER-4]. A backup reads all files
// (DAC_READ_SEARCH). A restore sets owners (CHOWN), modes (FOWNER, FSETID) and file capabilities
// (SETFCAP), writes to any directory (DAC_OVERRIDE, DAC_READ_SEARCH) and creates device nodes
// (MKNOD). Other operations need none. Without SYS_ADMIN, trusted.* xattrs are not restored.
[[nodiscard]] Capabilities capabilities_for(v1::Operation operation);

// Permanently drops all other capabilities, even across exec. Call it between fork and exec.
[[nodiscard]] Status drop_capabilities_except(Capabilities keep);

// A child process to run, with the handlers for its input and output.
struct Program {
  CommandLine command;
  Capabilities capabilities = 0;
  // Descriptors to inherit under the same numbers, in addition to stdin, stdout and stderr.
  std::vector<int> inherited;
  // Receives standard output in chunks, in order.
  std::function<std::optional<TransferFailure>(std::string_view)> on_output;
  // Receives each line of standard error, without the newline.
  std::function<std::optional<TransferFailure>(std::string_view)> on_error_line;
  // Returns the next chunk of standard input, or "" to close it. If unset, input is /dev/null.
  std::function<StepResult<std::string>()> input;
  // Receives the exit code, or the negated number of the signal that killed the process.
  std::function<std::optional<TransferFailure>(int)> on_exit;
  // True if the program prints no progress. Any bytes that it reads then count as progress.
  bool reads_are_progress = false;
};

// Runs the programs concurrently and returns after all have exited. If `supervision` or a handler
// returns a failure, sends them all SIGINT, so that restic removes its lock, and SIGKILL 8 s later.
// The kernel kills them if this process exits. Handlers run on the calling thread.
[[nodiscard]] StepResult<void> run(std::span<const Program> programs, Supervision& supervision);

}  // namespace lvmd::transfers::mover
