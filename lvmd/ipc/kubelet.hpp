// Converts kubelet's target paths and root directory to and from protobuf messages.
#pragma once

#include "internal/mount.pb.h"
#include "lib/base/result.hpp"
#include "lvmd/filesystem/paths/kubelet_target.hpp"

namespace lvmd::ipc {

[[nodiscard]] internal::KubeletTarget to_proto(const filesystem::KubeletTarget& target);
[[nodiscard]] internal::KubeletRoot to_proto(const filesystem::KubeletRoot& root);

// Returns InvalidArgument if the target fails check_kubelet_target().
[[nodiscard]] Result<filesystem::KubeletTarget> from_proto(const internal::KubeletTarget& target);
[[nodiscard]] filesystem::KubeletRoot from_proto(const internal::KubeletRoot& root);

}  // namespace lvmd::ipc
