#include "reconciler/stores/directory/directory_monitor.hpp"

#include <poll.h>
#include <sys/eventfd.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstddef>
#include <cstring>
#include <utility>

namespace lvmd::reconciler::directory {
namespace {

constexpr std::uint32_t kEvents = IN_CLOSE_WRITE | IN_MOVED_TO | IN_MOVED_FROM | IN_DELETE |
                                  IN_CREATE | IN_ATTRIB | IN_DELETE_SELF | IN_MOVE_SELF;

}  // namespace

Result<DirectoryWatch> DirectoryWatch::open(std::string path) {
  UniqueFd inotify{::inotify_init1(IN_NONBLOCK | IN_CLOEXEC)};
  if (!inotify) return fail_errno(errno, "opening inotify");
  return DirectoryWatch{std::move(path), std::move(inotify)};
}

bool DirectoryWatch::appears_complete(const char* name) const {
  const std::string path = path_ + "/" + name;
  struct stat status{};
  return ::lstat(path.c_str(), &status) == 0 && (S_ISLNK(status.st_mode) || status.st_nlink > 1);
}

bool DirectoryWatch::read_events() {
  bool changed = false;
  std::array<char, 4096> buffer{};
  while (true) {
    const ssize_t count = ::read(inotify_.get(), buffer.data(), buffer.size());
    if (count < 0 && errno == EINTR) continue;
    if (count <= 0) return changed;
    for (std::size_t at = 0; at < static_cast<std::size_t>(count);) {
      inotify_event event{};
      std::memcpy(&event, buffer.data() + at, sizeof event);
      const char* const name = event.len > 0 ? buffer.data() + at + sizeof event : "";
      // inotify always reports overflow, unmount and the removal of the watch.
      if ((event.mask & IN_IGNORED) != 0 && event.wd == watch_) watch_ = -1;
      if ((event.mask & IN_CREATE) == 0 || appears_complete(name)) changed = true;
      at += sizeof event + event.len;
    }
  }
}

bool DirectoryWatch::refresh() {
  const int watch = ::inotify_add_watch(inotify_.get(), path_.c_str(), kEvents | IN_ONLYDIR);
  if (watch == watch_ && watch >= 0) return false;
  if (watch_ >= 0) ::inotify_rm_watch(inotify_.get(), watch_);
  watch_ = watch;
  return true;
}

namespace {

using std::chrono::milliseconds;

// A mount over the directory raises no inotify event.
constexpr milliseconds kReplacementCheckInterval{10'000};
constexpr milliseconds kMissingCheckInterval{1'000};
// This delay combines a burst of changes into one read.
constexpr milliseconds kDebounceDelay{50};

}  // namespace

Result<std::unique_ptr<DirectoryMonitor>> DirectoryMonitor::start(
    const std::filesystem::path& directory, Read read, NextDue next_due) {
  ASSIGN_OR_RETURN(auto watch, DirectoryWatch::open(directory));
  UniqueFd stop{::eventfd(0, EFD_CLOEXEC)};
  if (!stop) return fail_errno(errno, "opening an eventfd");
  return std::make_unique<DirectoryMonitor>(std::move(watch), std::move(stop), std::move(read),
                                            std::move(next_due));
}

DirectoryMonitor::DirectoryMonitor(DirectoryWatch watch, UniqueFd stop, Read read, NextDue next_due)
    : watch_(std::move(watch)),
      stop_(std::move(stop)),
      read_(std::move(read)),
      next_due_(std::move(next_due)),
      thread_([this] { run(); }) {}

DirectoryMonitor::~DirectoryMonitor() {
  // Adding 1 to a counter of 0 cannot fail.
  static_cast<void>(::eventfd_write(stop_.get(), 1));
}

DirectoryMonitor::WakeReason DirectoryMonitor::wait(milliseconds timeout, bool for_changes) const {
  std::array<pollfd, 2> fds{pollfd{.fd = stop_.get(), .events = POLLIN, .revents = 0},
                            pollfd{.fd = watch_.fd(), .events = POLLIN, .revents = 0}};
  const int ready = ::poll(fds.data(), for_changes ? 2 : 1, static_cast<int>(timeout.count()));
  if (ready > 0 && fds[0].revents != 0) return WakeReason::kStop;
  return ready > 0 && for_changes ? WakeReason::kChanged : WakeReason::kTime;
}

milliseconds DirectoryMonitor::timeout(bool has_directory) const {
  const auto longest = has_directory ? kReplacementCheckInterval : kMissingCheckInterval;
  const auto now = std::chrono::steady_clock::now();
  const auto due = next_due_();
  if (due >= now + longest) return longest;
  // Rounded up, so that the thread does not wake shortly before the time.
  return std::max(std::chrono::ceil<milliseconds>(due - now), milliseconds{0});
}

void DirectoryMonitor::run() {
  // Watch first, then read: a change in between raises an event.
  static_cast<void>(watch_.refresh());
  while (true) {
    read_();
    bool changed = false;
    while (!changed) {
      const WakeReason woken = wait(timeout(watch_.has_directory()), true);
      if (woken == WakeReason::kStop) return;
      if (woken == WakeReason::kChanged && wait(kDebounceDelay, false) == WakeReason::kStop) return;
      changed = watch_.read_events();
      if (watch_.refresh()) changed = true;
      if (next_due_() <= std::chrono::steady_clock::now()) changed = true;
    }
  }
}

}  // namespace lvmd::reconciler::directory
