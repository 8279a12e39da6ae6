// Validates the target, options and file system type of a MountService request [P-MOUNT-2,
// P-MOUNT-4, P-MOUNT-5]. For CSI requests, see kubelet_target.hpp and
// lib/fs_types/mount_options.hpp. All functions are pure.
#pragma once

#include <array>
#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/result.hpp"

namespace lvmd::filesystem {

// The allowed options that apply to a single mount, and those that apply to the whole file system.
inline constexpr std::array<std::string_view, 4> kPerMountOptions{"noatime", "nodiratime",
                                                                  "relatime", "noexec"};
inline constexpr std::array<std::string_view, 4> kFileSystemOptions{"lazytime", "sync", "dirsync",
                                                                    "discard"};

inline constexpr std::size_t kMaxTargetLength = 4000;

// The path of a mount target, split into a trusted root directory and the components below it.
struct MountTarget {
  // A directory below which lvmd may mount.
  std::string root;
  // At least one path component.
  std::vector<std::string> parts;
  // If false, only the last component may be a mount point [P-MOUNT-2].
  bool crosses_mounts = true;

  friend bool operator==(const MountTarget&, const MountTarget&) = default;
};

[[nodiscard]] std::string path_of(const MountTarget& mount_target);

// Splits an absolute path into its components and keeps empty ones: "/a//b/" is "a", "", "b", "".
[[nodiscard]] std::vector<std::string> path_parts(std::string_view path);

// True for a normalized absolute path: not "/", and without empty, "." or ".." components.
[[nodiscard]] bool is_plain_path(std::string_view path);

// True if `path` is strictly below the directory. Both must satisfy is_plain_path().
[[nodiscard]] bool is_below(std::string_view path, std::string_view directory);

// These return InvalidArgument for an invalid value, with a message that names `field` and the
// requirement. `roots` lists the directories below which lvmd may mount (mount-roots in lvmd.yaml).
[[nodiscard]] Result<MountTarget> check_mount_target(std::string_view field,
                                                     std::string_view target,
                                                     std::span<const std::string> roots);
[[nodiscard]] Status check_target_length(std::string_view field, std::string_view target);
[[nodiscard]] Status check_file_system(std::string_view field, std::string_view type);
[[nodiscard]] Status check_mount_option(std::string_view field, std::string_view option);

}  // namespace lvmd::filesystem
