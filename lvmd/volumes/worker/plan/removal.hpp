// Plans the removal of a volume, and checks that the removal affects only that volume and its
// sub-LVs (P-REMOVE-4, P-REMOVE-21, P-ERASE-1). The functions change nothing.
#pragma once

#include <string>
#include <vector>

#include "lib/base/result.hpp"
#include "lvmd/lvm/command/lvm_command.hpp"
#include "lvmd/model/device_class.hpp"
#include "lvmd/model/volume_group.hpp"

namespace lvmd::volumes::worker {

// Returns true if writing to the device of `lv` overwrites all of its data (unlike with RAID or a
// cache), and LVM can rename `lv` now.
[[nodiscard]] bool can_erase_in_place(const model::VolumeGroup& group,
                                      const model::LogicalVolume& lv);

// Returns how to erase `lv`, which is a volume of the class.
[[nodiscard]] model::Erase erase_for(const model::VolumeGroup& group,
                                     const model::DeviceClass& device_class,
                                     const model::LogicalVolume& lv);

// Returns the commands that remove `lv` or rename it for erasure. Call prepare_removal() before you
// run them.
[[nodiscard]] std::vector<lvm::LvmCommand> removal_commands(const model::VolumeGroup& group,
                                                            const model::LogicalVolume& lv,
                                                            model::Erase erase);

// Returns FailedPrecondition if `lv` has thick snapshots or is the external origin of thin volumes.
[[nodiscard]] Status check_no_dependents(const model::VolumeGroup& group,
                                         const model::LogicalVolume& lv);

// Returns the sorted names of the LVs that disappeared unexpectedly between `before` and `after`.
// Ignores `removed`, its sub-LVs, and hidden LVs that belong to no volume (a pool's spare
// metadata). Returns an empty list if the two volume groups have different UUIDs.
[[nodiscard]] std::vector<std::string> lost_volumes(const model::VolumeGroup& before,
                                                    const model::VolumeGroup& after,
                                                    const model::LogicalVolume& removed);

// Logs an error and returns Internal if lost_volumes() finds any.
[[nodiscard]] Status check_no_volume_lost(const model::VolumeGroup& before,
                                          const model::VolumeGroup& after,
                                          const model::LogicalVolume& removed);

}  // namespace lvmd::volumes::worker
