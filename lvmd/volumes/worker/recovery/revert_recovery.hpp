// Recovers from an interrupted revert [P-REVERT-3].
#pragma once

#include "lvmd/volumes/worker/plan/intent.hpp"
#include "lvmd/volumes/worker/recovery/executor.hpp"

namespace lvmd::volumes::worker {

// While the old LV exists, rolls the revert back, because the volume may have been written to
// since. Otherwise completes it. Returns true when nothing is left to do, and false after a change
// of `group`. Destroys no data of a client, however old the intent is.
[[nodiscard]] Result<bool> recover_revert(const model::VolumeGroup& group, const Intent& intent,
                                          RecoveryExecutor& executor);

}  // namespace lvmd::volumes::worker
