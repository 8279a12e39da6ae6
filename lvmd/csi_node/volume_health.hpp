// Builds the CSI health messages for volumes [P-CSI-27, P-CSI-28] and volume groups [P-CSI-29].
#pragma once

#include <string>

#include "csi.pb.h"
#include "lvmd/model/device_class.hpp"
#include "lvmd/server/health_service.hpp"
#include "lvmd/v1/mount.pb.h"
#include "lvmd/volumes/service/read_model.hpp"
#include "lvmd/volumes/service/volume_device.hpp"

namespace lvmd::csi_node {

// Returns one entry for each kind of problem, whose message lists the affected volume groups. A VG
// that cannot be used at all is unreachable. A VG that `health` reports as not serving, or with a
// warning, is degraded.
[[nodiscard]] ::csi::v1::NodeGetStorageHealthResponse storage_health(
    const model::ClassCatalog& catalog, const volumes::ReadModel& read_model,
    const server::HealthSource& health);

// Returns the problems of the volume in the format of CSI 1.13: its condition, and also a
// suspended device, file system errors, or IO limits that are not in force in
// `io_cgroups`. Reads the suspended state from the sysfs directory `block_devices`, because the
// kernel sends no event when that state changes.
[[nodiscard]] ::csi::v1::VolumeHealth health_of(
    const volumes::ResolvedVolume& volume, const v1::GetUsageResponse& usage,
    std::span<const std::string> io_cgroups = {},
    const std::string& block_devices = "/sys/dev/block");

// Returns the health of a volume that can only be in a volume group that lvmd cannot read.
[[nodiscard]] ::csi::v1::VolumeHealth health_without_group(const std::string& volume,
                                                           const Error& error);

// Converts to the format of CSI 1.12. The condition is abnormal if there is any problem.
[[nodiscard]] ::csi::v1::VolumeCondition condition_of(const ::csi::v1::VolumeHealth& health);

}  // namespace lvmd::csi_node
