// Validates the arguments of csi.v1.Node requests and converts them to jobs for lvmd-mounter. All
// functions are pure. Errors are InvalidArgument and name the field.
#pragma once

#include <string>

#include "csi.pb.h"
#include "internal/mount.pb.h"
#include "lib/base/result.hpp"
#include "lvmd/filesystem/paths/kubelet_target.hpp"

namespace lvmd::csi_node {

struct NodeCall {
  // The volume_id of the request.
  std::string volume;
  // The caller fills in the volume's device, using device_in().
  internal::MountJob job;
};

[[nodiscard]] Result<NodeCall> check(const ::csi::v1::NodeStageVolumeRequest& request,
                                     const filesystem::KubeletRoot& root);
[[nodiscard]] Result<NodeCall> check(const ::csi::v1::NodeUnstageVolumeRequest& request,
                                     const filesystem::KubeletRoot& root);
[[nodiscard]] Result<NodeCall> check(const ::csi::v1::NodePublishVolumeRequest& request,
                                     const filesystem::KubeletRoot& root);
[[nodiscard]] Result<NodeCall> check(const ::csi::v1::NodeUnpublishVolumeRequest& request,
                                     const filesystem::KubeletRoot& root);
[[nodiscard]] Result<NodeCall> check(const ::csi::v1::NodeGetVolumeStatsRequest& request,
                                     const filesystem::KubeletRoot& root);
// Prefers the publish path to the staging path. The job is empty if there is no mount to inspect.
[[nodiscard]] Result<NodeCall> check(const ::csi::v1::NodeGetVolumeHealthRequest& request,
                                     const filesystem::KubeletRoot& root);
// The job is empty for a raw block volume, which has no file system to expand.
[[nodiscard]] Result<NodeCall> check(const ::csi::v1::NodeExpandVolumeRequest& request,
                                     const filesystem::KubeletRoot& root);

// Returns the device field of the job, or null if the job does not need a device.
[[nodiscard]] internal::VolumeDevice* device_in(internal::MountJob& job);

}  // namespace lvmd::csi_node
