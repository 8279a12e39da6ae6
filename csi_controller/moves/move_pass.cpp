#include "csi_controller/moves/move_pass.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "csi_controller/service/waiter.hpp"
#include "lib/api/backoff.hpp"
#include "lib/api/text_limit.hpp"
#include "lib/base/log.hpp"
#include "lib/kube/json_member.hpp"

namespace lvmd::controller {
namespace {

// Claims and Nodes are not watched.
constexpr std::chrono::seconds kMoveResync{10};

std::string format_time_left(std::uint64_t seconds) {
  if (seconds < 120) return fmt::format("{}s", seconds);
  if (seconds < 7200) return fmt::format("{}m", seconds / 60);
  return fmt::format("{}h{}m", seconds / 3600, seconds / 60 % 60);
}

const char* describe_round(std::uint64_t rounds) {
  if (rounds == 0) return "copying the data";
  return rounds == 1 ? "verifying the copy" : "copying the recent writes";
}

bool is_synced(const MoveStatus& target) {
  return target.state == MoveState::kSynced || target.state == MoveState::kComplete;
}

}  // namespace

using kube::member;
using kube::string_member;
using nlohmann::json;

bool MovePass::Ends::is_published() const {
  return source && source->status.csi && source->status.csi->publications > 0;
}

bool MovePass::Ends::is_linked() const {
  return source && source->spec.move_to && source->spec.move_to->name == volume.target;
}

bool MovePass::Ends::is_complete() const {
  return has_target() && of_target().state == MoveState::kComplete;
}

MoveStatus MovePass::Ends::of_source() const {
  return is_linked() ? move_status(*source, source->spec.move_to->volume_id) : MoveStatus{};
}

MoveStatus MovePass::Ends::of_target() const {
  return target ? move_status(*target, target->volume_id()) : MoveStatus{};
}

std::optional<std::chrono::milliseconds> MovePass::run(const std::string& name) {
  const auto object = find(move_path(name));
  if (!object) return kMoveResync;
  if (object->is_null()) return std::nullopt;
  move_ = volume_move_from(*object);
  const VolumeMoveStatus before = status_;
  if (!is_final(before.phase)) next_ = kMoveResync;
  const Status done = step();
  const Code code = done ? Code::kOk : done.error().code;
  // Another replica has made the same change, or a node has written its status.
  if (code == Code::kAborted || code == Code::kAlreadyExists || code == Code::kCancelled)
    return retry_after(1, random_jitter(), {.first = std::chrono::milliseconds{100}});
  if (!done && !next_) next_ = kMoveResync;
  if (!done && is_final(before.phase)) {
    log::debug(fmt::format("VolumeMove {}: {}", name, done.error().message));
    return next_;
  }
  if (!done) status_.message = truncate_text(done.error().message);
  if ((code == Code::kFailedPrecondition || code == Code::kInvalidArgument) &&
      before.phase <= MovePhase::kSealed) {
    status_.failure = status_.message;
    status_.phase = MovePhase::kCancelling;
  }
  const Status saved = save(before);
  if (saved || saved.error().code == Code::kNotFound) return next_;
  if (saved.error().code != Code::kAborted)
    log::warning(
        fmt::format("cannot write the status of VolumeMove {}: {}", name, describe(saved.error())));
  return kFirstRetry;
}

Status MovePass::step() {
  const bool cancels = move_.cancels || move_.is_being_deleted;
  if (status_.phase == MovePhase::kPending && !cancels) return admit();
  RETURN_IF_ERROR(observe());
  if (status_.phase == MovePhase::kDone) return release_sources();
  if (status_.phase == MovePhase::kSwitching) return finish_switch();
  if (!is_final(status_.phase) && must_switch()) return begin_switch();
  // A slow replica can still create a target after the other has cancelled the move.
  if (status_.phase >= MovePhase::kCancelling) return cancel();
  if (!cancels) return copy();
  status_.phase = MovePhase::kCancelling;
  status_.message = "removing the copies";
  return {};
}

Status MovePass::observe() {
  for (MovedVolume& volume : status_.volumes) {
    Ends& ends = ends_.emplace_back(Ends{.volume = volume});
    ASSIGN_OR_RETURN(ends.source, find_object(volume.source));
    if (ends.source && ends.source->volume_id() != volume.source_id) ends.source.reset();
    ASSIGN_OR_RETURN(ends.target, find_object(volume.target));
    if (ends.target && ends.target->spec.move_from != volume.source) ends.target.reset();
    ASSIGN_OR_RETURN(const auto claim, find(claim_path(volume.claim)));
    ends.has_claim = string_member(member(claim, "spec"), "volumeName") == volume.persistent_volume;
    ends.is_source_lost = !ends.source || ends.of_source().state == MoveState::kLost;
    if (!ends.is_source_lost && !store_.nodes().find(volume.source_node)) {
      ASSIGN_OR_RETURN(const bool exists, store_.node_exists(volume.source_node));
      ends.is_source_lost = !exists;
    }
  }
  return {};
}

Status MovePass::ensure_target(Ends& ends) {
  const auto refuse = [&ends](std::string_view why) {
    return fail(Code::kFailedPrecondition, "claim {}: {}", ends.volume.claim, why);
  };
  if (!ends.has_claim) return refuse("it was deleted");
  if (!ends.source || ends.source->removal_wanted) return refuse("its LogicalVolume was deleted");
  if (ends.source->spec.move_to && !ends.is_linked())
    return refuse(
        fmt::format("VolumeMove {} is moving it", ends.source->spec.move_to->volume_move));
  if (!ends.target && !ends.is_linked()) RETURN_IF_ERROR(create_target(ends));
  if (!ends.has_target()) return refuse("the LogicalVolume of its copy was deleted");
  if (const auto created = creation_outcome(*ends.target);
      created && !*created && created->error().code != Code::kUnavailable)
    return refuse(created->error().message);
  if (const MoveStatus target = ends.of_target(); target.state == MoveState::kRefused)
    return refuse(target.message);
  return {};
}

// A claim can be expanded until its source is linked.
Status MovePass::follow_expansion(const Ends& ends) {
  if (ends.is_linked()) return {};
  const Quantity size = size_of(*ends.source);
  if (parse_quantity(ends.source->spec.size).value_or(Quantity{}) > size)
    return fail(Code::kUnavailable, "claim {}: waiting for the end of its expansion",
                ends.volume.claim);
  const RequestOutcome expanded = expansion_outcome(*ends.target, size, {});
  if (expanded && *expanded) return {};
  if (parse_quantity(ends.target->spec.size).value_or(Quantity{}) < size)
    RETURN_IF_ERROR(
        store_.set_size(*ends.target, size, to_timestamp(std::chrono::system_clock::now())));
  else if (expanded && expanded->error().code == Code::kOutOfRange)
    return fail(Code::kFailedPrecondition, "claim {}: {}", ends.volume.claim,
                expanded->error().message);
  return fail(Code::kUnavailable, "claim {}: waiting for node {} to expand the target",
              ends.volume.claim, move_.target_node);
}

Status MovePass::copy() {
  for (Ends& ends : ends_) RETURN_IF_ERROR(ensure_target(ends));
  // Nothing is copied before all targets exist.
  for (const Ends& ends : ends_)
    if (!has_volume(*ends.target))
      return fail(Code::kUnavailable, "claim {}: waiting for node {} to create the target",
                  ends.volume.claim, move_.target_node);
  for (const Ends& ends : ends_) RETURN_IF_ERROR(follow_expansion(ends));
  // The status tells the kind of downtime before it can begin. A seal would also be useless while
  // a pod still has one of the claims.
  const bool may_seal =
      status_.phase >= MovePhase::kSynced && std::ranges::none_of(ends_, &Ends::is_published);
  for (Ends& ends : ends_) {
    RETURN_IF_ERROR(direct(ends, may_seal ? MoveAction::kSeal : MoveAction::kSync));
    if (const std::string& limits = ends.source->spec.io_limits;
        ends.target->spec.io_limits != limits)
      RETURN_IF_ERROR(store_.set_io_limits(*ends.target, limits));
  }
  if (std::ranges::all_of(ends_, [](const Ends& ends) {
        return ends.is_complete() && ends.of_source().state == MoveState::kSealed;
      }))
    return begin_switch();
  describe_copy();
  return {};
}

// The action never decreases, so a slow replica undoes nothing.
Status MovePass::direct(Ends& ends, MoveAction action) {
  if (!ends.source || (ends.source->spec.move_to ? !ends.is_linked() : !ends.has_target()))
    return {};
  MoveTo to = ends.source->spec.move_to ? *ends.source->spec.move_to
                                        : MoveTo{.name = ends.volume.target,
                                                 .volume_id = ends.target->volume_id(),
                                                 .volume_move = move_.name};
  to.action = std::max(to.action, action);
  to.bytes_per_second = move_.bytes_per_second;
  return set_move_to(*ends.source, to);
}

std::string MovePass::first_problem() const {
  for (const Ends& ends : ends_) {
    std::vector<std::string> problems;
    for (const auto& [node, end] : {std::pair{ends.volume.source_node, ends.of_source()},
                                    {move_.target_node, ends.of_target()}})
      if (!end.message.empty()) problems.push_back(fmt::format("node {}: {}", node, end.message));
    if (!problems.empty())
      return fmt::format("claim {}: {}", ends.volume.claim, fmt::join(problems, "; "));
  }
  return {};
}

void MovePass::describe_copy() {
  std::string without_rounds;
  std::string activity;
  for (const Ends& ends : ends_) {
    const MoveStatus target = ends.of_target();
    const std::string about = fmt::format("claim {}: ", ends.volume.claim);
    if (!target.without_rounds.empty()) without_rounds = about + target.without_rounds;
    if (!is_synced(target) && ends.of_source().state != MoveState::kQueued)
      activity = about + describe_round(target.rounds);
  }
  const std::string problem = first_problem();
  const bool are_synced = std::ranges::all_of(ends_, is_synced, &Ends::of_target);
  status_.phase = are_synced && problem.empty() ? MovePhase::kSynced : MovePhase::kCopying;
  status_.message =
      activity.empty() ? "waiting until the source node has copied other volumes" : activity;
  is_idle_ = activity.empty() && problem.empty();
  const auto is_sealed = [](const Ends& ends) {
    return ends.of_source().state == MoveState::kSealed;
  };
  const bool has_seal = std::ranges::any_of(ends_, is_sealed);
  // A complete target no longer says that it had no rounds.
  if ((are_synced && !has_seal) || !without_rounds.empty())
    status_.downtime = without_rounds.empty() ? "FollowsWrites" : "FollowsSize";
  if (are_synced)
    status_.message = fmt::format(
        "{} node {}. {}",
        std::ranges::any_of(ends_, &Ends::is_published)
            ? "waiting for the pods to stop: drain"
            : "waiting briefly for a pod that may start on",
        ends_.front().volume.source_node,
        without_rounds.empty() ? "The downtime follows the recent writes"
                               : fmt::format("The downtime follows the size ({})", without_rounds));
  if (has_seal) {
    const auto open = std::ranges::find_if_not(ends_, is_sealed);
    status_.phase = MovePhase::kSealed;
    status_.message =
        open == ends_.end()
            ? "copying the closed volumes"
            : fmt::format("claim {}: waiting until it is closed, while other claims are sealed",
                          open->volume.claim);
    is_idle_ = false;
  }
  describe_progress(status_.phase == MovePhase::kSynced && without_rounds.empty());
  if (problem.empty()) return;
  status_.message = truncate_text(problem);
  status_.time_left.clear();
}

void MovePass::describe_progress(bool has_all_data) {
  // A node can report any number.
  constexpr std::uint64_t kLargestSum = std::uint64_t{1} << 56U;
  status_.rounds = status_.done_bytes = status_.total_bytes = 0;
  std::uint64_t seconds_left = 0;
  for (const Ends& ends : ends_) {
    const MoveStatus target = ends.of_target();
    status_.rounds += std::min(target.rounds, kLargestSum);
    status_.done_bytes += std::min({target.done_bytes, target.total_bytes, kLargestSum});
    status_.total_bytes += std::min(target.total_bytes, kLargestSum);
    seconds_left = std::max(seconds_left, target.seconds_left);
  }
  status_.progress = has_all_data ? "100%" : "0%";
  if (status_.total_bytes != 0)
    status_.progress =
        fmt::format("{}%", static_cast<int>(100 * static_cast<double>(status_.done_bytes) /
                                            static_cast<double>(status_.total_bytes)));
  status_.time_left =
      status_.total_bytes != 0 || has_all_data ? format_time_left(seconds_left) : "";
}

Failure MovePass::Ends::awaiting_source(std::string_view what) const {
  const std::string problem = of_source().message;
  return fail(Code::kUnavailable, "claim {}: waiting for node {} to {}{}{}", volume.claim,
              volume.source_node, what, problem.empty() ? "" : ": ", problem);
}

// Only the source knows whether its target was ever in use, because etcd may have been restored.
Status MovePass::await_stop(const Ends& ends) {
  if (!ends.target || !needs_confirmation(*ends.target)) return {};
  const MoveStatus source = ends.of_source();
  if (!ends.is_source_lost) {
    if (!ends.is_linked() || source.state == MoveState::kStopped ||
        source.state == MoveState::kUnsealed)
      return {};
    return ends.awaiting_source("stop the move");
  }
  const auto bound = store_.read_persistent_volume(ends.volume.persistent_volume);
  if (!bound && bound.error().code == Code::kNotFound) return {};
  return fail(Code::kUnavailable,
              "claim {}: its volume is gone, so LogicalVolume {} may be the only copy: to use it, "
              "run `lvmctl move {} --complete --force` on node {}; otherwise delete the claim",
              ends.volume.claim, ends.volume.target, ends.target->volume_id(), move_.target_node);
}

Status MovePass::cancel() {
  for (Ends& ends : ends_)
    if (ends.is_linked() || (ends.has_target() && has_volume(*ends.target)))
      RETURN_IF_ERROR(direct(ends, MoveAction::kStop));
  for (const Ends& ends : ends_) RETURN_IF_ERROR(await_stop(ends));
  // No PersistentVolume will ever name a target now, so the sources need not wait for its node.
  for (const Ends& ends : ends_)
    if (ends.target) RETURN_IF_ERROR(discard(ends.volume, *ends.target));
  for (Ends& ends : ends_)
    if (ends.is_linked()) RETURN_IF_ERROR(direct(ends, MoveAction::kUnseal));
  for (Ends& ends : ends_) {
    if (ends.of_source().state == MoveState::kUnsealed)
      RETURN_IF_ERROR(set_move_to(*ends.source, std::nullopt));
    else if (ends.is_linked() && !ends.is_source_lost)
      return ends.awaiting_source("unseal its volume");
  }
  status_ = {.phase = status_.failure.empty() ? MovePhase::kCancelled : MovePhase::kFailed,
             .message = status_.failure.empty() ? "the claims keep their volumes" : status_.failure,
             .failure = status_.failure,
             .volumes = status_.volumes};
  return set_finalizer(false);
}

}  // namespace lvmd::controller
