// Keeps pods away from file systems that have stopped, and records their faults [P-COND-4]. The
// functions block.
#pragma once

#include <string>

#include "internal/mount.pb.h"
#include "lib/base/result.hpp"
#include "lvmd/filesystem/paths/kubelet_target.hpp"
#include "lvmd/mounts/mounter/volume.hpp"

namespace lvmd::mounts::mounter {

// Returns Unavailable, and records the fault, if the volume is mounted and its file system has shut
// down or was made read-only by the kernel.
[[nodiscard]] Status check_file_system_runs(const OpenVolume& volume);

// Call it before a staging, a publication or a mount, while this process does not have the volume
// open. Unmounts a staging mount that has stopped or has lost its disk, unless a pod still has it.
// kubelet skips NodeUnstageVolume if the next pod already waits. Then waits until the worker has
// reconnected the volume, or returns the volume's problem.
[[nodiscard]] Status recover_volume(const internal::VolumeDevice& device,
                                    const filesystem::KubeletRoot& kubelet);

// Thaws the file system of `point`, unless another pod or mount has it, or lvmd is taking a
// snapshot [P-MOUNT-30]. `mount` is a descriptor of the mount, which may have O_PATH. Call it
// before an unmount and after a mount of a device, because a freeze outlives its process and even
// the last mount.
void thaw_if_abandoned(const filesystem::MountPoint& point, int mount);

// Call it after an unmount.
void forget_faults_of_mount(const filesystem::MountPoint& point);

}  // namespace lvmd::mounts::mounter
