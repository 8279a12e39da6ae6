// The supervisor's pool of mounters. A mounter (lvmd-mounter) is a child process that runs one job
// and exits. Starting one takes longer than most jobs, so the pool keeps a few idle ones ready.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "internal/mount.pb.h"
#include "lib/base/result.hpp"
#include "lvmd/ipc/channel.hpp"
#include "lvmd/supervisor/child.hpp"

namespace lvmd::mounts {

// A mounter counts towards kMaxNewMounters only for this time, and then towards the limit of its
// own volume, so that slow volumes leave room for the others [P-MOUNT-14].
inline constexpr std::chrono::seconds kMounterIsNewFor{2};
inline constexpr std::size_t kMaxNewMounters = 16;
inline constexpr std::size_t kMaxSlowMountersPerVolume = 4;
// Protects the host from a server that invents volumes.
inline constexpr std::size_t kMaxMounters = 512;
// A starting pod needs three jobs for a new volume: to format it, to stage it and to publish it.
inline constexpr std::size_t kIdleMounters = 3;

// Not thread-safe. The destructor stops the idle mounters. It leaves the busy ones running, because
// a mount must not be interrupted.
class Mounters {
 public:
  using Clock = std::chrono::steady_clock;

  explicit Mounters(supervisor::ProgramFile program) : program_(std::move(program)) {}

  // Sends the job to an idle or new mounter, and returns the channel on which the mounter replies.
  // Returns Unavailable at one of the limits above.
  [[nodiscard]] Result<ipc::Channel> start(const internal::MountJob& job,
                                           Clock::time_point now = Clock::now());

  // Starts mounters until kIdleMounters are idle. Only logs errors, because start() retries.
  void refill();

  void stop_idle();

  // Reaps the mounters that have exited. Call it on SIGCHLD.
  void reap();

 private:
  struct Running {
    pid_t pid = 0;
    std::string subject{};
    Clock::time_point since{};
  };

  [[nodiscard]] Status check_room(const std::string& subject, Clock::time_point now) const;
  [[nodiscard]] Result<supervisor::Child> spawn() const;

  supervisor::ProgramFile program_;
  // The busy mounters, and the idle ones that were stopped but not yet reaped.
  std::vector<Running> running_;
  std::vector<supervisor::Child> idle_;
};

}  // namespace lvmd::mounts
