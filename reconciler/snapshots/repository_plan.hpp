// Plans the steps that find the repository of a backup, and the backup or restore of an imported
// object. The functions are pure. Each returns nullopt if no step is needed.
#pragma once

#include <optional>

#include "reconciler/snapshots/plan.hpp"

namespace lvmd::reconciler {

// The location must exist, and status.snapshot must name a repository at its present address.
[[nodiscard]] std::optional<Step> require_location(const LogicalVolume& desired,
                                                   const SnapshotObserved& observed);

// Stores repository and location of the backup in the object before the backup starts [R-ONLINE-9].
[[nodiscard]] Step name_repository_of_backup(const LogicalVolume& desired,
                                             const SnapshotObserved& observed,
                                             const VolumeObserved& volume);

// Makes status.snapshot of an imported object agree with its LV and its repository. The status may
// be missing, or older than both [R-IMPORT-5, R-IMPORT-6].
[[nodiscard]] std::optional<Step> plan_imported_transfer(const LogicalVolume& desired,
                                                         const SnapshotObserved& observed,
                                                         const VolumeObserved& volume);

}  // namespace lvmd::reconciler
