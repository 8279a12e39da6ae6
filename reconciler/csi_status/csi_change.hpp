// Computes status.csiStatus of a LogicalVolume, and the event for its change. Rules: R-CSI-*.
#pragma once

#include <optional>

#include "lib/api/csi_status.hpp"
#include "lib/api/logical_volume.hpp"
#include "reconciler/csi_status/use_watcher.hpp"
#include "reconciler/stores/stores.hpp"

namespace lvmd::reconciler {

struct CsiChange {
  // The new CSI fields of the status. Empty if the object must not have these fields.
  std::optional<CsiStatus> status{};
  // Set if status.csiStatus changes.
  std::optional<Event> event{};
};

// Returns the CSI fields for `next`, the status that is about to replace the status of `object`.
// `removed` means that the volume was removed. `use` says where the volume is staged and published.
// The fields stay unchanged if `use` is empty or the reconciler ignores the object [R-OBJ-5,
// R-PLAN-2]. The function is pure and idempotent.
[[nodiscard]] CsiChange csi_change(const LogicalVolume& object, const VolumeStatus& next,
                                   bool removed, const std::optional<CsiUse>& use);

}  // namespace lvmd::reconciler
