// Makes a new volume usable after LVM has committed it to the metadata.
#pragma once

#include "lib/base/result.hpp"
#include "lvmd/model/volume_group.hpp"
#include "lvmd/volumes/worker/execution/lvm_executor.hpp"
#include "lvmd/volumes/worker/plan/intent.hpp"

namespace lvmd::volumes::worker {

// Returns the next LVM command that makes `lv` read-only, active or as large as `intent` requires.
// Returns nullopt if `lv` needs only make_ready(). Has no side effects.
[[nodiscard]] std::optional<lvm::LvmCommand> next_step(const model::VolumeGroup& group,
                                                       const model::LogicalVolume& lv,
                                                       const Intent& intent);

// Wipes an active volume, unless it is a snapshot, and creates its symlinks in /dev. Wiping opens
// the device exclusively and returns FailedPrecondition if the device is in use. Idempotent.
[[nodiscard]] Status make_ready(const model::LogicalVolume& lv, const Intent& intent,
                                LvmExecutor& executor);

}  // namespace lvmd::volumes::worker
