#include "lvmd/mounts/mounter/publishing.hpp"

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "lvmd/base/reason.hpp"
#include "lvmd/ipc/kubelet.hpp"
#include "lvmd/mounts/mounter/directory.hpp"
#include "lvmd/mounts/mounter/mounted.hpp"
#include "lvmd/mounts/mounter/mounting.hpp"
#include "lvmd/mounts/mounter/published_device.hpp"
#include "lvmd/mounts/mounter/staging.hpp"
#include "lvmd/mounts/table/mount_table.hpp"

namespace lvmd::mounts::mounter {
namespace {

// Whether something is mounted at the place, which need not exist.
Result<bool> is_mount_point(const model::MountPlace& place) {
  const auto directory = open_directory(place, Missing::kLeave);
  if (!directory && directory.error().code == Code::kNotFound) return false;
  RETURN_IF_ERROR(directory);
  ASSIGN_OR_RETURN(const auto table, mount_table());
  return mounts::mounted_at(*table, directory->path) != nullptr;
}

// Stages the volume if it is neither staged nor published at the target.
Result<internal::Mounts> stage_if_missing(const internal::PublishVolume& job,
                                          const model::KubeletRoot& kubelet,
                                          const model::MountPlace& target,
                                          const model::MountPlace& staging) {
  for (const model::MountPlace* const place : {&target, &staging}) {
    ASSIGN_OR_RETURN(const auto mounted, is_mount_point(*place));
    if (mounted) return internal::Mounts{};
  }
  internal::StageVolume stage;
  *stage.mutable_device() = job.device();
  *stage.mutable_target() = job.staging();
  stage.set_fs_type(job.fs_type());
  *stage.mutable_mount_flags() = job.mount_flags();
  return stage_volume(stage, kubelet);
}

Result<internal::MountedVolume> publish_file_system(const internal::PublishVolume& job,
                                                    const model::KubeletTarget& target,
                                                    const model::KubeletRoot& kubelet,
                                                    const OpenVolume& volume) {
  ASSIGN_OR_RETURN(const auto staging, ipc::from_proto(job.staging()));
  const std::vector<std::string> flags{job.mount_flags().begin(), job.mount_flags().end()};
  ASSIGN_OR_RETURN(auto options,
                   model::parse_csi_options(flags, job.fs_type(), kubelet.extra_mount_options));
  const model::MountPlace place = place_of(target, kubelet);
  const model::MountPlace from = place_of(staging, kubelet);
  ASSIGN_OR_RETURN(const auto staged, stage_if_missing(job, kubelet, place, from));
  if (!staged.mounts().empty() && staged.mounts(0).awaits_record()) return staged.mounts(0);
  MountRequest request{.target = path_of(place), .place = place};
  request.missing = Missing::kCreateLast;
  request.read_only = job.read_only() || options.read_only;
  request.content.fs_type = job.fs_type();
  request.options = std::move(options);
  request.nosuid = false;
  request.nodev = false;
  request.bind_from =
      BindSource{.field = "its staging target", .target = path_of(from), .place = from};
  return mount_as_requested(volume, request);
}

// Fails if a target of kubelet for another pod has the volume.
Status check_no_other_pod(const OpenVolume& volume, const model::KubeletTarget& target,
                          const model::KubeletRoot& kubelet) {
  ASSIGN_OR_RETURN(const auto mounts, mounts_below_roots(model::target_directories(kubelet)));
  for (const MountBelow& mount : mounts) {
    const auto other = model::parse_kubelet_target("target", mount.target, kubelet);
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
                                        const model::KubeletRoot& kubelet) {
  ASSIGN_OR_RETURN(const auto target, ipc::from_proto(job.target()));
  ASSIGN_OR_RETURN(const auto volume, open_volume(job.device()));
  if (job.single_writer()) RETURN_IF_ERROR(check_no_other_pod(volume, target, kubelet));
  ASSIGN_OR_RETURN(auto mounted, target.kind == model::TargetKind::kPodDevice
                                     ? publish_device(volume, place_of(target, kubelet),
                                                      job.read_only() || !job.device().writable())
                                     : publish_file_system(job, target, kubelet, volume));
  internal::Mounts mounts;
  *mounts.add_mounts() = std::move(mounted);
  return mounts;
}

}  // namespace lvmd::mounts::mounter
