// Runs one LVM command, and retries it while another process holds the lock of the volume group.
#pragma once

#include <chrono>
#include <filesystem>
#include <functional>
#include <string_view>

#include "lib/base/result.hpp"
#include "lvmd/lvm/command/lvm_runner.hpp"

namespace lvmd::lvm {

inline constexpr std::chrono::seconds kLockWait{5};

// LVM has no timeout for locks, so lvmd tells it not to wait (LvmCommand::settings()). The exit
// code does not reveal a lock conflict. This function therefore retries a failed command if a
// process held the lock just before or after it, or if LVM's error messages report a held lock.
//
// Returns the outcome of the last attempt, or Aborted if the lock is still held after `lock_wait`
// (P-RUN-5). Calls `before_retry` before each retry, because the holder may have changed the VG.
[[nodiscard]] Result<LvmOutcome> run_with_retry(LvmRunner& lvm, const LvmCommand& command,
                                                std::string_view volume_group,
                                                const std::filesystem::path& locking_dir,
                                                const std::function<void()>& before_retry = {},
                                                std::chrono::milliseconds lock_wait = kLockWait);

}  // namespace lvmd::lvm
