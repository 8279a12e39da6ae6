// Creates bind mounts with the file descriptor-based mount API of Linux.
#pragma once

#include "lib/base/result.hpp"
#include "lvmd/filesystem/mount_table/mount_arguments.hpp"

namespace lvmd::mounts::mounter {

// Bind-mounts `from` at `to`: either the root of a mount at a directory, or a device node at a
// file. Both are file descriptors, and O_PATH is enough. Sets the attributes before the new mount
// becomes visible. Returns NotFound if `to` was removed.
[[nodiscard]] Status bind(int from, int to, const filesystem::BindAttributes& attributes);

}  // namespace lvmd::mounts::mounter
