#include "lvmctl/volumes/move_plan.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "lib/api/names.hpp"
#include "lib/base/fnv.hpp"
#include "lib/base/reason.hpp"
#include "lib/base/timestamp.hpp"

namespace lvmd::cli {
namespace {

using client::EndStep;

bool has_been_usable(const v1::MoveState& copy) { return copy.complete() || copy.accepted(); }

LocalPlan plan_without_source(MoveCommand command, const v1::MoveState& copy) {
  if (!copy.complete()) return {LocalStep::kRefuseNoSource};
  if (command != MoveCommand::kMove) return {LocalStep::kRefuseTooLate};
  if (!copy.snapshots().empty()) return {LocalStep::kCopy, EndStep::kRemoveSnapshots};
  return {LocalStep::kRenameCopy};
}

LocalPlan plan_cancellation(bool is_forced, const LocalMoveObserved& observed,
                            const v1::MoveState& source) {
  const bool keeps_copy = observed.copy && has_been_usable(*observed.copy);
  if (!is_forced && keeps_copy) return {LocalStep::kRefuseCopyInUse};
  if (!is_forced && source.retired() && observed.copy) return {LocalStep::kRefuseTooLate};
  if (!is_forced && (source.retired() || observed.is_foreign)) return {LocalStep::kRefuseOldCopy};
  const client::EndPlan plan =
      client::plan_source(MoveAction::kUnseal, {.name = observed.name, .volume = source});
  if (plan.step != EndStep::kWait) return {LocalStep::kSource, plan.step};
  if (source.retired()) return {LocalStep::kForceUnseal};
  if (!observed.copy || keeps_copy) return {LocalStep::kCancelled};
  return {plan.state == MoveState::kUnsealed ? LocalStep::kDiscardCopy
                                             : LocalStep::kRefuseNoSource};
}

LocalPlan plan_switch(const LocalMoveObserved& observed) {
  const client::EndPlan source =
      client::plan_source(MoveAction::kRetire, {.name = observed.name, .volume = observed.source});
  if (source.step != EndStep::kWait) return {LocalStep::kSource, source.step};
  const client::EndPlan copy = client::plan_target({.volume = observed.copy,
                                                    .source_action = MoveAction::kRetire,
                                                    .source_state = source.state});
  if (copy.step != EndStep::kWait) return {LocalStep::kCopy, copy.step};
  return {copy.state == MoveState::kComplete ? LocalStep::kRenameSource
                                             : LocalStep::kRefuseOldCopy};
}

}  // namespace

LocalPlan plan_local_move(MoveCommand command, const LocalMoveObserved& observed) {
  if (!observed.source) return plan_without_source(command, *observed.copy);
  const v1::MoveState& source = *observed.source;
  if (command != MoveCommand::kMove)
    return plan_cancellation(command == MoveCommand::kForceCancel, observed, source);
  if (!observed.copy)
    return {source.retired() || observed.is_foreign ? LocalStep::kRefuseOldCopy
                                                    : LocalStep::kCreateCopy};
  const v1::MoveState& copy = *observed.copy;
  // Each of the two may have writes that the other lacks.
  if (copy.accepted() || (copy.complete() && !source.sealed()))
    return {LocalStep::kRefuseCopyInUse};
  if (copy.complete() || source.retired()) return plan_switch(observed);
  if (client::is_outdated(copy.checkpoint(), source, observed.name) ||
      copy.size_bytes() < source.size_bytes())
    return {source.readable() ? LocalStep::kDiscardCopy : LocalStep::kRefuseNoSource};
  if (copy.checkpoint().filled() && copy.readable()) return plan_switch(observed);
  if (!client::unused_snapshots(copy).empty()) return {LocalStep::kCopy, EndStep::kRemoveSnapshots};
  return {LocalStep::kRound};
}

v1::Checkpoint with_full_check(v1::Checkpoint checkpoint, std::uint64_t size_bytes) {
  if (checkpoint.filled()) return checkpoint;
  // A round first copies the data and then checks it. Positions from `size_bytes` on belong to the
  // check, so this restarts the check.
  checkpoint.set_position(std::min(checkpoint.position(), size_bytes));
  checkpoint.set_rounds(std::min(checkpoint.rounds(), 1U));
  return checkpoint;
}

std::string move_id(std::string_view uuid) {
  const std::string text = fmt::format("move/{}/", uuid);
  std::string id = fmt::format("{:016x}{:016x}", fnv1a(text), fnv1a(text + text));
  // The dashes give the id the form of a UUID: groups of 8, 4, 4, 4 and 12 digits.
  for (const std::size_t at : {8U, 13U, 18U, 23U}) id.insert(at, "-");
  return id;
}

std::string old_name_of(const std::string& name, const std::string& uuid) {
  constexpr std::size_t kLongestPrefix = 32;
  // udev reads every volume whose name is not a UUID.
  if (is_uuid(name)) return uuid;
  return fmt::format("{}-old-{}", name.substr(0, kLongestPrefix), uuid.substr(0, 4));
}

// `lvmctl remove` assumes that a volume with a UUID as its name belongs to a claim, so it needs
// --force.
std::string removal_of(const std::string& volume) {
  const bool needs_force = is_uuid(volume.substr(volume.rfind('/') + 1));
  return fmt::format("`lvmctl remove {}{}`", volume, needs_force ? " --force" : "");
}

bool is_refusal(const Error& error) {
  if (error.reason == reason::kVolumeInUse) return false;
  return error.code == Code::kFailedPrecondition || error.code == Code::kAlreadyExists ||
         error.code == Code::kInvalidArgument || error.reason == reason::kBackupUnderWay;
}

std::string describe_data(const v1::MoveState& accepted) {
  if (parse_time(accepted.data_time()))
    return fmt::format("It has the data of {}, and no later writes.", accepted.data_time());
  return "Version 0.2.0 made this copy, so it may mix older and newer blocks: check its data.";
}

}  // namespace lvmd::cli
