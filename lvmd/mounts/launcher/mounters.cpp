#include "lvmd/mounts/launcher/mounters.hpp"

#include <fmt/format.h>
#include <sys/wait.h>

#include <utility>

#include "lib/base/log.hpp"
#include "lib/base/reason.hpp"
#include "lvmd/ipc/version.hpp"
#include "lvmd/supervisor/child.hpp"
#include "lvmd/supervisor/sandbox.hpp"

namespace lvmd::mounts {

Result<ipc::Channel> Mounters::start(const internal::MountJob& job) {
  if (running_.size() >= kMaxMounters)
    return fail(Code::kUnavailable,
                "{} mount operations are in progress, which is the limit: try again later",
                running_.size())
        .because(reason::kTooManyMounters)
        .with(key::kLimit, kMaxMounters);
  internal::MountJob versioned = job;
  versioned.set_version(std::string{ipc::version()});
  while (!idle_.empty()) {
    supervisor::Child child = std::move(idle_.back());
    idle_.pop_back();
    running_.push_back(child.pid);
    if (child.control.send(versioned)) return std::move(child.control);
    // The idle mounter was killed, which reap() logs. Try the next one.
  }
  ASSIGN_OR_RETURN(auto child, spawn());
  running_.push_back(child.pid);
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
  for (const supervisor::Child& child : idle_) running_.push_back(child.pid);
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
  std::erase_if(running_, has_ended);
  std::erase_if(idle_, [&](const supervisor::Child& child) { return has_ended(child.pid); });
}

Result<supervisor::Child> Mounters::spawn() const {
  return supervisor::spawn({.file = program_, .arguments = {}, .confine = [] {
                              return supervisor::confine(supervisor::kMounterRights);
                            }});
}

}  // namespace lvmd::mounts
