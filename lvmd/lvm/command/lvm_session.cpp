#include "lvmd/lvm/command/lvm_session.hpp"

#include <lvm2cmd.h>
#include <sys/stat.h>

#include <algorithm>
#include <clocale>

#include "lib/base/log.hpp"
#include "lvmd/lvm/overrides/aio_context.hpp"
#include "lvmd/lvm/overrides/device_search.hpp"
#include "lvmd/lvm/overrides/udev.hpp"

namespace lvmd::lvm {
namespace {

// The library's log callback has no user data, so the running command collects its messages here.
// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables)
LvmOutcome* collecting = nullptr;

void collect(int level, const char* /*file*/, int /*line*/, int /*dm_errno*/, const char* message) {
  if (collecting == nullptr || message == nullptr) return;
  if (level == LVM2_LOG_FATAL || level == LVM2_LOG_ERROR) {
    collecting->errors.emplace_back(message);
    discard_aio_context();
  } else if (level == LVM2_LOG_PRINT) {
    collecting->printed.emplace_back(message);
  }
}

// lvm2_run returns LVM2_COMMAND_SUCCEEDED (1) where lvm(8) exits with 0.
int to_exit_code(int outcome) { return outcome == LVM2_COMMAND_SUCCEEDED ? 0 : outcome; }

// lvm2_run's result for a command that started and failed.
constexpr int kFailed = LVM2_PROCESSING_FAILED;

// Restores the umask and the locale, which the library changes.
class ProcessAttributes {
 public:
  ProcessAttributes() : umask_(::umask(0)) { ::umask(umask_); }
  ProcessAttributes(const ProcessAttributes&) = delete;
  ProcessAttributes& operator=(const ProcessAttributes&) = delete;
  ~ProcessAttributes() {
    ::umask(umask_);
    static_cast<void>(std::setlocale(LC_ALL, "C"));
  }

 private:
  mode_t umask_;
};

}  // namespace

Result<std::unique_ptr<LvmSession>> LvmSession::open() {
  std::unique_ptr<LvmSession> session{new LvmSession};
  RETURN_IF_ERROR(session->open_library());
  return session;
}

LvmSession::~LvmSession() {
  if (handle_ != nullptr) lvm2_exit(handle_);
}

Status LvmSession::open_library() {
  lvm2_log_fn(&collect);
  handle_ = lvm2_init();
  if (handle_ == nullptr) return fail(Code::kInternal, "the LVM library could not be initialised");
  lvm2_log_level(handle_, LVM2_LOG_PRINT);
  return {};
}

void LvmSession::disable_ioctl_override() {
  ioctl_override_ = Override::kIneffective;
  log::warning(
      "lvmd's override of ioctl() has no effect on this LVM library, so LVM wipes new "
      "volumes itself and waits for udev, which is slower");
}

bool LvmSession::overrides_ioctl(std::span<const std::string> devices) {
  // This command asks device-mapper for its version, and changes nothing.
  if (ioctl_override_ == Override::kUnknown &&
      run_as_given(LvmCommand{"version"}.only_devices(devices)) &&
      ioctl_override_ == Override::kUnknown)
    disable_ioctl_override();
  return ioctl_override_ == Override::kWorks;
}

Result<LvmOutcome> LvmSession::run(const LvmCommand& command) {
  if (command.is_flushed_by_caller() && overrides_ioctl(command.devices())) {
    const WithoutFlush flushed;
    return run_as_given(command);
  }
  if (!command.is_wiped_by_caller()) return run_as_given(command);
  if (!overrides_ioctl(command.devices())) return run_as_given(LvmCommand{command}.wiped_by_lvm());
  const WithoutUdevScan hidden;
  const unsigned flagged = ioctl_counts().flagged_resumes;
  auto outcome = run_as_given(command);
  if (outcome && outcome->succeeded() && ioctl_counts().flagged_resumes == flagged &&
      !std::ranges::contains(*command.arguments(), "--test"))
    disable_ioctl_override();
  return outcome;
}

Result<LvmOutcome> LvmSession::run_as_given(const LvmCommand& command) {
  ASSIGN_OR_RETURN(const auto line, with_settings(command).line());

  const ProcessAttributes restored;
  if (handle_ == nullptr) RETURN_IF_ERROR(open_library());
  const unsigned calls = ioctl_counts().device_mapper_calls;
  const DeviceScanRestriction search{command.devices()};
  LvmOutcome outcome;
  collecting = &outcome;
  outcome.exit_code = to_exit_code(lvm2_run(handle_, line.c_str()));
  collecting = nullptr;
  if (ioctl_override_ == Override::kUnknown && ioctl_counts().device_mapper_calls != calls)
    ioctl_override_ = Override::kWorks;
  if (!outcome.succeeded()) discard_aio_context();
  // After a command line that the library could not parse, it keeps the --addtag values as pointers
  // into freed memory and adds them to the next command (observed in a volume's tags). So lvmd
  // initialises the library again.
  if (!outcome.succeeded() && outcome.exit_code != kFailed) {
    lvm2_exit(handle_);
    handle_ = nullptr;
  }
  log_warnings(command, outcome);
  return outcome;
}

}  // namespace lvmd::lvm
