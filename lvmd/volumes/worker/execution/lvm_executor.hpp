// Runs, reports and logs the LVM commands for one volume group (VG), with a timeout for LVM's lock.
#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <string_view>

#include "lib/base/result.hpp"
#include "lvmd/lvm/command/lvm_runner.hpp"
#include "lvmd/volumes/worker/execution/event_sink.hpp"
#include "lvmd/volumes/worker/execution/group_reader.hpp"
#include "lvmd/volumes/worker/execution/udev.hpp"

namespace lvmd::volumes::worker {

class LvmExecutor {
 public:
  // `group` supplies the VG's devices, which are the only ones that a command reads (P-RUN-8).
  // `program` is the command line of lvm(8), for commands that must not contact dmeventd.
  LvmExecutor(std::string volume_group, lvm::LvmRunner& lvm, std::vector<std::string> program,
              WorkerEventSink& events, GroupReader& group, UdevScans& scans,
              UdevBacklog& udev_backlog)
      : volume_group_(std::move(volume_group)),
        lvm_(lvm),
        program_(std::move(program)),
        events_(events),
        group_(group),
        scans_(scans),
        udev_backlog_(udev_backlog) {}

  // Returns Internal if the command fails, and Aborted if another process holds the VG's lock for
  // too long. Returns Unavailable if LVM cannot write its metadata archive or the VG's devices are
  // unknown. Retries while the lock is held, and calls `before_retry` before each retry.
  [[nodiscard]] Status run(const lvm::LvmCommand& command,
                           const std::function<void()>& before_retry = {});
  // Returns true if the command, which must be a dry run (--test), succeeds.
  [[nodiscard]] bool accepts(const lvm::LvmCommand& command);
  // See LvmRunner.
  [[nodiscard]] bool can_skip_flush() {
    return group_.access() && lvm_.can_skip_flush(group_.access()->devices);
  }

  // Reports a slow step other than an LVM command, for example "blkid vg0/pvc-1". The supervisor
  // kills an unresponsive worker unless the worker has reported a step.
  [[nodiscard]] StepDeadline report_step(std::string_view step, std::string_view volume,
                                         std::chrono::seconds limit) const;

  // Schedules a udev scan of a new, active volume (P-CREATE-9). Call it after wiping the volume.
  void scan_later(const model::LogicalVolume& lv) { scans_.add(*lv.device, lv.path); }

  [[nodiscard]] UdevBacklog& udev_backlog() { return udev_backlog_; }

  [[nodiscard]] const std::string& volume_group() const { return volume_group_; }

  // Returns "<vg>/<volume>".
  [[nodiscard]] std::string path(std::string_view volume) const;

 private:
  // Limits the command to the VG's devices.
  [[nodiscard]] lvm::LvmCommand restricted(lvm::LvmCommand command) const;

  std::string volume_group_;
  lvm::LvmRunner& lvm_;
  lvm::LvmProgram program_;
  WorkerEventSink& events_;
  GroupReader& group_;
  UdevScans& scans_;
  UdevBacklog& udev_backlog_;
};

}  // namespace lvmd::volumes::worker
