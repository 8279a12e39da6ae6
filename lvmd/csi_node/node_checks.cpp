#include "lvmd/csi_node/node_checks.hpp"

#include <algorithm>
#include <array>
#include <initializer_list>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "lib/base/reason.hpp"
#include "lib/fs_types/fs_type.hpp"
#include "lib/fs_types/mount_options.hpp"
#include "lvmd/filesystem/paths/mount_rules.hpp"
#include "lvmd/ipc/kubelet.hpp"

namespace lvmd::csi_node {
namespace {

using ::csi::v1::VolumeCapability;
using filesystem::TargetKind;

constexpr const char* kVolumeId = "volume_id";
constexpr const char* kStagingPath = "staging_target_path";
constexpr const char* kTargetPath = "target_path";
constexpr const char* kVolumePath = "volume_path";
constexpr const char* kPublishPath = "volume_publish_path";

Failure missing(std::string_view field) {
  return fail(Code::kInvalidArgument, "{} must be set", field)
      .because(reason::kInvalidCombination)
      .with(key::kField, field);
}

Status require(std::string_view field, std::string_view value) {
  if (value.empty()) return missing(field);
  return {};
}

// Parses `path`, which must be a target of one of these kinds.
Result<internal::KubeletTarget> target_at(std::string_view field, const std::string& path,
                                          std::initializer_list<TargetKind> kinds,
                                          const filesystem::KubeletRoot& root) {
  RETURN_IF_ERROR(require(field, path));
  ASSIGN_OR_RETURN(const auto target, filesystem::parse_kubelet_target(field, path, root));
  for (const TargetKind kind : kinds)
    if (target.kind == kind) return ipc::to_proto(target);
  return fail(Code::kInvalidArgument,
              "{} \"{}\" is a kubelet path for another kind of volume or another call", field, path)
      .because(reason::kInvalidTarget)
      .about(field, path);
}

bool is_of_one_node(VolumeCapability::AccessMode::Mode mode) {
  constexpr std::array kModes{VolumeCapability::AccessMode::SINGLE_NODE_WRITER,
                              VolumeCapability::AccessMode::SINGLE_NODE_READER_ONLY,
                              VolumeCapability::AccessMode::SINGLE_NODE_SINGLE_WRITER,
                              VolumeCapability::AccessMode::SINGLE_NODE_MULTI_WRITER};
  return std::ranges::contains(kModes, mode);
}

Status check_capability(const VolumeCapability& capability, const filesystem::KubeletRoot& root) {
  if (!is_of_one_node(capability.access_mode().mode())) {
    const std::string mode =
        VolumeCapability::AccessMode::Mode_Name(capability.access_mode().mode());
    return fail(Code::kInvalidArgument,
                "volume_capability.access_mode {} is not supported: a volume is accessible from "
                "only one node",
                mode)
        .because(reason::kInvalidAccessType)
        .about("volume_capability.access_mode", mode);
  }
  if (capability.has_block()) return {};
  if (!capability.has_mount()) return missing("volume_capability.access_type");
  const VolumeCapability::MountVolume& mount = capability.mount();
  if (!mount.volume_mount_group().empty())
    return fail(Code::kInvalidArgument,
                "volume_capability.mount.volume_mount_group is not supported: kubelet sets the "
                "group of the files")
        .because(reason::kInvalidCombination)
        .about("volume_capability.mount.volume_mount_group", mount.volume_mount_group());
  const std::string fs_type = fs_types::driver_of(mount.fs_type());
  if (!fs_type.empty())
    RETURN_IF_ERROR(filesystem::check_file_system("volume_capability.mount.fs_type", fs_type));
  const std::vector<std::string> flags{mount.mount_flags().begin(), mount.mount_flags().end()};
  const auto options = fs_types::parse_csi_options(flags, fs_type, root.extra_mount_options);
  return options ? Status{} : std::unexpected(options.error());
}

template <typename Request>
Status check_mounting(const Request& request, const filesystem::KubeletRoot& root) {
  RETURN_IF_ERROR(require(kVolumeId, request.volume_id()));
  if (!request.has_volume_capability()) return missing("volume_capability");
  return check_capability(request.volume_capability(), root);
}

NodeCall unmount(const std::string& volume, internal::KubeletTarget target) {
  NodeCall call{.volume = volume, .job = {}};
  *call.job.mutable_unmount()->mutable_kubelet_target() = std::move(target);
  return call;
}

bool is_block_path(std::string_view path, const filesystem::KubeletRoot& root) {
  if (filesystem::published_device(path, root)) return true;
  const auto target = filesystem::parse_kubelet_target(kVolumePath, path, root);
  return target &&
         (target->kind == TargetKind::kPodDevice || target->kind == TargetKind::kBlockStaging);
}

Result<NodeCall> usage(const std::string& volume, std::string_view field, const std::string& path,
                       const filesystem::KubeletRoot& root) {
  RETURN_IF_ERROR(require(kVolumeId, volume));
  NodeCall call{.volume = volume, .job = {}};
  internal::KubeletTarget& target = *call.job.mutable_usage()->mutable_kubelet_target();
  if (const auto device = filesystem::published_device(path, root)) {
    target = ipc::to_proto(*device);
    return call;
  }
  ASSIGN_OR_RETURN(
      target,
      target_at(field, path, {TargetKind::kStaging, TargetKind::kPodMount, TargetKind::kPodDevice},
                root));
  return call;
}

}  // namespace

Result<NodeCall> check(const ::csi::v1::NodeStageVolumeRequest& request,
                       const filesystem::KubeletRoot& root) {
  RETURN_IF_ERROR(check_mounting(request, root));
  const VolumeCapability& capability = request.volume_capability();
  const TargetKind kind = capability.has_block() ? TargetKind::kBlockStaging : TargetKind::kStaging;
  ASSIGN_OR_RETURN(auto target,
                   target_at(kStagingPath, request.staging_target_path(), {kind}, root));
  NodeCall call{.volume = request.volume_id(), .job = {}};
  internal::StageVolume& stage = *call.job.mutable_stage();
  *stage.mutable_target() = std::move(target);
  stage.set_fs_type(fs_types::driver_of(capability.mount().fs_type()));
  *stage.mutable_mount_flags() = capability.mount().mount_flags();
  if (const auto secret = request.secrets().find("passphrase"); secret != request.secrets().end())
    call.job.set_passphrase(secret->second);
  return call;
}

Result<NodeCall> check(const ::csi::v1::NodeUnstageVolumeRequest& request,
                       const filesystem::KubeletRoot& root) {
  RETURN_IF_ERROR(require(kVolumeId, request.volume_id()));
  ASSIGN_OR_RETURN(auto target, target_at(kStagingPath, request.staging_target_path(),
                                          {TargetKind::kStaging, TargetKind::kBlockStaging}, root));
  NodeCall call = unmount(request.volume_id(), std::move(target));
  call.job.mutable_unmount()->set_close(request.volume_id());
  return call;
}

Result<NodeCall> check(const ::csi::v1::NodePublishVolumeRequest& request,
                       const filesystem::KubeletRoot& root) {
  RETURN_IF_ERROR(check_mounting(request, root));
  const VolumeCapability& capability = request.volume_capability();
  const bool is_block = capability.has_block();
  ASSIGN_OR_RETURN(auto staging,
                   target_at(kStagingPath, request.staging_target_path(),
                             {is_block ? TargetKind::kBlockStaging : TargetKind::kStaging}, root));
  ASSIGN_OR_RETURN(auto target,
                   target_at(kTargetPath, request.target_path(),
                             {is_block ? TargetKind::kPodDevice : TargetKind::kPodMount}, root));
  NodeCall call{.volume = request.volume_id(), .job = {}};
  internal::PublishVolume& publish = *call.job.mutable_publish();
  *publish.mutable_target() = std::move(target);
  if (!is_block) *publish.mutable_staging() = std::move(staging);
  publish.set_read_only(request.readonly() ||
                        capability.access_mode().mode() ==
                            VolumeCapability::AccessMode::SINGLE_NODE_READER_ONLY);
  publish.set_single_writer(capability.access_mode().mode() ==
                            VolumeCapability::AccessMode::SINGLE_NODE_SINGLE_WRITER);
  publish.set_fs_type(fs_types::driver_of(capability.mount().fs_type()));
  *publish.mutable_mount_flags() = capability.mount().mount_flags();
  return call;
}

Result<NodeCall> check(const ::csi::v1::NodeUnpublishVolumeRequest& request,
                       const filesystem::KubeletRoot& root) {
  RETURN_IF_ERROR(require(kVolumeId, request.volume_id()));
  ASSIGN_OR_RETURN(auto target, target_at(kTargetPath, request.target_path(),
                                          {TargetKind::kPodMount, TargetKind::kPodDevice}, root));
  return unmount(request.volume_id(), std::move(target));
}

Result<NodeCall> check(const ::csi::v1::NodeGetVolumeStatsRequest& request,
                       const filesystem::KubeletRoot& root) {
  return usage(request.volume_id(), kVolumePath, request.volume_path(), root);
}

Result<NodeCall> check(const ::csi::v1::NodeGetVolumeHealthRequest& request,
                       const filesystem::KubeletRoot& root) {
  if (!request.volume_publish_path().empty())
    return usage(request.volume_id(), kPublishPath, request.volume_publish_path(), root);
  RETURN_IF_ERROR(require(kVolumeId, request.volume_id()));
  NodeCall call{.volume = request.volume_id(), .job = {}};
  if (request.staging_target_path().empty()) return call;
  ASSIGN_OR_RETURN(auto staging,
                   target_at(kStagingPath, request.staging_target_path(),
                             {TargetKind::kStaging, TargetKind::kBlockStaging}, root));
  if (staging.kind() == internal::KubeletTarget::STAGING)
    *call.job.mutable_usage()->mutable_kubelet_target() = std::move(staging);
  return call;
}

Result<NodeCall> check(const ::csi::v1::NodeExpandVolumeRequest& request,
                       const filesystem::KubeletRoot& root) {
  RETURN_IF_ERROR(require(kVolumeId, request.volume_id()));
  RETURN_IF_ERROR(require(kVolumePath, request.volume_path()));
  NodeCall call{.volume = request.volume_id(), .job = {}};
  const bool is_block = request.has_volume_capability()
                            ? request.volume_capability().has_block()
                            : is_block_path(request.volume_path(), root);
  if (!is_block) call.job.mutable_grow();
  return call;
}

internal::VolumeDevice* device_in(internal::MountJob& job) {
  if (job.has_stage()) return job.mutable_stage()->mutable_device();
  if (job.has_publish()) return job.mutable_publish()->mutable_device();
  if (job.has_grow()) return job.mutable_grow();
  if (job.has_usage()) return job.mutable_usage()->mutable_device();
  return nullptr;
}

}  // namespace lvmd::csi_node
