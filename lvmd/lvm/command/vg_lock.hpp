// Finds the holder of LVM's lock on a volume group (VG), or takes that lock to keep LVM commands
// out. Every LVM command takes the lock with flock(2) on <locking_dir>/V_<vg>.
#pragma once

#include <sys/types.h>

#include <filesystem>
#include <optional>
#include <string>
#include <string_view>

#include "lib/base/result.hpp"
#include "lib/base/unique_fd.hpp"

namespace lvmd::lvm {

struct LockHolder {
  pid_t pid = 0;
  // The contents of /proc/<pid>/comm; empty if the process has ended since.
  std::string command;

  friend bool operator==(const LockHolder&, const LockHolder&) = default;
};

// Returns a text such as "lvcreate (pid 4711)".
[[nodiscard]] std::string describe(const LockHolder& holder);

// Returns the process that holds the lock, or nullopt if the lock is free or the lock file does not
// exist. The check briefly takes a free lock, so a concurrent LVM command waits or, with
// wait_for_locks=0, fails.
[[nodiscard]] Result<std::optional<LockHolder>> lock_holder(
    std::string_view volume_group, const std::filesystem::path& locking_dir,
    const std::filesystem::path& proc_locks = "/proc/locks");

// Takes the lock exclusively until the returned descriptor is closed. Does not wait: returns
// nullopt if another process holds it. While the caller holds it, its own LVM commands for the VG
// fail.
[[nodiscard]] Result<std::optional<UniqueFd>> try_lock_vg(std::string_view volume_group,
                                                          const std::filesystem::path& locking_dir);

}  // namespace lvmd::lvm
