// What the two reconcilers do: they report, run the steps of their planners, and remove volumes.
#include "tests/local/simulation/cluster.hpp"

namespace lvmd::simulation {
namespace {

using client::EndPlan;
using client::EndStep;
using Violation = const char*&;

struct SourceInput {
  Volume volume;
  MoveAction action;
  bool has_request = false;
  bool is_synced = false;
  bool is_idle = false;
  Checkpoint checkpoint{};
};

EndPlan plan_source(const SourceInput& input) {
  static Memo<SourceInput, EndPlan> memo;
  return memo.get(input, [&input] {
    client::SourceObserved observed{
        .name = kSourceName, .volume = input.volume.state(), .is_idle = input.is_idle};
    if (input.has_request) {
      *observed.request.emplace().mutable_checkpoint() = to_proto(input.checkpoint);
      observed.request->set_synced(input.is_synced);
    }
    return client::plan_source(input.action, observed);
  });
}

struct TargetInput {
  Volume volume;
  Link link;
  MoveState source_state;
  bool is_without_rounds;
  bool is_failing;
  bool is_refused;
};

EndPlan plan_target(const TargetInput& input) {
  static Memo<TargetInput, EndPlan> memo;
  return memo.get(input, [&input] {
    return client::plan_target(
        {.volume = input.volume.state(),
         .source_action = input.link.exists ? std::optional{input.link.action} : std::nullopt,
         .source_state = input.source_state,
         .is_without_rounds = input.is_without_rounds,
         .is_failing = input.is_failing,
         .is_refused = input.is_refused});
  });
}

const char* step_name(EndStep step) {
  constexpr std::array kNames{"",
                              "",
                              "the source is sealed",
                              "the source is unsealed",
                              "the source is retired",
                              "the target is completed",
                              ""};
  return kNames.at(static_cast<std::size_t>(step));
}

// Returns the order on which the source's reconciler works.
Link order_of(const Cluster& state, int i) {
  const Object& object = state.objects.claims[i].source;
  const Link link = state.volumes[i].lags ? state.volumes[i].lagging_link : object.link;
  const bool has_task = object.exists && (!object.is_deleted || link.action > MoveAction::kSealNow);
  return has_task && !state.is_source_down ? link : Link{};
}

void add_source_events(const Adder& add, int i) {
  const Link order = order_of(add.now, i);
  if (!order.exists) return;
  const EndPlan plan = plan_source({.volume = add.now.volumes[i].source, .action = order.action});
  const bool is_reported = add.now.objects.claims[i].source.state == plan.state;
  if (!is_reported)
    return add(Kind::kProgress, "the source reports", i, [&](Cluster& next, Violation) {
      ClaimVolumes& own = next.volumes[i];
      Object& object = next.objects.claims[i].source;
      object.state = plan.state;
      object.has_problem = plan.state == MoveState::kLost;
      const Data copied = own.target.usable_data();
      if (order.action >= MoveAction::kUnseal && own.source.is_readable() &&
          own.source.is_writable() && (copied == kMixed || includes(own.source.data, copied)))
        own.may_lose_target = true;
      return true;
    });
  if (plan.step == EndStep::kWait) return;
  const bool removes = plan.step == EndStep::kRemoveSnapshots;
  add(Kind::kProgress, removes ? "the source removes snapshots" : step_name(plan.step), i,
      [&](Cluster& next, Violation) { return next.volumes[i].source.execute(plan.step); });
}

void add_request(const Adder& add, int i, bool is_synced) {
  const ClaimVolumes& now = add.now.volumes[i];
  const Link order = order_of(add.now, i);
  if (!order.exists || order.action > MoveAction::kSealNow) return;
  if (!now.source.is_readable() || !now.target.is_readable()) return;
  const EndStep step = plan_source({.volume = now.source,
                                    .action = order.action,
                                    .has_request = true,
                                    .is_synced = is_synced,
                                    .is_idle = !add.now.objects.claims[i].source.is_published,
                                    .checkpoint = now.target.checkpoint})
                           .step;
  Volume sealed = now.source;
  if (step == EndStep::kSeal && sealed.execute(step, now.pod == Pod::kOnSource) &&
      !now.source.is_sealed)
    return add(Kind::kProgress, step_name(step), i, [&](Cluster& next, Violation violation) {
      next.volumes[i].source = sealed;
      if (order.action != MoveAction::kSeal || !is_synced)
        violation = "4: the downtime begins without an order, or before the target is synced";
      return true;
    });
  if (step != EndStep::kSeal && step != EndStep::kRound) return;
  // The source reports before it sends.
  const MoveState reported = add.now.objects.claims[i].source.state;
  if (reported != (now.source.is_sealed ? MoveState::kSealed : MoveState::kServing)) return;
  add(Kind::kProgress, "a round begins", i, [&](Cluster& next, Violation) {
    ClaimVolumes& own = next.volumes[i];
    const Offer offer = begin_round(own.source, own.target, own.round);
    own.is_refused = offer == Offer::kOutdated;
    if (offer == Offer::kWithoutRounds) own.is_without_rounds = true;
    return true;
  });
}

void add_round_events(const Adder& add, int i) {
  const ClaimVolumes& now = add.now.volumes[i];
  const bool has_source = !add.now.is_source_down && now.source.is_readable();
  if (now.round.is_written || has_source)
    return add(Kind::kProgress,
               now.round.is_written ? "the round is recorded" : "the round is written", i,
               [&](Cluster& next, Violation) {
                 continue_round(next.volumes[i].target, next.volumes[i].round);
                 return true;
               });
  add(Kind::kProgress, "the round is interrupted", i, [&](Cluster& next, Violation) {
    interrupt_round(next.volumes[i].target, next.volumes[i].round, /*saves_position=*/true);
    return true;
  });
}

void add_target_events(const Adder& add, int i) {
  const ClaimVolumes& now = add.now.volumes[i];
  const ClaimObjects& objects = add.now.objects.claims[i];
  const Object& object = objects.target;
  if (now.round.is_running) return add_round_events(add, i);
  if (!object.exists || object.is_stray || object.is_deleted) return;
  if (!object.has_volume)
    return add(Kind::kProgress, "the target is created", i, [&](Cluster& next, Violation) {
      next.volumes[i].target.exists = next.objects.claims[i].target.has_volume = true;
      return now.target.disk == Disk::kPresent;
    });
  // The task ends after the step that follows this report. After a crash, lvmd takes that step.
  if (is_usable(object.state) && object.has_confirmed == object.is_asked &&
      now.target.snapshots == 0)
    return;
  const bool is_failing =
      objects.source.link.exists &&
      (add.now.is_source_down || !now.source.is_readable() || !now.target.is_readable());
  const EndPlan plan =
      plan_target({.volume = now.target,
                   .link = objects.source.link,
                   .source_state = objects.source.link.exists ? objects.source.state : MoveState{},
                   .is_without_rounds = now.is_without_rounds,
                   .is_failing = is_failing,
                   .is_refused = now.is_refused});
  Object report = object;
  report.state = plan.state;
  report.has_problem = is_failing && plan.step == EndStep::kRound;
  report.has_data_time =
      now.target.disk != Disk::kGone &&
      (now.target.is_accepted || (!now.target.is_complete && now.target.usable_data() != kMixed));
  if (now.target.is_readable() && now.target.is_complete) report.has_confirmed = object.is_asked;
  if (bytes_of(report) != bytes_of(object))
    return add(Kind::kProgress, "the target reports", i, [&](Cluster& next, Violation) {
      next.objects.claims[i].target = report;
      if (next.objects.move.is_deleted && now.target.is_readable() && now.target.is_writable() &&
          includes(now.target.data, now.source.data))
        next.volumes[i].may_lose_source = true;
      return true;
    });
  if (plan.step == EndStep::kRound) return add_request(add, i, plan.state == MoveState::kSynced);
  if (plan.step == EndStep::kWait) return;
  const bool removes = plan.step == EndStep::kRemoveSnapshots;
  add(Kind::kProgress, removes ? "the target removes snapshots" : step_name(plan.step), i,
      [&](Cluster& next, Violation) { return next.volumes[i].target.execute(plan.step); });
}

const char* check_removal(const Volume& removed, const Volume& other, bool is_confirmed) {
  const Data data = removed.usable_data();
  if (removed.is_writable()) return "1: a move removes a writable copy";
  if (data == kMixed || is_confirmed) return nullptr;
  const bool is_older = other.is_readable() && includes(other.usable_data(), data);
  return is_older ? nullptr : "3: the newest copy is removed without an order that names it";
}

// Returns false if lvmd refuses to remove the volume of the object.
bool remove_volume(ClaimVolumes& own, const Object& object, bool is_source, Violation violation) {
  Volume& volume = is_source ? own.source : own.target;
  if (!volume.exists || volume.disk == Disk::kGone || object.is_stray) return true;
  const char* const broken = check_removal(volume, is_source ? own.target : own.source,
                                           is_source ? own.may_lose_source : own.may_lose_target);
  const bool is_open =
      is_source ? own.pod == Pod::kOnSource : own.pod == Pod::kOnTarget || own.round.is_running;
  if (is_open || !volume.remove(object.is_spare && !object.may_be_destroyed)) return false;
  if (!object.may_be_destroyed) violation = broken;
  return true;
}

// The rules of reconciler/volumes/plan.cpp for a deleted object.
void add_removal(const Adder& add, int i, End end) {
  const bool is_source = end == End::kSource;
  const Object& now =
      is_source ? add.now.objects.claims[i].source : add.now.objects.claims[i].target;
  if (!now.is_deleted || (now.has_volume && !now.may_be_destroyed && !now.is_spare)) return;
  add(Kind::kProgress, is_source ? "the source is removed" : "the target is removed", i,
      [&](Cluster& next, Violation violation) {
        ClaimVolumes& own = next.volumes[i];
        if (!remove_volume(own, now, is_source, violation)) return false;
        // A later object of this name has another UID.
        ClaimObjects& objects = next.objects.claims[i];
        (is_source ? objects.source : objects.target) = {.is_stray = !is_source};
        if (!is_source) own.is_refused = own.is_without_rounds = false;
        return true;
      });
}

}  // namespace

void add_node_events(const Adder& add, int claim) {
  add(Kind::kProgress, "the source's watch catches up", claim, [&](Cluster& next, Violation) {
    next.volumes[claim].lags = false;
    next.volumes[claim].lagging_link = {};
    return true;
  });
  if (!add.now.is_source_down) {
    add_source_events(add, claim);
    add_removal(add, claim, End::kSource);
  }
  if (!add.now.is_target_down) {
    add_target_events(add, claim);
    add_removal(add, claim, End::kTarget);
  }
}

}  // namespace lvmd::simulation
