// Decides by how much lvmd extends a thin pool [P-GROW-1, P-GROW-2]. All functions are pure.
#pragma once

#include <string>
#include <vector>

#include "lvmd/model/device_class.hpp"
#include "lvmd/model/volume_group.hpp"

namespace lvmd::model {

// At most one of `metadata` and `data` is set. Both are increases.
struct PoolExtension {
  Extents metadata{};
  Extents data{};
  // Set if the pool has reached its threshold and cannot grow. Says why, and what to do.
  std::string obstacle{};
  // True if the pool needs space that thick volumes under erasure still occupy [P-ERASE-7].
  bool awaits_erasure = false;

  [[nodiscard]] bool is_possible() const { return metadata.value != 0 || data.value != 0; }
};

// Returns the next extension of the pool, which is empty if the pool needs none, is inactive, or
// has no autoextend settings.
[[nodiscard]] PoolExtension next_extension(const VolumeGroup& group, const ThinPoolTarget& target);

// Returns the pools of the group that have autoextend settings. The pointers point into `catalog`.
[[nodiscard]] std::vector<const ThinPoolTarget*> autoextended_pools(const ClassCatalog& catalog,
                                                                    std::string_view volume_group);

// Returns the number of pools of the group whose next extension has an obstacle.
[[nodiscard]] std::uint32_t count_blocked_pools(const VolumeGroup& group,
                                                const ClassCatalog& catalog);

// The usage, in percent, at which the metadata of a pool grows.
[[nodiscard]] double metadata_threshold(const Autoextend& settings);

}  // namespace lvmd::model
