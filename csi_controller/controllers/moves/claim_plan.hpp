// The state machine of one claim of a VolumeMove that has been admitted.
#pragma once

#include <span>

#include "csi_controller/controllers/moves/ends.hpp"

namespace lvmd::controller {

// `all` has the ends of all claims of the move, because they are sealed and switched together. A
// wait for a node names its remedies only if the move `is_late`. The function is pure.
[[nodiscard]] ClaimPlan plan_claim(const VolumeMove& move, const Ends& ends,
                                   std::span<const Ends> all, bool is_late);

}  // namespace lvmd::controller
