// Parses and builds the target paths at which kubelet asks a CSI driver to mount volumes. lvmd
// accepts only the exact forms that kubelet generates (pkg/volume/csi in Kubernetes), so a request
// cannot name another directory of the host. lvmd's processes exchange only the variable parts of a
// target, never its path. All functions are pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/result.hpp"
#include "lvmd/filesystem/paths/mount_rules.hpp"

namespace lvmd::filesystem {

// The settings that determine which target paths and mount options are valid.
struct KubeletRoot {
  // kubelet's --root-dir. No target is valid unless it satisfies is_plain_path(). Paths are
  // compared with it as strings, because kubelet does not resolve symbolic links either.
  std::string path;
  // The name of the CSI driver, which is a part of some paths.
  std::string driver;
  // `path` with symbolic links resolved, or empty. Targets below it are valid too, because MicroK8s
  // links /var/lib/kubelet to the directory that its kubelet uses.
  std::string resolved_path{};
  // Mount options that the administrator allows in addition to the built-in ones.
  std::vector<std::string> extra_mount_options{};
};

// The directories that contain all targets. Their paths may contain symbolic links [P-CSI-30].
[[nodiscard]] std::vector<std::string> target_directories(const KubeletRoot& root);

enum class TargetKind : std::uint8_t {
  // The directory where a file system is mounted once for all pods.
  kStaging,
  // The staging directory of a raw block volume.
  kBlockStaging,
  // The directory where the file system is mounted for one pod.
  kPodMount,
  // The file on which the device node of a raw block volume is mounted for one pod.
  kPodDevice,
};

struct KubeletTarget {
  TargetKind kind = TargetKind::kStaging;
  // A hash of the volume handle for kStaging, otherwise the name of the PersistentVolume.
  std::string volume;
  // The UID of the pod. Empty for the two kinds of staging.
  std::string pod{};

  friend bool operator==(const KubeletTarget&, const KubeletTarget&) = default;
};

// Returns InvalidArgument, naming `field` and the accepted forms, if `path` is not a valid target.
[[nodiscard]] Result<KubeletTarget> parse_kubelet_target(std::string_view field,
                                                         std::string_view path,
                                                         const KubeletRoot& root);

// Parses only the end of `path` and ignores the root directory. Use it for paths from the mount
// table, in which symbolic links are resolved.
[[nodiscard]] std::optional<KubeletTarget> parse_target_suffix(std::string_view path,
                                                               const KubeletRoot& root);

// Validates a target that another process sent. Returns InvalidArgument and names the field.
[[nodiscard]] Status check_kubelet_target(const KubeletTarget& target);

// The inverse of parse_kubelet_target(). The root of the result is one of target_directories().
[[nodiscard]] MountTarget mount_target_of(const KubeletTarget& target, const KubeletRoot& root);

// True if the CSI driver creates and removes the target. Otherwise kubelet does.
[[nodiscard]] constexpr bool is_created_by_driver(TargetKind kind) {
  return kind == TargetKind::kPodMount || kind == TargetKind::kPodDevice;
}

// kubelet bind-mounts each published raw block device at a second path, and passes that path to
// NodeGetVolumeStats. Returns the kPodDevice target for such a path, and nullopt for any other.
[[nodiscard]] std::optional<KubeletTarget> published_device(std::string_view path,
                                                            const KubeletRoot& root);

}  // namespace lvmd::filesystem
