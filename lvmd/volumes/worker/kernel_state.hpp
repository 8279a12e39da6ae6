// Compares the kernel's devices with LVM's metadata, and removes the devices that no LVM command
// removes. Rules P-INTENT-7 and P-INTENT-8. One thread, as libdevmapper.
#pragma once

#include <string_view>

#include "lvmd/base/result.hpp"
#include "lvmd/model/volume_group.hpp"
#include "lvmd/volumes/worker/group_reader.hpp"

namespace lvmd::volumes::worker {

// Internal (KERNEL_DIFFERS) if `lv` is active and its device has another size.
[[nodiscard]] Status check_device_size(const model::LogicalVolume& lv);

// Internal (KERNEL_DIFFERS) unless the kernel agrees with `after` about a changed volume and the
// transaction id of its pool. `lv` is the volume before the change, or the new volume. A volume
// that is gone or was renamed for its erasure must have no device. Any other that was active must
// still be active, with its present size.
[[nodiscard]] Status check_kernel(const model::VolumeGroup& after, const model::LogicalVolume& lv);

// The functions below take LVM's lock of the group only if there is a device to remove. They
// return Aborted if another process holds the lock, and FailedPrecondition if a device is open.
// They log what they remove, and are idempotent.

// Removes the device of the volume with this name and id, which `group` no longer has, and those of
// its parts.
[[nodiscard]] Status remove_stale_devices(GroupReader& reader, const model::VolumeGroup& group,
                                          std::string_view name, std::string_view lv_id);

// Removes the devices of an inactive volume whose parts are active, such as the metadata of a pool
// or the images of a RAID volume: LVM refuses to activate such a volume. Unless the volume
// `is_new`, does nothing if a part has a link in /dev/VG, because then an administrator has
// activated that part.
[[nodiscard]] Status undo_partial_activation(GroupReader& reader, const model::VolumeGroup& group,
                                             const model::LogicalVolume& lv, bool is_new);

// Removes the devices that LVM has made to wipe `cache` and to attach it to the volume `name`,
// which does not exist any more. LVM attaches only an inactive cache volume.
[[nodiscard]] Status undo_cache_attachment(GroupReader& reader, const model::VolumeGroup& group,
                                           std::string_view name,
                                           const model::LogicalVolume& cache);

}  // namespace lvmd::volumes::worker
