#include "lvmd/mounts/mounter/mounted.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include "lib/base/reason.hpp"
#include "lvmd/mounts/mounter/directory.hpp"

namespace lvmd::mounts::mounter {

Result<std::shared_ptr<const std::vector<filesystem::MountPoint>>> mount_table() {
  static filesystem::CachedMountTable known;
  return known.read();
}

internal::MountedVolume describe_mount(const filesystem::MountPoint& point,
                                       std::string_view target) {
  internal::MountedVolume described;
  described.set_target(std::string{target});
  described.set_fs_type(point.fs_type);
  described.set_read_only(point.read_only);
  described.mutable_options()->Assign(point.options.begin(), point.options.end());
  if (!point.device) return described;
  described.set_major(point.device->major);
  described.set_minor(point.device->minor);
  if (auto volume = volume_of(*point.device)) {
    described.set_volume_group(std::move(volume->volume_group));
    described.set_name(std::move(volume->volume));
  }
  return described;
}

Result<std::vector<ListedMount>> mounts_below_roots(std::span<const std::string> roots) {
  ASSIGN_OR_RETURN(const auto table, mount_table());
  std::vector<ListedMount> found;
  for (const std::string& root : roots) {
    const auto resolved = resolved_root(root, Missing::kLeave);
    if (!resolved && resolved.error().code == Code::kNotFound) continue;
    RETURN_IF_ERROR(resolved);
    for (filesystem::MountPoint& point : filesystem::mounts_below(*table, *resolved)) {
      std::string target = root + point.target.substr(resolved->size());
      const auto position = std::ranges::upper_bound(found, target, {}, &ListedMount::target);
      found.insert(position, ListedMount{.point = std::move(point), .target = std::move(target)});
    }
  }
  return found;
}

Result<internal::Mounts> list_mounts(std::span<const std::string> roots) {
  ASSIGN_OR_RETURN(const auto found, mounts_below_roots(roots));
  internal::Mounts mounts;
  for (const auto& [point, target] : found) *mounts.add_mounts() = describe_mount(point, target);
  return mounts;
}

std::vector<ListedMount> mounts_of(const std::vector<ListedMount>& mounts,
                                   filesystem::DeviceNumber device) {
  std::vector<ListedMount> found;
  for (auto mount = mounts.begin(); mount != mounts.end(); ++mount) {
    const auto next = std::next(mount);
    const bool hidden = next != mounts.end() && next->target == mount->target;
    if (!hidden && mount->point.device == device) found.push_back(*mount);
  }
  return found;
}

Result<UniqueFd> open_mount(const ListedMount& mount, const OpenVolume& volume,
                            std::span<const std::string> roots) {
  ASSIGN_OR_RETURN(const auto mount_target,
                   filesystem::check_mount_target("target", mount.target, roots));
  auto directory = open_directory(mount_target, Missing::kLeave);
  if (!directory && directory.error().code != Code::kNotFound)
    return std::unexpected(directory.error());
  // An open descriptor keeps the mount, so the table is read after the descriptor is open.
  ASSIGN_OR_RETURN(const auto table, mount_table());
  const filesystem::MountPoint* const there =
      directory ? filesystem::mounted_at(*table, directory->path) : nullptr;
  if (there == nullptr || there->device != volume.number)
    return fail(Code::kAborted, "another process unmounted volume {} from {}: try again",
                volume.name, mount.target)
        .because(reason::kNotMounted)
        .with(key::kTarget, mount.target);
  return std::move(directory->fd);
}

}  // namespace lvmd::mounts::mounter
