// Erases free extents that still hold old data (P-ERASE-5, P-ERASE-6). Such extents remain after
// the removal of a volume that cannot be overwritten through its own device, such as a RAID volume.
// lvmd "reclaims" them: it allocates them to temporary LVs, which it erases like removed volumes.
//
// Files on the host list the extents. LVM allocates only free extents, so even a wrong or outdated
// file cannot make lvmd overwrite a volume.
#pragma once

#include <compare>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "lib/base/result.hpp"
#include "lvmd/model/erasure.hpp"
#include "lvmd/model/volume_group.hpp"
#include "lvmd/volumes/worker/execution/group_reader.hpp"
#include "lvmd/volumes/worker/execution/intent_log.hpp"
#include "lvmd/volumes/worker/execution/lvm_executor.hpp"

namespace lvmd::volumes::worker {

// The physical extents [first, end) of one PV.
struct ExtentRange {
  std::string pv_id;
  std::uint64_t first = 0;
  std::uint64_t end = 0;

  friend auto operator<=>(const ExtentRange&, const ExtentRange&) = default;
};

// A sorted list of non-empty ranges that do not overlap.
using ExtentSet = std::vector<ExtentRange>;

[[nodiscard]] ExtentSet union_of(ExtentSet a, const ExtentSet& b);
[[nodiscard]] ExtentSet difference_of(const ExtentSet& a, const ExtentSet& b);
[[nodiscard]] ExtentSet intersection_of(const ExtentSet& a, const ExtentSet& b);
[[nodiscard]] model::Extents extent_count(const ExtentSet& set);

// Both include missing and non-allocatable PVs. This process must have read `group` itself, because
// the positions of free extents are omitted when a volume group is sent between processes.
[[nodiscard]] ExtentSet free_extents(const model::VolumeGroup& group);
[[nodiscard]] ExtentSet used_extents(const model::VolumeGroup& group);

// Returns nullopt if the file does not exist, and an error if it is corrupt or unreadable.
[[nodiscard]] Result<std::optional<ExtentSet>> read_extents(const std::filesystem::path& file);
// Writes the file atomically and durably. Each line has a PV's UUID, `first` and `end`.
[[nodiscard]] Status write_extents(const std::filesystem::path& file, const ExtentSet& set);

// Call it before you run removal_commands(). If they will free extents that need erasure, it saves
// the set of used extents, so that the freed ones can be found later. Returns Unavailable if it
// cannot write the file. Idempotent.
[[nodiscard]] Status prepare_removal(const IntentLog& intents, const model::VolumeGroup& group,
                                     const model::LogicalVolume& lv, model::Erase erase);

// Like prepare_removal(), before a move is aborted. `directory` is the group's
// erasures_directory().
[[nodiscard]] Status record_release(const std::filesystem::path& directory,
                                    const model::VolumeGroup& group);

// Not thread-safe. The arguments of the constructor must outlive the object. Each `state` argument
// must hold the current volume group, and is read again after each LVM command.
class Reclaimer {
 public:
  Reclaimer(const IntentLog& intents, GroupReader& group, LvmExecutor& executor)
      : intents_(intents), group_(group), executor_(executor) {}

  // Returns true if a file lists work for reclaim_removed() or advance_free_space().
  [[nodiscard]] bool has_pending_work() const;

  // Allocates the extents that removals have freed. If it fails, do not create or expand a volume,
  // which could receive extents with old data.
  [[nodiscard]] Status reclaim_removed(model::VgState& state);

  // Continues the job that an administrator starts with `lvmd erase-free-space`: allocates the next
  // temporary LV, or records completion. Does nothing without a job, or if the last LV still
  // exists.
  [[nodiscard]] Status advance_free_space(model::VgState& state);
  // Returns the free space that this job has not covered yet, or nullopt if there is no job.
  [[nodiscard]] std::optional<model::Bytes> free_space_to_erase(
      const model::VolumeGroup& group) const;

 private:
  [[nodiscard]] Status reclaim(const std::filesystem::path& file, model::ErasureKind kind,
                               model::VgState& state);
  // Creates one LV from at most `limit` of the free extents in `wanted`, and returns its extents.
  // Returns an empty set if none of the PVs is allocatable.
  [[nodiscard]] Result<ExtentSet> allocate(const ExtentSet& wanted, model::Extents limit,
                                           model::ErasureKind kind, model::VgState& state);

  const IntentLog& intents_;
  GroupReader& group_;
  LvmExecutor& executor_;
};

}  // namespace lvmd::volumes::worker
