// Computes how much space a device class can still provide [P-AVAIL]. All functions are pure.
#pragma once

#include <cstdint>
#include <vector>

#include "lib/base/result.hpp"
#include "lvmd/model/device_class.hpp"
#include "lvmd/model/health.hpp"
#include "lvmd/model/layout.hpp"
#include "lvmd/model/units.hpp"
#include "lvmd/model/volume_group.hpp"

namespace lvmd::model {

// The sizes of the contiguous ranges of free extents on one PV.
using FreeAreas = std::vector<Extents>;

// Lower and upper bound for the number of extents that each stripe or RAID image of a new volume
// can get on `pvs` [P-AVAIL-2]. Only bounds are known, because lvm(8) does not specify which
// extents LVM chooses. Both ignore layout.devices. An empty layout.policy means "normal".
[[nodiscard]] std::uint64_t guaranteed_extents_per_area(const std::vector<FreeAreas>& pvs,
                                                        const Layout& layout, Bytes extent_size);
[[nodiscard]] std::uint64_t max_extents_per_area(const std::vector<FreeAreas>& pvs,
                                                 const Layout& layout, Bytes extent_size);

// The size up to which LVM is guaranteed to allocate a volume of `layout` [P-AVAIL-2]. It is only
// an estimate if layout.computable is false [P-AVAIL-21]. Missing and unallocatable PVs do not
// count. The spare space of the device class is not subtracted.
[[nodiscard]] Bytes guaranteed_size(const VolumeGroup& group, const Layout& layout);

// An upper bound for the size of a new volume of `layout`, or of an expansion. The spare space of
// the device class is not subtracted.
[[nodiscard]] Bytes max_possible_size(const VolumeGroup& group, const Layout& layout);

// Returns Unavailable and names the missing PVs, if any. LVM refuses to change such a volume group.
[[nodiscard]] Status check_complete(const VolumeGroup& group);

// Returns ResourceExhausted if the pool is out of data space or has reached a high-water mark
// [P-THIN-1, P-POOL-2]. Returns OK if the pool does not exist or its usage is unknown (inactive).
[[nodiscard]] Status check_pool_space(const VolumeGroup& group, const ThinPoolTarget& pool);

// The virtual size that the thin pool can still provide: overprovision_ratio × pool size, minus the
// sizes of its thin volumes that are not kept, and at least 0. Returns Unavailable if the pool does
// not exist.
[[nodiscard]] Result<Bytes> provisionable(const VolumeGroup& group, const ThinPoolTarget& pool);

// The free capacity that lvmd reports for a device class, after subtracting its `spare-gb`. For a
// thick class, it is based on guaranteed_size() with the lvcreate options of the class, or of
// `option_class` if that is not null. For a thin class, it is based on provisionable(), and is 0 if
// check_pool_space() fails. It is also 0 if the metadata area cannot hold another volume. Returns
// Unavailable if a PV is missing, or if the thin pool does not exist or cannot be changed.
[[nodiscard]] Result<Bytes> available(const VolumeGroup& group, const DeviceClass& device_class,
                                      const OptionClass* option_class = nullptr);

// Returns ResourceExhausted if the pool of `lv` is so full that a move could take the space that
// running writers need [P-MOVE-1]. A thick volume passes.
[[nodiscard]] Status check_room_for_moves(const VolumeGroup& group, const LogicalVolume& lv);

// The data that a move can write into a pool before check_room_for_moves() fails, if the pool grows
// as far as it may. It is an upper bound, because a mirrored pool needs its growth twice.
[[nodiscard]] Bytes room_for_moves(const VolumeGroup& group, const ThinPoolTarget& target);

}  // namespace lvmd::model
