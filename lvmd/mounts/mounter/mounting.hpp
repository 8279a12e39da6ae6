// Mounts the file system of a volume [P-MOUNT-1 to P-MOUNT-9]. Both functions return the new or
// existing mount. They are idempotent: if the process is killed, a retry continues from the mount
// table and the content of the volume [P-MOUNT-12].
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "internal/mount.pb.h"
#include "lib/base/result.hpp"
#include "lib/fs_types/mount_options.hpp"
#include "lvmd/filesystem/paths/mount_rules.hpp"
#include "lvmd/mounts/mounter/content.hpp"
#include "lvmd/mounts/mounter/directory.hpp"
#include "lvmd/mounts/mounter/volume.hpp"

namespace lvmd::mounts::mounter {

// The existing mount that is the source of a bind mount.
struct BindSource {
  // The name of the request field, for error messages.
  std::string_view field;
  // The path of the mount, as text and split into its root and components.
  std::string target;
  filesystem::MountTarget mount_target;
};

struct MountRequest {
  // The path in the caller's request, as text and split into its root and components.
  std::string target;
  filesystem::MountTarget mount_target;
  // Which missing directories to create: kCreate or kCreateLast.
  Missing missing = Missing::kCreate;
  // Remove the directory when the mount fails.
  bool owns_directory = true;
  // A read-only volume is mounted read-only even if this is false.
  bool read_only = false;
  // The file system to expect or create. A bind mount uses only `content.fs_type`.
  ContentSpec content{};
  // Whether to run fsck first, if the file system needs it (check_before_mount()).
  bool check = false;
  fs_types::CsiOptions options{};
  bool nosuid = true;
  bool nodev = true;
  std::optional<BindSource> bind_from{};
};

// Mounts the volume. Unless the mount already exists, locks the volume until `volume` is closed. If
// `volume.record_first` is set and mkfs has run, returns without mounting, so that lvmd-server can
// first record the file system type in an LVM tag.
[[nodiscard]] Result<internal::MountedVolume> mount_as_requested(const OpenVolume& volume,
                                                                 const MountRequest& request);

// Runs the job of a MountService.Mount call. The target must be below one of `roots`, the
// mount-roots in lvmd.yaml.
[[nodiscard]] Result<internal::Mounts> mount_volume(const internal::MountVolume& job,
                                                    std::span<const std::string> roots,
                                                    const model::ClassCatalog& catalog);

}  // namespace lvmd::mounts::mounter
