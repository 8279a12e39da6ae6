// Finds the block devices of this host that do not respond.
//
// An LVM command reads the label of every device in turn, so one hung disk blocks it. The probe
// reads each device in a child process, and reports it if that process does not exit in time.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "lib/base/result.hpp"

namespace lvmd::state {

// Never starts a second process for a device while the first still hangs. Not thread-safe.
class DeviceProbe {
 public:
  // `block_devices` is the sysfs directory that lists the disks.
  explicit DeviceProbe(std::string block_devices = "/sys/block")
      : block_devices_(std::move(block_devices)) {}

  static constexpr std::chrono::seconds kReadTimeout{2};

  // Returns the sorted kernel names ("sdb", "dm-3") of the devices that do not respond within
  // kReadTimeout, and blocks no longer than that. An open or read error counts as a response. Skips
  // LVs, their mappings, kubelet's loop devices and empty devices. Returns Internal if it cannot
  // start a process.
  [[nodiscard]] Result<std::vector<std::string>> unresponsive();

  // Returns the devices from earlier calls that still hang. Starts no process and does not block.
  [[nodiscard]] std::vector<std::string> still_unresponsive();

  [[nodiscard]] const std::string& block_devices() const { return block_devices_; }

 private:
  void reap();

  std::string block_devices_;
  // The child process that reads each device.
  std::map<std::string, pid_t> readers_;
};

// Returns all paths of a device and its partitions, sorted: "/dev/sdb", "/dev/sdb1", udev symlinks.
[[nodiscard]] std::vector<std::string> paths_of(const std::string& device);

}  // namespace lvmd::state
