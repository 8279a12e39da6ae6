// Validates mount jobs: the mounts, unmounts and other operations that lvmd-server requests. The
// supervisor checks each job again, because it does not trust the unprivileged lvmd-server.
#pragma once

#include <optional>
#include <span>
#include <string>

#include "internal/mount.pb.h"
#include "lib/base/result.hpp"
#include "lvmd/filesystem/paths/kubelet_target.hpp"
#include "lvmd/model/device_class.hpp"

namespace lvmd::mounts {

// What the configuration permits a job to use.
struct JobLimits {
  // The directories below which lvmd may mount volumes: mount-roots in lvmd.yaml.
  std::span<const std::string> roots;
  std::span<const std::string> volume_groups;
  // Nullopt if the CSI driver is disabled.
  std::optional<filesystem::KubeletRoot> kubelet{};
  model::ClassCatalog catalog{};
};

// Returns a copy of the job with the roots and the catalog from `limits`. Returns
// InvalidArgument if the job has no operation, or names a volume group, target, file system or
// mount option that is not permitted. Pure.
[[nodiscard]] Result<internal::MountJob> checked_mount_job(const internal::MountJob& job,
                                                           const JobLimits& limits);

}  // namespace lvmd::mounts
