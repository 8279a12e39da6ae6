// The part of `lvmctl setup` that prepares disks, the volume group and its thin pools.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "lvmctl/commands.hpp"
#include "lvmctl/plan.hpp"

namespace lvmd::ctl {

struct StoragePlan {
  std::vector<Step> steps;
  // The size that the volume group will have, approximately.
  std::uint64_t size_bytes = 0;
  // The PVs that it will have. A new one has its path as its id.
  std::vector<LvmPv> pvs;
};

// Plans what is missing of the volume group and the thin pools, and changes nothing. Returns
// FailedPrecondition, which names what it found, for a disk that may have data or is in use.
[[nodiscard]] Result<StoragePlan> plan_storage(const SetupOptions& options,
                                               const std::string& volume_group,
                                               const std::vector<std::string>& thin_pools);

struct PoolSize {
  std::uint64_t data_bytes = 0;
  std::uint64_t metadata_bytes = 0;
};

// Computes the size of a pool from --pool-size, which is a size or a percentage of the free space.
// Leaves room for the metadata and for LVM's spare copy of it.
[[nodiscard]] Result<PoolSize> pool_size(const std::string& option, std::uint64_t free_bytes,
                                         std::uint64_t extent_bytes);

}  // namespace lvmd::ctl
