// The mount options of CSI volumes: what the mountOptions of a PersistentVolume may contain. Pure.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "lvmd/base/result.hpp"

namespace lvmd::model {

struct CsiOptions {
  // True for "ro".
  bool read_only = false;
  // Options of each place where the volume is mounted, without "ro" and "rw".
  std::vector<std::string> place{};
  // Options of the file system, which all its places share.
  std::vector<std::string> file_system{};
  // The SELinux context of all files, without the quotes. Empty: not set.
  std::string context{};

  // True if an option keeps the kernel from applying the journal.
  [[nodiscard]] bool skips_recovery() const;

  friend bool operator==(const CsiOptions&, const CsiOptions&) = default;
};

// Reads the field volume_capability.mount.mount_flags of a CSI request as mount(8) reads its
// options [P-CSI-44]: a flag may contain several options, separated by commas outside of quotes, a
// later option replaces an earlier one, and options for fstab(5) have no effect.
//
// `fs_type` is one of kFileSystems, or empty for the options of any of them. `extra` lists further
// options that the administrator permits; an entry without "=" permits any value.
//
// InvalidArgument, naming the field and the option, if an option is not permitted, belongs to
// another file system or has a wrong value.
[[nodiscard]] Result<CsiOptions> parse_csi_options(std::span<const std::string> flags,
                                                   std::string_view fs_type,
                                                   std::span<const std::string> extra = {});

}  // namespace lvmd::model
