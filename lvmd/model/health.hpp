// Evaluates the health of RAID volumes, mirrors and thin pools [P-POOL]. All functions are pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/result.hpp"
#include "lvmd/model/device_class.hpp"
#include "lvmd/model/vg_devices.hpp"
#include "lvmd/model/volume_group.hpp"

namespace lvmd::model {

// Returns the redundancy of a device-mapper raid or mirror target, or nullopt for other targets.
[[nodiscard]] std::optional<Redundancy> redundancy_of(const TargetStatus& target);

// The sorted names of the volumes with a failed leg or a missing PV. An internal volume, such as
// the data of a pool, is included only if it is a RAID volume or a mirror.
[[nodiscard]] std::vector<std::string> degraded_volumes(const VolumeGroup& group);

// The sorted names of the RAID volumes and mirrors that are out of sync and have no missing PV.
[[nodiscard]] std::vector<std::string> out_of_sync_volumes(const VolumeGroup& group);

// The pool's health according to the kernel alone, which is never kTransactionMismatch.
[[nodiscard]] PoolHealth kernel_health(const ThinPoolState& pool);

// The label value in metrics: "ok", "out_of_data_space", "read_only", "needs_check", "failed",
// "error" or "transaction_id_mismatch".
[[nodiscard]] std::string_view to_string(PoolHealth health);

// One of those values, or "inactive". A pool that lacks a disk or cannot be activated has "failed".
[[nodiscard]] std::string_view state_of_pool(const LogicalVolume& pool);

// Returns a pointer into `group`, or Unavailable if the LV does not exist or is not a thin pool.
[[nodiscard]] Result<const LogicalVolume*> find_thin_pool(const VolumeGroup& group,
                                                          const ThinPoolTarget& pool);

// Like find_thin_pool(), but also returns Unavailable, with repair instructions, if the pool cannot
// be changed. Accepts a pool that is out of data space, and an inactive pool, which LVM activates.
[[nodiscard]] Result<const LogicalVolume*> find_usable_pool(const VolumeGroup& group,
                                                            const ThinPoolTarget& pool);

// Apply find_thin_pool() and find_usable_pool() to the pool of a class. OK for a thick class.
[[nodiscard]] Status check_pool_exists(const VolumeGroup& group, const DeviceClass& device_class);
[[nodiscard]] Status check_pool_usable(const VolumeGroup& group, const DeviceClass& device_class);

[[nodiscard]] bool is_out_of_data_space(const LogicalVolume& pool);

}  // namespace lvmd::model
