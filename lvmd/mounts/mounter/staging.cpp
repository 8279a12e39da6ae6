#include "lvmd/mounts/mounter/staging.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "lvmd/ipc/kubelet.hpp"
#include "lvmd/mounts/mounter/growing.hpp"
#include "lvmd/mounts/mounter/lock.hpp"
#include "lvmd/mounts/mounter/mounted.hpp"
#include "lvmd/mounts/mounter/mounting.hpp"
#include "lvmd/mounts/mounter/volume_mounts.hpp"

namespace lvmd::mounts::mounter {
namespace {

constexpr mode_t kModeBits = 07777;
constexpr mode_t kNewRoot = 0755;
// TopoLVM's mode: pods with any user may write, and files belong to the directory's group.
constexpr mode_t kSharedRoot = 02777;

// Completes what a new mount needs. `mount` is the staging mount.
Status complete(const OpenVolume& volume, const MountBelow& mount,
                const model::KubeletRoot& kubelet) {
  const std::vector<std::string> roots = model::target_directories(kubelet);
  ASSIGN_OR_RETURN(const auto table, mount_table());
  // Once pods use the volume, the mode is theirs. If kubelet's directory is a bind mount, the
  // kernel repeats the staging mount at the source of that.
  const bool is_only_mount = std::ranges::none_of(*table, [&](const mounts::MountPoint& other) {
    return other.device == volume.number && model::target_at_end(other.target, kubelet) !=
                                                model::target_at_end(mount.target, kubelet);
  });
  if (is_only_mount) {
    ASSIGN_OR_RETURN(const auto opened, open_mount(mount, volume, roots));
    const UniqueFd directory{::open(fmt::format("/proc/self/fd/{}", opened.get()).c_str(),
                                    O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
    if (!directory) return fail_errno(errno, mount.target);
    RETURN_IF_ERROR(share_new_root(directory.get()));
  }
  const auto grown = grow_mount(volume, mount, roots);
  return grown ? Status{} : std::unexpected(grown.error());
}

Result<MountRequest> request_of(const internal::StageVolume& job,
                                const model::KubeletTarget& target,
                                const model::KubeletRoot& kubelet) {
  const std::string new_type{job.fs_type().empty() ? model::kDefaultFileSystem
                                                   : std::string_view{job.fs_type()}};
  const std::vector<std::string> flags{job.mount_flags().begin(), job.mount_flags().end()};
  ASSIGN_OR_RETURN(auto options,
                   model::parse_csi_options(flags, job.fs_type(), kubelet.extra_mount_options));
  const model::MountPlace place = place_of(target, kubelet);
  return MountRequest{.target = path_of(place),
                      .place = place,
                      .missing = Missing::kCreateLast,
                      .owns_directory = model::is_made_by_driver(target.kind),
                      // xfs and btrfs skip their recovery only in a read-only mount.
                      .read_only = options.read_only && options.skips_recovery(),
                      .content = {.fs_type = job.fs_type(), .format_as = new_type},
                      .check = true,
                      .options = std::move(options),
                      .nosuid = false,
                      .nodev = false,
                      // A clone whose source has been removed is no snapshot any more.
                      .duplicate_uuid = true};
}

}  // namespace

Status share_new_root(int directory, const Owner& owner) {
  struct stat status{};
  if (::fstat(directory, &status) != 0) return fail_errno(errno, "root directory");
  if (status.st_uid != owner.user || status.st_gid != owner.group ||
      (status.st_mode & kModeBits) != kNewRoot)
    return {};
  ASSIGN_OR_RETURN(const auto entry, any_entry(directory, "root directory", "lost+found"));
  if (entry) return {};
  if (::fchmod(directory, kSharedRoot) != 0) return fail_errno(errno, "mode of the root directory");
  return {};
}

Result<internal::Mounts> stage_volume(const internal::StageVolume& job,
                                      const model::KubeletRoot& kubelet) {
  ASSIGN_OR_RETURN(const auto target, ipc::from_proto(job.target()));
  ASSIGN_OR_RETURN(const auto request, request_of(job, target, kubelet));
  ASSIGN_OR_RETURN(const auto volume, open_volume(job.device()));
  // kubelet has made the directory, and pods get the device itself.
  if (target.kind == model::TargetKind::kBlockStaging) return internal::Mounts{};
  ASSIGN_OR_RETURN(auto mounted, mount_as_requested(volume, request));
  // Not held yet if the mount existed before.
  RETURN_IF_ERROR(lock(volume.fd.get(), "volume " + volume.name));
  const MountBelow mount{
      .point = {.target = request.target, .file_system = {}, .fs_type = mounted.fs_type()},
      .target = request.target};
  if (!mounted.read_only() && !mounted.awaits_record())
    RETURN_IF_ERROR(complete(volume, mount, kubelet));
  internal::Mounts mounts;
  *mounts.add_mounts() = std::move(mounted);
  return mounts;
}

}  // namespace lvmd::mounts::mounter
