// The decisions of `lvmctl move`. It gives the source and the target the orders that csi-controller
// gives them in a cluster (lib/client/move_plan.hpp), and then exchanges their names.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "lib/client/move_plan.hpp"

namespace lvmd::cli {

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

// Returns the checkpoint from which the next round compares the whole copy with its source, because
// something else may have written to it between two commands. A filled copy has no next round.
[[nodiscard]] v1::Checkpoint with_full_check(v1::Checkpoint checkpoint, std::uint64_t size_bytes);

// Returns the id of a move, which is also the name of its copy. It follows from the UUID of the
// source, so that a repeated command finds the copy, and no other volume does.
[[nodiscard]] std::string move_id(std::string_view uuid);

// Returns the name that a source gets after its move. `uuid` is a random UUID.
[[nodiscard]] std::string old_name_of(const std::string& name, const std::string& uuid);

// Returns the command that removes the volume, for a message.
[[nodiscard]] std::string removal_of(const std::string& volume);

// Returns true if a first attempt that fails with this error is undone instead of being kept.
[[nodiscard]] bool is_refusal(const Error& error);

// Returns a sentence about the data of an accepted copy.
[[nodiscard]] std::string describe_data(const v1::MoveState& accepted);

}  // namespace lvmd::cli
