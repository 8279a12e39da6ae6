// The decisions of csi-controller about a VolumeMove [C-MOVE-*]. All functions are pure.
// docs/internals/moves.md shows the phases, and tests/local/simulation explores them.
//
// The controller records a decision in the status before it acts on that decision, and each write
// has a precondition. An observation may be outdated, so the nodes check each order against their
// disks.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "csi_controller/controllers/moves/volume_move.hpp"
#include "lib/api/logical_volume.hpp"

namespace lvmd::controller {

// What the API server has for one claim. An object that does not exist is unset.
struct ClaimObserved {
  // The entry of status.volumes. In the phase Pending, the one that the claim would get.
  MovedVolume record{};
  // The objects with the names of the record. They may be other volumes by now.
  std::optional<LogicalVolume> source{};
  std::optional<LogicalVolume> target{};
  // The object that the PersistentVolume names, if it is neither of these two.
  std::optional<LogicalVolume> successor{};
  std::optional<PersistentVolume> volume{};
  std::optional<Claim> claim{};
  bool has_source_node = true;
  bool has_target_node = true;
  // A pod that needs the claim, and is bound to the node that the claim has left.
  std::string stranded_pod{};

  // In the phase Pending: why the nodes cannot make this move, and another VolumeMove that runs
  // and has the volume as its source or its target.
  std::string unfit{};
  std::string running_move{};

  // The results of the earlier steps of this pass. InvalidArgument and FailedPrecondition are
  // refusals. The claim gets no further write after an error.
  bool has_passed_dry_run = false;
  std::optional<Error> error{};
};

enum class Write : std::uint8_t {
  kNone,
  // Of the VolumeMove.
  kAddFinalizer,
  kRemoveFinalizer,
  kStatus,
  // Of a LogicalVolume.
  kCreateTarget,
  kExpandTarget,
  kLimitTarget,
  kDirectSource,
  kRequestConfirmation,
  kMarkSpare,
  kDeleteObject,
  // Asks the API server whether it would accept the writes below.
  kDryRun,
  // Of the PersistentVolume and the claim, in this order.
  kDeleteVolume,
  kRemoveVolumeFinalizers,
  kCreateVolume,
  kAnnotateClaim,
  kRestorePolicy,
};

// What a message tells a person to do if the move cannot go on by itself.
enum class Remedy : std::uint8_t {
  kAcceptTarget,
  kReturnToSource,
  kDestroyTarget,
  kDestroySource,
  kCancel,
  kDeleteSourceNode,
  kDeletePod,
};

struct ClaimPlan {
  // The entry as it should be, with the phase and the message.
  MovedVolume record{};
  Write write = Write::kNone;
  // The LogicalVolume to write, which is one of the observation.
  const LogicalVolume* object = nullptr;
  // For kDirectSource.
  std::optional<MoveTo> move_to{};
  // Why the move cannot succeed.
  std::string failure{};
  std::vector<Remedy> remedies{};
  // True if the claim no longer needs the finalizer of the VolumeMove, because no copy is left that
  // only this VolumeMove records.
  bool is_released = false;
};

struct MovePlan {
  // The next write. kNone means waiting until an object changes.
  Write write = Write::kNone;
  // The index of the claim to which the write belongs, unless it is one of the VolumeMove.
  std::size_t claim = 0;
  // One for each observed claim.
  std::vector<ClaimPlan> claims{};
  VolumeMoveStatus status{};
};

// `observed` has the claims of the spec in the phase Pending, and those of the status afterwards.
// The plan points into it. `now` is a time of RFC 3339. The caller executes the write, observes its
// claim again, and plans again.
[[nodiscard]] MovePlan plan_move(const VolumeMove& move, std::span<const ClaimObserved> observed,
                                 const std::string& now);

}  // namespace lvmd::controller
