// Records in the tags of a volume how it is used, before anyone gets it [P-TAG-9].
#pragma once

#include "internal/mount.pb.h"
#include "lvmd/mounts/service/mounter_client.hpp"
#include "lvmd/volumes/service/backend.hpp"

namespace lvmd::mounts {

// As MounterClient::submit(). Before the job gives a pod the device of a volume, the group's worker
// records the block mode; before the job mounts a file system, it records the type. If the worker
// cannot write the record, the job fails only if a transfer could then mount what the pod writes to
// the device. Thread-safe. Detach `backend` before destroying `mounters`.
void submit_and_record(volumes::Backend& backend, MounterClient& mounters, internal::MountJob job,
                       MounterClient::Callback done);

}  // namespace lvmd::mounts
