// Records the volume mode or the file system type of a volume in an LVM tag [P-TAG-9].
#pragma once

#include "internal/mount.pb.h"
#include "lvmd/mounts/service/mounter_client.hpp"
#include "lvmd/volumes/service/backend.hpp"

namespace lvmd::mounts {

// Submits the job, and asks the worker process of the volume group to set the tag:
// - for a raw block volume, before a pod gets the device;
// - for a new file system, between mkfs and the mount;
// - for an existing file system, after the mount.
// If the tag cannot be set, the job fails only in two cases: the file system is new, or a backup or
// restore could later mount untrusted data that the pod wrote to the raw device.
//
// Thread-safe. Detach `backend` before destroying `mounters`, because its callbacks submit jobs.
void submit_and_record(volumes::Backend& backend, MounterClient& mounters, internal::MountJob job,
                       MounterClient::Callback done);

}  // namespace lvmd::mounts
