// The operations for a disk that cannot be read [P-DISK-6]. They need root, block, and are
// idempotent.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "lvmctl/disks.hpp"

namespace lvmd::ctl {

// Returns the volumes and pools that have data only on missing disks.
[[nodiscard]] std::vector<std::string> lost_volumes(const LvmGroup& group);

// Returns a line for each of them, with its claim, to follow the description of a step.
[[nodiscard]] std::string describe_loss(const LvmGroup& group);

// Removes those volumes. Returns FailedPrecondition, and removes none, unless all of them were also
// lost in `confirmed`, and no missing disk has returned.
[[nodiscard]] Status remove_lost_volumes(Disk& disk, const LvmGroup& confirmed);

// Removes the devices and lvmd's record of a group whose disks are all missing.
[[nodiscard]] Status forget_lost_group(Disk& disk);

// Returns the number of extents that each leg has on the disk or on a missing one, by the name of
// one of its parts.
[[nodiscard]] std::map<std::string, std::uint64_t> legs_to_rebuild(
    const Disk& disk, const std::vector<Segment>& segments);

// Replaces those legs with new ones, without reading the disk, and does not wait for the copies. If
// `may_drop`, only removes a leg for which there is no space.
[[nodiscard]] Status rebuild_legs(Disk& disk, const std::string& preferred, bool may_drop);

}  // namespace lvmd::ctl
