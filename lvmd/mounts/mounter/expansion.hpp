// Expands the mounted file system of a volume [P-MOUNT-16, P-MOUNT-17, P-CSI-43].
#pragma once

#include <span>
#include <string>

#include "internal/mount.pb.h"
#include "lib/base/result.hpp"
#include "lvmd/mounts/mounter/mounted.hpp"
#include "lvmd/mounts/mounter/volume.hpp"

namespace lvmd::mounts::mounter {

// Returns the number of blocks that the file system needs to fill a device of `device_bytes`, or 0
// if it is already at least that large. Pure.
[[nodiscard]] std::uint64_t blocks_to_fill(const fs_types::FileSystemSize& size,
                                           std::uint64_t device_bytes);

// Like expand_file_system(), but for a given mount. The caller must hold the volume's lock.
[[nodiscard]] Result<v1::GrowFileSystemResponse> expand_mount(const OpenVolume& volume,
                                                              const ListedMount& mount,
                                                              std::span<const std::string> roots);

// Expands the mounted file system to the size of the volume, and returns its size before and after.
// Looks for the mount below the directories in `roots`, which must include kubelet's directories to
// find CSI volumes. Runs no external program. Idempotent, even if the process is killed. Blocks.
[[nodiscard]] Result<v1::GrowFileSystemResponse> expand_file_system(
    const internal::VolumeDevice& device, std::span<const std::string> roots);

}  // namespace lvmd::mounts::mounter
