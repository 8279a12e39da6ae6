// Runs an external program, waits for it to exit, and returns its output.
#pragma once

#include <chrono>
#include <span>
#include <string>
#include <vector>

#include "lib/base/process.hpp"
#include "lib/base/result.hpp"

namespace lvmd {

struct ProgramResult {
  ExitStatus status;
  // stdout and stderr, joined into one line. The middle of a long output is left out.
  std::string output;
};

// Runs a program such as mkfs or fsck, and blocks without a timeout until it exits. The program
// keeps running if the caller dies. Returns FailedPrecondition if it cannot be started.
[[nodiscard]] Result<ProgramResult> run_to_completion(const std::vector<std::string>& arguments);

struct ProgramOutput {
  std::string out;
  // The standard error of a program that succeeded: warnings, without trailing newlines.
  std::string errors;
  int exit_code = 0;
};

// Runs `program` with an empty stdin, and with minimal_environment() plus `environment`
// ("NAME=value"). Returns the output if the program exits with 0 or `other_exit_code`. After
// `time_limit`, kills it and returns DeadlineExceeded. Any other failure is Internal, with the exit
// status and stderr, or with the reason why the program could not start. Blocks the calling thread.
// Thread-safe.
[[nodiscard]] Result<ProgramOutput> run_program(const std::string& program,
                                                std::span<const std::string> arguments,
                                                std::chrono::milliseconds time_limit,
                                                const std::vector<std::string>& environment = {},
                                                int other_exit_code = 0);

}  // namespace lvmd
