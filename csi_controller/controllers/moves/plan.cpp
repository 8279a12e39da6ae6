#include "csi_controller/controllers/moves/plan.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>

#include "csi_controller/controllers/moves/claim_plan.hpp"
#include "lib/api/text_limit.hpp"
#include "lib/base/timestamp.hpp"

namespace lvmd::controller {
namespace {

bool is_in_place(const VolumeMove& move, const LogicalVolume& object) {
  return object.spec.node_name == move.target_node &&
         (move.device_class.empty() || move.device_class == object.spec.device_class);
}

// Returns why the claim cannot be admitted, or an empty string.
std::string refusal_of(const VolumeMove& move, const Ends& ends) {
  const ClaimObserved& seen = ends.seen;
  if (!seen.claim) return fmt::format("the namespace {} has no such claim", move.namespace_name);
  if (!seen.claim->is_bound) return "it is not bound, so it has no volume to move";
  if (ends.is_refused()) return seen.error->message;
  if (ends.source == nullptr) return seen.error ? "" : "its volume does not belong to this driver";
  const auto& to = ends.source->spec.move_to;
  if (!to) return is_in_place(move, *ends.source) ? "" : seen.unfit;
  if (to->action == MoveAction::kRetire)
    return fmt::format(
        "its volume is the old copy of VolumeMove {}: see docs/guides/move-recovery.md",
        to->volume_move);
  return seen.running_move.empty() ? ""
                                   : fmt::format("VolumeMove {} is moving it", seen.running_move);
}

// An admitted claim gets the phase Copying, and one that needs no move Done [C-MOVE-1].
ClaimPlan plan_admission(const VolumeMove& move, const Ends& ends) {
  ClaimPlan plan{.record = ends.seen.record};
  const auto fail_with = [&plan](std::string_view why) {
    plan.failure = fmt::format("claim {}: {}", plan.record.claim, why);
  };
  if (const std::string why = refusal_of(move, ends); !why.empty()) fail_with(why);
  if (!plan.failure.empty() || ends.source == nullptr) return plan;
  const LogicalVolume& source = *ends.source;
  const auto& restore = source.status.snapshot;
  if (ends.link != nullptr && ends.link->volume_move != move.name) {
    // The earlier VolumeMove was restored without its status, or has lost its finalizer.
    plan.write = Write::kDirectSource;
    plan.object = &source;
    plan.move_to = *ends.link;
    plan.move_to->volume_move = move.name;
  } else if (ends.link != nullptr) {
    plan.record.phase = MovePhase::kCopying;
    if (!ends.link->serves() || !ends.has_target() || !is_in_place(move, *ends.target))
      fail_with("an earlier move had to be cancelled first: create this VolumeMove again");
  } else if (is_in_place(move, source)) {
    plan.record.phase = MovePhase::kDone;
  } else if (restore && restore->phase != SnapshotPhase::kSucceeded) {
    plan.record.message = "waiting for the end of its restore";
  } else if (is_expanding(source)) {
    plan.record.message = "waiting for the end of its expansion";
  } else if (!ends.seen.running_move.empty()) {
    plan.record.message = "waiting for the end of VolumeMove " + ends.seen.running_move;
  } else if (!ends.seen.has_passed_dry_run) {
    plan.write = Write::kDryRun;
  } else {
    plan.record.phase = MovePhase::kCopying;
  }
  return plan;
}

std::string format_time_left(std::uint64_t seconds) {
  constexpr std::uint64_t kMinuteSeconds = 60;
  constexpr std::uint64_t kHourSeconds = 60 * kMinuteSeconds;
  if (seconds < 2 * kMinuteSeconds) return fmt::format("{}s", seconds);
  if (seconds < 2 * kHourSeconds) return fmt::format("{}m", seconds / kMinuteSeconds);
  return fmt::format("{}h{}m", seconds / kHourSeconds, seconds % kHourSeconds / kMinuteSeconds);
}

const char* describe_round(std::uint64_t rounds) {
  if (rounds == 0) return "copying the data";
  return rounds == 1 ? "verifying the copy" : "copying the recent writes";
}

void describe_progress(std::span<const Ends> all, bool has_all_data, VolumeMoveStatus& status) {
  // A node can report any number, so each term is limited to keep the sums from overflowing.
  constexpr std::uint64_t kLargestSum = std::uint64_t{1} << 56U;
  status.rounds = status.done_bytes = status.total_bytes = 0;
  std::uint64_t seconds_left = 0;
  for (const Ends& ends : all) {
    const MoveStatus& target = ends.of_target;
    status.rounds += std::min(target.rounds, kLargestSum);
    status.done_bytes += std::min({target.done_bytes, target.total_bytes, kLargestSum});
    status.total_bytes += std::min(target.total_bytes, kLargestSum);
    seconds_left = std::max(seconds_left, target.seconds_left);
  }
  status.progress = has_all_data ? "100%" : "0%";
  if (status.total_bytes != 0)
    status.progress =
        fmt::format("{}%", static_cast<int>(100 * static_cast<double>(status.done_bytes) /
                                            static_cast<double>(status.total_bytes)));
  status.time_left = status.total_bytes != 0 || has_all_data ? format_time_left(seconds_left) : "";
}

bool has_synced(const MoveStatus& target) {
  return target.state == MoveState::kSynced || target.state == MoveState::kFilled;
}

std::string describe_synced(std::span<const Ends> all, const std::string& without_rounds) {
  return fmt::format(
      "{} node {}. {}",
      std::ranges::any_of(all, &Ends::is_published) ? "waiting for the pods to stop: drain"
                                                    : "waiting briefly for a pod that may start on",
      all.front().seen.record.source_node,
      without_rounds.empty() ? "The downtime follows the recent writes"
                             : fmt::format("The downtime follows the size ({})", without_rounds));
}

std::string describe_sealed(const Ends* open) {
  if (open == nullptr) return "copying the closed volumes";
  return fmt::format("claim {}: waiting until it is closed, while other claims are sealed",
                     open->seen.record.claim);
}

// Sets the phase, the message and the columns while claims are being copied. Returns true if no
// progress is to be expected now.
bool describe_copy(std::span<const Ends> all, bool has_problem, VolumeMoveStatus& status) {
  std::string without_rounds;
  std::string activity;
  const Ends* open = nullptr;
  bool are_synced = true;
  bool has_seal = false;
  for (const Ends& ends : all) {
    if (ends.phase() != MovePhase::kCopying) continue;
    const MoveStatus& target = ends.of_target;
    const std::string about = fmt::format("claim {}: ", ends.seen.record.claim);
    const bool is_synced = has_synced(target);
    const bool is_sealed = ends.of_source.state == MoveState::kSealed;
    if (!target.without_rounds.empty()) without_rounds = about + target.without_rounds;
    if (!is_synced && ends.of_source.state != MoveState::kQueued)
      activity = about + describe_round(target.rounds);
    if (!is_sealed) open = &ends;
    are_synced = are_synced && is_synced;
    has_seal = has_seal || is_sealed;
  }
  status.phase = are_synced && !has_problem ? MovePhase::kSynced : MovePhase::kCopying;
  status.message =
      activity.empty() ? "waiting until the source node has copied other volumes" : activity;
  if ((are_synced && !has_seal) || !without_rounds.empty())
    status.downtime = without_rounds.empty() ? "FollowsWrites" : "FollowsSize";
  if (are_synced) status.message = describe_synced(all, without_rounds);
  if (has_seal) {
    status.phase = MovePhase::kSealed;
    status.message = describe_sealed(open);
  }
  describe_progress(all, status.phase == MovePhase::kSynced && without_rounds.empty(), status);
  if (has_problem) status.time_left.clear();
  return activity.empty() && !has_problem && !has_seal;
}

void describe_end(bool is_released, VolumeMoveStatus& status) {
  const auto moved = std::ranges::count(status.volumes, MovePhase::kDone, &MovedVolume::phase);
  if (moved != 0 && std::cmp_equal(moved, status.volumes.size())) {
    status.phase = MovePhase::kDone;
    status.failure.clear();
    status.message = is_released ? "the old volumes are released"
                                 : "the claims have their new volumes; delete this VolumeMove to "
                                   "remove the old ones";
    return;
  }
  const std::string_view outcome =
      moved == 0 ? "the claims keep their volumes"
                 : "only some claims have moved, and status.volumes says which";
  const bool has_failed = !status.failure.empty();
  status = {.phase = has_failed ? MovePhase::kFailed : MovePhase::kCancelled,
            .message = has_failed && moved == 0 ? status.failure : std::string{outcome},
            .failure = status.failure,
            .volumes = std::move(status.volumes)};
}

// Derives the phase of the move from those of its claims. Returns true if no progress is to be
// expected now.
bool describe_move(std::span<const Ends> all, bool has_problem, bool is_released,
                   VolumeMoveStatus& status) {
  const auto has = [&status](MovePhase phase) {
    return std::ranges::contains(status.volumes, phase, &MovedVolume::phase);
  };
  if (has(MovePhase::kCopying)) return describe_copy(all, has_problem, status);
  status.time_left.clear();
  if (has(MovePhase::kCancelling)) {
    status.phase = MovePhase::kCancelling;
    status.message = "removing the copies";
  } else if (has(MovePhase::kSwitching)) {
    status.phase = MovePhase::kSwitching;
    status.message = "giving the claims their new volumes";
    status.progress = "100%";
  } else {
    describe_end(is_released, status);
  }
  return is_final(status.phase);
}

// The claims are admitted together. A refused move keeps only the claims that it has taken over.
void admit(const VolumeMove& move, std::span<const Ends> all, MovePlan& plan) {
  VolumeMoveStatus& status = plan.status;
  const bool ends = move.cancels || move.is_being_deleted || !status.failure.empty();
  if (!ends && std::ranges::contains(status.volumes, MovePhase::kPending, &MovedVolume::phase))
    return status.volumes.clear();
  for (std::size_t i = 0; ends && i < all.size(); ++i) {
    const bool is_own = all[i].link != nullptr && all[i].link->volume_move == move.name &&
                        all[i].link->action != MoveAction::kRetire;
    status.volumes[i].phase = is_own ? MovePhase::kCancelling : MovePhase::kDone;
  }
  std::erase_if(status.volumes, [](const auto& one) { return one.phase == MovePhase::kDone; });
  status.phase = ends ? MovePhase::kCancelling : MovePhase::kCopying;
  status.message = ends ? "removing the copies" : "creating the targets";
  if (ends || !status.volumes.empty()) return;
  status.phase = MovePhase::kDone;
  status.message = "all claims are already there";
}

// Returns true if the move has made no progress for longer than a working node needs to respond.
// Messages name remedies only then, so that an ordinary move does not advise commands with --force.
bool is_late(const VolumeMove& move, const std::string& now) {
  constexpr std::int64_t kPatienceSeconds = 8;
  const auto since = parse_time(std::max(move.status.last_progress_time, move.deletion_time));
  return !since || parse_time(now).value_or(*since).seconds - since->seconds >= kPatienceSeconds;
}

bool has_decided(const VolumeMoveStatus& before, const VolumeMoveStatus& after) {
  const auto decisions = [](const MovedVolume& one) {
    return std::tie(one.phase, one.claim_uid, one.target_id, one.replacement);
  };
  return before.failure != after.failure ||
         !std::ranges::equal(before.volumes, after.volumes, {}, decisions, decisions);
}

void choose_write(const VolumeMove& move, bool is_released, MovePlan& plan) {
  const auto writer = std::ranges::find_if(
      plan.claims, [](const ClaimPlan& claim) { return claim.write != Write::kNone; });
  const bool is_pending = plan.status.phase == MovePhase::kPending;
  const bool is_admitted = move.status.phase == MovePhase::kPending && !is_pending;
  if (move.status.phase == MovePhase::kPending && !move.has_finalizer() && !move.is_being_deleted) {
    plan.write = Write::kAddFinalizer;
  } else if (writer != plan.claims.end() && !is_admitted &&
             !has_decided(move.status, plan.status)) {
    plan.write = writer->write;
    plan.claim = static_cast<std::size_t>(writer - plan.claims.begin());
  } else if (plan.status != move.status) {
    plan.write = Write::kStatus;
  } else if (is_final(move.status.phase) && is_released && move.has_finalizer()) {
    plan.write = Write::kRemoveFinalizer;
  }
}

}  // namespace

MovePlan plan_move(const VolumeMove& move, std::span<const ClaimObserved> observed,
                   const std::string& now) {
  const std::vector<Ends> all{observed.begin(), observed.end()};
  const bool is_pending = move.status.phase == MovePhase::kPending;
  MovePlan plan{.status = move.status};
  VolumeMoveStatus& status = plan.status;
  status.volumes.clear();
  std::string problem;
  for (const Ends& ends : all) {
    ClaimPlan& claim = plan.claims.emplace_back(
        is_pending ? plan_admission(move, ends) : plan_claim(move, ends, all, is_late(move, now)));
    MovedVolume& record = claim.record;
    if (ends.seen.error) {
      claim.write = Write::kNone;
      // After an error, the observation may be incomplete. So the record keeps its state, unless
      // the planner has found that the claim cannot move.
      if (claim.failure.empty() && !is_pending) record = ends.seen.record;
      claim.is_released = false;
      if (claim.failure.empty())
        record.message =
            "the move continues once this request succeeds: " + ends.seen.error->message;
    }
    record.message = truncate_text(record.message);
    if (status.failure.empty()) status.failure = truncate_text(claim.failure);
    if (problem.empty() && !record.message.empty())
      problem = truncate_text(fmt::format("claim {}: {}", record.claim, record.message));
    status.volumes.push_back(record);
  }
  const bool is_released = std::ranges::all_of(plan.claims, &ClaimPlan::is_released);
  bool is_idle = is_final(status.phase);
  if (is_pending) admit(move, all, plan);
  if (!is_pending && !(is_idle && all.empty()))
    is_idle = describe_move(all, !problem.empty(), is_released, status);
  if (!problem.empty()) status.message = problem;

  const auto position = [](const VolumeMoveStatus& one) {
    return std::tuple{one.phase, one.rounds, one.done_bytes};
  };
  if (is_idle || is_final(status.phase))
    status.last_progress_time.clear();
  else if (status.last_progress_time.empty() || position(status) != position(move.status))
    status.last_progress_time = now;
  choose_write(move, is_released, plan);
  return plan;
}

}  // namespace lvmd::controller
