// Reports the usage and the errors of a volume's file system [P-MOUNT-18, P-MOUNT-19, P-CSI-43].
#pragma once

#include <sys/statvfs.h>

#include <span>
#include <string>

#include "internal/mount.pb.h"
#include "lib/base/result.hpp"
#include "lvmd/filesystem/paths/kubelet_target.hpp"

namespace lvmd::mounts::mounter {

// Sets the byte and inode counts that df(1) shows to an unprivileged user. Omits the inodes if the
// file system has no fixed number of them, as with btrfs. Pure.
void fill_in_capacity(const struct statvfs& status, v1::GetUsageResponse& usage);

// Returns the usage of the requested mount, or of the volume's first mount if the job has no
// target. For an unmounted or raw block volume, describes only the device. Looks for mounts below
// the directories in `roots`, which must include kubelet's directories to find CSI volumes. Writes
// nothing. Blocks the calling thread.
[[nodiscard]] Result<v1::GetUsageResponse> usage_of(const internal::GetUsage& job,
                                                    std::span<const std::string> roots,
                                                    const filesystem::KubeletRoot& kubelet);

}  // namespace lvmd::mounts::mounter
