#include "lvmd/mounts/mounter/bind.hpp"

#include <fcntl.h>
#include <sys/mount.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>

#include "lib/base/unique_fd.hpp"

namespace lvmd::mounts::mounter {

// Uses the new mount API because mount(2) needs two calls for a read-only bind mount: between them
// the mount is writable, and it stays writable when this process is killed there. glibc
// has functions for these system calls only since 2.36.
Status bind(int from, int to, const filesystem::BindAttributes& attributes) {
  const UniqueFd tree{static_cast<int>(
      ::syscall(SYS_open_tree, from, "", OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | AT_EMPTY_PATH))};
  if (!tree) return fail_errno(errno, "open_tree");
  mount_attr attr{};
  attr.attr_set = attributes.set;
  attr.attr_clr = attributes.clear;
  // Mounts that are made later below one of the two directories do not propagate to the other.
  attr.propagation = MS_PRIVATE;
  if (::syscall(SYS_mount_setattr, tree.get(), "", AT_EMPTY_PATH, &attr, sizeof attr) != 0)
    return fail_errno(errno, "mount_setattr");
  if (::syscall(SYS_move_mount, tree.get(), "", to, "",
                MOVE_MOUNT_F_EMPTY_PATH | MOVE_MOUNT_T_EMPTY_PATH) != 0)
    return fail_errno(errno, "move_mount");
  return {};
}

Status make_superblock_writable(int mount) {
  const UniqueFd context{
      static_cast<int>(::syscall(SYS_fspick, mount, "", FSPICK_EMPTY_PATH | FSPICK_CLOEXEC))};
  if (!context) return fail_errno(errno, "fspick");
  if (::syscall(SYS_fsconfig, context.get(), FSCONFIG_SET_FLAG, "rw", nullptr, 0) != 0 ||
      ::syscall(SYS_fsconfig, context.get(), FSCONFIG_CMD_RECONFIGURE, nullptr, nullptr, 0) != 0)
    return fail_errno(errno, "remount the file system read-write");
  return {};
}

}  // namespace lvmd::mounts::mounter
