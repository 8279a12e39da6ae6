// Computes the arguments of mount(2) and mount_setattr(2) for a volume [P-MOUNT-5, P-MOUNT-6].
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace lvmd::filesystem {

// How a volume is mounted.
struct MountSpec {
  // One of fs_types::all().
  std::string_view fs_type;
  bool read_only = false;
  // The file system may have the same UUID as that of another volume, such as its snapshot origin.
  bool duplicate_uuid = false;
  // Generic options such as "noatime": those in paths/mount_rules.hpp, or the per-mount options of
  // a CSI request (fs_types::CsiOptions). Others have no effect.
  std::span<const std::string> options{};
  // Flags that the mount has in addition to those of `options`.
  bool nosuid = true;
  bool nodev = true;
  // The file system options and the SELinux context of a CSI request.
  std::span<const std::string> file_system_options{};
  std::string_view context{};
};

// The arguments of mount(2).
struct MountArguments {
  unsigned long flags = 0;
  std::string data;

  friend bool operator==(const MountArguments&, const MountArguments&) = default;
};

// A read-only mount skips journal recovery and writes nothing to the device. For ext4 it also omits
// the file system options, because ext4 rejects some of them without its journal.
[[nodiscard]] MountArguments mount_arguments(const MountSpec& spec);

// The MOUNT_ATTR_* flags of a bind mount. A bind mount cannot change file system options.
struct BindAttributes {
  std::uint64_t set = 0;
  std::uint64_t clear = 0;

  friend bool operator==(const BindAttributes&, const BindAttributes&) = default;
};
[[nodiscard]] BindAttributes bind_attributes(const MountSpec& spec);

}  // namespace lvmd::filesystem
