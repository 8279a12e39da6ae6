// Decides whether a disk may join a volume group. The functions change nothing.
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "lvmctl/lvm.hpp"

namespace lvmd::ctl {

inline constexpr std::uint64_t kMinDiskBytes = std::uint64_t{64} << 20U;

[[nodiscard]] bool is_member(const LvmGroup& group, const std::string& disk);

// Returns the types of the signatures on a disk or in a file.
[[nodiscard]] Result<std::set<std::string>> signatures_of(const std::string& disk);

// Returns the size of a disk that may be added, or 0 if it is in the volume group already. `view`
// must have been read with this disk.
[[nodiscard]] Result<std::uint64_t> check_disk(const std::string& disk, const LvmView& view);

// Returns FailedPrecondition if LVM's filters reject the disk.
[[nodiscard]] Status check_lvm_accepts(const std::string& disk);

// Returns FailedPrecondition if the sectors of the disks differ in size. LVM does not join those.
[[nodiscard]] Status check_same_sectors(const std::string& disk, const std::string& other);

}  // namespace lvmd::ctl
