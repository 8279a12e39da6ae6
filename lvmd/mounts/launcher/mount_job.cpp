#include "lvmd/mounts/launcher/mount_job.hpp"

#include <algorithm>
#include <initializer_list>
#include <string_view>
#include <vector>

#include "lib/fs_types/mount_options.hpp"
#include "lvmd/filesystem/paths/mount_rules.hpp"
#include "lvmd/ipc/convert.hpp"
#include "lvmd/ipc/kubelet.hpp"
#include "lvmd/model/names.hpp"

namespace lvmd::mounts {
namespace {

using Words = std::span<const std::string>;

Status check_device(const internal::VolumeDevice& device, Words volume_groups) {
  if (!std::ranges::contains(volume_groups, device.volume_group()))
    return fail(Code::kInvalidArgument, "volume group \"{}\" is not configured",
                device.volume_group());
  return model::check_lv_name("name", device.name());
}

Status check_target(std::string_view field, const std::string& target, Words roots) {
  const auto mount_target = filesystem::check_mount_target(field, target, roots);
  return mount_target ? Status{} : std::unexpected(mount_target.error());
}

Status check_mount(const internal::MountVolume& mount, Words roots, Words volume_groups) {
  RETURN_IF_ERROR(check_device(mount.device(), volume_groups));
  RETURN_IF_ERROR(check_target("target", mount.target(), roots));
  if (!mount.fs_type().empty())
    RETURN_IF_ERROR(filesystem::check_file_system("fs_type", mount.fs_type()));
  for (const std::string& option : mount.options())
    RETURN_IF_ERROR(filesystem::check_mount_option("options", option));
  if (mount.format() && (mount.fs_type().empty() || !mount.bind_from().empty()))
    return fail(Code::kInvalidArgument,
                "format requires fs_type and cannot be combined with bind_from");
  if (mount.bind_from().empty()) return {};
  return check_target("bind_from", mount.bind_from(), roots);
}

Status check_kubelet(const internal::KubeletTarget& message, const JobLimits& limits,
                     std::initializer_list<filesystem::TargetKind> kinds) {
  if (!limits.kubelet) return fail(Code::kInvalidArgument, "lvmd.yaml has no csi section");
  ASSIGN_OR_RETURN(const auto target, ipc::from_proto(message));
  if (!std::ranges::contains(kinds, target.kind))
    return fail(Code::kInvalidArgument,
                "this kind of kubelet target path is not valid for this operation");
  return {};
}

Status check_unmount(const internal::UnmountVolume& unmount, const JobLimits& limits) {
  using enum filesystem::TargetKind;
  const int given = (unmount.has_device() ? 1 : 0) + (unmount.has_kubelet_target() ? 1 : 0) +
                    (unmount.target().empty() ? 0 : 1);
  if (given != 1)
    return fail(Code::kInvalidArgument, "set exactly one of target, device and kubelet_target");
  if (unmount.has_device()) return check_device(unmount.device(), limits.volume_groups);
  if (unmount.has_kubelet_target())
    return check_kubelet(unmount.kubelet_target(), limits,
                         {kStaging, kBlockStaging, kPodMount, kPodDevice});
  return check_target("target", unmount.target(), limits.roots);
}

Status check_usage(const internal::GetUsage& usage, const JobLimits& limits) {
  using enum filesystem::TargetKind;
  RETURN_IF_ERROR(check_device(usage.device(), limits.volume_groups));
  if (usage.has_kubelet_target() && !usage.target().empty())
    return fail(Code::kInvalidArgument, "target and kubelet_target are mutually exclusive");
  if (usage.has_kubelet_target())
    return check_kubelet(usage.kubelet_target(), limits, {kStaging, kPodMount, kPodDevice});
  return usage.target().empty() ? Status{} : check_target("target", usage.target(), limits.roots);
}

Status check_flags(const google::protobuf::RepeatedPtrField<std::string>& flags,
                   const std::string& fs_type, const filesystem::KubeletRoot& kubelet) {
  if (!fs_type.empty()) RETURN_IF_ERROR(filesystem::check_file_system("fs_type", fs_type));
  const std::vector<std::string> list{flags.begin(), flags.end()};
  const auto options = fs_types::parse_csi_options(list, fs_type, kubelet.extra_mount_options);
  return options ? Status{} : std::unexpected(options.error());
}

Status check_stage(const internal::StageVolume& stage, const JobLimits& limits) {
  using filesystem::TargetKind;
  RETURN_IF_ERROR(check_device(stage.device(), limits.volume_groups));
  RETURN_IF_ERROR(
      check_kubelet(stage.target(), limits, {TargetKind::kStaging, TargetKind::kBlockStaging}));
  return check_flags(stage.mount_flags(), stage.fs_type(), *limits.kubelet);
}

Status check_publish(const internal::PublishVolume& publish, const JobLimits& limits) {
  using filesystem::TargetKind;
  RETURN_IF_ERROR(check_device(publish.device(), limits.volume_groups));
  RETURN_IF_ERROR(
      check_kubelet(publish.target(), limits, {TargetKind::kPodMount, TargetKind::kPodDevice}));
  if (publish.target().kind() == internal::KubeletTarget::POD_MOUNT) {
    RETURN_IF_ERROR(check_kubelet(publish.staging(), limits, {TargetKind::kStaging}));
    return check_flags(publish.mount_flags(), publish.fs_type(), *limits.kubelet);
  }
  if (publish.has_staging() || !publish.fs_type().empty() || !publish.mount_flags().empty())
    return fail(Code::kInvalidArgument,
                "staging, fs_type and mount_flags must not be set for a raw block volume");
  return {};
}

}  // namespace

Result<internal::MountJob> checked_mount_job(const internal::MountJob& job,
                                             const JobLimits& limits) {
  const auto& [roots, volume_groups, kubelet, catalog] = limits;
  Status valid = fail(Code::kInvalidArgument, "mount request has no operation");
  if (job.has_mount()) valid = check_mount(job.mount(), roots, volume_groups);
  if (job.has_unmount()) valid = check_unmount(job.unmount(), limits);
  if (job.has_list()) valid = Status{};
  if (job.has_grow()) valid = check_device(job.grow(), volume_groups);
  if (job.has_close()) valid = check_device(job.close(), volume_groups);
  if (job.has_usage()) valid = check_usage(job.usage(), limits);
  if (job.has_stage()) valid = check_stage(job.stage(), limits);
  if (job.has_publish()) valid = check_publish(job.publish(), limits);
  if (job.has_change_passphrase())
    valid = check_device(job.change_passphrase().device(), volume_groups);
  RETURN_IF_ERROR(valid);
  internal::MountJob checked = job;
  checked.mutable_roots()->Assign(roots.begin(), roots.end());
  // mkfs runs as root, so its arguments come only from lvmd.yaml [P-MKFS-1].
  *checked.mutable_catalog() = ipc::to_proto(catalog);
  checked.clear_kubelet();
  if (kubelet) *checked.mutable_kubelet() = ipc::to_proto(*kubelet);
  return checked;
}

}  // namespace lvmd::mounts
