// Allocates free extents that hold old data to temporary LVs, which are then erased like removed
// volumes. Rules P-ERASE-5 and P-ERASE-6. LVM allocates only free extents, so no record, however
// old or wrong, makes lvmd write into a volume.
#pragma once

#include <filesystem>
#include <optional>

#include "lvmd/base/result.hpp"
#include "lvmd/model/erasure.hpp"
#include "lvmd/volumes/worker/extent_set.hpp"
#include "lvmd/volumes/worker/group_reader.hpp"
#include "lvmd/volumes/worker/intent_log.hpp"
#include "lvmd/volumes/worker/lvm_executor.hpp"

namespace lvmd::volumes::worker {

// Call it before the commands of removal_commands(). If they free extents that have to be erased,
// it records durably which extents are in use: those that are free afterwards are the volume's.
// Unavailable if the record cannot be written. Idempotent.
[[nodiscard]] Status prepare_removal(const IntentLog& intents, const model::VolumeGroup& group,
                                     const model::LogicalVolume& lv, model::Erase erase);

// One thread. The arguments of the constructor must outlive the object. A `state` must be current
// and have a group; it is read again after each LVM command, and has a group after a success.
class Reclaimer {
 public:
  Reclaimer(const IntentLog& intents, GroupReader& group, LvmExecutor& executor)
      : intents_(intents), group_(group), executor_(executor) {}

  // False if the two functions below have nothing to do.
  [[nodiscard]] bool has_records() const;

  // Allocates the extents that removals have freed. After an Error, nothing else may be allocated.
  [[nodiscard]] Status reclaim_removed(model::VgState& state);

  // If the erasure of the free space was requested and has no LV, allocates the next one or records
  // the end.
  [[nodiscard]] Status advance_free_space(model::VgState& state);
  // The free space that it has still to allocate; absent if it was not requested.
  [[nodiscard]] std::optional<model::Bytes> free_space_left(const model::VolumeGroup& group) const;

 private:
  [[nodiscard]] Status reclaim(model::Erase erase, model::VgState& state);
  // Creates one LV of at most `limit` of the free extents `wanted`, and returns its extents: none
  // if no PV of `wanted` is allocatable.
  [[nodiscard]] Result<ExtentSet> allocate(const ExtentSet& wanted, model::Extents limit,
                                           model::ErasureKind kind, model::VgState& state);

  const IntentLog& intents_;
  GroupReader& group_;
  LvmExecutor& executor_;
};

}  // namespace lvmd::volumes::worker
