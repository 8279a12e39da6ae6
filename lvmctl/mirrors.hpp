// Creates mirrors and waits for them. The functions need root, and block.
#pragma once

#include <string>
#include <vector>

#include "lvmctl/plan.hpp"

namespace lvmd::ctl {

// Plans a second leg for the thin pools and for lvmd's linear volumes [P-DISK-1]. `planned` is the
// group after the earlier steps, and loses the extents of the new legs.
[[nodiscard]] Status plan_mirrors(std::vector<Step>& steps, const std::string& volume_group,
                                  const LvmView& view, LvmGroup& planned,
                                  const std::vector<std::string>& thin_pools);

// Converts a linear LV to RAID 1, and does not wait for the copy. Does nothing to any other LV.
[[nodiscard]] Status add_leg(const std::string& volume_group, const LvmView& before,
                             const std::string& name);

// Shows the progress until the kernel neither copies nor compares legs, of the LV `only` or else of
// all LVs. Returns FailedPrecondition if a leg has failed by then.
[[nodiscard]] Status wait_for_legs(const std::string& volume_group, const LvmView& view,
                                   const std::string& activity, const std::string& only = "");

}  // namespace lvmd::ctl
