// The parts of the ext4 support that lvmctl or unit tests use. Other code uses fs_type.hpp.
#pragma once

#include <array>
#include <optional>

#include "lib/fs_types/fs_type.hpp"

namespace lvmd::fs_types::ext4 {

using Superblock = std::array<std::uint8_t, 1024>;

// Returns the size that the superblock states, or Internal if it is not an ext4 superblock.
[[nodiscard]] Result<FileSystemSize> size_in(const Superblock& superblock);

// True if e2fsck must run before a mount: the kernel has recorded an error, or the file system has
// no journal and was not unmounted cleanly. False if this is not an ext4 superblock.
[[nodiscard]] bool requires_fsck(const Superblock& superblock);

// Returns the kernel's error count, or nullopt if the device is not mounted as ext4.
[[nodiscard]] std::optional<std::uint64_t> error_count(dev_t device,
                                                       const std::string& sysfs = "/sys");

}  // namespace lvmd::fs_types::ext4
