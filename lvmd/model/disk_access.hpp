// Follows each volume through its parts and its pool to the disks. All functions are pure.
#pragma once

#include <string>
#include <vector>

#include "lvmd/model/volume_group.hpp"

namespace lvmd::model {

// Sets `disk_access`, `is_moving` and `has_failed_leg`. Extends `disks`, `extents` and
// `has_stale_table`, which must describe only each LV's own segments, by those of the LVs in
// `needs`.
void derive_disk_access(VolumeGroup& group);

// True if only a leg below the LV is missing. LVM's default activation mode, `degraded`, accepts
// that for a RAID volume, but not for a pool or a snapshot above one.
[[nodiscard]] bool needs_partial_activation(const LogicalVolume& lv);

// Returns a thick snapshot of the LV that is on a missing disk, or null. LVM cannot activate the LV
// without it.
[[nodiscard]] const LogicalVolume* lost_snapshot_of(const VolumeGroup& group,
                                                    const LogicalVolume& lv);

// The following functions need a group that this process has read.

// Returns the images of a RAID volume or a mirror in the kernel's order, and nothing for other LVs.
[[nodiscard]] std::vector<const LogicalVolume*> legs_of(const VolumeGroup& group,
                                                        const LogicalVolume& lv);

// Returns the operand of an LVM command for `count` extents of a PV, such as "/dev/sdb:8-15".
[[nodiscard]] std::string range_on(const PhysicalVolume& pv, std::uint64_t first,
                                   std::uint64_t count);

// One run of lvextend. Without ranges, LVM chooses the extents.
struct Allocation {
  Extents extents;
  std::vector<std::string> ranges{};
};

// Splits an expansion so that no two legs of a RAID 1 volume get extents on the same disk, which
// LVM does not ensure [P-DISK-5]. The result has fewer extents if the disks permit no more.
[[nodiscard]] std::vector<Allocation> allocate_expansion(const VolumeGroup& group,
                                                         const LogicalVolume& lv, Extents increase);

}  // namespace lvmd::model
