// Identifies, opens and locks the block device of a logical volume.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "internal/mount.pb.h"
#include "lib/base/result.hpp"
#include "lib/base/unique_fd.hpp"
#include "lib/fs_types/fs_type.hpp"
#include "lvmd/filesystem/mount_table/mount_table.hpp"
#include "lvmd/model/device_class.hpp"
#include "lvmd/model/names.hpp"
#include "lvmd/model/tags.hpp"

namespace lvmd::mounts::mounter {

// Takes an exclusive flock(2) lock to serialize mounters that use the same volume or directory.
// Closing `fd` releases it. After 10 s, returns Aborted with `what` in the message, so that
// mounters do not accumulate behind a lock holder that hangs in the kernel [P-MOUNT-14].
[[nodiscard]] Status lock(int fd, std::string_view what);

// Returns the logical volume that has this device number, or nullopt for other devices and for
// LVM's internal layers. A mapping counts as its volume. Tests override `block_devices`.
[[nodiscard]] std::optional<model::VolumeName> volume_of(
    filesystem::DeviceNumber device, const std::string& block_devices = "/sys/dev/block");

struct OpenVolume {
  // Open for reading. The kernel does not reuse the device number while it is open.
  UniqueFd fd{};
  // The path of the device, which mount(8) shows as the source.
  std::string path{};
  // For example, "vg0/pvc-1".
  std::string name;
  filesystem::DeviceNumber number;
  // Read-only in LVM's metadata or in the kernel.
  bool read_only = false;
  bool snapshot = false;
  // The volume mode (block or file system) and the file system type, from the volume's tags.
  model::ContentRecord content{};
  // After mkfs, do not mount until lvmd-server has recorded the file system type in an LVM tag.
  bool record_first = false;
  // lvmd did not create the volume empty, so it may have had a file system that no tag records.
  bool adopted = false;
  // A thick volume that TopoLVM created. LVM zeroed only its first 4 KiB.
  bool may_hold_old_data = false;
  std::string uuid{};
  VolumeAttributes attributes{};

  // Returns a view for the functions in lib/fs_types. The view must not outlive this object.
  [[nodiscard]] fs_types::Device device() const;
};

[[nodiscard]] Result<std::uint64_t> device_bytes(const OpenVolume& volume);

// Opens the LV. Returns FailedPrecondition if the device number no longer belongs to the volume
// [P-MOUNT-3].
[[nodiscard]] Result<OpenVolume> open_logical_volume(const internal::VolumeDevice& device);

// Opens the device that has the volume's content: the LV, or the mapping of an encrypted volume.
// Returns FailedPrecondition (NOT_MOUNTED) if that mapping does not exist.
[[nodiscard]] Result<OpenVolume> open_volume(const internal::VolumeDevice& device);

}  // namespace lvmd::mounts::mounter
