// Unmounts volumes [P-MOUNT-10, P-MOUNT-11, P-CSI-41, P-CSI-42]. Both functions are idempotent and
// return the removed mounts. They stop at the first busy mount and return FailedPrecondition with
// the name of a process that uses it.
#pragma once

#include <span>
#include <string>

#include "internal/mount.pb.h"
#include "lib/base/result.hpp"
#include "lvmd/filesystem/paths/kubelet_target.hpp"

namespace lvmd::mounts::mounter {

// Unmounts the target, or all mounts of the volume, and removes the mount points if they are empty.
// Considers only mounts below `roots`, the mount-roots in lvmd.yaml.
[[nodiscard]] Result<internal::Mounts> unmount(const internal::UnmountVolume& job,
                                               std::span<const std::string> roots);

// Unmounts everything at the target, and removes its directory or file if the CSI driver created
// it. Blocks the calling thread.
[[nodiscard]] Result<internal::Mounts> unmount(const filesystem::KubeletTarget& target,
                                               const filesystem::KubeletRoot& kubelet);

}  // namespace lvmd::mounts::mounter
