#include "lvmd/mounts/mounter/job.hpp"

#include <string>
#include <utility>
#include <vector>

#include "lib/base/log.hpp"
#include "lvmd/ipc/convert.hpp"
#include "lvmd/ipc/kubelet.hpp"
#include "lvmd/ipc/mount_job.hpp"
#include "lvmd/model/names.hpp"
#include "lvmd/mounts/mounter/directory.hpp"
#include "lvmd/mounts/mounter/encryption.hpp"
#include "lvmd/mounts/mounter/expansion.hpp"
#include "lvmd/mounts/mounter/faults.hpp"
#include "lvmd/mounts/mounter/mounted.hpp"
#include "lvmd/mounts/mounter/mounting.hpp"
#include "lvmd/mounts/mounter/staging.hpp"
#include "lvmd/mounts/mounter/unmounting.hpp"
#include "lvmd/mounts/mounter/unthrottled.hpp"
#include "lvmd/mounts/mounter/usage.hpp"

namespace lvmd::mounts::mounter {
namespace {

template <typename Value>
Status put(Result<Value> done, Value& reply) {
  RETURN_IF_ERROR(done);
  reply.Swap(&*done);
  return {};
}

Result<internal::Mounts> unmount_job(const internal::UnmountVolume& job,
                                     const std::vector<std::string>& roots,
                                     const filesystem::KubeletRoot& kubelet) {
  if (job.has_kubelet_target()) {
    ASSIGN_OR_RETURN(const auto target, ipc::from_proto(job.kubelet_target()));
    ASSIGN_OR_RETURN(auto removed, unmount(target, kubelet));
    if (!job.close().empty()) RETURN_IF_ERROR(close_mapping("", job.close()));
    return removed;
  }
  ASSIGN_OR_RETURN(auto removed, unmount(job, roots));
  if (job.device().encrypted())
    RETURN_IF_ERROR(close_mapping(job.device().volume_group(), job.device().name()));
  if (!job.has_device())
    for (const internal::MountedVolume& mount : removed.mounts())
      if (!mount.name().empty()) RETURN_IF_ERROR(close_mapping(mount.volume_group(), mount.name()));
  return removed;
}

// Calls `use` while an encrypted volume is open.
template <typename Use>
Result<internal::Mounts> unlocked(const internal::VolumeDevice& device,
                                  const std::string& passphrase, bool may_format, const Use& use) {
  if (!device.encrypted()) return use();
  if (!passphrase.empty()) RETURN_IF_ERROR(unlock(device, passphrase, may_format));
  const Status expanded = expand_mapping(device);
  auto used = expanded ? use() : Result<internal::Mounts>{std::unexpected(expanded.error())};
  if (used) return used;
  // kubelet does not unstage a volume that it could not stage.
  const Status closed = close_mapping(device.volume_group(), device.name());
  if (!closed) log::warning(closed.error().message);
  // These errors name a command to run on the mapping.
  if (const std::string& why = used.error().reason;
      closed && (why == reason::kFileSystemDamaged || why == reason::kVolumeNotBlank))
    used.error().message += fmt::format(
        ". To create that device, run `cryptsetup open /dev/{}/{} {}`, and close it afterwards",
        device.volume_group(), device.name(),
        model::mapping_name(device.volume_group(), device.name()));
  return used;
}

Status dispatch(const internal::MountJob& job, internal::MountReply& reply) {
  const std::vector<std::string> roots{job.roots().begin(), job.roots().end()};
  const filesystem::KubeletRoot kubelet = ipc::from_proto(job.kubelet());
  ASSIGN_OR_RETURN(const auto catalog, ipc::from_proto(job.catalog()));
  // Expansion and usage work with any mount of the volume, including kubelet's.
  std::vector<std::string> all_roots = roots;
  if (job.has_kubelet())
    for (std::string& directory : filesystem::target_directories(kubelet))
      all_roots.push_back(std::move(directory));
  if (job.has_stage() || job.has_publish() || job.usage().has_kubelet_target() ||
      job.unmount().has_kubelet_target())
    for (const std::string& directory : filesystem::target_directories(kubelet))
      RETURN_IF_ERROR(check_links(kubelet.path, directory));
  // kubelet asks for the usage all the time, and that waits for no IO.
  const internal::VolumeDevice& device = ipc::device_of(job);
  const Unthrottled unthrottled{
      job.has_usage() ? std::nullopt
                      : std::optional{model::VolumeName{device.volume_group(), device.name()}}};
  if (job.has_stage() || job.has_publish()) RETURN_IF_ERROR(recover_volume(device, kubelet));
  if (job.has_mount()) RETURN_IF_ERROR(recover_volume(device, {}));
  switch (job.job_case()) {
    case internal::MountJob::kMount:
      return put(unlocked(job.mount().device(), job.passphrase(), job.mount().format(),
                          [&] { return mount_volume(job.mount(), roots, catalog); }),
                 *reply.mutable_mounts());
    case internal::MountJob::kUnmount:
      return put(unmount_job(job.unmount(), roots, kubelet), *reply.mutable_mounts());
    case internal::MountJob::kList:
      return put(list_mounts(roots), *reply.mutable_mounts());
    case internal::MountJob::kGrow:
      return put(expand_file_system(job.grow(), all_roots), *reply.mutable_grown());
    case internal::MountJob::kUsage:
      return put(usage_of(job.usage(), all_roots, kubelet), *reply.mutable_usage());
    case internal::MountJob::kStage:
      // This only checks the device, so a failure must not close a mapping.
      if (job.passphrase().empty() &&
          job.stage().target().kind() == internal::KubeletTarget::BLOCK_STAGING)
        return put(stage_volume(job.stage(), kubelet, catalog), *reply.mutable_mounts());
      return put(unlocked(job.stage().device(), job.passphrase(), /*may_format=*/true,
                          [&] { return stage_volume(job.stage(), kubelet, catalog); }),
                 *reply.mutable_mounts());
    case internal::MountJob::kPublish:
      RETURN_IF_ERROR(expand_mapping(device));
      return put(publish_volume(job.publish(), kubelet, catalog), *reply.mutable_mounts());
    case internal::MountJob::kChangePassphrase:
      reply.mutable_mounts();
      return change_passphrase(job.change_passphrase());
    case internal::MountJob::kClose:
      reply.mutable_mounts();
      return close_mapping(job.close().volume_group(), job.close().name());
    case internal::MountJob::JOB_NOT_SET:
      break;
  }
  return fail(Code::kInvalidArgument, "the mount job has no operation");
}

}  // namespace

internal::MountReply run_job(const internal::MountJob& job) {
  internal::MountReply reply;
  if (const auto done = dispatch(job, reply); !done)
    *reply.mutable_error() = ipc::to_proto(done.error());
  return reply;
}

}  // namespace lvmd::mounts::mounter
