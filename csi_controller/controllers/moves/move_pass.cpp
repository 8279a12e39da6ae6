#include "csi_controller/controllers/moves/move_pass.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "csi_controller/controllers/moves/ends.hpp"
#include "csi_controller/kube/object_requests.hpp"
#include "csi_controller/service/changes.hpp"
#include "csi_controller/service/placement.hpp"
#include "lib/api/backoff.hpp"
#include "lib/base/log.hpp"
#include "lib/kube/json_member.hpp"
#include "lib/kube/kube_api.hpp"
#include "lib/kube/object_json.hpp"

namespace lvmd::controller {

using kube::member;
using kube::string_member;
using nlohmann::json;

namespace {

// A change of a claim, a pod or a Node starts no pass, so a running move polls them.
constexpr std::chrono::seconds kMoveResync{10};
// A move that has ended but still keeps a copy polls less often.
constexpr std::chrono::minutes kEndedMoveResync{1};
// A pod waits until Kubernetes has bound its claim again, so a move polls quickly for that binding.
// It stops doing so if it has made no progress for kLongestBindingPoll.
constexpr std::chrono::milliseconds kBindingPollInterval{200};
constexpr std::chrono::minutes kLongestBindingPoll{1};
// The pause after a pass that has met a conflict or has used up its writes.
constexpr std::chrono::milliseconds kPassRetry{100};
// How long the admission waits for a node to import the volume of a claim.
constexpr std::chrono::seconds kAdmissionImportWait{2};

std::string move_path(const std::string& name) {
  return fmt::format("{}/{}", kVolumeMovesPath, kube::percent_encode(name));
}

std::string volume_path(const std::string& name) {
  return fmt::format("{}/{}", kPersistentVolumesPath, kube::percent_encode(name));
}

// Another replica has made the same change, or somebody else has written the object.
bool is_conflict(Code code) {
  return code == Code::kAborted || code == Code::kAlreadyExists || code == Code::kNotFound ||
         code == Code::kCancelled;
}

template <typename Value>
Status without_value(const Result<Value>& result) {
  RETURN_IF_ERROR(result);
  return {};
}

}  // namespace

std::optional<std::chrono::milliseconds> MovePass::run(const std::string& name) {
  Status done = observe(name);
  if (!done && done.error().code == Code::kNotFound) return std::nullopt;
  // The limit lets other moves pass if something keeps undoing a write.
  constexpr std::size_t kWritesOfClaim = 32;
  for (std::size_t left = kWritesOfClaim * move_.claims.size(); done && left > 0; --left) {
    const MovePlan next = plan();
    if (next.write == Write::kNone) return next_pass(next);
    done = execute(next);
  }
  if (done || is_conflict(done.error().code))
    return retry_after(1, random_jitter(), {.first = kPassRetry});
  log::warning(fmt::format("VolumeMove {}: {}", name, describe(done.error())));
  return kMoveResync;
}

std::optional<std::chrono::milliseconds> MovePass::next_pass(const MovePlan& plan) const {
  const VolumeMoveStatus& status = move_.status;
  if (is_final(status.phase) && std::ranges::all_of(plan.claims, &ClaimPlan::is_released))
    return std::nullopt;
  if (is_final(status.phase) && !move_.is_being_deleted) return kEndedMoveResync;
  const bool is_recent = to_timestamp(std::chrono::system_clock::now() - kLongestBindingPoll) <
                         status.last_progress_time;
  const bool is_binding = std::ranges::any_of(
      status.volumes, [](const MovedVolume& one) { return !one.replacement.is_null(); });
  return is_recent && is_binding ? kBindingPollInterval : kMoveResync;
}

MovePlan MovePass::plan() const {
  return plan_move(move_, claims_, to_timestamp(std::chrono::system_clock::now()));
}

Status MovePass::observe(const std::string& name) {
  ASSIGN_OR_RETURN(const auto object, find(move_path(name)));
  if (object.is_null()) return fail(Code::kNotFound, "it was deleted");
  move_ = volume_move_from(object);
  return observe_claims();
}

Status MovePass::observe_claims() {
  claims_.clear();
  for (const MovedVolume& record : move_.status.volumes) claims_.push_back({.record = record});
  if (move_.status.phase == MovePhase::kPending) {
    claims_.clear();
    for (const std::string& claim : move_.claims) claims_.push_back({.record = {.claim = claim}});
  }
  for (ClaimObserved& seen : claims_) RETURN_IF_ERROR(observe_claim(seen));
  return {};
}

// The simulation relies on this order of the reads.
Status MovePass::observe_claim(ClaimObserved& seen) {
  const MovedVolume& record = seen.record;
  if (record.phase == MovePhase::kPending) RETURN_IF_ERROR(observe_candidate(seen));
  if (record.source.empty()) return {};
  ASSIGN_OR_RETURN(seen.source, find_object(record.source));
  ASSIGN_OR_RETURN(seen.target, find_object(record.target));
  ASSIGN_OR_RETURN(const auto volume, find(volume_path(record.persistent_volume)));
  seen.volume = persistent_volume_from(volume);
  ASSIGN_OR_RETURN(const auto claim, find(claim_path(record.claim)));
  seen.claim = claim_from(claim);
  const auto has_node = [this](const std::string& name) {
    return store_.nodes().find(name) ? Result<bool>{true} : store_.node_exists(name);
  };
  ASSIGN_OR_RETURN(seen.has_source_node, has_node(record.source_node));
  ASSIGN_OR_RETURN(seen.has_target_node, has_node(move_.target_node));
  if (!seen.volume || seen.volume->handle.empty() || seen.volume->handle == record.source_id)
    return {};
  if (seen.volume->handle == record.target_id) {
    // A pod waits for the claim to be bound, so the pods are listed only after the switch.
    if (!seen.claim || !seen.claim->is_bound || !seen.volume->postponed_policy.empty()) return {};
    if (const Status listed = observe_pods(seen); !listed) seen.error = listed.error();
    return {};
  }
  const auto successor = find_volume(store_, seen.volume->handle);
  if (successor) seen.successor = *successor;
  if (successor || successor.error().code == Code::kNotFound) return {};
  return without_value(successor);
}

// Leaves the record without a source if the claim has no volume of this driver.
Status MovePass::observe_candidate(ClaimObserved& seen) {
  MovedVolume& record = seen.record = {.claim = seen.record.claim};
  ASSIGN_OR_RETURN(const auto claim, find(claim_path(record.claim)));
  seen.claim = claim_from(claim);
  if (!seen.claim || !seen.claim->is_bound) return {};
  const std::string& name = seen.claim->volume_name;
  const auto bound = store_.read_persistent_volume(name);
  if (bound && bound->handle.empty()) return {};
  const CallLimit limit{.deadline = std::chrono::steady_clock::now() + kAdmissionImportWait};
  const auto source =
      bound ? require_volume(store_, bound->handle, limit) : std::unexpected(bound.error());
  if (!source) {
    seen.error = source.error();
    return {};
  }
  record = record_for(move_, record.claim, *seen.claim, *source);
  seen.unfit = why_unfit(*source);
  // The move that has brought the volume here may still wait for its old node.
  auto to = source->spec.move_to;
  if (!to && !source->spec.move_from.empty()) {
    ASSIGN_OR_RETURN(const auto old, find_object(source->spec.move_from));
    if (old) to = old->spec.move_to;
  }
  if (!to || to->volume_move.empty() || to->volume_move == move_.name) return {};
  ASSIGN_OR_RETURN(const auto other, find(move_path(to->volume_move)));
  if (!other.is_null() && !is_final(volume_move_from(other).status.phase))
    seen.running_move = to->volume_move;
  return {};
}

// Without a cordon, the scheduler binds a new pod to the old node until the switch.
Status MovePass::observe_pods(ClaimObserved& seen) {
  seen.stranded_pod.clear();
  if (seen.record.source_node == move_.target_node) return {};
  ASSIGN_OR_RETURN(
      const auto pods,
      find(fmt::format("/api/v1/namespaces/{}/pods?fieldSelector={}",
                       kube::percent_encode(move_.namespace_name),
                       kube::percent_encode("spec.nodeName=" + seen.record.source_node))));
  // On a lost node, a deleted pod stays, and keeps a StatefulSet from replacing it.
  const bool is_accepted = Ends{seen}.of_target.state == MoveState::kAccepted;
  for (const json& pod : member(pods, "items")) {
    const json& metadata = member(pod, "metadata");
    if (needs_claim(pod, seen.record.claim) &&
        (is_accepted || !metadata.contains("deletionTimestamp")))
      seen.stranded_pod = string_member(metadata, "name");
  }
  return {};
}

// This check uses only what the Nodes advertise. lvmd on the target node can still refuse to create
// the volume.
std::string MovePass::why_unfit(const LogicalVolume& source) const {
  if (!store_.nodes().find(move_.target_node))
    return fmt::format("spec.targetNode: there is no node {} with lvmd", move_.target_node);
  const std::string& node = source.spec.node_name;
  const Status able = check_features(store_.nodes().find(node).value_or(StorageNode{.name = node}),
                                     std::array{kMovesFeature});
  if (!able) return able.error().message;
  auto features = features_of(source.spec.attributes, !source.spec.io_limits.empty());
  features.push_back(kMovesFeature);
  const auto chosen =
      choose_node(std::vector{move_.target_node}, store_.nodes(),
                  move_.device_class.empty() ? source.spec.device_class : move_.device_class,
                  size_of(source), features);
  return chosen ? "" : chosen.error().message;
}

Status MovePass::execute(const MovePlan& plan) {
  if (plan.write <= Write::kStatus) return write_move(plan);
  const ClaimPlan& claim = plan.claims.at(plan.claim);
  ClaimObserved& seen = claims_.at(plan.claim);
  Status done;
  if (plan.write == Write::kDryRun) {
    done = dry_run(seen);
    seen.has_passed_dry_run = done.has_value();
    if (done) return {};
  } else {
    done = plan.write < Write::kDryRun ? write_object(claim, seen)
                                       : write_volume(plan.write, claim.record, seen, DryRun::kNo);
  }
  if (done) return observe_claim(seen);
  if (is_conflict(done.error().code)) return done;
  seen.error = done.error();
  return {};
}

Status MovePass::write_move(const MovePlan& plan) {
  const VolumeMoveStatus before = move_.status;
  json patch{{"metadata", {{"resourceVersion", move_.resource_version}}}};
  std::vector<std::string> finalizers = move_.finalizers;
  std::erase(finalizers, kMoveFinalizer);
  if (plan.write == Write::kAddFinalizer) finalizers.emplace_back(kMoveFinalizer);
  const bool is_status = plan.write == Write::kStatus;
  if (is_status)
    patch["status"] = to_json(plan.status);
  else
    patch["metadata"]["finalizers"] = finalizers;
  ASSIGN_OR_RETURN(const auto changed, send("PATCH",
                                            move_path(move_.name) + (is_status ? "/status" : "") +
                                                "?fieldValidation=Strict",
                                            patch));
  move_ = volume_move_from(changed);
  if (!is_status) {
    move_.finalizers = std::move(finalizers);
    return {};
  }
  if (move_.status.phase != before.phase || move_.status.message != before.message) send_event();
  if (before.phase == MovePhase::kPending)
    return move_.status.phase == before.phase ? Status{} : observe_claims();
  for (std::size_t i = 0; i < claims_.size(); ++i) claims_[i].record = move_.status.volumes.at(i);
  return {};
}

Status MovePass::write_object(const ClaimPlan& plan, const ClaimObserved& seen) {
  if (plan.write == Write::kCreateTarget)
    return without_value(store_.create(target_for(move_, plan.record, *seen.source)));
  const LogicalVolume& object = *plan.object;
  const auto annotate = [&](const char* key, const std::string& value) {
    return without_value(store_.set_metadata(object, {.annotations = {{key, value}}}));
  };
  if (plan.write == Write::kExpandTarget)
    return without_value(store_.set_size(object, size_of(*seen.source),
                                         to_timestamp(std::chrono::system_clock::now())));
  if (plan.write == Write::kLimitTarget)
    return without_value(store_.set_io_limits(object, seen.source->spec.io_limits));
  if (plan.write == Write::kRequestConfirmation)
    return annotate(kConfirmAnnotation, move_.deletion_time);
  if (plan.write == Write::kMarkSpare) {
    const bool is_source = object.volume_id() == plan.record.source_id;
    return annotate(kSpareAnnotation, is_source ? plan.record.target_id : object.volume_id());
  }
  if (plan.write == Write::kDeleteObject)
    return without_value(store_.remove(object, DeleteMode::kIfUnchanged));
  return without_value(
      send("PATCH", kube::object_path(object.key) + "?fieldValidation=Strict",
           {{"metadata", {{"resourceVersion", object.resource_version}}},
            {"spec", {{"moveTo", plan.move_to ? kube::to_json(*plan.move_to) : json{}}}}}));
}

Status MovePass::write_volume(Write write, const MovedVolume& record, const ClaimObserved& seen,
                              DryRun dry_run) {
  const bool is_dry = dry_run == DryRun::kYes;
  const std::string query = is_dry ? "?dryRun=All" : "";
  if (write == Write::kCreateVolume)
    return without_value(send("POST", kPersistentVolumesPath + query, record.replacement));
  if (write == Write::kAnnotateClaim) {
    json annotations{{kLogicalVolumeAnnotation, record.target}};
    if (seen.claim->has_selected_node) annotations[kSelectedNodeAnnotation] = move_.target_node;
    return without_value(send(
        "PATCH", claim_path(record.claim) + query,
        {{"metadata",
          {{"resourceVersion", seen.claim->resource_version}, {"annotations", annotations}}}}));
  }
  const std::string path = volume_path(record.persistent_volume) + query;
  json patch{{"metadata", {{"resourceVersion", seen.volume->resource_version}}}};
  if (write == Write::kDeleteVolume) {
    // The API server ignores the query of a deletion that has a body.
    json options{{"preconditions", patch["metadata"]}};
    if (is_dry) options["dryRun"] = json::array({"All"});
    return without_value(send("DELETE", path, options));
  }
  if (write == Write::kRemoveVolumeFinalizers) patch["metadata"]["finalizers"] = nullptr;
  if (write == Write::kRestorePolicy) {
    patch["spec"]["persistentVolumeReclaimPolicy"] = seen.volume->postponed_policy;
    patch["metadata"]["annotations"][kReclaimPolicyAnnotation] = nullptr;
  }
  return without_value(send("PATCH", path, patch));
}

Status MovePass::dry_run(const ClaimObserved& seen) {
  if (!seen.volume || !seen.claim) return fail(Code::kAborted, "its objects have changed");
  MovedVolume record = seen.record;
  record.replacement =
      replacement_of(seen.volume->manifest, record.target_id.empty() ? move_.uid : record.target_id,
                     move_.target_node);
  for (const Write write : {Write::kDeleteVolume, Write::kRemoveVolumeFinalizers,
                            Write::kCreateVolume, Write::kAnnotateClaim}) {
    const Status done = write_volume(write, record, seen, DryRun::kYes);
    const Code code = done ? Code::kOk : done.error().code;
    // The old PersistentVolume still has the name, so the creation conflicts with it. The API
    // server reports that only after admission, so the conflict shows that the new one is allowed.
    if (done || (write == Write::kCreateVolume && is_conflict(code))) continue;
    if (code != Code::kPermissionDenied && code != Code::kInvalidArgument) return done;
    return fail(Code::kFailedPrecondition, "its PersistentVolume {} could not be replaced: {}",
                record.persistent_volume, done.error().message);
  }
  return {};
}

void MovePass::send_event() {
  const VolumeMoveStatus& status = move_.status;
  const std::string_view phase = name_of(kMovePhases, status.phase);
  log::info(fmt::format("VolumeMove {} is {}: {}", move_.name, phase, status.message));
  const std::string now = to_timestamp(std::chrono::system_clock::now());
  // The status has the same information, so a lost event is not repeated.
  static_cast<void>(send("POST", "/api/v1/namespaces/default/events",
                         {{"metadata", {{"generateName", "volumemove-"}}},
                          {"involvedObject",
                           {{"apiVersion", "lvmd.io/v1"},
                            {"kind", "VolumeMove"},
                            {"name", move_.name},
                            {"uid", move_.uid}}},
                          {"type", status.failure.empty() ? "Normal" : "Warning"},
                          {"reason", phase},
                          {"message", status.message},
                          {"source", {{"component", "csi-controller"}}},
                          {"firstTimestamp", now},
                          {"lastTimestamp", now},
                          {"count", 1}}));
}

Result<json> MovePass::send(const char* method, const std::string& path, const json& body) {
  ASSIGN_OR_RETURN(
      const auto text,
      kube::body_of(http_.send({.method = method, .path = path, .body = kube::to_body(body)})));
  return kube::parse_response(text);
}

Result<json> MovePass::find(const std::string& path) {
  auto response = http_.send({.path = path});
  if (response && response->status == 404 && is_missing_object(response->body)) return json{};
  ASSIGN_OR_RETURN(const auto text, kube::body_of(std::move(response)));
  return kube::parse_response(text);
}

Result<std::optional<LogicalVolume>> MovePass::find_object(const std::string& name) {
  auto object = store_.read(name);
  if (!object && object.error().code == Code::kNotFound) return std::nullopt;
  return object;
}

std::string MovePass::claim_path(const std::string& claim) const {
  return fmt::format("/api/v1/namespaces/{}/persistentvolumeclaims/{}",
                     kube::percent_encode(move_.namespace_name), kube::percent_encode(claim));
}

}  // namespace lvmd::controller
