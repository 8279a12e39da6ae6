// Finds the device and the file system that cache the writes to the source of a snapshot.
#pragma once

#include <sys/types.h>

#include <string>

#include "lib/base/result.hpp"
#include "lib/base/unique_fd.hpp"

namespace lvmd::volumes::worker {

// Returns the number of the dm-crypt device above an LV, or that of the LV if there is none.
[[nodiscard]] dev_t top_device(dev_t lv);

// Returns the type of the file system that is mounted from this device-mapper device in any mount
// namespace, or "" if there is none. Reads only sysfs, so it never blocks on the device.
[[nodiscard]] std::string mounted_type(dev_t device);

// Opens a directory of the file system on `device`. The descriptor is empty if this process can
// reach no mount of it. Returns an error if the file system has failed. Can block on the device.
[[nodiscard]] Result<UniqueFd> open_file_system(dev_t device);

}  // namespace lvmd::volumes::worker
