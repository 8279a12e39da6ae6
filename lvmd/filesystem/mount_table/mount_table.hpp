// Reads the kernel's mount table, and finds the logical volume behind a mount.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "lib/base/result.hpp"
#include "lib/base/unique_fd.hpp"
#include "lvmd/model/names.hpp"

namespace lvmd::filesystem {

struct DeviceNumber {
  std::uint32_t major = 0;
  std::uint32_t minor = 0;

  friend bool operator==(const DeviceNumber&, const DeviceNumber&) = default;
};

// Wraps makedev(3), whose header has macros that clash with the fields of protobuf messages.
[[nodiscard]] dev_t to_dev_t(DeviceNumber number);

struct MountPoint {
  std::string target;
  // The mounted block device, if the file system has one.
  std::optional<DeviceNumber> device{};
  // The st_dev of the file system. It differs from `device` for btrfs, which uses its own numbers.
  DeviceNumber file_system;
  // The file system type, with aliases resolved: "ext4" also for ext2 and ext3.
  std::string fs_type;
  // The mounted part of the file system, as a path from its root: "/" for all of it. A bind mount
  // can be of a directory or of one file. The kernel appends "//deleted" if the part was removed.
  std::string root{};
  // The mount source, such as "/dev/mapper/vg-lv". It is not always a path.
  std::string source{};
  // True if the mount or the file system is read-only.
  bool read_only = false;
  // The per-mount options, then the file system options, in the kernel's order, without duplicates.
  std::vector<std::string> options{};

  friend bool operator==(const MountPoint&, const MountPoint&) = default;
};

// Returns the number of the block device at a path, if there is one. Tests substitute a fake.
using DeviceAt = std::function<std::optional<DeviceNumber>(const std::string&)>;
[[nodiscard]] std::optional<DeviceNumber> block_device_at(const std::string& path);

// Returns the mounts in the order in which they were made, so a mount hides earlier ones at the
// same target. Returns Internal if `mountinfo` cannot be read.
[[nodiscard]] Result<std::vector<MountPoint>> read_mount_table(
    const std::string& mountinfo = "/proc/self/mountinfo",
    const DeviceAt& device_at = block_device_at);

// Caches the mount table of this process until the kernel reports a change. Not thread-safe.
class CachedMountTable {
 public:
  explicit CachedMountTable(std::string mountinfo = "/proc/self/mountinfo")
      : mountinfo_(std::move(mountinfo)) {}

  // Like read_mount_table(). The result reflects every change before the call, with one exception:
  // a file system that the kernel made read-only after an error may still appear writable.
  [[nodiscard]] Result<std::shared_ptr<const std::vector<MountPoint>>> read();

 private:
  const std::string mountinfo_;
  // Opened before the table is read: poll(2) reports changes since then.
  UniqueFd changes_;
  // Null before the first read and after a failed read.
  std::shared_ptr<const std::vector<MountPoint>> mounts_;
};

// Returns the mounts strictly below `directory`, stably sorted by target.
[[nodiscard]] std::vector<MountPoint> mounts_below(const std::vector<MountPoint>& table,
                                                   std::string_view directory);

// Returns the visible mount at `target`, which is the last one. Null when nothing is mounted there.
[[nodiscard]] const MountPoint* mounted_at(const std::vector<MountPoint>& table,
                                           std::string_view target);

// Returns the volume whose file system or device node is mounted, or nullopt if there is none or
// its device no longer exists. The result comes from the current device name. A non-LVM device can
// have a similar name, so the caller must check that it knows the volume group. Reads only sysfs,
// so it never blocks on a device.
[[nodiscard]] std::optional<model::VolumeName> volume_of(
    const MountPoint& mount, const std::filesystem::path& sysfs = "/sys");

}  // namespace lvmd::filesystem
