// Tells whether a disk has appeared, disappeared or only been written to. The kernel can send the
// same "change" uevent for all three.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <filesystem>
#include <map>

namespace lvmd::volumes::observer {

// Tracks the sizes of all block devices except LVs. Reads only sysfs, so it never waits for a disk.
// Not thread-safe.
class DiskSizes {
 public:
  enum class Change { kNone, kAppeared, kGone };

  // Reads the sizes of all current disks.
  explicit DiskSizes(std::filesystem::path sysfs = "/sys");

  // Returns how the disk has changed since it was last read. A new size counts as kAppeared,
  // because the device number may now belong to a different disk, for example a loop device.
  [[nodiscard]] Change update(dev_t device);

 private:
  std::filesystem::path sysfs_;
  // Sizes in sectors. Disks of size 0 are omitted.
  std::map<dev_t, std::uint64_t> sizes_;
};

}  // namespace lvmd::volumes::observer
