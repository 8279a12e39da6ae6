// Decides whether a block device belongs to the host or to a tenant, by following the stack of
// underlying devices in sysfs. It reads no data from the devices.
//
// A tenant is a workload that uses a managed volume, which is an LV that lvmd or TopoLVM created. A
// tenant can write a forged PV label to its volume, so LVM must not scan it
// (docs/internals/adr/0043).
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <filesystem>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lvmd::state {

// A device that is not stacked on a managed volume.
struct HostDevice {
  // Its directory in sysfs.
  std::filesystem::path directory;
  dev_t number = 0;
  // "/dev/sdb1" or "/dev/mapper/NAME". Unlike a udev symlink, it does not depend on disk contents.
  std::string node;
  // The result of backing_of(node) at the scan. A later difference means that the device changed.
  std::string backing;
};

// Returns the lvs command line that prints the input for DeviceStack::add_volumes().
[[nodiscard]] std::vector<std::string> lvs_tags_command();

// Not thread-safe.
class DeviceStack {
 public:
  // A device that is stacked on several others gets the owner that comes last in this list.
  enum class Owner : std::uint8_t {
    kHost,
    // The owner depends on LV tags that have not been read yet. See pop_unresolved_groups().
    kUnknown,
    // Includes devices whose owner cannot be determined.
    kTenant,
  };

  // `unresponsive` lists the kernel names ("sdb") of hung devices, which must not be opened.
  explicit DeviceStack(const std::vector<std::string>& unresponsive = {})
      : unresponsive_(unresponsive.begin(), unresponsive.end()) {}

  // `directory` is the sysfs directory of a disk or partition. May open loop devices.
  [[nodiscard]] Owner owner_of(const std::filesystem::path& directory);

  // Returns the responsive, non-empty disks and partitions in `block_devices` (/sys/block) that are
  // known to belong to the host. Includes LVs only if `with_volumes` is true.
  [[nodiscard]] std::vector<HostDevice> host_devices(const std::filesystem::path& block_devices,
                                                     bool with_volumes);

  // Returns the volume groups of the LVs whose owner is kUnknown, as a map from VG UUID to the VG's
  // PVs on the host. The caller runs lvs_tags_command() on these PVs. Each VG is returned once.
  // After that, its LVs count as kTenant unless add_volumes() identifies them as the host's.
  [[nodiscard]] std::map<std::string, std::vector<std::string>> pop_unresolved_groups();
  // Records the host's LVs from the output of lvs_tags_command(). These are all LVs except managed
  // volumes, their snapshots, pools and sub-LVs.
  void add_volumes(const std::string& printed);

 private:
  [[nodiscard]] Owner owner_of_all(const std::vector<std::filesystem::path>& directories);
  [[nodiscard]] Owner owner_of_volume(const std::filesystem::path& directory,
                                      const std::string& uuid);
  [[nodiscard]] bool responds(const std::filesystem::path& directory) const;

  std::set<std::string> unresponsive_;
  // The device-mapper UUIDs of the host's LVs.
  std::set<std::string> host_volumes_;
  std::map<std::string, std::vector<std::string>> unresolved_groups_;
  std::set<std::string> queried_groups_;
  // The devices on the current recursion path of owner_of(), to detect cycles.
  std::set<std::filesystem::path> visiting_;
};

// True for a loop device that kubelet has attached to a raw block volume.
[[nodiscard]] bool is_kubelet_loop_device(const std::filesystem::path& directory);

// These two read sysfs, from which a device can disappear at any time. They return the sorted
// entries that could be read, and 0 for a file without a number.
[[nodiscard]] std::vector<std::filesystem::path> entries_of(const std::filesystem::path& directory);
[[nodiscard]] std::uint64_t number_in(const std::filesystem::path& file);

// Returns the device number of `node`, or 0 if it is not a block device.
[[nodiscard]] dev_t device_number_of(const std::string& node);
// Returns the sysfs directory of a block device.
[[nodiscard]] std::filesystem::path directory_of(dev_t number);

// Returns an opaque identity of a loop or device-mapper device (backing file or UUID). It changes
// when the kernel reuses the name for another device. Empty for a physical disk.
[[nodiscard]] std::string backing_of(const std::string& node);

}  // namespace lvmd::state
