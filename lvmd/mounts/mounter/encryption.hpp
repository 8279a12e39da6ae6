// Opens and closes encrypted volumes [P-CRYPT-2 to P-CRYPT-4]. The functions block and are
// idempotent: if the process is killed, a retry completes the work.
#pragma once

#include <string>
#include <string_view>

#include "internal/mount.pb.h"
#include "lib/base/result.hpp"

namespace lvmd::mounts::mounter {

// Verifies the passphrase, and creates the volume's mapping unless it exists. If `may_format` is
// set, first gives a header to a volume that has never held data. Writes to no other volume.
[[nodiscard]] Status unlock(const internal::VolumeDevice& device, std::string_view passphrase,
                            bool may_format);

// Expands the mapping to the size of the LV. Does nothing if the volume has no mapping.
[[nodiscard]] Status expand_mapping(const internal::VolumeDevice& device);

// Removes the mapping of the volume `name`, in any volume group if `volume_group` is empty. Keeps
// it while the host has a mount of it. Returns FailedPrecondition if something else keeps it open.
[[nodiscard]] Status close_mapping(std::string_view volume_group, std::string_view name);

// After the change is complete, a retry returns FailedPrecondition [P-CRYPT-7].
[[nodiscard]] Status change_passphrase(const internal::ChangePassphrase& job);

}  // namespace lvmd::mounts::mounter
