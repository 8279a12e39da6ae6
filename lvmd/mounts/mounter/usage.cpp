#include "lvmd/mounts/mounter/usage.hpp"

#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <optional>
#include <string_view>
#include <utility>

#include "lib/base/attributes.hpp"
#include "lib/base/failpoint.hpp"
#include "lib/base/fault_record.hpp"
#include "lib/base/reason.hpp"
#include "lib/fs_types/fs_type.hpp"
#include "lib/fs_types/repair.hpp"
#include "lvmd/ipc/kubelet.hpp"
#include "lvmd/mounts/mounter/directory.hpp"
#include "lvmd/mounts/mounter/faults.hpp"
#include "lvmd/mounts/mounter/mounted.hpp"
#include "lvmd/mounts/mounter/published_device.hpp"
#include "lvmd/mounts/mounter/volume.hpp"

namespace lvmd::mounts::mounter {
namespace {

constexpr std::string_view kShutDown = "shutdown";

void add_error(v1::GetUsageResponse& usage, std::string_view kind, std::uint64_t count) {
  v1::FileSystemError& error = *usage.add_errors();
  error.set_kind(std::string{kind});
  error.set_count(count);
}

bool has_option(const ListedMount& mount, std::string_view option) {
  return std::ranges::contains(mount.point.options, option);
}

Status fill_in_errors(const ListedMount& mount, const OpenVolume& volume, int root,
                      v1::GetUsageResponse& usage) {
  const UniqueFd directory{
      ::open(fmt::format("/proc/self/fd/{}", root).c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
  if (!directory && errno != EIO) return fail_errno(errno, mount.target);
  // An xfs that the kernel has shut down cannot be opened; an ext4 has an option since Linux 6.15.
  if (!directory || has_option(mount, kShutDown) || fs_types::has_shut_down(mount.point.target))
    add_error(usage, kShutDown, 1);
  const fs_types::FsType* const type = fs_types::find(mount.point.fs_type);
  if (!directory || type == nullptr) return {};
  ASSIGN_OR_RETURN(const auto errors,
                   type->errors({.directory = directory.get(), .volume = volume.device()}));
  for (const auto& [kind, count] : errors)
    if (count != 0) add_error(usage, kind, count);
  // A read-only file system whose mount is still "rw" was stopped by the kernel after an error.
  // This is the only sign of a full pool on btrfs, which does not count those errors.
  if (usage.errors().empty() && usage.read_only() && mount.point.options.front() == "rw")
    add_error(usage, "forced_read_only", 1);
  return {};
}

Status fill_in_mount(const ListedMount& mount, const OpenVolume& volume,
                     std::span<const std::string> roots, v1::GetUsageResponse& usage) {
  ASSIGN_OR_RETURN(const auto root, open_mount(mount, volume, roots));
  usage.set_target(mount.target);
  usage.set_fs_type(mount.point.fs_type);
  struct statvfs status{};
  if (::fstatvfs(root.get(), &status) == 0)
    fill_in_capacity(status, usage);
  else if (errno != EIO)
    return fail_errno(errno, "get the usage of " + mount.target);
  // After an error, newer kernels set this option on an ext4 instead of ro.
  usage.set_read_only(mount.point.read_only || has_option(mount, "emergency_ro"));
  return fill_in_errors(mount, volume, root.get(), usage);
}

Failure not_mounted(const OpenVolume& volume, const std::string& target) {
  return fail(Code::kFailedPrecondition,
              "volume {} is not mounted at {}: ListMounts returns its mounts", volume.name, target)
      .because(reason::kNotMounted)
      .with(key::kTarget, target);
}

}  // namespace

void fill_in_capacity(const struct statvfs& status, v1::GetUsageResponse& usage) {
  v1::Capacity& bytes = *usage.mutable_bytes();
  bytes.set_total(status.f_blocks * status.f_frsize);
  bytes.set_used((status.f_blocks - status.f_bfree) * status.f_frsize);
  bytes.set_available(status.f_bavail * status.f_frsize);
  if (status.f_files == 0) return;
  v1::Capacity& inodes = *usage.mutable_inodes();
  inodes.set_total(status.f_files);
  inodes.set_used(status.f_files - status.f_ffree);
  inodes.set_available(status.f_favail);
}

Result<v1::GetUsageResponse> usage_of(const internal::GetUsage& job,
                                      std::span<const std::string> roots,
                                      const filesystem::KubeletRoot& kubelet) {
  std::string target = job.target();
  std::optional<filesystem::MountTarget> published;
  if (job.has_kubelet_target()) {
    ASSIGN_OR_RETURN(const auto of_kubelet, ipc::from_proto(job.kubelet_target()));
    filesystem::MountTarget mount_target = mount_target_of(of_kubelet, kubelet);
    target = path_of(mount_target);
    // Rejects a path through a symbolic link, which the mount table lists under another name.
    if (const auto parent = open_parent(mount_target, Missing::kLeave);
        !parent && parent.error().code != Code::kNotFound)
      return std::unexpected(parent.error());
    if (of_kubelet.kind == filesystem::TargetKind::kPodDevice) published = std::move(mount_target);
  }
  auto opened = open_volume(job.device());
  const bool is_closed = !opened && opened.error().reason == reason::kNotMounted;
  ASSIGN_OR_RETURN(const auto volume,
                   is_closed ? open_logical_volume(job.device()) : std::move(opened));
  // If the file system hangs, only one mounter hangs with it. The others fail with ABORTED.
  RETURN_IF_ERROR(lock(volume.fd.get(), "volume " + volume.name));
  failpoint("mounter.usage");
  v1::GetUsageResponse usage;
  ASSIGN_OR_RETURN(const auto device, device_bytes(volume));
  usage.set_volume_bytes(static_cast<std::int64_t>(device - (is_closed ? kLuksHeaderBytes : 0)));
  usage.set_read_only(volume.read_only);
  const dev_t lv =
      filesystem::to_dev_t({.major = job.device().major(), .minor = job.device().minor()});
  if (has_fault(Fault::kLostWrites, dm_uuid_of(lv))) add_error(usage, "lost_writes", 1);
  if (published) {
    ASSIGN_OR_RETURN(const auto is_there, is_published_at(volume, *published));
    if (!is_there) return not_mounted(volume, target);
    usage.set_target(target);
    return usage;
  }
  ASSIGN_OR_RETURN(const auto below, mounts_below_roots(roots));
  const auto mounts = mounts_of(below, volume.number);
  const auto mount =
      target.empty() ? mounts.begin() : std::ranges::find(mounts, target, &ListedMount::target);
  if (mount == mounts.end() && !target.empty()) return not_mounted(volume, target);
  if (mount == mounts.end()) return usage;
  const int without_mount = usage.errors_size();
  RETURN_IF_ERROR(fill_in_mount(*mount, volume, roots, usage));
  const bool runs = check_file_system_runs(volume).has_value();
  update_fault(Fault::kShutDown, volume.uuid, !runs);
  update_fault(Fault::kErrors, volume.uuid, runs && usage.errors_size() > without_mount);
  return usage;
}

}  // namespace lvmd::mounts::mounter
