// Plans the disks, the arrays, the volume group and the thin pools of `lvmctl setup` [P-DISK-1].
// All functions are pure.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "lib/cli/options.hpp"
#include "lvmd/admin/plan/state.hpp"
#include "lvmd/admin/plan/step.hpp"

namespace lvmd::admin {

// lvcreate commits a pool as a small linear LV first. The tag shows that setup has made that LV.
inline constexpr const char* kSetupTag = "lvmctl-setup";

struct StorageRequest {
  cli::SetupOptions options{};
  std::set<std::string> pools{};
  // A new UUID for each of the disks, in case that it becomes the first member of an array.
  std::map<std::string, std::string> array_ids{};
};

// A plan, and the PVs that the group will have after it. A new one has its node as its id.
struct StoragePlan {
  Steps steps{};
  bool has_group = false;
  model::VolumeGroup group{};
  // The space that stays free after the new pools are created. The free extents in `group` do not
  // account for those pools.
  model::Bytes free{};

  explicit StoragePlan(const GroupState& state) : has_group(state.exists), group(state.group) {
    if (!has_group) group.physical_volumes.clear();
  }

  // Plans a PV on an empty device. `key` identifies the device in all plans.
  void add_pv(const GroupState& state, const std::string& key, const std::string& label,
              const std::string& node, model::Bytes size);
};

// With --mirror, options.disks must end with the result of disks_to_mirror(), and `state` must have
// the segments. Returns FailedPrecondition for a disk that may have data or is in use.
[[nodiscard]] Result<StoragePlan> plan_storage(const GroupState& state,
                                               const StorageRequest& request);

// Returns the disks that leave the group while it gets its mirror, and then join their arrays.
[[nodiscard]] std::vector<std::string> disks_to_mirror(const GroupState& state);

// The file in GroupState::mdadm_directory that names an array of `setup --mirror`.
[[nodiscard]] std::string mdadm_file(const GroupState& state, const std::string& array_id);

struct PoolSize {
  model::Bytes data{};
  model::Bytes metadata{};
};

// `option` is the value of --pool-size: a size, or a share of `free`. The result leaves room for
// the metadata and its spare copy. Returns InvalidArgument or ResourceExhausted.
[[nodiscard]] Result<PoolSize> pool_size(const std::string& option, model::Bytes free,
                                         model::Bytes extent_size);

}  // namespace lvmd::admin
