// Bounds for the size of a new volume [P-AVAIL-2]. Pure.
//
// lvm(8), section ALLOCATION, says which extents LVM may choose, but not which ones it chooses.
// lvmraid(7) describes images and their metadata. A row is one extent of each stripe and image.
#pragma once

#include <cstdint>
#include <vector>

#include "lvmd/model/layout.hpp"
#include "lvmd/model/units.hpp"

namespace lvmd::model {

// The lengths of the free areas of a PV.
using FreeAreas = std::vector<Extents>;

// LVM can allocate a volume with up to this number of rows on `pvs`. Ignores layout.devices. An
// empty layout.policy means "normal".
[[nodiscard]] std::uint64_t certain_rows(const std::vector<FreeAreas>& pvs, const Layout& layout,
                                         Bytes extent_size);

// The upper bound for the same arguments: no choice of extents gives more rows.
[[nodiscard]] std::uint64_t possible_rows(const std::vector<FreeAreas>& pvs, const Layout& layout,
                                          Bytes extent_size);

}  // namespace lvmd::model
