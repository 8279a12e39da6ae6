// Lists the mounts below the mount roots, the directories in which lvmd may mount volumes.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "internal/mount.pb.h"
#include "lib/base/result.hpp"
#include "lib/base/unique_fd.hpp"
#include "lvmd/filesystem/mount_table/mount_table.hpp"
#include "lvmd/mounts/mounter/volume.hpp"

namespace lvmd::mounts::mounter {

// Returns the cached mount table of this process (see CachedMountTable). The process must not
// switch to another mount namespace after the first call.
[[nodiscard]] Result<std::shared_ptr<const std::vector<filesystem::MountPoint>>> mount_table();

// Converts a mount table entry for a reply. `target` is the path to report (see ListedMount).
[[nodiscard]] internal::MountedVolume describe_mount(const filesystem::MountPoint& point,
                                                     std::string_view target);

// A mount below a root. `point` has the path with symbolic links resolved, as the kernel reports
// it. `target` has the path as the API reports it, with the root as written in lvmd.yaml.
struct ListedMount {
  filesystem::MountPoint point;
  std::string target;
};

// Returns the mounts below all roots, sorted by target and then in the order of their creation. A
// root that does not exist has no mounts.
[[nodiscard]] Result<std::vector<ListedMount>> mounts_below_roots(
    std::span<const std::string> roots);

// Returns the result of mounts_below_roots() as the reply to a ListMounts job.
[[nodiscard]] Result<internal::Mounts> list_mounts(std::span<const std::string> roots);

// Returns the mounts of `device`, except those that a later mount at the same target hides.
// `mounts` must be sorted as by mounts_below_roots(), and the result keeps that order. Pure.
[[nodiscard]] std::vector<ListedMount> mounts_of(const std::vector<ListedMount>& mounts,
                                                 filesystem::DeviceNumber device);

// Opens the root directory of the mount with O_PATH. Returns Aborted if another process has
// unmounted it or mounted over it in the meantime.
[[nodiscard]] Result<UniqueFd> open_mount(const ListedMount& mount, const OpenVolume& volume,
                                          std::span<const std::string> roots);

}  // namespace lvmd::mounts::mounter
