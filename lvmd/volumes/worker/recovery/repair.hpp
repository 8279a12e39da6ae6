// After a worker starts, checks that lvmd's volumes still have the state that they were created
// with, and repairs them. The work runs in small steps between requests (P-REPAIR-1, P-REPAIR-2).
#pragma once

#include <chrono>
#include <deque>
#include <filesystem>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/result.hpp"
#include "lvmd/lvm/command/lvm_command.hpp"
#include "lvmd/model/volume_group.hpp"
#include "lvmd/volumes/worker/execution/group_reader.hpp"
#include "lvmd/volumes/worker/execution/lvm_executor.hpp"
#include "lvmd/volumes/worker/recovery/recovery.hpp"

namespace lvmd::volumes::worker {

// A file in /run that records that something has been done since the host booted.
class BootFlag {
 public:
  // `boot_id` is the kernel's boot ID. A file from an earlier boot is ignored.
  BootFlag(std::filesystem::path file, std::string boot_id)
      : file_(std::move(file)), boot_id_(std::move(boot_id)) {}

  // Returns true if the last set() since the boot stored `subject`, such as a volume group's UUID.
  // Returns false if the file is unreadable.
  [[nodiscard]] bool is_set(std::string_view subject) const;
  // Returns Internal if the file cannot be written.
  [[nodiscard]] Status set(std::string_view subject) const;

 private:
  [[nodiscard]] std::string text_for(std::string_view subject) const;

  std::filesystem::path file_;
  std::string boot_id_;
};

// Returns /proc/sys/kernel/random/boot_id, or an empty string if it cannot be read.
[[nodiscard]] std::string read_boot_id();

// A way in which a volume differs from its expected state.
struct Finding {
  // The description that follows the volume's name in a log line, for example "is not active".
  std::string what;
  // The command that repairs the volume. Empty if the state may be intentional and is only logged.
  std::optional<lvm::LvmCommand> repair{};
  // If `repair` is empty, a command (without the volume's name) that an administrator can run.
  std::string advice{};
};

// Checks a volume that lvmd manages, or a thin pool. `path` is "<vg>/<lv>". If `activate` is set,
// an inactive volume gets a repair command. Reads the device's size from sysfs, and does not check
// symlinks in /dev.
[[nodiscard]] std::vector<Finding> inspect(const model::LogicalVolume& lv, const std::string& path,
                                           bool activate);

// Not thread-safe.
class Repair {
 public:
  // `activated` records whether the volumes have been activated since the host booted.
  Repair(std::string volume_group, BootFlag activated, LvmExecutor& executor, Recovery& recovery);

  // Returns the time until step() is due, or nullopt if there is nothing to do before wake().
  [[nodiscard]] std::optional<std::chrono::milliseconds> due() const;
  // Call it when the volume group may be readable again, or after a run of Recovery.
  void wake();
  // Runs at most one LVM command. Postpones volumes whose recovery, or whose pool's recovery, has
  // failed. Returns true once, after the last volume, if any repair command has run.
  [[nodiscard]] bool step(GroupReader& reader);

 private:
  enum class Stage { kInspect, kRepair, kLinks, kDone };

  [[nodiscard]] bool is_skipped(const model::VolumeGroup& group,
                                const model::LogicalVolume& lv) const;
  void inspect_all(const model::VolumeGroup& group);
  void resume_postponed(const model::VolumeGroup& group);
  [[nodiscard]] bool repair_one(const model::VolumeGroup& group);
  void handle_failed_activation(const model::VolumeGroup& group, const model::LogicalVolume& lv,
                                const Error& error);
  void repair_links(const model::VolumeGroup& group);

  std::string volume_group_;
  BootFlag activated_;
  LvmExecutor& executor_;
  Recovery& recovery_;
  Stage stage_ = Stage::kInspect;
  bool paused_ = false;
  bool woken_ = false;
  bool activate_ = false;
  bool changed_ = false;
  // The IDs of the volumes to repair.
  std::deque<std::string> waiting_;
  // The IDs of skipped volumes that still have to be activated.
  std::vector<std::string> postponed_;
  // The IDs of volumes whose activation has failed once.
  std::set<std::string> retried_;
  // The time at which lvmd stops waiting for udev and creates missing symlinks itself.
  std::chrono::steady_clock::time_point links_due_;
};

}  // namespace lvmd::volumes::worker
