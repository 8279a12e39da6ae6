#include "lvmd/mounts/mounter/unmounting.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <linux/btrfs.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <optional>
#include <ranges>
#include <utility>
#include <vector>

#include "lib/base/failpoint.hpp"
#include "lib/base/log.hpp"
#include "lib/base/reason.hpp"
#include "lib/fs_types/fs_type.hpp"
#include "lvmd/filesystem/mount_table/users.hpp"
#include "lvmd/filesystem/paths/mount_rules.hpp"
#include "lvmd/lvm/devmapper/dm_control.hpp"
#include "lvmd/lvm/devmapper/write_errors.hpp"
#include "lvmd/mounts/mounter/directory.hpp"
#include "lvmd/mounts/mounter/faults.hpp"
#include "lvmd/mounts/mounter/mounted.hpp"
#include "lvmd/mounts/mounter/published_device.hpp"
#include "lvmd/mounts/mounter/unthrottled.hpp"
#include "lvmd/mounts/mounter/volume.hpp"

namespace lvmd::mounts::mounter {
namespace {

// The device numbers that identify the users of a busy mount.
struct Numbers {
  // What stat(2) shows for files in the mount.
  filesystem::DeviceNumber files;
  // The device whose node is mounted.
  std::optional<filesystem::DeviceNumber> device;
};

Numbers numbers_of(int root) {
  struct statx status{};
  if (::statx(root, "", AT_EMPTY_PATH, STATX_TYPE, &status) != 0) return {};
  Numbers numbers{.files = {.major = status.stx_dev_major, .minor = status.stx_dev_minor},
                  .device = {}};
  if (S_ISBLK(status.stx_mode))
    numbers.device = {.major = status.stx_rdev_major, .minor = status.stx_rdev_minor};
  return numbers;
}

std::string holder_of(const filesystem::MountPoint& point, const Numbers& numbers) {
  auto users = numbers.device
                   ? filesystem::processes_with_device(*numbers.device)
                   : filesystem::processes_using(std::array{point.file_system, numbers.files});
  if (users) std::erase_if(*users, [](const auto& user) { return user.pid == ::getpid(); });
  if (users && !users->empty()) {
    const std::size_t others = users->size() - 1;
    return fmt::format("{} (pid {}){}", users->front().program, users->front().pid,
                       others == 0 ? "" : fmt::format(" and {} more", others));
  }
  if (const auto table = mount_table()) {
    const auto below = filesystem::mounts_below(**table, point.target);
    if (!below.empty()) return fmt::format("the mount {} below it", below.front().target);
  }
  return "something other than a process, such as a loop device or swap on one of its files";
}

Failure busy(const ListedMount& below, const Numbers& numbers) {
  const std::string holder = holder_of(below.point, numbers);
  return fail(Code::kFailedPrecondition, "{} is busy: {} uses it", below.target, holder)
      .because(reason::kMountBusy)
      .with(key::kTarget, below.target)
      .with(key::kHolder, holder);
}

// Whether a mount point is a file, and whether the unmount removes it.
struct MountPointKind {
  bool is_file = false;
  bool is_removed = true;
  // False for the mount of a pod. The staging mount keeps that file system mounted, so the unmount
  // writes no cached data.
  bool is_flushed = true;
};

Result<Entry> open_entry(const filesystem::MountTarget& mount_target, const MountPointKind& kind) {
  return kind.is_file ? open_file(mount_target, Missing::kLeave)
                      : open_directory(mount_target, Missing::kLeave);
}

void remove(const Entry& entry, const MountPointKind& kind) {
  if (!kind.is_removed)
    renew_if_empty(entry);
  else if (kind.is_file)
    remove_empty_file(entry);
  else
    remove_if_empty(entry);
}

// Handles a mount that is unreachable by its path. Returns false if another process unmounted it.
Result<bool> check_gone(const ListedMount& below) {
  ASSIGN_OR_RETURN(const auto table, mount_table());
  if (filesystem::mounted_at(*table, below.point.target) == nullptr) return false;
  return fail(Code::kFailedPrecondition,
              "cannot unmount {}: a mount on one of its parent directories hides it: unmount that "
              "first",
              below.target)
      .because(reason::kTargetUnusable)
      .with(key::kTarget, below.target);
}

// umount(2) succeeds even if it cannot write the cached data [P-MOUNT-28].
Status record_lost_writes(const filesystem::MountPoint& point, int mount) {
  const auto volume = point.device ? volume_of(*point.device) : std::nullopt;
  if (!volume) return {};
  const UniqueFd root{::openat(mount, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
  if (root) {
    // syncfs(2) reports a write error only once, so a kill during a long call would lose the error.
    // The ioctls write the data first without consuming the error, which keeps syncfs(2) short.
    const UniqueFd device{
        ::open(fmt::format("/dev/dm-{}", point.device->minor).c_str(), O_RDONLY | O_CLOEXEC)};
    if (::ioctl(root.get(), BTRFS_IOC_SYNC, 0) != 0) ::ioctl(device.get(), BLKFLSBUF, 0);
    if (::syncfs(root.get()) == 0) return {};
  } else if (errno != EIO) {
    return fail_errno(errno, point.target);
  }
  log::error(fmt::format("volume {}/{} has lost writes: check its file system and its data",
                         volume->volume_group, volume->volume));
  ASSIGN_OR_RETURN(const auto control, devmapper::DmControl::open());
  ASSIGN_OR_RETURN(const auto lv,
                   control.number_of(model::dm_device_name(volume->volume_group, volume->volume)));
  return lv ? devmapper::record_write_error(*lv) : Status{};
}

// The next mount may not be lvmd's, so this repairs what a failed unmount has left [P-MOUNT-29].
Status prepare_next_mount(const filesystem::MountPoint& point) {
  const fs_types::FsType* const type = fs_types::find(point.fs_type);
  if (type == nullptr || type->needs_check == nullptr || type->enable_features == nullptr ||
      point.read_only || !point.device || !volume_of(*point.device))
    return {};
  const std::string path = fmt::format("/dev/dm-{}", point.device->minor);
  const UniqueFd fd{::open(path.c_str(), O_RDONLY | O_CLOEXEC)};
  if (!fd) return fail_errno(errno, path);
  const fs_types::Device device{.fd = fd.get(), .path = path, .name = path, .uuid = {}};
  if (!type->needs_check(device).value_or(false)) return {};
  RETURN_IF_ERROR(lock(fd.get(), path));
  const bool is_mounted = !UniqueFd{::open(path.c_str(), O_RDONLY | O_EXCL | O_CLOEXEC)};
  return is_mounted ? Status{} : type->enable_features(device, {});
}

// Returns false if the mount no longer existed.
Result<bool> unmount_one(const ListedMount& below, const filesystem::MountTarget& mount_target,
                         const MountPointKind& kind) {
  auto entry = open_entry(mount_target, kind);
  if (!entry && entry.error().code == Code::kNotFound) return check_gone(below);
  RETURN_IF_ERROR(entry);
  const Numbers numbers = numbers_of(entry->fd.get());
  thaw_if_abandoned(below.point, entry->fd.get());
  if (kind.is_flushed)
    if (const Status checked = record_lost_writes(below.point, entry->fd.get()); !checked)
      log::warning("cannot check for lost writes: " + checked.error().message);
  // An open descriptor would keep the mount busy, so umount2 gets a path through the parent.
  entry->fd.reset();
  const std::string path = fmt::format("/proc/self/fd/{}/{}", entry->parent.get(), entry->name);
  const bool unmounted = ::umount2(path.c_str(), UMOUNT_NOFOLLOW) == 0;
  if (!unmounted && errno == EBUSY) return busy(below, numbers);
  // EINVAL: nothing is mounted there.
  if (!unmounted && errno != EINVAL && errno != ENOENT)
    return fail_errno(errno, fmt::format("unmount {}", below.target));
  failpoint("mounter.gone");
  remove(*entry, kind);
  if (unmounted && kind.is_flushed) {
    forget_faults_of_mount(below.point);
    if (const Status prepared = prepare_next_mount(below.point); !prepared)
      log::warning(prepared.error().message);
  }
  return unmounted ? true : check_gone(below);
}

bool is_of(const filesystem::MountPoint& point, const internal::VolumeDevice& device) {
  return point.device &&
         volume_of(*point.device) ==
             model::VolumeName{.volume_group = device.volume_group(), .volume = device.name()};
}

std::optional<model::VolumeName> volume_at(const filesystem::MountPoint& point) {
  const auto device =
      point.fs_type == "devtmpfs" ? filesystem::block_device_at(point.target) : point.device;
  return device ? volume_of(*device) : std::nullopt;
}

Status check_permitted(const internal::UnmountVolume& job, const internal::MountedVolume& mount) {
  const std::string volume = fmt::format("{}/{}", mount.volume_group(), mount.name());
  if (!job.restricted() || std::ranges::contains(job.permitted(), volume)) return {};
  return fail(Code::kPermissionDenied,
              "only root may unmount {}: it is not a known lvmd or TopoLVM volume", mount.target())
      .because(reason::kVolumeForeign);
}

// Removes the mount point that an interrupted mount or unmount left behind.
Status remove_leftover(const filesystem::MountTarget& mount_target, const MountPointKind& kind) {
  const auto entry = open_entry(mount_target, kind);
  if (entry) remove(*entry, kind);
  if (!entry && entry.error().code != Code::kNotFound) return std::unexpected(entry.error());
  return {};
}

// A published device, locked against other jobs for its volume. Empty if the device is gone.
struct LockedDevice {
  UniqueFd fd{};
  filesystem::DeviceNumber number{};
};

Result<LockedDevice> lock_published_device(const filesystem::MountTarget& mount_target) {
  const auto file = open_file(mount_target, Missing::kLeave);
  if (!file) return LockedDevice{};
  const auto number = numbers_of(file->fd.get()).device;
  if (!number) return LockedDevice{};
  LockedDevice device{.fd = {}, .number = *number};
  device.fd.reset(::open(fmt::format("/dev/block/{}:{}", number->major, number->minor).c_str(),
                         O_RDONLY | O_CLOEXEC));
  if (device.fd) RETURN_IF_ERROR(lock(device.fd.get(), path_of(mount_target)));
  return device;
}

Status unmount_layers(const std::vector<ListedMount>& layers,
                      const filesystem::MountTarget& mount_target, const MountPointKind& kind,
                      internal::Mounts& removed) {
  for (const ListedMount& below : layers) {
    ASSIGN_OR_RETURN(const auto unmounted, unmount_one(below, mount_target, kind));
    if (unmounted) *removed.add_mounts() = describe_mount(below.point, below.target);
  }
  auto rest = remove_leftover(mount_target, kind);
  // The target is something that the driver did not create. It stays, and nothing is mounted on it.
  // That is only certain if its parent directory is reachable.
  if (!rest && rest.error().code == Code::kFailedPrecondition &&
      open_parent(mount_target, Missing::kLeave))
    return {};
  return rest;
}

}  // namespace

Result<internal::Mounts> unmount(const internal::UnmountVolume& job,
                                 std::span<const std::string> roots) {
  ASSIGN_OR_RETURN(const auto found, mounts_below_roots(roots));
  std::vector<ListedMount> wanted;
  // The last mount comes first: it may hide or be below an earlier one.
  for (const ListedMount& below : found | std::views::reverse)
    if (job.has_device() ? is_of(below.point, job.device()) : below.target == job.target())
      wanted.push_back(below);
  if (!job.has_device()) {
    if (wanted.empty()) {
      ASSIGN_OR_RETURN(auto mount_target,
                       filesystem::check_mount_target("target", job.target(), roots));
      mount_target.crosses_mounts = false;
      RETURN_IF_ERROR(remove_leftover(mount_target, {}));
      return internal::Mounts{};
    }
    wanted.resize(1);
  }
  internal::Mounts removed;
  for (const ListedMount& below : wanted) {
    ASSIGN_OR_RETURN(const auto mount_target,
                     filesystem::check_mount_target("target", below.target, roots));
    internal::MountedVolume described = describe_mount(below.point, below.target);
    RETURN_IF_ERROR(check_permitted(job, described));
    const Unthrottled unthrottled{volume_at(below.point)};
    ASSIGN_OR_RETURN(const auto unmounted, unmount_one(below, mount_target, {}));
    if (unmounted) *removed.add_mounts() = std::move(described);
  }
  return removed;
}

Result<internal::Mounts> unmount(const filesystem::KubeletTarget& target,
                                 const filesystem::KubeletRoot& kubelet) {
  const bool is_device = target.kind == filesystem::TargetKind::kPodDevice;
  const bool is_of_pod = filesystem::is_created_by_driver(target.kind);
  const MountPointKind kind{
      .is_file = is_device, .is_removed = is_of_pod, .is_flushed = !is_of_pod};
  const filesystem::MountTarget mount_target = mount_target_of(target, kubelet);
  const std::string path = path_of(mount_target);
  ASSIGN_OR_RETURN(const auto found, mounts_below_roots(filesystem::target_directories(kubelet)));
  std::vector<ListedMount> layers;
  // The last mount comes first: it hides the earlier ones.
  for (const ListedMount& below : found | std::views::reverse)
    if (below.target == path) layers.push_back(below);
  internal::Mounts removed;
  const Unthrottled unthrottled{layers.empty() ? std::nullopt : volume_at(layers.front().point)};
  LockedDevice device;
  if (is_device && !layers.empty()) {
    ASSIGN_OR_RETURN(device, lock_published_device(mount_target));
  }
  auto done = unmount_layers(layers, mount_target, kind, removed);
  if (device.fd)
    if (auto settled = update_write_access(device.fd.get(), device.number); done) done = settled;
  RETURN_IF_ERROR(done);
  return removed;
}

}  // namespace lvmd::mounts::mounter
