// The decisions of `lvmctl move`. It gives the source and the target the orders that csi-controller
// gives them in a cluster (lib/client/move_plan.hpp), and then exchanges their names.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "lib/client/move_plan.hpp"

namespace lvmd::ctl {

enum class MoveCommand : std::uint8_t { kMove, kCancel, kForceCancel };

// The two volumes of one move. A volume that the host does not have is unset.
struct LocalMoveObserved {
  std::string name{};
  std::optional<v1::MoveState> source{};
  std::optional<v1::MoveState> copy{};
  // A move between nodes has sealed the source, so the host may not see its other copy.
  bool is_foreign = false;
};

enum class LocalStep : std::uint8_t {
  kCreateCopy,
  // Removes a copy that has never been usable.
  kDiscardCopy,
  // Runs the step `end` of the plan.
  kSource,
  kCopy,
  // Seals the source if it may, and copies a round or waits for one.
  kRound,
  kForceUnseal,
  kRenameSource,
  // The last step of a move, and that of a cancellation.
  kRenameCopy,
  kCancelled,
  // The refusals. Each has a message with the commands that lead on.
  kRefuseNoSource,
  kRefuseTooLate,
  kRefuseCopyInUse,
  kRefuseOldCopy,
};

struct LocalPlan {
  LocalStep step = LocalStep::kCancelled;
  client::EndStep end = client::EndStep::kWait;
};

// Returns the next step. The function is pure. At least one of the two volumes must exist.
[[nodiscard]] LocalPlan plan_local_move(MoveCommand command, const LocalMoveObserved& observed);

}  // namespace lvmd::ctl
