#include "lvmd/transfers/mover/program.hpp"

#include <fmt/format.h>
#include <linux/capability.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstddef>
#include <fstream>
#include <list>
#include <utility>

#include "lib/base/process.hpp"
#include "lib/base/this_process.hpp"
#include "lvmd/transfers/record/record_name.hpp"

namespace lvmd::transfers::mover {

Supervision::Supervision(UniqueFd signals, RecordWriter& record, const internal::MoverJob& job)
    : signals_(std::move(signals)),
      record_(&record),
      code_(code::kBackup),
      deadline_seconds_(job.deadline_seconds()),
      stall_timeout_(job.settings().stall_seconds()) {
  if (deadline_seconds_ != 0) deadline_ = Clock::now() + std::chrono::seconds{deadline_seconds_};
  if (job.operation() == v1::OPERATION_RESTORE) code_ = code::kRestore;
  if (job.operation() == v1::OPERATION_DELETE) code_ = code::kDelete;
  if (job.operation() == v1::OPERATION_CHECK) code_ = code::kCheck;
  if (is_stream(job.operation())) code_ = code::kStream;
}

Result<Supervision> Supervision::begin(const internal::MoverJob& job, RecordWriter& record) {
  ASSIGN_OR_RETURN(auto signals, watch_signals({SIGTERM, SIGINT}));
  // Otherwise, writing to a process that has exited would kill the mover.
  static_cast<void>(::signal(SIGPIPE, SIG_IGN));
  return Supervision{std::move(signals), record, job};
}

std::optional<TransferFailure> Supervision::check() {
  signalfd_siginfo info{};
  while (::read(signals_.get(), &info, sizeof info) == sizeof info) cancelled_ = true;
  record_->tick();
  if (cancelled_) return TransferFailure{.cancelled = true, .error = {}};
  const auto now = Clock::now();
  if (deadline_ && now >= *deadline_)
    return TransferFailure{
        .error = transfer_error(
            code_, cause::kDeadlineExceeded,
            fmt::format("the transfer exceeded deadline_seconds ({}): set a longer deadline",
                        deadline_seconds_))};
  if (now - record_->last_progress() >= stall_timeout_)
    return TransferFailure{
        .error = transfer_error(
            code_, cause::kStalled,
            fmt::format("no progress for {} s: check whether the repository and the volume "
                        "respond",
                        stall_timeout_.count()),
            /*transient=*/true)};
  return std::nullopt;
}

namespace {

constexpr Capabilities bit(unsigned capability) { return Capabilities{1} << capability; }

}  // namespace

Capabilities capabilities_for(v1::Operation operation) {
  if (operation == v1::OPERATION_BACKUP) return bit(CAP_DAC_READ_SEARCH);
  if (operation == v1::OPERATION_RESTORE)
    return bit(CAP_CHOWN) | bit(CAP_DAC_OVERRIDE) | bit(CAP_DAC_READ_SEARCH) | bit(CAP_FOWNER) |
           bit(CAP_FSETID) | bit(CAP_SETFCAP) | bit(CAP_MKNOD);
  return 0;
}

Status drop_capabilities_except(Capabilities keep) {
  if (::prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_CLEAR_ALL, 0, 0, 0) != 0)
    return fail_errno(errno, "clear the ambient capabilities");
  // At exec, root gets the capabilities in the bounding set.
  for (unsigned capability = 0; capability <= CAP_LAST_CAP; ++capability) {
    if ((keep >> capability & 1U) != 0) continue;
    // EINVAL: this kernel does not have the capability.
    if (::prctl(PR_CAPBSET_DROP, capability, 0, 0, 0) != 0 && errno != EINVAL)
      return fail_errno(errno, fmt::format("drop capability {}", capability));
  }
  __user_cap_header_struct header{.version = _LINUX_CAPABILITY_VERSION_3, .pid = 0};
  std::array<__user_cap_data_struct, 2> data{};
  if (::syscall(SYS_capget, &header, data.data()) != 0) return fail_errno(errno, "capget");
  for (unsigned word = 0; word < data.size(); ++word) {
    const auto kept = static_cast<std::uint32_t>(keep >> (32 * word)) & data[word].permitted;
    data[word] = {.effective = kept, .permitted = kept, .inheritable = 0};
  }
  if (::syscall(SYS_capset, &header, data.data()) != 0) return fail_errno(errno, "capset");
  if (::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0) return fail_errno(errno, "no_new_privs");
  return {};
}

namespace {

using Clock = Supervision::Clock;

constexpr int kPollMilliseconds = 500;
// Leaves 2 of the 10 s of [P-XFER-15] for the rest of the work.
constexpr std::chrono::seconds kTerminationGrace{8};
// A longer line of standard error is split.
constexpr std::size_t kMaxLine = std::size_t{64} << 10U;

// The number of bytes that a process has read, from any file; 0 when it is unknown.
std::uint64_t bytes_read(pid_t pid) {
  std::ifstream file{fmt::format("/proc/{}/io", pid)};
  std::string field;
  std::uint64_t bytes = 0;
  return file >> field >> bytes && field == "rchar:" ? bytes : 0;
}

// A child process, from its start until it has exited and its output has been read.
class Running {
 public:
  using Stop = std::optional<TransferFailure>;
  using Polled = std::array<pollfd, 4>;

  Running(const Program& program, Process process)
      : program_(program), process_(std::move(process)) {}

  [[nodiscard]] bool is_done() const { return !running_ && !process_.output && !process_.errors; }
  void kill(int signal) {
    if (running_) process_.kill(signal);
  }

  // True if a program with reads_are_progress has read something since the last call.
  bool has_progressed() {
    if (!program_.reads_are_progress || !running_) return false;
    const std::uint64_t read = bytes_read(process_.pid());
    return std::exchange(bytes_read_, read) != read;
  }

  // poll() ignores negative descriptors. A stopping process gets no more input, but its stdin stays
  // open: restic would treat EOF as the end of the data and store a snapshot.
  [[nodiscard]] Polled polled(bool stopping) const {
    return {{{process_.output.get(), POLLIN, 0},
             {process_.errors.get(), POLLIN, 0},
             {running_ ? process_.pidfd() : -1, POLLIN, 0},
             {stopping ? -1 : process_.input.get(), POLLOUT, 0}}};
  }

  // Handles the events from poll(). Discards the output of a stopping process.
  [[nodiscard]] Stop handle(std::span<const pollfd> polled, bool stopping) {
    Stop stop;
    if (polled[0].revents != 0) stop = take_output(stopping);
    if (polled[1].revents != 0 && !stop) stop = take_errors(stopping);
    if (polled[3].revents != 0 && !stop) stop = write_input();
    if (polled[2].revents != 0) {
      running_ = false;
      process_.input.reset();
    }
    return stop;
  }

  // Call it once, when the program is done.
  [[nodiscard]] Stop end(std::string_view step, bool stopping) {
    const auto status = process_.wait();
    if (!status) return failed(step, cause::kMoverFailed, status.error().message).error();
    if (stopping || !program_.on_exit) return std::nullopt;
    return program_.on_exit(status->signal != 0 ? -status->signal : status->code);
  }

 private:
  // Returns an empty view at the end of the pipe and closes it.
  std::string_view read_some(UniqueFd& fd) {
    const ssize_t count = ::read(fd.get(), buffer_.data(), buffer_.size());
    if (count < 0 && (errno == EINTR || errno == EAGAIN)) return {};
    if (count <= 0) {
      fd.reset();
      return {};
    }
    return {buffer_.data(), static_cast<std::size_t>(count)};
  }

  Stop take_output(bool stopping) {
    const std::string_view bytes = read_some(process_.output);
    if (bytes.empty() || stopping || !program_.on_output) return std::nullopt;
    return program_.on_output(bytes);
  }

  Stop take_errors(bool stopping) {
    error_line_ += read_some(process_.errors);
    for (;;) {
      const std::size_t end = error_line_.find('\n');
      const bool last = end == std::string::npos;
      if (last && process_.errors && error_line_.size() < kMaxLine) return std::nullopt;
      const std::string line = error_line_.substr(0, end);
      error_line_.erase(0, last ? error_line_.size() : end + 1);
      if (!line.empty() && program_.on_error_line && !stopping)
        if (auto stop = program_.on_error_line(line)) return stop;
      if (last) return std::nullopt;
    }
  }

  Stop write_input() {
    if (input_.empty()) {
      auto next = program_.input();
      if (!next) return std::move(next.error());
      if (next->empty()) {
        process_.input.reset();
        return std::nullopt;
      }
      input_ = *std::move(next);
    }
    const ssize_t count =
        ::write(process_.input.get(), input_.data() + written_, input_.size() - written_);
    if (count > 0) written_ += static_cast<std::size_t>(count);
    // EPIPE: the program ended or stopped reading; its exit code is more specific.
    if (count < 0 && errno != EINTR && errno != EAGAIN) process_.input.reset();
    if (written_ == input_.size()) {
      input_.clear();
      written_ = 0;
    }
    return std::nullopt;
  }

  const Program& program_;
  Process process_;
  bool running_ = true;
  std::uint64_t bytes_read_ = 0;
  std::string error_line_;
  std::string input_;
  std::size_t written_ = 0;
  std::array<char, 65536> buffer_{};
};

class Run {
 public:
  explicit Run(Supervision& supervision) : supervision_(supervision) {}

  void start(const Program& program) {
    if (failure_) return;
    const Capabilities capabilities = program.capabilities;
    auto process = Process::start(
        {.arguments = program.command.arguments,
         .environment = program.command.environment,
         .input = program.input ? ProcessSpec::kPipe : ProcessSpec::kNull,
         .output = ProcessSpec::kPipe,
         .errors = ProcessSpec::kPipe,
         .inherited = program.inherited,
         .group = ProcessSpec::Group::kOwn,
         .killed_with_caller = true,
         .before_exec = [capabilities] { return drop_capabilities_except(capabilities); }});
    if (process)
      programs_.emplace_back(program, std::move(*process));
    else
      stop(failed(supervision_.code(), cause::kMoverFailed, process.error().message).error());
  }

  StepResult<void> wait_for_all() {
    while (!programs_.empty()) {
      if (!failure_) check();
      if (failure_ && Clock::now() >= kill_at_) signal_all(SIGKILL);
      if (!wait()) {
        stop(failed(supervision_.code(), cause::kMoverFailed, "poll(2) failed").error());
        signal_all(SIGKILL);
        break;
      }
      reap_if([](const Running& program) { return program.is_done(); });
    }
    reap_if([](const Running&) { return true; });
    if (failure_) return std::unexpected(*std::move(failure_));
    return {};
  }

 private:
  // Waits for events of the programs and handles them. False if poll(2) fails.
  bool wait() {
    std::vector<pollfd> fds{{failure_ ? -1 : supervision_.signal_fd(), POLLIN, 0}};
    for (const Running& program : programs_) {
      const auto polled = program.polled(failure_.has_value());
      fds.insert(fds.end(), polled.begin(), polled.end());
    }
    if (::poll(fds.data(), fds.size(), kPollMilliseconds) < 0) return errno == EINTR;
    std::span<const pollfd> left{fds.begin() + 1, fds.end()};
    for (Running& program : programs_) {
      stop(program.handle(left, failure_.has_value()));
      left = left.subspan(Running::Polled{}.size());
    }
    return true;
  }

  void reap_if(const std::function<bool(const Running&)>& which) {
    for (auto program = programs_.begin(); program != programs_.end();) {
      if (!which(*program)) {
        ++program;
        continue;
      }
      stop(program->end(supervision_.code(), failure_.has_value()));
      program = programs_.erase(program);
    }
  }

  void check() {
    for (Running& program : programs_)
      if (program.has_progressed()) supervision_.record().reset_stall_timer();
    stop(supervision_.check());
  }

  void stop(std::optional<TransferFailure> failure) {
    if (!failure || failure_) return;
    failure_ = std::move(failure);
    kill_at_ = Clock::now() + kTerminationGrace;
    signal_all(SIGINT);
  }

  void signal_all(int signal) {
    for (Running& program : programs_) program.kill(signal);
  }

  Supervision& supervision_;
  // A list, so that the elements never move.
  std::list<Running> programs_;
  std::optional<TransferFailure> failure_;
  Clock::time_point kill_at_{};
};

}  // namespace

StepResult<void> run(std::span<const Program> programs, Supervision& supervision) {
  supervision.record().reset_stall_timer();
  Run run{supervision};
  for (const Program& program : programs) run.start(program);
  return run.wait_for_all();
}

}  // namespace lvmd::transfers::mover
