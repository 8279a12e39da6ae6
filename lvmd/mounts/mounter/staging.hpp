// Stages CSI volumes [P-CSI-30 to P-CSI-36] and publishes them to pods [P-CSI-37 to P-CSI-40]. The
// functions block and are idempotent: if the process is killed, a retry completes the work.
#pragma once

#include <sys/types.h>

#include "internal/mount.pb.h"
#include "lib/base/result.hpp"
#include "lvmd/filesystem/paths/kubelet_target.hpp"
#include "lvmd/model/device_class.hpp"

namespace lvmd::mounts::mounter {

// Bind-mounts the volume's file system or device at the target and returns the new or existing
// mount. Stages the file system first if necessary.
[[nodiscard]] Result<internal::Mounts> publish_volume(const internal::PublishVolume& job,
                                                      const filesystem::KubeletRoot& kubelet,
                                                      const model::ClassCatalog& catalog);

struct Owner {
  uid_t user = 0;
  gid_t group = 0;
};

// Sets mode 2777 on the root directory of a new file system, so that non-root pods can write to it.
// Does nothing unless the directory is as mkfs left it: owned by `owner`, mode 0755, and empty
// except for lost+found. `directory` must be open for reading. Only tests pass another `owner`.
[[nodiscard]] Status make_new_root_writable(int directory, const Owner& owner = {});

// Mounts the volume's file system at the staging target and returns the new or existing mount. For
// a raw block volume, only checks the device.
[[nodiscard]] Result<internal::Mounts> stage_volume(const internal::StageVolume& job,
                                                    const filesystem::KubeletRoot& kubelet,
                                                    const model::ClassCatalog& catalog);

}  // namespace lvmd::mounts::mounter
