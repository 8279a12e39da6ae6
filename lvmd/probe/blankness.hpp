// Decides whether a volume is provably blank, so that a new file system destroys no data
// [P-MOUNT-7].
#pragma once

#include <optional>
#include <string>

#include "lvmd/base/result.hpp"

namespace lvmd::probe {

struct NotBlank {
  // The rest of a sentence about the device: "it has the signature ext4 at 1080".
  std::string why;
  // A mount, swap or another program holds the device exclusively. This may be temporary.
  bool in_use = false;

  friend bool operator==(const NotBlank&, const NotBlank&) = default;
};

// Returns why the device is not blank, or nothing when it is blank. A device is blank when its
// first MiB is zeros and no mount or other exclusive opener holds it. The rest does not count: a
// thick volume has what its extents held before.
//
// With `may_hold_old_data` only the first 4 KiB must be zeros, which is what lvcreate zeroes.
//
// Only reads. Returns an Error that contains the path when the device cannot be read. Blocks the
// calling thread until the device answers. May be called from any thread.
[[nodiscard]] Result<std::optional<NotBlank>> why_not_blank(const std::string& device_path,
                                                            bool may_hold_old_data = false);

// The type of a file system whose second superblock is where mkfs puts it by default, or whose
// first directory or index blocks remain; empty if there is none. Only reads. `path` is for
// messages.
[[nodiscard]] Result<std::string> find_backup_superblock(int fd, const std::string& path);

}  // namespace lvmd::probe
