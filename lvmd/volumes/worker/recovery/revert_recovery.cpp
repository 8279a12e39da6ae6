#include "lvmd/volumes/worker/recovery/revert_recovery.hpp"

#include "lvmd/model/erasure.hpp"
#include "lvmd/volumes/worker/plan/commands.hpp"
#include "lvmd/volumes/worker/plan/revert.hpp"

namespace lvmd::volumes::worker {
namespace {

Status remove_replacement(const model::VolumeGroup& group, const model::LogicalVolume& replacement,
                          RecoveryExecutor& executor) {
  // If the pool has created the copy without the new transaction ID, LVM would send the message
  // again with each change, and fail. The activation succeeds only if the pool has the copy.
  const auto* const pool = group.find(replacement.pool);
  if (pool != nullptr && pool->has_pending_message) {
    const auto activated =
        executor.run(activate_command(executor.path(replacement.name), replacement));
    if (activated) RETURN_IF_ERROR(executor.undo_snapshot_message(group, replacement));
  }
  return executor.run(remove_command(group.name, replacement.name, /*udev_sync=*/true));
}

}  // namespace

Result<bool> recover_revert(const model::VolumeGroup& group, const Intent& intent,
                            RecoveryExecutor& executor) {
  const model::LogicalVolume* const lv = group.find(intent.volume);
  if (const auto* const replacement = group.find(model::replacement_name(intent.seqno))) {
    if (lv != nullptr && !intent.refers_to(*lv))
      return fail(Code::kFailedPrecondition,
                  "another LV has taken the name of the volume, whose content is in {}",
                  replacement->path);
    // While the original volume exists, the revert is rolled back. Afterwards, it is completed.
    if (lv != nullptr)
      RETURN_IF_ERROR(remove_replacement(group, *replacement, executor));
    else
      RETURN_IF_ERROR(executor.run(replace_command(group.name, intent)));
    return false;
  }
  if (lv == nullptr || lv->is_active()) return true;
  RETURN_IF_ERROR(executor.run(activate_command(executor.path(lv->name), *lv)));
  return false;
}

}  // namespace lvmd::volumes::worker
