// Records in the tags of a volume how it is used, before anyone gets it [P-TAG-9].
#pragma once

#include "internal/mount.pb.h"
#include "lvmd/mounts/service/mounter_client.hpp"
#include "lvmd/volumes/service/backend.hpp"

namespace lvmd::mounts {

// As MounterClient::submit(). The group's worker records the block mode before a pod gets the
// device, a new file system before it is mounted, and an existing one afterwards. If it cannot, the
// job fails only for a new file system, or if a transfer could then mount what the pod writes to
// the device. Thread-safe. Detach `backend` before destroying `mounters`.
void submit_and_record(volumes::Backend& backend, MounterClient& mounters, internal::MountJob job,
                       MounterClient::Callback done);

}  // namespace lvmd::mounts
