// Publishes raw block volumes by bind-mounting the device node on a file [P-CSI-39, P-CSI-40]. Such
// a bind mount is called a publication. `block_devices` is a sysfs path that tests override.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "internal/mount.pb.h"
#include "lib/base/result.hpp"
#include "lvmd/filesystem/mount_table/mount_table.hpp"
#include "lvmd/filesystem/paths/mount_rules.hpp"
#include "lvmd/mounts/mounter/volume.hpp"

namespace lvmd::mounts::mounter {

// Returns true if `mount` is a publication of the device.
[[nodiscard]] bool is_device_node(const filesystem::MountPoint& mount,
                                  filesystem::DeviceNumber device,
                                  const std::string& block_devices = "/sys/dev/block");

[[nodiscard]] std::vector<filesystem::MountPoint> publications_of(
    const std::vector<filesystem::MountPoint>& table, filesystem::DeviceNumber device,
    const std::string& block_devices = "/sys/dev/block");

// Returns true if the kernel should refuse writes to the device: it has publications, all of them
// are read-only, and no file system is mounted from it. Pure.
[[nodiscard]] bool should_be_read_only(const std::vector<filesystem::MountPoint>& table,
                                       const std::vector<filesystem::MountPoint>& publications,
                                       filesystem::DeviceNumber device);

// Makes the open device `fd` read-only or writable, as should_be_read_only() decides. The caller
// must hold the volume's lock. Idempotent.
[[nodiscard]] Status update_write_access(int fd, filesystem::DeviceNumber device);

// Returns true if the file at `mount_target` is the volume's device node.
[[nodiscard]] Result<bool> is_published_at(const OpenVolume& volume,
                                           const filesystem::MountTarget& mount_target);

// Publishes the device at `mount_target` and returns the new or existing mount. Locks the volume
// until `volume` is closed. Returns AlreadyExists if something else is mounted there, or if the
// existing mount differs in `read_only`. Idempotent.
[[nodiscard]] Result<internal::MountedVolume> publish_device(
    const OpenVolume& volume, const filesystem::MountTarget& mount_target, bool read_only);

}  // namespace lvmd::mounts::mounter
