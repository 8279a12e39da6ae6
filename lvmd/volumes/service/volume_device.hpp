// Looks up a volume and its block device in the cached state, for mounts, backups and restores.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "internal/mount.pb.h"
#include "lib/base/result.hpp"
#include "lvmd/model/device_class.hpp"
#include "lvmd/model/membership.hpp"
#include "lvmd/model/volume_group.hpp"
#include "lvmd/volumes/service/read_model.hpp"

namespace lvmd::volumes {

struct ResolvedVolume {
  // The volume group that contains the volume.
  std::shared_ptr<const model::VolumeGroup> group;
  // Points into `group`. Never null.
  const model::LogicalVolume* volume = nullptr;
  // The volume may be inactive. See check_accessible().
  internal::VolumeDevice device;
};

// Finds the volume that a CSI volume handle names. Searches all configured volume groups (VGs),
// regardless of device class [P-CSI-10, P-CSI-11]. Errors refer to the field volume_id:
// - InvalidArgument: the handle is not a valid LV name.
// - FailedPrecondition: the name exists in several VGs, or the LV is a thin pool, an internal LV,
//   or was created by neither lvmd nor TopoLVM.
// - Unavailable: the volume was not found, but at least one VG cannot be read.
// - NotFound: the volume does not exist or is still being created.
[[nodiscard]] Result<ResolvedVolume> volume_by_handle(const model::ClassCatalog& catalog,
                                                      const ReadModel& read_model,
                                                      const std::string& handle);

// Describes the block device of `lv`. The device number is 0 while the volume is inactive. The UUID
// distinguishes the volume from a later one with the same name.
[[nodiscard]] internal::VolumeDevice device_of(const model::VolumeGroup& group,
                                               const model::LogicalVolume& lv);

// Whether a call reads the content of the volume.
enum class Reads : std::uint8_t { kNo, kYes };

// Returns NotFound if the class has no such volume or it is still being created [P-MOUNT-3]. Also
// fails if `caller` may not access the volume (model::check_access()) or, for Reads::kYes, if a
// restore into the volume is incomplete (model::check_restored()), or a move has sealed it.
[[nodiscard]] Result<internal::VolumeDevice> find_device(const ReadModel& read_model,
                                                         const model::DeviceClass& device_class,
                                                         const std::string& volume,
                                                         model::Caller caller, Reads reads);

// Returns the result of model::check_accessible() for the volume.
[[nodiscard]] Status check_accessible(const internal::VolumeDevice& device);

}  // namespace lvmd::volumes
