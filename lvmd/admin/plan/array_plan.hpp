// Plans the commands for the members of md arrays [P-DISK-12, P-DISK-13], and the scrub [P-DISK-8].
// md does the work, and decides when a copy is complete. All functions are pure.
#pragma once

#include <set>
#include <string>

#include "lib/cli/options.hpp"
#include "lvmd/admin/plan/state.hpp"
#include "lvmd/admin/plan/step.hpp"

namespace lvmd::admin {

// What a new array leaves before its data, for the superblock, the bitmap and the bad blocks.
inline constexpr model::Bytes kDataOffset{16 * kMiB};

struct MemberId {
  std::string array{};
  // The id of the member, or its path if it has none.
  std::string member{};

  friend bool operator==(const MemberId&, const MemberId&) = default;
};

// Returns FailedPrecondition if the disk shares a physical disk with a member other than `leaving`.
[[nodiscard]] Status check_separate_drives(const model::Array& array, const Disk& disk,
                                           const std::string& path,
                                           const model::ArrayMember* leaving);
// The same, and also if the disk is too small.
[[nodiscard]] Status check_new_member(const model::Array& array, const Disk& disk,
                                      const std::string& path, const model::ArrayMember* leaving);

// Makes udev read a disk to which mdadm has just written a superblock. udev misses that write while
// it handles an earlier event of the disk. mdadm's rules, which remove a member whose disk has
// left, and lvmd-admin's search for former members both rely on what udev has read.
[[nodiscard]] Action announce_member(const std::string& node);

// Adds the disk with the device node `node` to the array, which overwrites it. `label` is the name
// that the user has given for it.
[[nodiscard]] Step add_member_step(const model::Array& array, const std::string& node,
                                   const std::string& label);
// Waits until md has finished copying in these arrays.
[[nodiscard]] Step wait_step(const std::set<std::string>& array_ids);

// `disk remove`, or with options.new_disk, `disk replace`.
[[nodiscard]] Result<Steps> plan_member_removal(const GroupState& state, const MemberId& id,
                                                const cli::DiskOptions& options);
// `disk reattach`: brings a disk that has returned back into its array.
[[nodiscard]] Result<Steps> plan_member_return(const GroupState& state, const MemberId& id);
// `disk choose`: decides which member's data counts after the array has started with a stale one.
// `state` must have the segments, and the users of all volumes. A stale disk beside other PVs needs
// `force`.
[[nodiscard]] Result<Steps> plan_choice(const GroupState& state, const MemberId& id, bool force);

// Returns no steps if the group has no mirror, and FailedPrecondition if one is not complete.
[[nodiscard]] Result<Steps> plan_scrub(const GroupState& state, const cli::ScrubOptions& options);

}  // namespace lvmd::admin
