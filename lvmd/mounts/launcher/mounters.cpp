#include "lvmd/mounts/launcher/mounters.hpp"

#include <fmt/format.h>
#include <sys/wait.h>

#include <utility>

#include "lib/base/log.hpp"
#include "lib/base/reason.hpp"
#include "lvmd/ipc/mount_job.hpp"
#include "lvmd/ipc/version.hpp"
#include "lvmd/supervisor/child.hpp"
#include "lvmd/supervisor/sandbox.hpp"

namespace lvmd::mounts {

Status Mounters::check_room(const std::string& subject, Clock::time_point now) const {
  std::size_t recent = 0;
  std::size_t slow = 0;
  for (const Running& mounter : running_) {
    if (now - mounter.since < kMounterIsNewFor)
      ++recent;
    else if (mounter.subject == subject)
      ++slow;
  }
  const auto check = [](std::size_t count, std::size_t limit, std::string_view which) -> Status {
    if (count < limit) return {};
    return fail(Code::kUnavailable, "{} mount operations {}, and the limit is {}: try again later",
                count, which, limit)
        .because(reason::kTooManyMounters)
        .with(key::kLimit, limit);
  };
  RETURN_IF_ERROR(check(slow, kMaxSlowMountersPerVolume, "are waiting for " + subject));
  RETURN_IF_ERROR(check(recent, kMaxNewMounters, "have just started"));
  return check(running_.size(), kMaxMounters, "are in progress");
}

Result<ipc::Channel> Mounters::start(const internal::MountJob& job, Clock::time_point now) {
  const std::string subject = ipc::subject_of(job);
  RETURN_IF_ERROR(check_room(subject, now));
  internal::MountJob versioned = job;
  versioned.set_version(std::string{ipc::version()});
  while (!idle_.empty()) {
    supervisor::Child child = std::move(idle_.back());
    idle_.pop_back();
    running_.push_back({.pid = child.pid, .subject = subject, .since = now});
    if (child.control.send(versioned)) return std::move(child.control);
    // The idle mounter was killed, which reap() logs. Try the next one.
  }
  ASSIGN_OR_RETURN(auto child, spawn());
  running_.push_back({.pid = child.pid, .subject = subject, .since = now});
  RETURN_IF_ERROR(child.control.send(versioned));
  return std::move(child.control);
}

void Mounters::refill() {
  while (idle_.size() < kIdleMounters) {
    auto child = spawn();
    if (!child) {
      log::warning(fmt::format("cannot start a spare lvmd-mounter: {}", child.error().message));
      return;
    }
    idle_.push_back(std::move(*child));
  }
}

void Mounters::stop_idle() {
  for (const supervisor::Child& child : idle_) running_.push_back({.pid = child.pid});
  idle_.clear();
}

void Mounters::reap() {
  const auto has_ended = [](pid_t pid) {
    int status = 0;
    if (::waitpid(pid, &status, WNOHANG) != pid) return false;
    if (status != 0)
      log::warning(
          WIFSIGNALED(status)
              ? fmt::format("lvmd-mounter (pid {}) was killed by signal {}", pid, WTERMSIG(status))
              : fmt::format("lvmd-mounter (pid {}) ended with exit code {}", pid,
                            WEXITSTATUS(status)));
    return true;
  };
  std::erase_if(running_, [&](const Running& mounter) { return has_ended(mounter.pid); });
  std::erase_if(idle_, [&](const supervisor::Child& child) { return has_ended(child.pid); });
}

Result<supervisor::Child> Mounters::spawn() const {
  return supervisor::spawn({.file = program_, .arguments = {}, .confine = [] {
                              return supervisor::confine(supervisor::kMounterRights);
                            }});
}

}  // namespace lvmd::mounts
