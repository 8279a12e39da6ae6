// The supervisor's pool of mounters. A mounter (lvmd-mounter) is a child process that runs one job
// and exits. Starting one takes longer than most jobs, so the pool keeps a few idle ones ready.
#pragma once

#include <sys/types.h>

#include <cstddef>
#include <utility>
#include <vector>

#include "internal/mount.pb.h"
#include "lib/base/result.hpp"
#include "lvmd/ipc/channel.hpp"
#include "lvmd/supervisor/child.hpp"

namespace lvmd::mounts {

// Limits how many mounters can hang in the kernel.
inline constexpr std::size_t kMaxMounters = 16;
// A starting pod needs two jobs for each volume: one stages it, and one publishes it.
inline constexpr std::size_t kIdleMounters = 2;

// Not thread-safe. The destructor stops the idle mounters. It leaves the busy ones running, because
// a mount must not be interrupted.
class Mounters {
 public:
  explicit Mounters(supervisor::ProgramFile program) : program_(std::move(program)) {}

  // Sends the job to an idle or new mounter, and returns the channel on which the mounter replies.
  // Returns Unavailable while kMaxMounters are busy.
  [[nodiscard]] Result<ipc::Channel> start(const internal::MountJob& job);

  // Starts mounters until kIdleMounters are idle. Only logs errors, because start() retries.
  void refill();

  void stop_idle();

  // Reaps the mounters that have exited. Call it on SIGCHLD.
  void reap();

 private:
  [[nodiscard]] Result<supervisor::Child> spawn() const;

  supervisor::ProgramFile program_;
  // The busy mounters, and the idle ones that were stopped but not yet reaped.
  std::vector<pid_t> running_;
  std::vector<supervisor::Child> idle_;
};

}  // namespace lvmd::mounts
