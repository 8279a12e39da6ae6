// Builds the Kubernetes events for a LogicalVolume object [R-EVENT-1].
#pragma once

#include <optional>

#include "lib/api/logical_volume.hpp"
#include "reconciler/stores/stores.hpp"

namespace lvmd::reconciler {

// Returns the event for a status change: the volume was created or expanded, a backup or restore
// ended, or a new failure occurred. Returns nullopt for any other change.
[[nodiscard]] std::optional<Event> event_of(const LogicalVolume& before, const VolumeStatus& after);

// Returns the event for a restored object whose volume is unknown [R-IMPORT-4].
[[nodiscard]] Event missing_id_event(const LogicalVolume& object);

// Return the event for a deleted object whose volume was removed (deleted) or kept (abandoned).
[[nodiscard]] Event deleted_event(const LogicalVolume& object);
[[nodiscard]] Event abandoned_event(const LogicalVolume& object);

}  // namespace lvmd::reconciler
