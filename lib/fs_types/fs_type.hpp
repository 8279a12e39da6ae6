// The file systems that lvmd supports. An FsType holds everything that is specific to one of them.
// To add a file system, define its FsType in a new source file, and list it in fs_type.cpp.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/result.hpp"

namespace lvmd::fs_types {

// An open logical volume. The struct owns neither the descriptor nor the strings.
struct Device {
  // Open for reading.
  int fd = -1;
  const std::string& path;
  // The volume's name in messages: "vg0/pvc-1".
  const std::string& name;
  // The device-mapper UUID, which ends with the UUID of the LV.
  std::string_view uuid;
  dev_t number = 0;
  bool read_only = false;
};

struct MountedFileSystem {
  // A directory of the file system, open for reading. It is the target of ioctls.
  int directory = -1;
  Device volume;
};

struct FileSystemSize {
  // The bytes that the file system occupies on the device, including its metadata.
  std::uint64_t bytes = 0;
  // The block size in bytes, at least 1.
  std::uint64_t block = 1;

  friend bool operator==(const FileSystemSize&, const FileSystemSize&) = default;
};

// An error counter of the kernel. `kind` is the name that the kernel gives it.
struct ErrorCount {
  std::string_view kind;
  std::uint64_t count = 0;
};

// A magic number and its offset on the device, in bytes.
struct Magic {
  std::uint64_t offset = 0;
  std::string_view bytes;
};

// How to choose a new fsid (file system UUID). kFromVolumeUuid derives it from the UUID of the LV.
enum class NewFsid { kFromVolumeUuid, kRandom };

// The functions block while the device does not respond. Those marked "optional" may be null.
struct FsType {
  // The type for mount(2), which is also the suffix of the mkfs program.
  std::string_view name;
  // Other types that the same kernel driver mounts.
  std::span<const std::string_view> aliases{};

  // The smallest device that mkfs accepts, and the size to which a smaller PVC is rounded up.
  std::int64_t min_mkfs_mib = 0;
  std::int64_t min_pvc_mib = 0;
  // The smallest size to which the kernel expands the file system.
  std::int64_t min_expanded_mib = 0;
  // An upper bound for what a new file system takes for itself, beyond 15 % of the device.
  std::uint64_t overhead_mib = 0;
  // The option of mkfs for the number of inodes. Empty if the file system adds them as needed.
  std::string_view mkfs_inodes_option{};
  // Optional. Returns the largest sector, in bytes, on which the file system mounts, or 0 if `head`
  // is not its beginning.
  std::uint64_t (*largest_sector)(std::string_view head) = nullptr;
  // Options of mkfs, separated by spaces. The UUID is appended to `mkfs_uuid_option`.
  std::string_view mkfs_options;
  std::string_view mkfs_uuid_option;
  // The command with which an administrator recovers a damaged superblock.
  std::string_view repair_command;

  // The offset of the 4 KiB that contain the primary superblock.
  off_t superblock_offset = 0;
  // Where mkfs puts backup superblocks by default on a device of `size` bytes.
  std::vector<Magic> (*backup_superblocks)(std::uint64_t size) = nullptr;
  // The first bytes of metadata blocks that lie near the start of the device.
  std::span<const std::string_view> block_magics{};

  // The permitted mount options, separated by spaces. In a value, "|" separates alternatives,
  // "A..B" is a range of numbers with optional units, and "*" is any text. The list omits options
  // that name another device or can cause a kernel panic [P-CSI-44].
  std::string_view mount_options;
  // Those of mount_options that the kernel refuses in a writable mount.
  std::string_view read_only_mount_options{};
  // The option with which a read-only mount does not replay the journal.
  std::string_view no_recovery_option;
  // True if some file system options fail without journal replay. Read-only mounts then omit them.
  bool options_need_recovery = false;
  // The option, if any, that permits a mount while a file system with the same UUID is mounted.
  std::string_view duplicate_uuid_option{};
  // The `errors=` option, if any, that overrides an errors=panic setting in the superblock.
  std::string_view default_errors_option{};

  // True if the journal has no unapplied changes: the file system was unmounted or frozen. False
  // also if the journal is unreadable. Reads a few MiB at most, and treats them as untrusted.
  bool (*is_journal_clean)(int fd) = nullptr;
  // Optional. True if `check` must run before a read-write mount [P-CSI-33].
  Result<bool> (*needs_check)(const Device&) = nullptr;
  // Required with `needs_check`. Runs fsck. Returns FailedPrecondition if manual repair is needed.
  Status (*check)(const Device&) = nullptr;
  // Repairs the unmounted file system with its own tools, which write to the standard streams.
  // Unless `may_discard`, returns FailedPrecondition instead of a step that their manuals reserve
  // for the last resort.
  Status (*repair)(const Device&, bool may_discard) = nullptr;
  // Optional. Enables the features of the unmounted file system that the mount options need.
  Status (*enable_features)(const Device&, std::span<const std::string> options) = nullptr;
  // Optional. Changes the fsid, so that a clone and its source can both be mounted [P-MOUNT-26].
  // Returns false, and writes nothing, if the fsid is already set or cannot be changed.
  Result<bool> (*set_fsid)(const Device&, NewFsid) = nullptr;

  Result<FileSystemSize> (*measure)(const MountedFileSystem&) = nullptr;
  // Expands the file system to `blocks`. Returns 0 or an errno value, which is EBUSY or EAGAIN
  // while a conflicting operation runs.
  int (*resize)(const MountedFileSystem&, std::uint64_t blocks) = nullptr;
  // The kernel's error counters of the file system, including those that are 0 [P-MOUNT-19].
  Result<std::vector<ErrorCount>> (*errors)(const MountedFileSystem&) = nullptr;
};

// All supported types. The first one is the default.
[[nodiscard]] std::span<const FsType* const> all();

// The type that a blank CSI volume gets if the request names none.
[[nodiscard]] inline const FsType& default_type() { return *all().front(); }

// Returns the type with this name, or null. Does not match aliases.
[[nodiscard]] const FsType* find(std::string_view name);

// Resolves an alias: "ext3" becomes "ext4". Returns any other name unchanged.
[[nodiscard]] std::string driver_of(std::string_view type);

// The names of all types, for messages: "ext4, xfs, btrfs".
[[nodiscard]] std::string names();

}  // namespace lvmd::fs_types
