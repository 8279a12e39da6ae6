#include "lvmd/mounts/mounter/staging.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "lib/base/reason.hpp"
#include "lib/fs_types/fs_type.hpp"
#include "lvmd/filesystem/mount_table/mount_table.hpp"
#include "lvmd/ipc/kubelet.hpp"
#include "lvmd/mounts/mounter/bind.hpp"
#include "lvmd/mounts/mounter/directory.hpp"
#include "lvmd/mounts/mounter/expansion.hpp"
#include "lvmd/mounts/mounter/mounted.hpp"
#include "lvmd/mounts/mounter/mounting.hpp"
#include "lvmd/mounts/mounter/published_device.hpp"
#include "lvmd/mounts/mounter/volume.hpp"

namespace lvmd::mounts::mounter {
namespace {

// The path does not have to exist.
Result<bool> is_mount_point(const filesystem::MountTarget& mount_target) {
  const auto directory = open_directory(mount_target, Missing::kLeave);
  if (!directory && directory.error().code == Code::kNotFound) return false;
  RETURN_IF_ERROR(directory);
  ASSIGN_OR_RETURN(const auto table, mount_table());
  return filesystem::mounted_at(*table, directory->path) != nullptr;
}

// Stages the volume if it is neither staged nor published at the target.
Result<internal::Mounts> stage_if_missing(const internal::PublishVolume& job,
                                          const filesystem::KubeletRoot& kubelet,
                                          const model::ClassCatalog& catalog,
                                          const filesystem::MountTarget& target,
                                          const filesystem::MountTarget& staging) {
  for (const filesystem::MountTarget* const mount_target : {&target, &staging}) {
    ASSIGN_OR_RETURN(const auto mounted, is_mount_point(*mount_target));
    if (mounted) return internal::Mounts{};
  }
  internal::StageVolume stage;
  *stage.mutable_device() = job.device();
  *stage.mutable_target() = job.staging();
  stage.set_fs_type(job.fs_type());
  *stage.mutable_mount_flags() = job.mount_flags();
  return stage_volume(stage, kubelet, catalog);
}

Result<internal::MountedVolume> publish_file_system(const internal::PublishVolume& job,
                                                    const filesystem::KubeletTarget& target,
                                                    const filesystem::KubeletRoot& kubelet,
                                                    const model::ClassCatalog& catalog,
                                                    const OpenVolume& volume) {
  ASSIGN_OR_RETURN(const auto staging, ipc::from_proto(job.staging()));
  const std::vector<std::string> flags{job.mount_flags().begin(), job.mount_flags().end()};
  ASSIGN_OR_RETURN(auto options,
                   fs_types::parse_csi_options(flags, job.fs_type(), kubelet.extra_mount_options));
  const filesystem::MountTarget mount_target = mount_target_of(target, kubelet);
  const filesystem::MountTarget from = mount_target_of(staging, kubelet);
  ASSIGN_OR_RETURN(const auto staged, stage_if_missing(job, kubelet, catalog, mount_target, from));
  if (!staged.mounts().empty() && staged.mounts(0).awaits_record()) return staged.mounts(0);
  MountRequest request{.target = path_of(mount_target), .mount_target = mount_target};
  request.missing = Missing::kCreateLast;
  request.read_only = job.read_only() || options.read_only;
  request.content.fs_type = job.fs_type();
  request.options = std::move(options);
  request.nosuid = false;
  request.nodev = false;
  request.bind_from =
      BindSource{.field = "its staging target", .target = path_of(from), .mount_target = from};
  return mount_as_requested(volume, request);
}

Status check_no_other_pod(const OpenVolume& volume, const filesystem::KubeletTarget& target,
                          const filesystem::KubeletRoot& kubelet) {
  ASSIGN_OR_RETURN(const auto mounts, mounts_below_roots(filesystem::target_directories(kubelet)));
  for (const ListedMount& mount : mounts) {
    const auto other = filesystem::parse_kubelet_target("target", mount.target, kubelet);
    if (!other || other->pod.empty() || *other == target) continue;
    if (mount.point.device == volume.number || is_device_node(mount.point, volume.number))
      return fail(Code::kFailedPrecondition,
                  "volume {} is published at {}, and its access mode permits one pod: wait until "
                  "that pod has ended",
                  volume.name, mount.target)
          .because(reason::kPublishedElsewhere)
          .with(key::kTarget, mount.target);
  }
  return {};
}

}  // namespace

Result<internal::Mounts> publish_volume(const internal::PublishVolume& job,
                                        const filesystem::KubeletRoot& kubelet,
                                        const model::ClassCatalog& catalog) {
  ASSIGN_OR_RETURN(const auto target, ipc::from_proto(job.target()));
  ASSIGN_OR_RETURN(const auto volume, open_volume(job.device()));
  if (job.single_writer()) RETURN_IF_ERROR(check_no_other_pod(volume, target, kubelet));
  ASSIGN_OR_RETURN(auto mounted, target.kind == filesystem::TargetKind::kPodDevice
                                     ? publish_device(volume, mount_target_of(target, kubelet),
                                                      job.read_only() || !job.device().writable())
                                     : publish_file_system(job, target, kubelet, catalog, volume));
  internal::Mounts mounts;
  *mounts.add_mounts() = std::move(mounted);
  return mounts;
}

namespace {

constexpr mode_t kModeBits = 07777;
constexpr mode_t kNewRoot = 0755;
// TopoLVM's mode: pods with any user may write, and files belong to the directory's group.
constexpr mode_t kSharedRoot = 02777;

// Sets the mode of a new root directory and expands the file system. `mount` is the staging mount.
Status complete(const OpenVolume& volume, const ListedMount& mount,
                const filesystem::KubeletRoot& kubelet) {
  const std::vector<std::string> roots = filesystem::target_directories(kubelet);
  ASSIGN_OR_RETURN(const auto table, mount_table());
  // Once pods use the volume, they control the mode. If kubelet's directory is a bind mount, the
  // kernel propagates the staging mount to its source, and that copy does not count.
  const bool is_only_mount = std::ranges::none_of(*table, [&](const filesystem::MountPoint& other) {
    return other.device == volume.number &&
           filesystem::parse_target_suffix(other.target, kubelet) !=
               filesystem::parse_target_suffix(mount.target, kubelet);
  });
  if (is_only_mount) {
    ASSIGN_OR_RETURN(const auto opened, open_mount(mount, volume, roots));
    const UniqueFd directory{::open(fmt::format("/proc/self/fd/{}", opened.get()).c_str(),
                                    O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
    if (!directory) return fail_errno(errno, mount.target);
    RETURN_IF_ERROR(make_new_root_writable(directory.get()));
  }
  const auto grown = expand_mount(volume, mount, roots);
  // A volume that is too small for an expansion must stay usable.
  if (grown || grown.error().code == Code::kOutOfRange) return {};
  return std::unexpected(grown.error());
}

// TopoLVM mounts the device itself for a pod that only reads, so the whole file system is
// read-only, and the kernel refuses the staging mount. That pod's mount stays read-only.
Status permit_staging_beside_topolvm(const OpenVolume& volume,
                                     const filesystem::KubeletRoot& kubelet) {
  const std::vector<std::string> roots = filesystem::target_directories(kubelet);
  ASSIGN_OR_RETURN(const auto mounts, mounts_below_roots(roots));
  const std::vector<ListedMount> own = mounts_of(mounts, volume.number);
  // After an error, the kernel leaves "rw" in the options of a writable mount.
  const bool only_readers = std::ranges::all_of(own, [&](const ListedMount& mount) {
    const auto target = filesystem::parse_target_suffix(mount.target, kubelet);
    return target && target->kind == filesystem::TargetKind::kPodMount &&
           !std::ranges::contains(mount.point.options, "rw") &&
           !fs_types::CsiOptions{.file_system = mount.point.options}.skips_recovery();
  });
  if (own.empty() || !only_readers) return {};
  ASSIGN_OR_RETURN(const auto opened, open_mount(own.front(), volume, roots));
  return make_superblock_writable(opened.get());
}

Result<MountRequest> request_of(const internal::StageVolume& job,
                                const filesystem::KubeletTarget& target,
                                const filesystem::KubeletRoot& kubelet,
                                const model::ClassCatalog& catalog) {
  const std::string new_type{job.fs_type().empty() ? fs_types::default_type().name
                                                   : std::string_view{job.fs_type()}};
  const std::vector<std::string> flags{job.mount_flags().begin(), job.mount_flags().end()};
  ASSIGN_OR_RETURN(auto options,
                   fs_types::parse_csi_options(flags, job.fs_type(), kubelet.extra_mount_options));
  // The kernel refuses contexts without SELinux, so mount(8) omits them too.
  if (::access("/sys/fs/selinux/enforce", F_OK) != 0) {
    options.context.clear();
    std::erase_if(options.file_system,
                  [](const std::string& option) { return option.contains("context=\""); });
  }
  const filesystem::MountTarget mount_target = mount_target_of(target, kubelet);
  return MountRequest{
      .target = path_of(mount_target),
      .mount_target = mount_target,
      .missing = Missing::kCreateLast,
      .owns_directory = filesystem::is_created_by_driver(target.kind),
      // xfs and btrfs skip their recovery only in a read-only mount.
      .read_only = options.read_only && options.skips_recovery(),
      .content = {.fs_type = job.fs_type(), .format_as = new_type, .catalog = catalog},
      .check = true,
      .options = std::move(options),
      .nosuid = false,
      .nodev = false};
}

}  // namespace

Status make_new_root_writable(int directory, const Owner& owner) {
  struct stat status{};
  if (::fstat(directory, &status) != 0)
    return fail_errno(errno, "stat the root directory of the volume");
  if (status.st_uid != owner.user || status.st_gid != owner.group ||
      (status.st_mode & kModeBits) != kNewRoot)
    return {};
  ASSIGN_OR_RETURN(const auto entry, any_entry(directory, "root directory", "lost+found"));
  if (entry) return {};
  if (::fchmod(directory, kSharedRoot) != 0)
    return fail_errno(errno, "chmod the root directory of the volume");
  return {};
}

Result<internal::Mounts> stage_volume(const internal::StageVolume& job,
                                      const filesystem::KubeletRoot& kubelet,
                                      const model::ClassCatalog& catalog) {
  ASSIGN_OR_RETURN(const auto target, ipc::from_proto(job.target()));
  ASSIGN_OR_RETURN(const auto request, request_of(job, target, kubelet, catalog));
  ASSIGN_OR_RETURN(const auto volume, open_volume(job.device()));
  // kubelet has created the directory, and pods get the device itself.
  if (target.kind == filesystem::TargetKind::kBlockStaging) return internal::Mounts{};
  if (!request.read_only && job.device().writable())
    RETURN_IF_ERROR(permit_staging_beside_topolvm(volume, kubelet));
  ASSIGN_OR_RETURN(auto mounted, mount_as_requested(volume, request));
  // The lock is not held yet if the mount already existed.
  RETURN_IF_ERROR(lock(volume.fd.get(), "volume " + volume.name));
  const ListedMount mount{
      .point = {.target = request.target, .file_system = {}, .fs_type = mounted.fs_type()},
      .target = request.target};
  if (!mounted.read_only() && !mounted.awaits_record())
    RETURN_IF_ERROR(complete(volume, mount, kubelet));
  internal::Mounts mounts;
  *mounts.add_mounts() = std::move(mounted);
  return mounts;
}

}  // namespace lvmd::mounts::mounter
