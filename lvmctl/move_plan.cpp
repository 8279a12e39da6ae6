#include "lvmctl/move_plan.hpp"

namespace lvmd::ctl {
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

}  // namespace lvmd::ctl
