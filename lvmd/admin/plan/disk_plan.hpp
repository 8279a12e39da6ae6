// Finds a disk by its name, and plans the commands of `lvmctl disk` for a PV [P-DISK-2, P-DISK-6,
// P-DISK-9]. All functions are pure.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "lib/cli/options.hpp"
#include "lvmd/admin/plan/array_plan.hpp"
#include "lvmd/admin/plan/state.hpp"
#include "lvmd/admin/plan/step.hpp"

namespace lvmd::admin {

// The serial number and the paths that a PV had when lvmd last saw it.
struct RecordedPv {
  std::string volume_group;
  std::string id;
  std::string serial{};
  std::vector<std::string> paths{};
};

struct DiskId {
  std::string volume_group{};
  std::string pv{};
  // Set if the disk is a member of an array below that PV.
  std::optional<MemberId> member{};

  friend bool operator==(const DiskId&, const DiskId&) = default;
};

// Finds a PV or a member by any of its paths, by its serial number or by the beginning of its id.
// Also finds a missing or removed disk by the names that it had. Each state must have been read
// with `name` as a disk. Returns NotFound or InvalidArgument.
[[nodiscard]] Result<DiskId> find_disk(std::span<const GroupState> states,
                                       std::span<const RecordedPv> records,
                                       const std::string& name);

// True for a volume or a pool that has data only on missing disks.
[[nodiscard]] bool is_lost(const model::LogicalVolume& lv);

// Returns the ids of the PVs other than `source` that may get extents, the preferred node first.
[[nodiscard]] std::vector<std::string> destinations(const model::VolumeGroup& group,
                                                    const std::string& source,
                                                    const std::string& preferred);

// Empties a working PV, erases it, and removes it. `label` describes where the extents go.
[[nodiscard]] Steps evacuation_steps(const GroupState& state, const model::PhysicalVolume& pv,
                                     const std::string& preferred, const std::string& label,
                                     bool force);

// `disk remove`, or with options.new_disk, `disk replace`. `state` must have the segments, and the
// users of the lost volumes.
[[nodiscard]] Result<Steps> plan_pv_removal(const GroupState& state, const std::string& pv_id,
                                            const cli::DiskOptions& options);
[[nodiscard]] Result<Steps> plan_pv_return(const GroupState& state, const std::string& pv_id);
// Also enlarges the mirror below the PV. `state` must have the geometry.
[[nodiscard]] Result<Steps> plan_resize(const GroupState& state, const std::string& pv_id);

// Returns the size by which a complete mirror could grow on its present disks, or 0.
[[nodiscard]] model::Bytes unused_space(const model::Array& array);

}  // namespace lvmd::admin
