#include "csi_controller/controllers/moves/claim_plan.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "csi_controller/service/waiter.hpp"

namespace lvmd::controller {
namespace {

// Returns why a claim that is being copied cannot move, or an empty string.
std::string refusal_of(const Ends& ends) {
  if (!ends.has_claim) return "it was deleted";
  if (ends.source == nullptr || ends.source->removal_wanted) return "its LogicalVolume was deleted";
  if (!ends.is_named(ends.source)) return "its PersistentVolume was deleted or replaced";
  if (ends.source->spec.move_to && ends.link == nullptr)
    return fmt::format("VolumeMove {} is moving it", ends.source->spec.move_to->volume_move);
  if (!ends.seen.has_target_node) return "the Node of its copy was deleted";
  if (ends.is_refused()) return ends.seen.error->message;
  if (ends.seen.record.target_id.empty()) return {};
  if (!ends.has_target()) return "the LogicalVolume of its copy was deleted";
  if (const auto created = creation_outcome(*ends.target);
      created && !*created && created->error().code != Code::kUnavailable)
    return created->error().message;
  if (ends.link != nullptr && !ends.link->serves()) return "its move has been cancelled";
  for (const MoveStatus* const end : {&ends.of_source, &ends.of_target})
    if (end->state == MoveState::kRefused) return "a node refuses the move: " + end->message;
  return {};
}

bool is_ready_to_switch(const Ends& ends) {
  return refusal_of(ends).empty() && ends.of_target.state == MoveState::kFilled &&
         ends.link != nullptr && !ends.is_source_lost() &&
         ends.target->spec.io_limits == ends.source->spec.io_limits;
}

class ClaimPlanner {
 public:
  ClaimPlanner(const VolumeMove& move, const Ends& ends, std::span<const Ends> all, bool is_late)
      : move_(move), ends_(ends), all_(all), is_late_(is_late), plan_{.record = ends.seen.record} {}

  ClaimPlan run() && {
    record_.message.clear();
    if (!ends_.of_target.id.empty()) record_.copy_time = ends_.of_target.data_time;
    if (record_.claim_uid.empty() && ends_.has_claim) record_.claim_uid = seen_.claim->uid;
    // No source is linked to a target before the status has the target's ID.
    if (record_.target_id.empty() && ends_.target != nullptr)
      record_.target_id = ends_.target->volume_id();
    else if (record_.target_id.empty() && has_link_by_name())
      record_.target_id = ends_.source->spec.move_to->volume_id;
    else if (!discard_stray_target())
      plan_phase();
    return std::move(plan_);
  }

 private:
  void plan_phase() {
    const MovePhase phase = ends_.phase();
    // After a restore of etcd, the phase can be outdated. The reports of the nodes then show that
    // the switch has already begun.
    const bool must_switch = has_usable_target() || ends_.of_source.state == MoveState::kRetired;
    if (phase == MovePhase::kDone) return release_source();
    if (phase == MovePhase::kCancelled) return cancel();
    if (phase == MovePhase::kSwitching)
      return record_.replacement.is_null() ? hand_over() : replace_volume();
    if (must_switch) return enter(MovePhase::kSwitching);
    return phase == MovePhase::kCancelling ? cancel() : copy();
  }

  // [C-MOVE-2]
  void copy() {
    if (const std::string why = refusal_of(ends_); !why.empty()) return give_up(why);
    if (move_.cancels || move_.is_being_deleted || !move_.status.failure.empty())
      return enter(MovePhase::kCancelling);
    if (ends_.target == nullptr) return write(Write::kCreateTarget);
    if (!has_volume(*ends_.target)) return await_target("create the target");
    if (ends_.link == nullptr && !follow_expansion()) return;
    if (!holds_for_all([](const Ends& one) { return one.target && has_volume(*one.target); }))
      return;
    // The seal begins the downtime, so it waits for the phase Synced, in which the status shows
    // what kind of downtime to expect. A seal is also useless while a pod uses one of the claims.
    const bool may_seal = move_.status.phase >= MovePhase::kSynced &&
                          holds_for_all([](const Ends& one) { return !one.is_published(); });
    if (direct(may_seal ? MoveAction::kSeal : MoveAction::kSync)) return;
    if (ends_.target->spec.io_limits != ends_.source->spec.io_limits)
      return write(Write::kLimitTarget, ends_.target);
    if (!holds_for_all(is_ready_to_switch)) return describe_problem();
    if (!seen_.has_passed_dry_run) return write(Write::kDryRun);
    if (holds_for_all([](const Ends& one) { return one.seen.has_passed_dry_run; }))
      enter(MovePhase::kSwitching);
  }

  // A claim can be expanded until its source is linked. Returns true if the target has its size.
  bool follow_expansion() {
    const Quantity size = size_of(*ends_.source);
    const RequestOutcome expanded = expansion_outcome(*ends_.target, size, {});
    if (is_expanding(*ends_.source))
      record_.message = "waiting for the end of its expansion";
    else if (expanded && *expanded)
      return true;
    else if (parse_quantity(ends_.target->spec.size).value_or(Quantity{}) < size)
      write(Write::kExpandTarget, ends_.target);
    else if (expanded && expanded->error().code == Code::kOutOfRange)
      give_up(expanded->error().message);
    else
      await_target("expand the target");
    return false;
  }

  // The source is retired first, and the target becomes usable after that [C-MOVE-3].
  void hand_over() {
    if (has_usable_target()) {
      // If a person has accepted the copy, the source may have newer data. It is then only stopped,
      // because a retired source could be removed.
      const bool is_accepted = ends_.of_target.state == MoveState::kAccepted;
      if (direct(is_accepted ? MoveAction::kStop : MoveAction::kRetire)) return;
      if (!ends_.has_claim) return enter(MovePhase::kDone);
      const bool names_either_copy = names_old_volume() || ends_.is_named(ends_.target);
      if (!names_either_copy) return enter(MovePhase::kDone);
      record_.replacement =
          replacement_of(seen_.volume->manifest, record_.target_id, ends_.target->spec.node_name);
      return;
    }
    const bool is_retired = ends_.of_source.state == MoveState::kRetired;
    const bool is_ordered = ends_.link != nullptr && ends_.link->action == MoveAction::kRetire;
    const bool is_filled =
        ends_.has_target() && seen_.has_target_node && ends_.of_target.state != MoveState::kRefused;
    if (ends_.of_source.state == MoveState::kUnsealed)
      return give_up("its old volume is writable again");
    if (ends_.is_source_lost() && (!ends_.has_claim || !is_filled))
      return give_up("its old volume was lost during the switch");
    if (!is_filled && !is_retired && !is_ordered) return give_up("its copy was lost");
    if (direct(MoveAction::kRetire)) return;
    if (is_retired) {
      await_target("make the new volume usable");
      if (is_late_) advise(Remedy::kReturnToSource);
      return;
    }
    await_source("retire the old volume");
    if (!is_late_) return;
    if (is_filled) advise(Remedy::kAcceptTarget);
    advise(ends_.is_source_lost() ? Remedy::kDestroyTarget : Remedy::kDeleteSourceNode);
  }

  // The new PersistentVolume has the policy Retain until the claim is bound to it. Otherwise the
  // deletion of a claim that never had this volume could destroy it.
  void replace_volume() {
    const auto& volume = seen_.volume;
    const bool is_replaced = volume && volume->handle == record_.target_id;
    const bool names_third_volume = volume && !is_replaced && !names_old_volume();
    if (!ends_.has_claim || names_third_volume) return enter(MovePhase::kDone);
    if (!volume) return write(Write::kCreateVolume);
    // Deleting the old PersistentVolume does not destroy the source, because csi-provisioner
    // deletes a volume only after its PersistentVolume has lost its claim.
    if (!is_replaced)
      return write(volume->is_being_deleted ? Write::kRemoveVolumeFinalizers
                                            : Write::kDeleteVolume);
    // Kubernetes would bind the Lost claim only at its next resync, or when the claim changes.
    if (volume->is_bound && seen_.claim->logical_volume != record_.target)
      return write(Write::kAnnotateClaim);
    record_.message = "waiting for Kubernetes to bind it";
    if (!volume->is_bound || !seen_.claim->is_bound) return;
    if (!volume->postponed_policy.empty()) return write(Write::kRestorePolicy);
    if (!seen_.stranded_pod.empty()) return name_stranded_pod();
    enter(MovePhase::kDone);
  }

  // [C-MOVE-5]
  void release_source() {
    describe_unclaimed_target();
    if (!seen_.stranded_pod.empty()) name_stranded_pod();
    plan_.is_released = ends_.link == nullptr || is_destroyed(*ends_.source);
    if (plan_.is_released) return;
    const bool is_named = ends_.is_named(ends_.source);
    // If a person has returned to the old copy, the move must never remove it. A source also loses
    // its seal without a person, if the move was cancelled before its copy was accepted.
    const bool is_unsealed_by_force =
        ends_.of_source.state == MoveState::kUnsealed && ends_.link->action != MoveAction::kUnseal;
    if ((is_named && ends_.has_claim) || is_unsealed_by_force) {
      if (move_.is_being_deleted) unlink();
      return;
    }
    const LogicalVolume* const other = current_copy();
    const bool is_lost = other == nullptr || other->removal_wanted;
    const bool is_outdated =
        ends_.link->action == MoveAction::kRetire || ends_.of_source.state == MoveState::kRetired;
    if (is_lost || is_named || !is_outdated) {
      const char* why = is_named ? "a PersistentVolume names it" : "it may be the newest copy";
      if (is_lost) why = "it may be the only copy";
      say(fmt::format("its old volume {} stays, because {}", ends_.source->key.name, why));
      return advise(Remedy::kDestroySource);
    }
    if (!move_.is_being_deleted) return;
    // A status can be outdated, so the source is removed only after the node of the new volume has
    // seen that volume since the deletion of the VolumeMove [R-MOVE-6].
    if (other->status.move.confirmed >= move_.deletion_time) return discard(*ends_.source);
    if (annotation_of(*other, kConfirmAnnotation) < move_.deletion_time)
      return write(Write::kRequestConfirmation, other);
    say(fmt::format("waiting for node {} to confirm that it has volume {}", other->spec.node_name,
                    other->volume_id()));
    if (is_late_) advise(Remedy::kDestroySource);
  }

  // A later move of the claim may have replaced the target.
  [[nodiscard]] const LogicalVolume* current_copy() const {
    const auto& next = seen_.successor;
    const bool has_moved_on =
        next && !next->spec.move_from.empty() && next->spec.name == record_.persistent_volume;
    return has_moved_on ? &*next : ends_.target;
  }

  // [C-MOVE-4]
  void cancel() {
    const bool is_in_use = has_usable_target() || ends_.is_named(ends_.target);
    const bool has_spare = ends_.target != nullptr && !is_destroyed(*ends_.target) && !is_in_use;
    if ((has_spare || ends_.link != nullptr) && direct(MoveAction::kUnseal)) return;
    const bool is_unsealed = ends_.of_source.state == MoveState::kUnsealed;
    const bool is_of_other_move = ends_.source && ends_.source->spec.move_to && !ends_.link;
    if (has_spare && (is_unsealed || is_of_other_move)) return discard(*ends_.target);
    if (is_unsealed) return unlink();
    const bool will_answer =
        !ends_.is_source_lost() && ends_.of_source.state != MoveState::kRetired;
    const bool awaits_source = ends_.link != nullptr && will_answer;
    const bool keeps_copy = has_spare && ends_.has_target();
    plan_.is_released = !awaits_source && !keeps_copy;
    const bool claim_may_need_copy = keeps_copy && ends_.has_claim;
    if (!awaits_source && !claim_may_need_copy) record_.phase = MovePhase::kCancelled;
    describe_unclaimed_target();
    if (ends_.of_source.state == MoveState::kRetired && !is_in_use) {
      say("its old volume was retired");
      advise(Remedy::kReturnToSource);
    }
    describe_cancellation(awaits_source, keeps_copy);
  }

  void describe_cancellation(bool awaits_source, bool keeps_copy) {
    if (awaits_source) await_source("unseal its volume");
    if (awaits_source && !is_late_) return;
    if (!awaits_source && keeps_copy)
      say(fmt::format("its volume is lost, so its copy {} stays", record_.target));
    if (keeps_copy && !record_.copy_time.empty()) advise(Remedy::kAcceptTarget);
    if (awaits_source) return advise(Remedy::kDeleteSourceNode);
    if (keeps_copy) advise(Remedy::kDestroyTarget);
  }

  // A replica of csi-controller with an outdated observation can create the target again after
  // another replica has removed it. Returns true if it has planned a write.
  bool discard_stray_target() {
    const auto& object = seen_.target;
    if (!object || ends_.target != nullptr || object->spec.move_from != record_.source)
      return false;
    if (!is_destroyed(*object)) discard(*object);
    return !is_destroyed(*object);
  }

  // The node removes the volume only if it is a spare copy [R-MOVE-7].
  void discard(const LogicalVolume& object) {
    write(
        annotation_of(object, kSpareAnnotation).empty() ? Write::kMarkSpare : Write::kDeleteObject,
        &object);
  }

  // Gives the source an order in spec.moveTo, and returns true if that needs a write. The action
  // only increases, so that a replica with an outdated observation cannot make a source serve
  // again. Only a cancellation withdraws the order to retire, which the source may have executed.
  bool direct(MoveAction action) {
    if (ends_.source == nullptr || (ends_.source->spec.move_to && !ends_.link)) return false;
    MoveTo to = ends_.link != nullptr ? *ends_.link
                                      : MoveTo{.name = record_.target,
                                               .volume_id = record_.target_id,
                                               .volume_move = move_.name};
    to.action = action == MoveAction::kUnseal ? action : std::max(to.action, action);
    if (to.serves()) to.bytes_per_second = move_.bytes_per_second;
    if (ends_.source->spec.move_to == to) return false;
    plan_.move_to = std::move(to);
    write(Write::kDirectSource, ends_.source);
    return true;
  }

  void unlink() { write(Write::kDirectSource, ends_.source); }

  void write(Write kind, const LogicalVolume* object = nullptr) {
    plan_.write = kind;
    plan_.object = object;
  }

  void enter(MovePhase phase) {
    record_.phase = phase;
    record_.message.clear();
    record_.replacement = nullptr;
  }

  void give_up(const std::string& why) {
    plan_.failure = fmt::format("claim {}: {}", record_.claim, why);
    enter(MovePhase::kCancelling);
  }

  template <typename Predicate>
  [[nodiscard]] bool holds_for_all(const Predicate& holds) const {
    return std::ranges::all_of(
        all_, [&](const Ends& one) { return one.phase() != MovePhase::kCopying || holds(one); });
  }

  [[nodiscard]] bool has_usable_target() const {
    return ends_.has_target() && is_usable(ends_.of_target.state);
  }

  // Version 0.2.0 did not record the ID of a target, whose object may be gone by now.
  [[nodiscard]] bool has_link_by_name() const {
    return ends_.source != nullptr && ends_.source->spec.move_to &&
           ends_.source->spec.move_to->name == record_.target;
  }

  [[nodiscard]] bool names_old_volume() const {
    return seen_.volume && seen_.volume->handle == record_.source_id;
  }

  void say(const std::string& sentence) {
    record_.message += (record_.message.empty() ? "" : "; ") + sentence;
  }

  void advise(Remedy remedy) {
    plan_.remedies.push_back(remedy);
    say(describe(remedy, move_, ends_));
  }

  void await_source(std::string_view what) {
    const std::string& problem = ends_.of_source.message;
    say(fmt::format("waiting for node {} to {}{}{}", record_.source_node, what,
                    problem.empty() ? "" : ": ", problem));
  }

  void await_target(std::string_view what) {
    const std::string& problem = ends_.of_target.message;
    say(fmt::format("waiting for node {} to {}{}{}", move_.target_node, what,
                    problem.empty() ? "" : ": ", problem));
  }

  void describe_problem() {
    for (const auto& [node, end] : {std::pair{&seen_.record.source_node, &ends_.of_source},
                                    {&move_.target_node, &ends_.of_target}})
      if (!end->message.empty()) say(fmt::format("node {}: {}", *node, end->message));
    if (record_.message.empty()) return;
    // If only the source reports a problem, the target may be the one that is lost.
    const bool misses_source = ends_.is_source_lost() || !ends_.of_target.message.empty();
    if (misses_source && !record_.copy_time.empty()) advise(Remedy::kAcceptTarget);
    advise(Remedy::kCancel);
  }

  void name_stranded_pod() {
    record_.message = fmt::format("pod {} is bound to node {}, which no longer has the volume",
                                  seen_.stranded_pod, record_.source_node);
    advise(Remedy::kDeletePod);
  }

  void describe_unclaimed_target() {
    if (!has_usable_target() || ends_.is_named(ends_.target) || seen_.successor ||
        !annotated_claim(*ends_.target).empty())
      return;
    say(fmt::format(
        "its copy is usable, but has no claim: on node {}, `lvmctl export {} --claims "
        "--claim {}/{}` prints the objects for `kubectl apply`",
        ends_.target->spec.node_name, record_.target_id, move_.namespace_name, record_.claim));
  }

  const VolumeMove& move_;
  const Ends& ends_;
  const std::span<const Ends> all_;
  const bool is_late_;
  const ClaimObserved& seen_ = ends_.seen;
  ClaimPlan plan_;
  MovedVolume& record_ = plan_.record;
};

}  // namespace

ClaimPlan plan_claim(const VolumeMove& move, const Ends& ends, std::span<const Ends> all,
                     bool is_late) {
  return ClaimPlanner{move, ends, all, is_late}.run();
}

}  // namespace lvmd::controller
