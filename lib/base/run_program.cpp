#include "lib/base/run_program.hpp"

#include <fmt/ranges.h>
#include <poll.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <iterator>
#include <optional>
#include <utility>

#include "lib/base/unique_fd.hpp"

namespace lvmd {
namespace {

// How many bytes of a program's output an error message quotes.
constexpr off_t kMaxQuoted = 600;

std::string read_part(int fd, off_t offset, off_t size) {
  std::string text(static_cast<std::size_t>(size), '\0');
  const ssize_t got = ::pread(fd, text.data(), text.size(), offset);
  text.resize(static_cast<std::size_t>(std::max<ssize_t>(got, 0)));
  return text;
}

// fsck prints the cause of a failure last. mkfs prints it first, and then its usage.
std::string quote_output(int fd) {
  constexpr off_t kFirst = kMaxQuoted / 3;
  constexpr off_t kLast = kMaxQuoted - kFirst;
  const off_t size = std::max<off_t>(::lseek(fd, 0, SEEK_END), 0);
  std::string text = size <= kMaxQuoted
                         ? read_part(fd, 0, size)
                         : read_part(fd, 0, kFirst) + " ... " + read_part(fd, size - kLast, kLast);
  while (!text.empty() && text.back() == '\n') text.pop_back();
  std::ranges::replace(text, '\n', ' ');
  std::ranges::replace(text, '\t', ' ');
  return text;
}

}  // namespace

Result<ProgramResult> run_to_completion(const std::vector<std::string>& arguments) {
  // A memfd cannot fill up like a pipe, so this process need not read while the program runs.
  const UniqueFd output{::memfd_create("output", MFD_CLOEXEC)};
  if (!output) return fail_errno(errno, "memfd_create");
  auto process = Process::start({.arguments = arguments,
                                 .output = output.get(),
                                 .errors = output.get(),
                                 .keep_signal_mask = true});
  if (!process)
    return fail(Code::kFailedPrecondition, "{}: install the package that provides this program",
                process.error().message);
  ASSIGN_OR_RETURN(const auto status, process->wait());
  return ProgramResult{.status = status, .output = quote_output(output.get())};
}

namespace {

using Clock = std::chrono::steady_clock;

// Far above the size of an LVM report, which is about 20 MB for 10,000 volumes.
constexpr std::size_t kMaxOutput = std::size_t{256} << 20U;

struct Output {
  std::string out;
  std::string err;
};

// Appends the available output. Closes the pipe at end of file.
Status drain(UniqueFd& fd, std::string& into) {
  std::array<char, 65536> buffer{};
  const ssize_t count = ::read(fd.get(), buffer.data(), buffer.size());
  if (count < 0 && (errno == EINTR || errno == EAGAIN)) return {};
  if (count < 0) return fail_errno(errno, "cannot read the output of a child process");
  if (count == 0) {
    fd.reset();
    return {};
  }
  if (into.size() + static_cast<std::size_t>(count) > kMaxOutput)
    return fail(Code::kInternal, "a child process printed more than {} bytes", kMaxOutput);
  into.append(buffer.data(), static_cast<std::size_t>(count));
  return {};
}

// Reads both pipes until the process has exited and they are empty. Returns nullopt on timeout.
Result<std::optional<Output>> drain_until_end(Process& process, Clock::time_point deadline) {
  Output output;
  bool running = true;
  while (running || process.output || process.errors) {
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - Clock::now());
    if (left.count() <= 0) return std::nullopt;
    // poll() ignores negative descriptors.
    std::array<pollfd, 3> fds{{{process.output.get(), POLLIN, 0},
                               {process.errors.get(), POLLIN, 0},
                               {running ? process.pidfd() : -1, POLLIN, 0}}};
    const int ready =
        ::poll(fds.data(), fds.size(), static_cast<int>(std::min<long>(left.count(), 60'000)));
    if (ready < 0 && errno != EINTR)
      return fail_errno(errno, "cannot poll the output of a child process");
    if (ready <= 0) continue;
    if (fds[0].revents != 0) RETURN_IF_ERROR(drain(process.output, output.out));
    if (fds[1].revents != 0) RETURN_IF_ERROR(drain(process.errors, output.err));
    if (fds[2].revents != 0) running = false;
  }
  return output;
}

}  // namespace

Result<ProgramOutput> run_program(const std::string& program,
                                  std::span<const std::string> arguments,
                                  std::chrono::milliseconds time_limit,
                                  const std::vector<std::string>& environment,
                                  int other_exit_code) {
  const auto deadline = Clock::now() + time_limit;
  ProcessSpec spec{
      .arguments = {program}, .output = ProcessSpec::kPipe, .errors = ProcessSpec::kPipe};
  spec.arguments.insert(spec.arguments.end(), arguments.begin(), arguments.end());
  // getenv(3) returns the first variable of a name.
  spec.environment->insert(spec.environment->begin(), environment.begin(), environment.end());
  ASSIGN_OR_RETURN(auto process, Process::start(spec));
  ASSIGN_OR_RETURN(auto output, drain_until_end(process, deadline));
  if (!output)
    return fail(Code::kDeadlineExceeded, "{} {} was killed: it ran longer than {} ms", program,
                fmt::join(arguments, " "), time_limit.count());
  ASSIGN_OR_RETURN(const auto status, process.wait());
  std::string& errors = output->err;
  while (errors.ends_with('\n')) errors.pop_back();
  if (!status.succeeded() && (status.signal != 0 || status.code != other_exit_code))
    return fail(Code::kInternal, "{} {}: {}", program, describe(status), errors);
  return ProgramOutput{
      .out = std::move(output->out), .errors = std::move(errors), .exit_code = status.code};
}

}  // namespace lvmd
