// Prepares a volume for mounting: identifies its file system, creates one, or checks it.
#pragma once

#include <chrono>
#include <string>

#include "lib/base/result.hpp"
#include "lvmd/mounts/mounter/volume.hpp"

namespace lvmd::mounts::mounter {

// How long to wait for a busy device, and how often to retry. If lvmd-mounter dies, its mkfs or
// fsck process can keep running and hold the device exclusively.
inline constexpr std::chrono::seconds kBusyDeviceTimeout{20};
inline constexpr std::chrono::milliseconds kBusyDeviceRetryInterval{100};

struct ContentSpec {
  // The required file system type. If empty, any supported type is accepted.
  std::string fs_type;
  // The file system type to create on a blank volume. If empty, the volume is not formatted.
  std::string format_as{};
  // Has the arguments of mkfs.
  model::ClassCatalog catalog{};
};

struct Content {
  std::string fs_type;
  // True if mountable_content() has just created the file system.
  bool is_new = false;
};

// Returns the file system on the volume. First formats a blank volume if `spec.format_as` is set
// [P-MOUNT-4, P-MOUNT-7]. Returns FailedPrecondition, naming the content, if it is unsupported or
// not `spec.fs_type`. The caller must hold the volume's lock. Blocks the calling thread.
[[nodiscard]] Result<Content> mountable_content(const OpenVolume& volume, const ContentSpec& spec);

// Runs fsck if the superblock requests it and the volume is writable [P-CSI-33]. Returns
// FailedPrecondition if the repair fails, and Aborted if another process holds the device
// exclusively. The volume must be unmounted and locked. Blocks until the check finishes.
[[nodiscard]] Status check_before_mount(const OpenVolume& volume, std::string_view fs_type);

}  // namespace lvmd::mounts::mounter
