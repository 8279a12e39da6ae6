// Repairs thin pools and file systems [P-DISK-7, P-DISK-11]. The functions need root, and block.
#pragma once

#include <span>
#include <string>

#include "lvmd/admin/plan/state.hpp"
#include "lvmd/admin/plan/step.hpp"

namespace lvmd::admin {

// The subcommand of lvmd-admin that LVM runs in place of thin_repair(8).
inline constexpr const char* kThinRepairCommand = "thin-repair";

[[nodiscard]] Status repair_pool(const GroupState& state, const action::RepairPool& repair);

// Runs that subcommand. The arguments are `last|old TRANSACTION,CHUNK_SECTORS,CHUNKS,THIN_ID...`,
// to which LVM appends `-i DAMAGED -o NEW`. It writes only to NEW.
[[nodiscard]] Status run_thin_repair(std::span<const std::string> arguments);

enum class FsckMode : std::uint8_t {
  kOnlyUnlock,
  kKeepLog,
  // The repair may discard a journal that cannot be replayed.
  kDiscardLog,
};

// The tool prints to standard error.
[[nodiscard]] Status run_fsck(const GroupState& state, const model::LogicalVolume& lv,
                              const std::string& passphrase, FsckMode mode);

}  // namespace lvmd::admin
