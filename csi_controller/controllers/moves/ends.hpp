// The two volumes of one claim of a VolumeMove, as its planners see them. All functions are pure.
#pragma once

#include <string>

#include "csi_controller/controllers/moves/plan.hpp"

namespace lvmd::controller {

// The source and the target of one claim. An object counts only if it has the recorded volume ID,
// because its name can be reused. The pointers refer to the observation, which must outlive them.
struct Ends {
  explicit Ends(const ClaimObserved& observed);

  [[nodiscard]] MovePhase phase() const { return seen.record.phase; }
  [[nodiscard]] bool has_target() const { return target != nullptr && !target->removal_wanted; }
  [[nodiscard]] bool is_source_lost() const { return of_source.state == MoveState::kLost; }
  [[nodiscard]] bool is_published() const;
  // True if the claim's PersistentVolume has the handle of the object.
  [[nodiscard]] bool is_named(const LogicalVolume* object) const;
  // True if the API server has refused a write or a dry run for this claim.
  [[nodiscard]] bool is_refused() const;

  const ClaimObserved& seen;
  // Null if the object is gone.
  const LogicalVolume* source = nullptr;
  const LogicalVolume* target = nullptr;
  // spec.moveTo of the source, if it names this target.
  const MoveTo* link = nullptr;
  // The source also counts as lost if its object or its Node is gone.
  MoveStatus of_source{};
  MoveStatus of_target{};
  // The claim is the one that was admitted, and nobody is deleting it.
  bool has_claim = false;
};

// True if the object is being deleted, and its node may remove the volume or leave it behind.
[[nodiscard]] bool is_destroyed(const LogicalVolume& object);
[[nodiscard]] bool is_expanding(const LogicalVolume& object);

// Returns the sentence with the command of the remedy.
[[nodiscard]] std::string describe(Remedy remedy, const VolumeMove& move, const Ends& ends);

}  // namespace lvmd::controller
