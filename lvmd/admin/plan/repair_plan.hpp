// Plans `lvmctl repair`, for a thin pool or for the file system of a volume [P-DISK-7, P-DISK-11].
// All functions are pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "lib/cli/options.hpp"
#include "lvmd/admin/plan/state.hpp"
#include "lvmd/admin/plan/step.hpp"

namespace lvmd::admin {

struct RepairTarget {
  std::string volume_group;
  std::string name;
  // The UUID of the LV.
  std::string id;
};

// Finds a pool or a volume by NAME, VG/NAME or NAMESPACE/CLAIM. Returns NotFound or
// InvalidArgument.
[[nodiscard]] Result<RepairTarget> find_repair_target(std::span<const GroupState> states,
                                                      std::string_view name);

// `state` must have the users of the target and of its thin volumes. `snapshot` is a new UUID.
[[nodiscard]] Result<Steps> plan_repair(const GroupState& state, const RepairTarget& target,
                                        const cli::RepairOptions& options,
                                        const std::string& snapshot);

// Activates or deactivates an LV, or a selection of LVs. LVM checks a pool that it activates.
[[nodiscard]] action::Lvm activation(bool is_active, const std::string& operand);

// What the metadata of an inactive pool says.
struct PoolExamination {
  // The names of the pool's volumes by their thin ids.
  std::map<std::uint64_t, std::string> volumes{};
  // The result of metadata::find_damaged_volumes().
  std::optional<std::set<std::uint64_t>> damaged{};
  // The superblock leads to a commit, but not to the one that LVM expects. `damaged` is then unset.
  bool is_of_other_transaction = false;

  [[nodiscard]] bool has_all_mappings() const { return damaged && damaged->empty(); }
};

// Returns the command that marks the volumes that a repair will damage, if there are any. It must
// run before the repair, which destroys the evidence. Returns FailedPrecondition if only an old
// commit is left, and that is not allowed.
[[nodiscard]] Result<std::optional<action::Lvm>> plan_metadata_repair(
    const GroupState& state, const action::RepairPool& request, const PoolExamination& examination);

// thin_restore gives each snapshot its own mappings, which can need more space than the damaged
// metadata has. Returns the commands that extend LVM's spare for that many `mappings`, none if they
// fit already, or ResourceExhausted.
[[nodiscard]] Result<std::vector<action::Lvm>> plan_larger_spare(const GroupState& state,
                                                                 const std::string& pool,
                                                                 std::uint64_t mappings);

}  // namespace lvmd::admin
