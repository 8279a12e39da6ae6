// Compares device-mapper devices with LVM's metadata, and removes leftover devices that no LVM
// command removes (P-INTENT-7, P-INTENT-8). Not thread-safe, because libdevmapper is not.
//
// The functions that remove devices are idempotent and log each removal. If there is a device to
// remove, they take LVM's lock on the volume group. They return Aborted if another process holds
// that lock, and FailedPrecondition if a device is open.
#pragma once

#include <string_view>

#include "lib/base/result.hpp"
#include "lvmd/model/volume_group.hpp"
#include "lvmd/volumes/worker/execution/group_reader.hpp"
#include "lvmd/volumes/worker/execution/lvm_executor.hpp"

namespace lvmd::volumes::worker {

// Returns Internal (reason KERNEL_DIFFERS) if `lv` is active and its device has a different size.
[[nodiscard]] Status check_device_size(const model::LogicalVolume& lv);

// Checks after an LVM command that the kernel matches the new metadata in `after`; Internal if not.
// `lv` is the volume before the command, or the one that it created. A volume that was removed or
// renamed for erasure must have no device. Any other must still be active if it was, with the size
// in `after`. The transaction ID of its thin pool must also match.
[[nodiscard]] Status check_kernel(const model::VolumeGroup& after, const model::LogicalVolume& lv);

// Removes the devices of a volume that no longer exists in `group`, including those of its sub-LVs.
[[nodiscard]] Status remove_stale_devices(GroupReader& reader, const model::VolumeGroup& group,
                                          std::string_view name, std::string_view lv_id);

// Removes the devices of an inactive volume that has active sub-LVs, such as pool metadata or RAID
// images, because LVM refuses to activate such a volume. Does nothing if a sub-LV has a symlink in
// /dev/VG, which means that an administrator activated it. Set `is_new` to skip that check for a
// volume that lvmd was still creating.
[[nodiscard]] Status undo_partial_activation(GroupReader& reader, const model::VolumeGroup& group,
                                             const model::LogicalVolume& lv, bool is_new);

// Deletes the active thin volume `lv` from its pool, but not from LVM's metadata. This destroys its
// data, so it is only for a snapshot that no client has received.
[[nodiscard]] Status undo_snapshot_message(GroupReader& reader, const model::VolumeGroup& group,
                                           const model::LogicalVolume& lv);

// Removes the devices of the thick snapshot `name` if it no longer exists or LVM has not finished
// its activation, and the layer of `source` if nothing needs that. The caller must then remove the
// LV. Does nothing unless `source` is a thick volume.
[[nodiscard]] Status undo_thick_snapshot(GroupReader& reader, LvmExecutor& executor,
                                         const model::VolumeGroup& group, std::string_view name,
                                         std::string_view source);

// Removes the devices that LVM created to wipe `cache` and attach it to the volume `name`, which no
// longer exists. While they exist, LVM cannot attach `cache` to another volume.
[[nodiscard]] Status undo_cache_attachment(GroupReader& reader, const model::VolumeGroup& group,
                                           std::string_view name,
                                           const model::LogicalVolume& cache);

// Gives the active volumes of a thin pool tables that fail all I/O, and removes the devices of the
// pool. The volumes may be open. Returns Aborted if another process holds LVM's lock. Idempotent.
[[nodiscard]] Status disconnect_pool(GroupReader& reader, const model::VolumeGroup& group,
                                     const model::LogicalVolume& pool);

}  // namespace lvmd::volumes::worker
