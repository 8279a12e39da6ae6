// Decides whose bytes a block device has, from the devices below it (docs/adr/0043). Reads no
// device.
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

// A device that lies on no managed volume.
struct HostDevice {
  // Its directory in sysfs.
  std::filesystem::path directory;
  dev_t number = 0;
  // "/dev/sdb1" or "/dev/mapper/NAME": no bytes on any device can redirect this name.
  std::string node;
  // backing_of() the node before the device was examined.
  std::string backing;
};

// The arguments of the LVM command whose output DeviceStack::add_volumes() takes.
[[nodiscard]] std::vector<std::string> volume_query();

// Not thread-safe.
class DeviceStack {
 public:
  // A device on several others has the greatest of their values.
  enum class Owner : std::uint8_t {
    kHost,
    // Depends on the tags of an LV: see take_questions().
    kUnknown,
    // Also a device that cannot be examined.
    kTenant,
  };

  // `unresponsive`: names below /dev of devices that must not be opened.
  explicit DeviceStack(const std::vector<std::string>& unresponsive = {})
      : unresponsive_(unresponsive.begin(), unresponsive.end()) {}

  // `directory` is that of a disk or partition in sysfs. May open loop devices.
  [[nodiscard]] Owner owner_of(const std::filesystem::path& directory);

  // The disks in `block_devices` (/sys/block) and their partitions that have a size, respond, and
  // are known to be the host's. Includes LVs only if `with_volumes`.
  [[nodiscard]] std::vector<HostDevice> host_devices(const std::filesystem::path& block_devices,
                                                     bool with_volumes);

  // The groups whose LVs caused kUnknown: by their id, the nodes of PVs that are the host's.
  // Returns a group once. From then on its LVs count as a tenant's, except for those of
  // add_volumes().
  [[nodiscard]] std::map<std::string, std::vector<std::string>> take_questions();
  // Learns the host's own LVs from the output of volume_query(): those that are not managed, not a
  // snapshot of a managed volume, and not a pool or a part of another LV.
  void add_volumes(const std::string& printed);

 private:
  [[nodiscard]] Owner owner_of_all(const std::vector<std::filesystem::path>& directories);
  [[nodiscard]] Owner owner_of_volume(const std::filesystem::path& directory,
                                      const std::string& uuid);
  [[nodiscard]] bool responds(const std::filesystem::path& directory) const;

  std::set<std::string> unresponsive_;
  // UUIDs of device-mapper.
  std::set<std::string> host_volumes_;
  std::map<std::string, std::vector<std::string>> questions_;
  std::set<std::string> asked_;
  // The devices that owner_of() is examining.
  std::set<std::filesystem::path> above_;
};

// True for a loop device that kubelet has attached to a raw block volume.
[[nodiscard]] bool is_kubelets_loop(const std::filesystem::path& directory);

// The number of the block device at `node`; 0 if there is none.
[[nodiscard]] dev_t number_at(const std::string& node);
// The directory in sysfs of the block device with this number.
[[nodiscard]] std::filesystem::path directory_of(dev_t number);

// Differs when the kernel has given the name of a loop or device-mapper device to another one.
// Empty for a disk. For comparisons only.
[[nodiscard]] std::string backing_of(const std::string& node);

}  // namespace lvmd::state
