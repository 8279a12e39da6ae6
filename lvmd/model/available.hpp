// The space that a device class can still provide [P-AVAIL]. GetFreeBytes, Watch and the space
// checks share these functions. Pure.
#pragma once

#include "lvmd/base/result.hpp"
#include "lvmd/model/device_class.hpp"
#include "lvmd/model/layout.hpp"
#include "lvmd/model/pool_health.hpp"
#include "lvmd/model/volume_group.hpp"

namespace lvmd::model {

// LVM can allocate a volume of `layout` up to this size, before spare [P-AVAIL-2]. It is only an
// estimate for the arguments of P-AVAIL-21. PVs that are missing or not allocatable do not count.
[[nodiscard]] Bytes certain_size(const VolumeGroup& group, const Layout& layout);

// An upper bound for a new volume of `layout`, or for the expansion of one, before spare. LVM may
// allocate less, but never more.
[[nodiscard]] Bytes possible_size(const VolumeGroup& group, const Layout& layout);

// LVM refuses to change a group with missing PVs: returns Unavailable and names them.
[[nodiscard]] Status check_complete(const VolumeGroup& group);

// ResourceExhausted if the pool is out of data space, or at or above one of its high-water marks
// [P-THIN-1, P-POOL-2]. The message names the pool, its usage and the mark. OK for an inactive
// pool, whose usage is unknown, and for a pool that does not exist.
[[nodiscard]] Status check_pool_space(const VolumeGroup& group, const ThinPoolTarget& pool);

// The virtual size in bytes that the thin pool can still provide, before spare:
// max(0, floor(overprovision_ratio × pool size) − Σ virtual sizes). Unavailable if the pool does
// not exist.
[[nodiscard]] Result<Bytes> provisionable(const VolumeGroup& group, const ThinPoolTarget& pool);

// available(class) of docs/protocol.md in bytes, less spare. Thick: certain_size() of the
// class's layout, or of the layout of `option_class` if it is not null. Thin: the provisionable
// space; 0 at or above a high-water mark. 0 if the metadata area has no space for another volume.
// Unavailable if the group has missing PVs, or if the class's thin pool does not exist or cannot be
// changed.
[[nodiscard]] Result<Bytes> available(const VolumeGroup& group, const DeviceClass& device_class,
                                      const OptionClass* option_class = nullptr);

}  // namespace lvmd::model
