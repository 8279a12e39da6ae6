#include "lvmctl/volumes/usage.hpp"

#include <fcntl.h>
#include <libmount/libmount.h>
#include <linux/dm-ioctl.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>

#include <array>
#include <string_view>

#include "lib/base/files.hpp"
#include "lib/base/parse_number.hpp"
#include "lib/base/unique_c.hpp"
#include "lib/base/unique_fd.hpp"
#include "lib/fs_types/ext4.hpp"
#include "lib/fs_types/repair.hpp"
#include "lvmd/v1/mount.grpc.pb.h"

namespace lvmd::cli {
namespace {

// The status of a thin target begins with the number of mapped sectors. This is one ioctl, whereas
// libdevmapper makes `list` several times slower.
std::optional<std::uint64_t> allocated_bytes(dev_t device) {
  static const UniqueFd kControl{::open("/dev/mapper/control", O_RDONLY | O_CLOEXEC)};
  struct {
    dm_ioctl header;
    dm_target_spec target;
    std::array<char, 256> status;
  } buffer{};
  buffer.header.version[0] = DM_VERSION_MAJOR;
  buffer.header.data_size = sizeof buffer - 1;
  buffer.header.data_start = sizeof buffer.header;
  buffer.header.flags = DM_NOFLUSH_FLAG;
  buffer.header.dev = device;
  if (!kControl || ::ioctl(kControl.get(), DM_TABLE_STATUS, &buffer) != 0 ||
      std::string_view{buffer.target.target_type} != "thin")
    return std::nullopt;
  const std::string_view status{buffer.status.data()};
  const auto sectors = parse_number<std::uint64_t>(status.substr(0, status.find(' ')));
  return sectors ? std::optional{*sectors * 512} : std::nullopt;
}

// The device that is mounted: the volume, or the dm-crypt device that holds it.
dev_t top_device(const v1::VolumeStatus& volume) {
  const dev_t own = makedev(volume.dev_major(), volume.dev_minor());
  return volume.encrypted() ? holder_or_self(own) : own;
}

}  // namespace

std::vector<Mount> mounts_in(const Mounts& mounts, const v1::VolumeStatus& volume) {
  const auto found = mounts.find(top_device(volume));
  return volume.dev_major() == 0 || found == mounts.end() ? std::vector<Mount>{} : found->second;
}

Result<Mounts> read_mounts() {
  const UniqueC<libmnt_table, &mnt_unref_table> mount_table{
      ::mnt_new_table_from_file("/proc/self/mountinfo")};
  const UniqueC<libmnt_iter, &mnt_free_iter> next{::mnt_new_iter(MNT_ITER_FORWARD)};
  if (!mount_table || !next)
    return fail(Code::kFailedPrecondition, "cannot read /proc/self/mountinfo: mount /proc");
  Mounts mounts;
  for (libmnt_fs* fs = nullptr; ::mnt_table_next_fs(mount_table.get(), next.get(), &fs) == 0;) {
    const std::string target = ::mnt_fs_get_target(fs);
    const char* const source = ::mnt_fs_get_srcpath(fs);
    // The source, because btrfs shows another device number than that of its disk.
    const bool is_device = source != nullptr && std::string_view{source}.starts_with("/dev/");
    const auto begins = [](const char* options, const char* flag) {
      return options != nullptr && std::string_view{options}.starts_with(flag);
    };
    const bool is_forced_read_only =
        begins(::mnt_fs_get_vfs_options(fs), "rw") && begins(::mnt_fs_get_fs_options(fs), "ro");
    const bool is_published = target.contains("/volumeDevices/publish/");
    const auto id = static_cast<std::uint64_t>(::mnt_fs_get_id(fs));
    struct stat status{};
    if ((is_device || is_published) &&
        ::stat(is_published ? target.c_str() : source, &status) == 0 && S_ISBLK(status.st_mode))
      mounts[status.st_rdev].push_back(
          {target, is_published ? "" : ::mnt_fs_get_fstype(fs), is_forced_read_only, id});
    else if (is_device)
      mounts[::mnt_fs_get_devno(fs)].push_back({target, ::mnt_fs_get_fstype(fs), false, id});
  }
  return mounts;
}

Result<std::vector<Mount>> mounts_of(const v1::VolumeStatus& volume) {
  ASSIGN_OR_RETURN(const auto mounts, read_mounts());
  return mounts_in(mounts, volume);
}

bool is_ext4_in_fstab(const v1::VolumeStatus& volume) {
  const UniqueC<libmnt_table, &mnt_unref_table> fstab{::mnt_new_table_from_file("/etc/fstab")};
  const UniqueC<libmnt_iter, &mnt_free_iter> next{::mnt_new_iter(MNT_ITER_FORWARD)};
  for (libmnt_fs* fs = nullptr; ::mnt_table_next_fs(fstab.get(), next.get(), &fs) == 0;) {
    if (::mnt_fs_match_fstype(fs, "ext3,ext4,auto") == 0) continue;
    const char* tag = nullptr;
    const char* value = nullptr;
    // This resolves UUID= and LABEL= through udev's links, because libblkid would search the
    // volumes of tenants for a tag that it does not know.
    const std::string path =
        ::mnt_fs_get_tag(fs, &tag, &value) != 0
            ? ::mnt_fs_get_source(fs)
            : fmt::format("/dev/disk/by-{}/{}", std::string_view{tag} == "UUID" ? "uuid" : "label",
                          value);
    if (struct stat status{}; ::stat(path.c_str(), &status) == 0 && S_ISBLK(status.st_mode) &&
                              status.st_rdev == makedev(volume.dev_major(), volume.dev_minor()))
      return true;
  }
  return false;
}

Usage usage_of(const v1::VolumeGroupStatus& group, const v1::VolumeStatus& volume,
               const Mounts& mounts) {
  Usage usage;
  usage.mounts = mounts_in(mounts, volume);
  for (const v1::ThinPoolStatus& pool : group.thin_pools())
    if (pool.name() == volume.thin_pool()) usage.pool_state = pool.state();
  if (volume.dev_major() == 0 || !group.healthy()) return usage;
  if (!volume.thin_pool().empty())
    usage.allocated_bytes = allocated_bytes(makedev(volume.dev_major(), volume.dev_minor()));
  for (const Mount& mount : usage.mounts)
    if (struct statvfs fs{}; !mount.fs_type.empty() && ::statvfs(mount.target.c_str(), &fs) == 0) {
      usage.file_system_bytes = (fs.f_blocks - fs.f_bfree) * fs.f_frsize;
      break;
    }
  return usage;
}

Result<v1::NodeStatus> examined_status(Daemon& daemon) {
  ASSIGN_OR_RETURN(auto node, daemon.status(/*with_volumes=*/true));
  ASSIGN_OR_RETURN(const auto mounts, read_mounts());
  bool has_asked = false;
  for (const v1::VolumeGroupStatus& group : node.volume_groups())
    for (const v1::VolumeStatus& volume : group.volumes()) {
      const std::vector<Mount> own = mounts_in(mounts, volume);
      // The probes below can block on a disk that hangs, so they skip unhealthy groups and volumes.
      if (!group.healthy() || own.empty() || own.front().fs_type.empty() ||
          volume.condition().state() == "unusable")
        continue;
      if (!own.front().is_forced_read_only && !fs_types::has_shut_down(own.front().target) &&
          fs_types::ext4::error_count(top_device(volume)).value_or(0) == 0)
        continue;
      // GetUsage makes lvmd examine the file system and update the volume's condition. A failure is
      // ignored, because the read-only socket does not have this call.
      has_asked |= daemon
                       .call<v1::MountService>(&v1::MountService::Stub::GetUsage,
                                               client::make_volume_request<v1::GetUsageRequest>(
                                                   {volume.name(), volume.device_class()}))
                       .has_value();
    }
  if (has_asked) return daemon.status(/*with_volumes=*/true);
  return node;
}

std::map<std::pair<std::string, std::string>, std::vector<std::string>> problems_of(
    const v1::VolumeGroupStatus& group) {
  std::map<std::pair<std::string, std::string>, std::vector<std::string>> problems;
  for (const v1::VolumeStatus& volume : group.volumes())
    if (const v1::Condition& condition = volume.condition(); !condition.reason().empty())
      problems[{condition.state(), condition.message()}].push_back(
          volume.claim().empty() ? volume.name() : volume.claim());
  return problems;
}

Json condition_json(const v1::Condition& condition) {
  return {{"state", condition.state()},
          {"reason", condition.reason()},
          {"message", condition.message()}};
}

}  // namespace lvmd::cli
