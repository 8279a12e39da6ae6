// What a mount job is about. All functions are pure.
#pragma once

#include <string>

#include "internal/mount.pb.h"

namespace lvmd::ipc {

// The names of the result are empty for a list, and for the unmount of a target.
[[nodiscard]] inline const internal::VolumeDevice& device_of(const internal::MountJob& job) {
  if (job.has_mount()) return job.mount().device();
  if (job.has_grow()) return job.grow();
  if (job.has_usage()) return job.usage().device();
  if (job.has_stage()) return job.stage().device();
  if (job.has_publish()) return job.publish().device();
  if (job.has_change_passphrase()) return job.change_passphrase().device();
  if (job.has_close()) return job.close();
  return job.unmount().device();
}

// Names the volume of the job, or else its target, for a message.
[[nodiscard]] inline std::string subject_of(const internal::MountJob& job) {
  if (const internal::VolumeDevice& device = device_of(job); !device.name().empty())
    return "volume " + device.volume_group() + "/" + device.name();
  const internal::UnmountVolume& unmount = job.unmount();
  if (!unmount.close().empty()) return "volume " + unmount.close();
  if (unmount.has_kubelet_target()) return "PersistentVolume " + unmount.kubelet_target().volume();
  return job.has_unmount() ? unmount.target() : "the list of mounts";
}

}  // namespace lvmd::ipc
