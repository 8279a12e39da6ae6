// The dialogue with a person: questions, passwords and progress. All of it uses standard error, so
// that standard output has only the result.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/result.hpp"

namespace lvmd::cli {

// Writes one line.
void note(std::string_view text);

// Asks `question` unless `yes` is set. Returns Cancelled for any answer but "y" or "yes", and
// InvalidArgument if standard input is not a terminal.
[[nodiscard]] Status confirm(bool yes, std::string_view question);

// Reads one line without echo. Standard input must be a terminal.
[[nodiscard]] Result<std::string> ask_password(std::string_view prompt);

// Returns all bytes of `file`, as cryptsetup and a Secret do. Without a file, asks on the terminal,
// and asks twice for a new passphrase. `option` is the option that names the file.
[[nodiscard]] Result<std::string> read_passphrase(std::string_view option, const std::string& file,
                                                  const std::string& prompt, bool is_new);

// Describes a step that has processed `done` of `total` bytes (0 if unknown) in `elapsed`, for
// example "copying [#####---------------]  25%  1Gi of 4Gi  100Mi/s  31s left".
[[nodiscard]] std::string progress_line(std::string_view step, std::uint64_t done,
                                        std::uint64_t total, std::chrono::milliseconds elapsed,
                                        bool with_bar);

// On a terminal, redraws one line, and erases it at the end. Elsewhere, writes a line for each
// step, and one every 10 s within a step.
class ProgressDisplay {
 public:
  ProgressDisplay();
  ProgressDisplay(const ProgressDisplay&) = delete;
  ProgressDisplay& operator=(const ProgressDisplay&) = delete;
  ~ProgressDisplay();

  void update(const std::string& step, std::uint64_t done, std::uint64_t total);

 private:
  using Clock = std::chrono::steady_clock;

  bool is_terminal_;
  std::string step_;
  Clock::time_point step_begin_;
  Clock::time_point last_line_;
};

// Notes what a command has left out of its output. Returns FailedPrecondition if there is anything.
[[nodiscard]] Status report_omissions(const std::vector<std::string>& omissions);

// Runs the body of main(), prints its error, and returns the exit status of lvmctl(8). An error
// without a message only sets that status.
[[nodiscard]] int run_main(const std::function<Status()>& body);

}  // namespace lvmd::cli
