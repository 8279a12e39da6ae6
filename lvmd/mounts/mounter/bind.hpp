// Creates and changes mounts with the file descriptor-based mount API of Linux.
#pragma once

#include "lib/base/result.hpp"
#include "lvmd/filesystem/mount_table/mount_arguments.hpp"

namespace lvmd::mounts::mounter {

// Bind-mounts `from` at `to`: either the root of a mount at a directory, or a device node at a
// file. Both are file descriptors, and O_PATH is enough. Sets the attributes before the new mount
// becomes visible. Returns NotFound if `to` was removed.
[[nodiscard]] Status bind(int from, int to, const filesystem::BindAttributes& attributes);

// Makes the file system of the mount whose root is `mount` writable. Each of its mounts keeps its
// own read-only flag. O_PATH is enough.
[[nodiscard]] Status make_superblock_writable(int mount);

}  // namespace lvmd::mounts::mounter
