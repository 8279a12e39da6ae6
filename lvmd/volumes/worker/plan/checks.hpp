// Pure functions that validate a request against the state of a volume group (VG).
#pragma once

#include <string>
#include <string_view>

#include "lib/base/result.hpp"
#include "lvmd/model/device_class.hpp"
#include "lvmd/model/layout.hpp"
#include "lvmd/model/membership.hpp"
#include "lvmd/model/volume_group.hpp"

namespace lvmd::volumes::worker {

// Returns ResourceExhausted unless the device class has space for a new volume of `needed` bytes.
// Uses model::available(), as GetFreeBytes does (P-AVAIL), and returns its error if the space is
// unknown, for example because a PV is missing. `option_class` may be null.
[[nodiscard]] Status check_space(const model::VolumeGroup& group,
                                 const model::DeviceClass& device_class,
                                 const model::OptionClass* option_class, model::Bytes needed);

// Like check_space(), for `increase` more bytes with the stripes or RAID level in `layout`. For a
// thick device class, it rejects only sizes that cannot possibly fit, so LVM may still refuse.
[[nodiscard]] Status check_expansion(const model::VolumeGroup& group,
                                     const model::DeviceClass& device_class,
                                     const model::Layout& layout, model::Bytes increase);

// Returns Unavailable if the VG has no such device class, which happens only during a configuration
// reload. Never returns NotFound, which a client that removes a volume would treat as success.
[[nodiscard]] Result<const model::DeviceClass*> find_class(const model::ClassCatalog& catalog,
                                                           const model::VolumeGroup& group,
                                                           std::string_view name);

// Returns NotFound if the VG has no volume of that name.
[[nodiscard]] Result<const model::LogicalVolume*> find_volume(const model::VolumeGroup& group,
                                                              const std::string& name);

// Also returns FailedPrecondition if the volume is not in the device class, Unavailable if the thin
// pool of the class is missing or unusable, and the errors of find_class().
[[nodiscard]] Result<const model::LogicalVolume*> find_volume(const model::VolumeGroup& group,
                                                              const model::ClassCatalog& catalog,
                                                              const std::string& class_name,
                                                              const std::string& name);

// Checks that `caller` may access the volume `name` and the snapshot source `source`, if they exist
// (see model::check_access()). lvmd-server cannot check this, because it may not know yet of an LV
// that was just created on the host.
[[nodiscard]] Status check_caller(model::Caller caller, const model::VolumeGroup& group,
                                  std::string_view name, std::string_view source);

// Returns Unavailable if a new table for the volume is unsafe or impossible now, because its disk
// has left [P-COND-2] or pvmove has locked it [P-DISK-4].
[[nodiscard]] Status check_reloadable(const model::VolumeGroup& group,
                                      const model::LogicalVolume& lv);
[[nodiscard]] Status check_not_moving(const model::LogicalVolume& lv);

// Returns Unavailable while a thick volume has the temporary snapshot of a backup [P-SNAP-17].
[[nodiscard]] Status check_no_backup(const model::VolumeGroup& group,
                                     const model::LogicalVolume& lv);

// The error for a mirror for which model::allocate_expansion() finds too few extents.
[[nodiscard]] Error no_space_for_legs(const model::LogicalVolume& lv);

}  // namespace lvmd::volumes::worker
