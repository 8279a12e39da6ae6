// Finds and checks the LV of an imported object: one whose volume ID is not its UID, because it
// comes from a backup of the cluster or from `lvmctl export`. Rules: R-IMPORT-*.
#pragma once

#include "lib/api/logical_volume.hpp"
#include "lib/base/result.hpp"
#include "lib/client/volume_service.hpp"
#include "reconciler/stores/stores.hpp"
#include "reconciler/volumes/observed.hpp"

namespace lvmd::reconciler {

// Changes nothing. Fails with Unavailable while the node's objects are unknown, or if the LV may be
// in a device class that cannot be read.
[[nodiscard]] Result<Import> find_import(const VolumeStore& store, client::VolumeService& service,
                                         const LogicalVolume& object);

// The error for an imported object that has neither an LV nor a backup.
[[nodiscard]] Error missing_import(const LogicalVolume& object);

}  // namespace lvmd::reconciler
