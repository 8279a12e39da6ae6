#include "lvmd/volumes/worker/snapshot/flusher.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <linux/btrfs.h>
#include <linux/fs.h>
#include <poll.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <string>
#include <system_error>
#include <utility>

#include "lib/base/failpoint.hpp"
#include "lib/base/fault_record.hpp"
#include "lib/base/files.hpp"
#include "lib/base/parse_number.hpp"
#include "lib/base/this_process.hpp"
#include "lvmd/cgroup/lifted_limits.hpp"
#include "lvmd/lvm/devmapper/dm_control.hpp"
#include "lvmd/lvm/devmapper/write_errors.hpp"
#include "lvmd/volumes/worker/snapshot/source.hpp"

namespace lvmd::volumes::worker {
namespace {

constexpr std::chrono::milliseconds kRecordInterval{100};

// Returns true if the worker closes the pipe, or dies, within the timeout.
bool is_dismissed(std::chrono::milliseconds timeout = {}) {
  pollfd input{.fd = STDIN_FILENO, .events = POLLIN, .revents = 0};
  return ::poll(&input, 1, static_cast<int>(timeout.count())) > 0;
}

// Ignores errors, because the worker may have stopped listening.
void tell_worker(FlushReport report, const std::string& text = {}) {
  static_cast<void>(write_all(STDOUT_FILENO, static_cast<char>(report) + text, "report"));
}

class Flusher {
 public:
  Flusher(std::filesystem::path record, dev_t lv)
      : path_(std::move(record)), lv_(lv), top_(top_device(lv)) {}

  // Returns FailedPrecondition for a write error.
  Status run(FlushMode mode) {
    RETURN_IF_ERROR(lock_record());
    // The worker has lifted the IO limits too, but only until it gives up or dies. With the limits,
    // a freeze could take hours.
    const auto lifted = cgroup::LiftedLimits::lift({}, lv_);
    RETURN_IF_ERROR(thaw());
    const Status done = mode == FlushMode::kThaw ? Status{} : serve(mode);
    RETURN_IF_ERROR(thaw());
    static_cast<void>(::unlink(path_.c_str()));
    return done;
  }

  [[nodiscard]] bool may_be_frozen() const { return ::lseek(record_.get(), 0, SEEK_END) > 0; }

 private:
  // A flusher that is killed during its freeze keeps the lock until the freeze is complete.
  Status lock_record() {
    for (;;) {
      record_.reset(::open(path_.c_str(), O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600));
      if (!record_) return fail(Code::kInternal, "{}", errno_error(errno, path_.string()).message);
      if (::flock(record_.get(), LOCK_EX | LOCK_NB) == 0 && is_same_file(record_.get(), path_))
        return {};
      record_.reset();
      if (is_dismissed(kRecordInterval)) return fail(Code::kAborted, "another flush still runs");
    }
  }

  // A file size of 1 means frozen. Unlike a write, changing the size also works if /run is full.
  Status record_frozen(bool frozen) {
    if (::ftruncate(record_.get(), frozen ? 1 : 0) != 0) return failed("record the freeze");
    return {};
  }

  static Status failed(std::string_view what) {
    return fail(Code::kInternal, "{}", errno_error(errno, what).message);
  }

  Status serve(FlushMode mode) {
    device_.reset(::open(fmt::format("/dev/dm-{}", minor(top_)).c_str(), O_RDONLY | O_CLOEXEC));
    if (!device_) return failed("open the volume");
    RETURN_IF_ERROR(flush());
    if (is_dismissed()) return {};
    ASSIGN_OR_RETURN(FlushReport report, freeze());
    if (report == FlushReport::kFrozen && mode == FlushMode::kFlushOnly && top_ == lv_) {
      RETURN_IF_ERROR(thaw());
      report = FlushReport::kNeedsFreeze;
    }
    failpoint("flusher.frozen");
    tell_worker(report);
    if (report == FlushReport::kFrozen && !is_dismissed(kFreezeTimeout))
      tell_worker(FlushReport::kExpired);
    return {};
  }

  // Writes the cached data while the writers still run, so that the freeze afterwards is short.
  //
  // The kernel reports a write error once, and a flusher that is killed while it waits in syncfs(2)
  // or fsync(2) would take the report with it. So the flusher waits only in calls that leave the
  // report alone, and asks for it when there is nothing to wait for.
  Status flush() {
    if (has_fault(Fault::kLostWrites, dm_uuid_of(lv_)))
      return fail(Code::kFailedPrecondition, "an earlier flush has failed");
    auto root = open_file_system(top_);
    if (!root) return fail(Code::kFailedPrecondition, "{}", root.error().message);
    root_ = std::move(*root);
    if (mounted_type(top_) != "btrfs") {
      if (::ioctl(device_.get(), BLKFLSBUF, 0) != 0) return failed("flush the volume");
    } else if (!root_) {
      ::sync();
    } else if (::ioctl(root_.get(), BTRFS_IOC_SYNC, 0) != 0) {
      return write_error();
    }
    // This finds a file system that is read-only after an error, which syncfs(2) skips.
    if (root_) {
      if (::fsync(root_.get()) != 0 && errno != EINVAL) return write_error();
      return {};
    }
    // The range is beyond the end of any volume, so the call does not wait. It still reports the
    // write errors of the whole volume.
    constexpr off_t kBeyond = off_t{1} << 62U;
    if (::sync_file_range(device_.get(), kBeyond, 1, SYNC_FILE_RANGE_WAIT_BEFORE) != 0)
      return write_error();
    return {};
  }

  Status check_file_system() { return ::syncfs(root_.get()) == 0 ? Status{} : write_error(); }

  [[nodiscard]] Status write_error() const {
    std::string text = std::generic_category().message(errno);
    if (const Status recorded = devmapper::record_write_error(lv_); !recorded)
      text += "; " + recorded.error().message;
    return fail(Code::kFailedPrecondition, "{}", text);
  }

  Result<FlushReport> freeze() {
    if (!root_ && mounted_type(top_).empty()) return FlushReport::kNotMounted;
    if (!root_ && top_ == lv_) return FlushReport::kNeedsFreeze;
    RETURN_IF_ERROR(record_frozen(true));
    if (!root_) {
      ASSIGN_OR_RETURN(const auto control, devmapper::DmControl::open());
      if (const Status suspended = control.suspend(top_); !suspended)
        return fail(Code::kInternal, "{}", suspended.error().message);
    } else if (::ioctl(root_.get(), FIFREEZE, 0) == 0) {
      RETURN_IF_ERROR(check_file_system());
    } else {
      // With EBUSY, somebody else has frozen it, such as a backup hook, and will also thaw it.
      const int error = errno;
      const Status frozen = error == EBUSY || error == EOPNOTSUPP ? Status{} : failed("freeze");
      RETURN_IF_ERROR(record_frozen(false));
      RETURN_IF_ERROR(check_file_system());
      RETURN_IF_ERROR(frozen);
      if (error == EOPNOTSUPP) return FlushReport::kNeedsFreeze;
    }
    return FlushReport::kFrozen;
  }

  Status thaw() {
    if (!may_be_frozen()) return {};
    if (!root_) {
      ASSIGN_OR_RETURN(const auto control, devmapper::DmControl::open());
      ASSIGN_OR_RETURN(const auto info, control.info(top_));
      if (top_ != lv_ && info && info->state.suspended) {
        RETURN_IF_ERROR(control.resume(top_));
        return record_frozen(false);
      }
      ASSIGN_OR_RETURN(root_, open_file_system(top_));
    }
    // A frozen file system outlives its last mount, and is still frozen when it is mounted again.
    if (!root_ && !mounted_type(top_).empty())
      return fail(Code::kInternal, "its file system may still be frozen: mount the volume again");
    if (root_ && ::ioctl(root_.get(), FITHAW, 0) != 0 && errno != EINVAL) return failed("thaw");
    return record_frozen(false);
  }

  std::filesystem::path path_;
  dev_t lv_;
  dev_t top_;
  UniqueFd record_;
  UniqueFd device_;
  UniqueFd root_;
};

}  // namespace

Result<Process> start_flusher(const std::filesystem::path& records, dev_t device, FlushMode mode) {
  std::error_code error;
  std::filesystem::create_directory(records, error);
  if (error) return fail(Code::kInternal, "{}: {}", records.string(), error.message());
  const UniqueFd program{::open("/proc/self/exe", O_PATH | O_CLOEXEC)};
  if (!program) return fail_errno(errno, "/proc/self/exe");
  ProcessSpec spec;
  spec.arguments = {kFlusherName, records.string(), std::to_string(device),
                    std::string{static_cast<char>(mode)}};
  spec.executable = program.get();
  spec.input = spec.output = ProcessSpec::kPipe;
  return Process::start(spec);
}

int run_flusher(std::span<char* const> arguments) {
  name_process(kFlusherName);
  const auto device = arguments.size() == 4 ? parse_number<dev_t>(arguments[2]) : std::nullopt;
  if (!device || !block_signals({SIGTERM, SIGINT, SIGHUP, SIGPIPE})) return 2;
  Status done;
  bool stays_frozen = false;
  {
    // The volume is closed before the report, so that the caller can unmount it at once.
    Flusher flusher{std::filesystem::path{arguments[1]} / arguments[2], *device};
    done = flusher.run(static_cast<FlushMode>(*arguments[3]));
    stays_frozen = flusher.may_be_frozen();
  }
  if (!done)
    tell_worker(done.error().code == Code::kFailedPrecondition ? FlushReport::kWriteError
                                                               : FlushReport::kFailed,
                done.error().message);
  return stays_frozen ? 1 : 0;
}

}  // namespace lvmd::volumes::worker
