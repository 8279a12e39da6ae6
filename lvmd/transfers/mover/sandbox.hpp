// The private mount namespace of a mover, the process that runs a backup or another transfer. It
// contains only what the transfer needs [P-XFER-4, P-XFER-6].
//
//   /usr /bin /sbin /lib*  the host's, read-only      /etc        certificates, name resolution
//   /restic                restic, read-only          /proc       read-only
//   /dev                   null zero full random urandom, and `volume` (the volume's device)
//   /cache                 restic's cache             /repository a local repository
//   /tmp                   restic's temporary files (a tmpfs); omitted if they go to /cache
//   /volume                mount point of the volume  /index      its index
//
// The directory of the transfer records is not mounted. The mover keeps a descriptor for it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/result.hpp"
#include "lib/base/unique_fd.hpp"

namespace lvmd::transfers::mover {

// The device of the volume in the sandbox.
inline constexpr std::string_view kDevicePath = "/dev/volume";
// Returns a second path for the device, which includes its device number and so is unique across
// sandboxes. Always mount this path: btrfs confuses two devices that have the same path and fsid.
[[nodiscard]] std::string unique_device_path(const std::string& device_path);

struct SandboxPlan {
  // Paths on the host. Without restic, the sandbox has none of its directories either.
  std::string restic_path;
  std::string cache_directory;
  // The size of /tmp in bytes, or 0 for no /tmp.
  std::uint64_t tmpfs_size_bytes = 0;
  // Empty if the operation needs no volume.
  std::string device_path;
  // The open directory of a local repository. Unset for a remote repository.
  UniqueFd repository{};
  // The same for its index, if a backup updates one.
  UniqueFd index{};
};

// Protects the secrets of the whole process: disables core dumps and tracing by other processes,
// and marks inherited descriptors close-on-exec. Call it before reading any secret.
[[nodiscard]] Status harden_process();

// Opens a local repository without following symbolic links [P-XFER-18]. Creates missing
// directories with mode 0700 if `create` is true, and otherwise returns NotFound. Returns
// InvalidArgument for a path outside `roots`, the directories that may contain repositories, and
// FailedPrecondition for a symbolic link.
[[nodiscard]] Result<UniqueFd> open_local_repository(const std::string& path,
                                                     const std::vector<std::string>& roots,
                                                     bool create);

// Unshares the mount and IPC namespaces, and also the network namespace if `network` is false. Open
// the files to be bind-mounted into the sandbox only after this call, because the kernel rejects a
// bind mount from another mount namespace.
[[nodiscard]] Status unshare_namespaces(bool network);

// Enters the sandbox, irreversibly. Afterwards only the paths in the table above exist.
[[nodiscard]] Status enter_sandbox(const SandboxPlan& plan);

}  // namespace lvmd::transfers::mover
