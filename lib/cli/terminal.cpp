#include "lib/cli/terminal.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/ioctl.h>
#include <termios.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <iostream>

#include "lib/api/transfer.hpp"
#include "lib/base/files.hpp"
#include "lib/base/unique_fd.hpp"
#include "lib/cli/output.hpp"

namespace lvmd::cli {
namespace {

constexpr std::string_view kEraseLine = "\r\033[K";

std::size_t terminal_width() {
  winsize size{};
  return ::ioctl(STDERR_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 0 ? size.ws_col : 80U;
}

// The section "EXIT STATUS" of lvmctl(8).
int exit_code_of(Code code) {
  if (code == Code::kInvalidArgument) return 2;
  if (code == Code::kNotFound) return 3;
  if (code == Code::kPermissionDenied) return 4;
  if (code == Code::kUnavailable || code == Code::kDeadlineExceeded || code == Code::kAborted)
    return 5;
  return code == Code::kCancelled ? 6 : 1;
}

}  // namespace

void note(std::string_view text) { std::cerr << printable(std::string{text}) + "\n"; }

Status confirm(bool yes, std::string_view question) {
  if (yes) return {};
  if (::isatty(STDIN_FILENO) == 0)
    return fail(Code::kInvalidArgument,
                "this command needs a confirmation, and standard input is not a terminal: pass "
                "--yes");
  std::cerr << printable(std::string{question}) + " [y/N] ";
  std::string answer;
  if (!std::getline(std::cin, answer)) std::cerr << "\n";
  if (answer == "y" || answer == "Y" || answer == "yes") return {};
  return fail(Code::kCancelled, "nothing was changed, because the answer was not \"y\"");
}

Result<std::string> ask_password(std::string_view prompt) {
  termios before{};
  if (::tcgetattr(STDIN_FILENO, &before) != 0) return fail_errno(errno, "standard input");
  termios silent = before;
  // Ctrl-C ends the line instead of the process, which would leave the terminal without echo.
  silent.c_lflag &= ~static_cast<tcflag_t>(ECHO | ISIG);
  silent.c_cc[VEOL] = before.c_cc[VINTR];
  if (::tcsetattr(STDIN_FILENO, TCSANOW, &silent) != 0) return fail_errno(errno, "standard input");
  std::cerr << prompt;
  std::string password(4096, '\0');
  const ssize_t count = ::read(STDIN_FILENO, password.data(), password.size());
  ::tcsetattr(STDIN_FILENO, TCSANOW, &before);
  std::cerr << "\n";
  password.resize(static_cast<std::size_t>(std::max<ssize_t>(count, 0)));
  if (!password.ends_with('\n') || password.size() == 1)
    return fail(Code::kCancelled, "no password was entered");
  password.pop_back();
  return password;
}

Result<std::string> read_passphrase(std::string_view option, const std::string& file,
                                    const std::string& prompt, bool is_new) {
  if (!file.empty()) {
    const UniqueFd fd{file == "-" ? ::dup(STDIN_FILENO)
                                  : ::open(file.c_str(), O_RDONLY | O_CLOEXEC)};
    if (!fd) return fail(Code::kInvalidArgument, "{} {}", option, errno_error(errno, file).message);
    // The file can be endless, like /dev/urandom. lvmd refuses more than 8 KiB.
    constexpr std::size_t kMostBytes = 64U << 10U;
    return read_all(fd.get(), file, kMostBytes);
  }
  if (::isatty(STDIN_FILENO) == 0)
    return fail(Code::kInvalidArgument,
                "the volume is encrypted, and standard input is not a terminal: pass {}", option);
  ASSIGN_OR_RETURN(auto passphrase, ask_password(prompt + ": "));
  if (!is_new) return passphrase;
  ASSIGN_OR_RETURN(const auto again, ask_password("Repeat the passphrase: "));
  if (again != passphrase) return fail(Code::kInvalidArgument, "the passphrases differ: try again");
  return passphrase;
}

std::string progress_line(std::string_view step, std::uint64_t done, std::uint64_t total,
                          std::chrono::milliseconds elapsed, bool with_bar) {
  std::string line{step};
  if (total > 0 && with_bar) line += " " + bar(fraction_of(done, total));
  if (total == 0 && done == 0) return line;
  line += "  " + format_size(done);
  if (total > 0) line += " of " + format_size(total);
  if (done == 0 || elapsed.count() <= 0) return line;
  const double rate = static_cast<double>(done) * 1000 / static_cast<double>(elapsed.count());
  line += fmt::format("  {}/s", format_size(static_cast<std::uint64_t>(rate)));
  if (total <= done) return line;
  constexpr double kMaxSeconds = 1e9;
  const double left = std::min(static_cast<double>(total - done) / rate + 1, kMaxSeconds);
  return fmt::format("{}  {} left", line,
                     format_duration(std::chrono::seconds{static_cast<std::int64_t>(left)}));
}

ProgressDisplay::ProgressDisplay()
    : is_terminal_(::isatty(STDERR_FILENO) != 0 && environment("TERM") != "dumb") {}

ProgressDisplay::~ProgressDisplay() {
  if (is_terminal_ && !step_.empty()) std::cerr << kEraseLine;
}

void ProgressDisplay::update(const std::string& step, std::uint64_t done, std::uint64_t total) {
  constexpr std::chrono::seconds kLineInterval{10};
  const auto now = Clock::now();
  const bool is_new = step != step_;
  if (is_new) step_begin_ = now;
  step_ = step;
  if (!is_terminal_ && !is_new && (done == 0 || now - last_line_ < kLineInterval)) return;
  last_line_ = now;
  const std::string line = progress_line(
      step, done, total, std::chrono::duration_cast<std::chrono::milliseconds>(now - step_begin_),
      is_terminal_);
  // The next update could not erase a line that wraps.
  std::cerr << (is_terminal_ ? std::string{kEraseLine} + line.substr(0, terminal_width() - 1)
                             : line + "\n");
}

Status report_omissions(const std::vector<std::string>& omissions) {
  for (const std::string& omission : omissions) note("skipped " + omission);
  if (omissions.empty()) return {};
  return fail(Code::kFailedPrecondition, "the output is valid, but it is not complete");
}

int run_main(const std::function<Status()>& body) try {
  // LVM and wipefs are in the sbin directories, which cron and `su` without a login shell leave out
  // of PATH.
  const std::string path = environment("PATH");
  const std::string wider = (path.empty() ? "/usr/bin:/bin" : path) + ":/usr/sbin:/sbin";
  ::setenv("PATH", wider.c_str(), 1);  // NOLINT(concurrency-mt-unsafe)
  Status done = body();
  if (done && std::ferror(stdout) != 0) done = fail(Code::kInternal, "cannot write the output");
  if (done) return 0;
  if (!done.error().message.empty()) note("lvmctl: " + describe(done.error()));
  return exit_code_of(done.error().code);
} catch (const std::exception& error) {
  static_cast<void>(std::fprintf(stderr, "lvmctl: %s\n", error.what()));
  return 1;
}

}  // namespace lvmd::cli
