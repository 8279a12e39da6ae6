#include "tests/local/simulation/objects.hpp"

#include <utility>

#include "tests/support/simulation/explorer.hpp"
#include "tests/support/simulation/volumes.hpp"

namespace lvmd::simulation {
namespace {

using controller::ClaimObserved;
using controller::MovedVolume;
using controller::VolumeMove;
using controller::Write;

constexpr const char* kSourceId = "source-id";
constexpr const char* kTargetId = "target-id";
constexpr const char* kTargetName = "pv-uid";

std::optional<LogicalVolume> object_of(const Object& object, End end) {
  if (!object.exists) return std::nullopt;
  const bool is_source = end == End::kSource;
  LogicalVolume result;
  result.key.name = is_source ? "pv" : kTargetName;
  result.uid = is_source ? kSourceId : kTargetId;
  if (object.is_stray) result.uid = "stray-id";
  result.resource_version = "1";
  result.removal_wanted = object.is_deleted;
  result.annotations[kProtectedAnnotation] = "true";
  if (object.may_be_destroyed) result.annotations[kDestroyAnnotation] = result.uid;
  if (object.is_spare) result.annotations[kSpareAnnotation] = kTargetId;
  if (object.is_asked) result.annotations[kConfirmAnnotation] = kTime;
  result.spec = {.name = "pv",
                 .node_name = is_source ? "a" : "b",
                 .size = "1Gi",
                 .move_from = is_source ? "" : "pv"};
  if (object.link.exists)
    result.spec.move_to = {.name = kTargetName,
                           .volume_id = kTargetId,
                           .volume_move = "move",
                           .action = object.link.action};
  if (object.has_volume) {
    result.status.volume_id = result.uid;
    result.status.current_size = *parse_quantity("1Gi");
  }
  if (object.is_published) result.status.csi = {.publications = 1};
  if (object.state != MoveState::kUnreported)
    result.status.move = {.id = kTargetId,
                          .state = object.state,
                          .message = object.has_problem ? "a problem" : "",
                          .data_time = object.has_data_time ? kTime : "",
                          .confirmed = object.has_confirmed ? kTime : ""};
  return result;
}

ClaimObserved observation_of(const Objects& objects, const ClaimObjects& own) {
  ClaimObserved seen{.source = object_of(own.source, End::kSource),
                     .target = object_of(own.target, End::kTarget),
                     .has_source_node = objects.has_source_node};
  if (own.volume.handle != End::kNone)
    seen.volume = {.handle = own.volume.handle == End::kSource ? kSourceId : kTargetId,
                   .is_bound = own.volume.is_bound,
                   .is_being_deleted = own.volume.is_deleted,
                   .postponed_policy = own.volume.has_postponed_policy ? "Delete" : "",
                   .manifest = {{"spec", {{"csi", {{"driver", "topolvm.io"}}}}}}};
  if (own.claim != ClaimState::kGone)
    seen.claim = {
        .uid = own.claim == ClaimState::kReplaced ? "another-uid" : "claim-uid",
        .volume_name = "pv",
        .is_bound = own.claim == ClaimState::kBound || own.claim == ClaimState::kTerminating,
        .is_being_deleted = own.claim == ClaimState::kTerminating,
        .logical_volume = own.is_annotated ? kTargetName : ""};
  if (own.has_pod_at_source && own.volume.handle == End::kTarget) seen.stranded_pod = "pod";
  return seen;
}

MovedVolume record_of(const ClaimRecord& record, const std::string& claim) {
  return {.claim = claim,
          .persistent_volume = "pv",
          .source = "pv",
          .target = kTargetName,
          .claim_uid = "claim-uid",
          .source_id = kSourceId,
          .target_id = record.has_target_id ? kTargetId : "",
          .source_node = "a",
          .phase = record.phase,
          .copy_time = record.has_copy_time ? kTime : "",
          .replacement = record.has_replacement ? nlohmann::json(true) : nlohmann::json()};
}

std::uint8_t index_of(const MovedVolume& record) { return record.claim == "1" ? 1 : 0; }

Step step_of(const Objects& objects, const controller::MovePlan& plan) {
  Step step{.write = plan.write, .move = with_status(objects.move, plan.status)};
  for (const controller::ClaimPlan& claim : plan.claims)
    for (const controller::Remedy remedy : claim.remedies)
      step.remedies.at(index_of(claim.record)) |=
          static_cast<std::uint8_t>(1U << std::to_underlying(remedy));
  if (plan.write <= Write::kStatus) return step;
  const controller::ClaimPlan& claim = plan.claims.at(plan.claim);
  step.claim = index_of(claim.record);
  if (claim.object != nullptr)
    step.object = claim.object->uid == kSourceId ? End::kSource : End::kTarget;
  if (claim.move_to) step.link = {.exists = true, .action = claim.move_to->action};
  return step;
}

Step compute_step(const Objects& objects) {
  const MoveObject& own = objects.move;
  auto [move, observed] = observe(objects);
  for (bool is_refused = false;;) {
    const controller::MovePlan plan = plan_move(move, observed, "2026-01-31T13:00:00Z");
    Step step = step_of(objects, plan);
    step.is_refused = is_refused;
    if (plan.write == Write::kDryRun && !objects.has_policy) {
      observed[plan.claim].has_passed_dry_run = true;
    } else if (plan.write == Write::kDryRun) {
      observed[plan.claim].error = make_error(Code::kFailedPrecondition, "refused");
    } else if (plan.write == Write::kDeleteVolume && objects.has_policy) {
      observed[plan.claim].error = make_error(Code::kPermissionDenied, "refused");
      is_refused = true;
    } else if (plan.write == Write::kStatus && bytes_of(step.move) == bytes_of(own)) {
      move.status = plan.status;
      for (std::size_t i = 0; i < plan.status.volumes.size(); ++i)
        observed[i].record = plan.status.volumes[i];
    } else {
      return step;
    }
  }
}

bool write_object(const Step& step, const Object& seen, Object& object) {
  if (bytes_of(seen) != bytes_of(object)) return false;
  if (step.write == Write::kRequestConfirmation) object.is_asked = true;
  if (step.write == Write::kMarkSpare) object.is_spare = true;
  if (step.write == Write::kDeleteObject) delete_object(object);
  if (step.write == Write::kDirectSource) object.link = step.link;
  return true;
}

bool write_volume(Write write, const ClaimObjects& seen, ClaimObjects& own) {
  VolumeObject& volume = own.volume;
  if (write == Write::kCreateVolume) {
    if (volume.handle != End::kNone) return false;
    volume = {.handle = End::kTarget, .is_retained = true, .has_postponed_policy = true};
    return true;
  }
  if (write == Write::kAnnotateClaim) {
    if (seen.claim != own.claim || own.is_annotated) return false;
    own.is_annotated = true;
    return true;
  }
  if (bytes_of(seen.volume) != bytes_of(volume)) return false;
  if (write == Write::kDeleteVolume) volume.is_deleted = true;
  if (write == Write::kRestorePolicy) volume.is_retained = volume.has_postponed_policy = false;
  if (write == Write::kRemoveVolumeFinalizers && volume.is_deleted) {
    volume = {};
    if (own.claim == ClaimState::kBound) own.claim = ClaimState::kLost;
  }
  return true;
}

}  // namespace

Observation observe(const Objects& objects) {
  const MoveObject& own = objects.move;
  VolumeMove move{.name = "move",
                  .uid = "uid",
                  .is_being_deleted = own.is_deleted,
                  .deletion_time = own.is_deleted ? kTime : "",
                  .target_node = "b",
                  .cancels = own.cancels,
                  .status = {.phase = own.phase,
                             .failure = own.has_failure ? "a failure" : "",
                             .last_progress_time = kTime}};
  if (own.has_finalizer) move.finalizers.emplace_back(controller::kMoveFinalizer);
  std::vector<ClaimObserved> observed;
  for (std::size_t i = 0; i < objects.count; ++i) {
    const bool is_admitted = own.records[i].phase != MovePhase::kPending;
    if (!is_admitted && own.phase != MovePhase::kPending) continue;
    ClaimObserved& seen = observed.emplace_back(observation_of(objects, objects.claims[i]));
    seen.record = record_of(own.records[i], std::to_string(i));
    if (is_admitted) move.status.volumes.push_back(seen.record);
    if (!is_admitted && seen.claim && seen.source)
      seen.record = record_for(move, seen.record.claim, *seen.claim, *seen.source);
  }
  return {std::move(move), std::move(observed)};
}

MoveObject with_status(MoveObject move, const controller::VolumeMoveStatus& status) {
  move.phase = status.phase;
  move.has_failure = !status.failure.empty();
  for (const MovedVolume& record : status.volumes)
    move.records.at(index_of(record)) = {.phase = record.phase,
                                         .has_target_id = !record.target_id.empty(),
                                         .has_replacement = !record.replacement.is_null(),
                                         .has_copy_time = !record.copy_time.empty()};
  return move;
}

const Step& plan_step(const Objects& seen) {
  static Memo<Objects, Step> memo;
  return memo.get(seen, [&seen] { return seen.move.exists ? compute_step(seen) : Step{}; });
}

// A precondition compares the content instead of a version. So it permits all writes that the API
// server permits, and also those to an object that was changed and changed back.
bool apply(const Step& step, const Objects& seen, Objects& objects) {
  ClaimObjects& own = objects.claims[step.claim];
  const ClaimObjects& then = seen.claims[step.claim];
  if (step.write <= Write::kStatus) {
    if (step.write == Write::kNone || bytes_of(seen.move) != bytes_of(objects.move)) return false;
    if (step.write == Write::kStatus) objects.move = step.move;
    if (step.write != Write::kStatus)
      objects.move.has_finalizer = step.write == Write::kAddFinalizer;
    if (objects.move.is_deleted) delete_move(objects.move);
    return true;
  }
  if (step.write == Write::kCreateTarget) {
    if (own.target.exists) return false;
    own.target = {.exists = true, .is_stray = own.target.is_stray};
    return true;
  }
  if (step.object == End::kSource) return write_object(step, then.source, own.source);
  if (step.object == End::kTarget) return write_object(step, then.target, own.target);
  if (step.write == Write::kDeleteVolume && objects.has_policy) return false;
  return write_volume(step.write, then, own);
}

void delete_move(MoveObject& move) {
  move.is_deleted = true;
  if (!move.has_finalizer) move = {.exists = false};
}

// The reconciler adds its finalizer before it creates the volume.
void delete_object(Object& object) { object.is_deleted = object.exists; }

const char* name_of(Write write) {
  constexpr std::array kNames{"the controller waits",
                              "the controller adds its finalizer",
                              "the controller removes its finalizer",
                              "the controller writes the status",
                              "the controller creates the target",
                              "the controller expands the target",
                              "the controller limits the target",
                              "the controller directs the source",
                              "the controller requests a confirmation",
                              "the controller marks a spare copy",
                              "the controller deletes a LogicalVolume",
                              "the controller makes a dry run",
                              "the controller deletes the PersistentVolume",
                              "the controller removes the finalizers of the PersistentVolume",
                              "the controller creates the PersistentVolume",
                              "the controller annotates the claim",
                              "the controller restores the reclaim policy"};
  static_assert(kNames.size() == std::to_underlying(Write::kRestorePolicy) + 1);
  return kNames.at(std::to_underlying(write));
}

}  // namespace lvmd::simulation
