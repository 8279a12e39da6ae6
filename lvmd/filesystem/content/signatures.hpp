// Finds and wipes the signatures of file systems, partition tables and other formats on a device.
// lvmd formats only a device that is blank, so that it never destroys data [P-MOUNT-7].
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "lib/base/result.hpp"

namespace lvmd::filesystem {

struct NotBlank {
  // The reason, for use in an error message: "it has the signature ext4 at offset 1080".
  std::string reason;
  // A mount, swap or another process has the device open exclusively. This may be temporary.
  bool in_use = false;

  friend bool operator==(const NotBlank&, const NotBlank&) = default;
};

// Returns why the device is not blank, or nullopt if it is blank. A device is blank if its first
// MiB is all zeros and nothing has it open exclusively. The rest is ignored, because a thick volume
// contains whatever its extents held before. With `may_hold_old_data`, only the first 4 KiB, which
// lvcreate zeroes, must be zeros, and the first MiB must have no signature.
//
// Only reads, and blocks on device I/O. Errors contain the path. Thread-safe.
[[nodiscard]] Result<std::optional<NotBlank>> find_not_blank_reason(const std::string& device_path,
                                                                    bool may_hold_old_data = false);

// Detects a file system whose primary superblock is lost. Looks for a backup superblock at the
// default offsets of mkfs, and for directory or index blocks. Returns the file system type, or an
// empty string. Only reads. `path` is for error messages.
[[nodiscard]] Result<std::string> find_backup_superblock(int fd, const std::string& path);

// The number of bytes at the start of a device that make_blank() zeroes and find_not_blank_reason()
// reads.
inline constexpr std::size_t kBlankPrefixBytes = std::size_t{1} << 20;

struct Signature {
  // The name of the format in libblkid: "ext4", "LVM2_member", "gpt".
  std::string type;
  // The class of the format in libblkid: "filesystem", "raid", "crypto", "other"; or "partition
  // table".
  std::string usage;
  // The offset of the magic number in bytes from the start of the device.
  std::uint64_t offset = 0;
  // Empty if the format has none.
  std::string uuid{};

  friend bool operator==(const Signature&, const Signature&) = default;
};

// Returns every signature that libblkid detects, including damaged ones and copies. Only reads, and
// blocks on device I/O. Errors contain the path.
[[nodiscard]] Result<std::vector<Signature>> signatures(const std::string& device_path);

// Like signatures(), but only for the first MiB. A later signature may be part of a file, or old
// data in extents that an expansion added [P-MOUNT-4].
[[nodiscard]] Result<std::vector<Signature>> leading_signatures(const std::string& device_path);

// Zeroes the first MiB, wipes every signature and flushes the device. Returns FailedPrecondition if
// the device cannot be opened exclusively, and Internal if a signature remains. Idempotent.
[[nodiscard]] Status make_blank(const std::string& device_path);

}  // namespace lvmd::filesystem
