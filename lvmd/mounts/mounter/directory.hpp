// Opens and creates mount points without following symbolic links [P-MOUNT-2, P-CSI-30]. Each lies
// below a root: one of the mount-roots in lvmd.yaml, or one of kubelet's directories.
//
// Each path component is opened relative to its parent and is never "." or "..", so the path cannot
// escape from the root even while other processes rename directories. openat2(2) would do the same,
// but it fails with ENOSYS if a systemd drop-in sets RestrictSUIDSGID=.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "lib/base/result.hpp"
#include "lib/base/unique_fd.hpp"
#include "lvmd/filesystem/paths/mount_rules.hpp"

namespace lvmd::mounts::mounter {

// A directory or file that is, or becomes, a mount point.
struct Entry {
  UniqueFd parent;
  // The name in `parent`.
  std::string name;
  // Opened with O_PATH. Refers to the root of the mount when something is mounted there.
  UniqueFd fd;
  // The path in the kernel's mount table.
  std::string path;
};

// Which missing path components to create: all, only the last, or none.
enum class Missing { kCreate, kCreateLast, kLeave };

// Returns the root with its symbolic links resolved, as it appears in the mount table. Creates a
// missing root with Missing::kCreate, and returns NotFound otherwise.
[[nodiscard]] Result<std::string> resolved_root(const std::string& root, Missing missing);

// Checks the symbolic links between `root` and its subdirectory `directory`, which need not exist.
// Returns FailedPrecondition if a link is dangling, or if a non-root user could redirect it.
[[nodiscard]] Status check_links(const std::string& root, const std::string& directory);

// Opens the parent of the last path component, which may be missing or of any type. Leaves `fd` of
// the result empty. Returns the same errors as open_directory().
[[nodiscard]] Result<Entry> open_parent(const filesystem::MountTarget& mount_target,
                                        Missing missing);

// Opens a directory below a root. With Missing::kLeave, returns NotFound if a component is missing.
// With kCreateLast, returns FailedPrecondition if a parent is missing. Also returns
// FailedPrecondition if a component is a symbolic link or not a directory. Idempotent.
[[nodiscard]] Result<Entry> open_directory(const filesystem::MountTarget& mount_target,
                                           Missing missing);

// Opens the mount point for a device node: an empty file, or a block device if a node is already
// mounted. Creates a missing file with mode 0600 for Missing::kCreateLast, and returns NotFound
// otherwise. Returns FailedPrecondition for any other file, and as open_directory() does.
// Idempotent.
[[nodiscard]] Result<Entry> open_file(const filesystem::MountTarget& mount_target, Missing missing);

// Returns the name of any entry of the open directory other than `except`, or nullopt if there is
// none. `path` is for error messages.
[[nodiscard]] Result<std::optional<std::string>> any_entry(int directory, const std::string& path,
                                                           std::string_view except = {});

// Returns FailedPrecondition, naming one entry, if the directory is not empty [P-MOUNT-15].
// `target` is the path in the caller's request, for the error message.
[[nodiscard]] Status check_empty(const Entry& directory, const std::string& target);

// Removes the directory when it is empty and not a mount point; otherwise does nothing.
void remove_if_empty(const Entry& directory);

// Removes an empty regular file, or the block device node with which TopoLVM publishes a volume.
// Leaves a mount point and anything else.
void remove_empty_file(const Entry& file);

// Replaces an empty directory with a new one. The kernel then detaches the copies of its former
// mount that other mount namespaces have, and releases the device unless files are open [P-COND-4].
void renew_if_empty(const Entry& directory);

}  // namespace lvmd::mounts::mounter
