#include "tests/local/simulation/cluster.hpp"

#include <bit>
#include <ranges>
#include <utility>

namespace lvmd::simulation {
namespace {

using controller::Write;
using Violation = const char*&;

bool are_nodes_healthy(const Cluster& state, const ClaimVolumes& own) {
  return !state.is_source_down && !state.is_target_down && state.objects.has_source_node &&
         own.source.disk == Disk::kPresent && own.target.disk == Disk::kPresent;
}

// Nothing of the claim is lost, deleted or forced.
bool is_intact(const Cluster& state, std::size_t i) {
  const ClaimVolumes& own = state.volumes[i];
  const ClaimObjects& objects = state.objects.claims[i];
  // A restored object can have got a new, empty volume.
  if (own.source.is_retired && own.target.usable_data() == kMixed) return false;
  return are_nodes_healthy(state, own) && !own.is_forced && objects.claim <= ClaimState::kLost &&
         own.source.exists && own.target.exists && !objects.source.is_deleted &&
         !objects.target.is_deleted;
}

bool are_all_copying(const Objects& objects) {
  return std::ranges::count(objects.move.records, MovePhase::kCopying, &ClaimRecord::phase) ==
         objects.count;
}

// Nothing happens by itself any more, so a person is next.
const char* check_wait(const Cluster& state, const Step& step) {
  constexpr unsigned kPod = 1U << std::to_underlying(controller::Remedy::kDeletePod);
  const MoveObject& move = state.objects.move;
  bool are_intact = true;
  bool names_pod = false;
  for (std::size_t i = 0; i < state.objects.count; ++i) {
    const ClaimObjects& objects = state.objects.claims[i];
    const ClaimVolumes& own = state.volumes[i];
    are_intact = are_intact && is_intact(state, i);
    names_pod = names_pod || (step.remedies[i] & kPod) != 0;
    if (objects.has_pod_at_source && objects.volume.handle == End::kTarget &&
        objects.claim == ClaimState::kBound && (step.remedies[i] & kPod) == 0)
      return "4: no message names the pod that is bound to the old node";
    if (!is_intact(state, i)) continue;
    if (move.records[i].phase == MovePhase::kDone &&
        (own.source.snapshots | own.target.snapshots) != 0)
      return "4: a snapshot is left behind";
  }
  const bool has_ended = is_final(move.phase) && !move.is_deleted;
  if (are_intact && !has_ended && !names_pod && !step.is_refused)
    return "4: the move needs a person although nothing is lost";
  return nullptr;
}

// Only a decision on current objects can know of the policy and the pod.
const char* check_decision(const Cluster& before, const Cluster& after) {
  for (std::size_t i = 0; i < before.objects.count; ++i) {
    const MovePhase from = before.objects.move.records[i].phase;
    const MovePhase to = after.objects.move.records[i].phase;
    const ClaimVolumes& own = before.volumes[i];
    const ClaimObjects& objects = before.objects.claims[i];
    if (from == MovePhase::kCopying && to == MovePhase::kSwitching && before.objects.has_policy &&
        !own.source.is_retired && !own.target.is_complete && !own.is_forced)
      return "4: the move passes the point of no return although its last step is forbidden";
    if (from != to && to == MovePhase::kDone && objects.has_pod_at_source &&
        objects.volume.handle == End::kTarget && objects.claim <= ClaimState::kLost)
      return "4: the move is Done although a pod is bound to the old node";
    if (from != to && to == MovePhase::kCancelled && is_intact(before, i) &&
        objects.source.state != MoveState::kLost && objects.source.link.exists)
      return "4: the claim is Cancelled before its source has ended the move";
    const bool orders_seal = objects.source.link.action != MoveAction::kSeal &&
                             after.objects.claims[i].source.link.action == MoveAction::kSeal;
    const bool has_pod = std::ranges::any_of(
        before.objects.claims, [](const ClaimObjects& one) { return one.source.is_published; });
    if (orders_seal && (before.objects.move.phase < MovePhase::kSynced ||
                        (has_pod && are_all_copying(before.objects))))
      return "4: the downtime begins before the move is Synced, or while a pod runs";
  }
  return nullptr;
}

void add_controller_events(const Adder& add) {
  const Cluster& now = add.now;
  if (const Step& step = plan_step(now.objects); step.write != Write::kNone)
    add(Kind::kProgress, name_of(step.write), step.claim, [&](Cluster& next, Violation violation) {
      const bool is_applied = apply(step, now.objects, next.objects);
      violation = check_decision(now, next);
      return is_applied;
    });
  if (now.reads == Reads::kNone) return;
  add(Kind::kProgress, "the slow replica writes", -1, [&](Cluster& next, Violation) {
    const Objects read = now.read.get();
    Objects seen = now.reads == Reads::kAll ? read : now.objects;
    seen.move = read.move;
    for (std::size_t i = 0; i < kMostClaims && now.reads == Reads::kSources; ++i)
      seen.claims[i].source = read.claims[i].source;
    const Step& step = plan_step(seen);
    // Such a target is empty, and has a LogicalVolume that a person can delete.
    if (apply(step, seen, next.objects) && step.write == Write::kCreateTarget &&
        !now.objects.move.has_finalizer)
      next.may_leave_copies = true;
    next.reads = Reads::kNone;
    next.read = {};
    return true;
  });
}

const char* check_copies(const ClaimObjects& objects, const ClaimVolumes& own) {
  const Volume& target = own.target;
  if (own.source.is_writable() && target.is_writable() && !own.is_forced)
    return "1: both copies are writable";
  if (!target.exists) return nullptr;
  if (objects.volume.handle == End::kTarget && !target.is_complete)
    return "2: a PersistentVolume names an incomplete copy";
  if (target.is_complete && target.usable_data() == kMixed)
    return "2: a usable copy mixes blocks of different times";
  if (target.is_complete && !own.is_forced && !includes(target.data, own.source.data))
    return "3: the copy that takes over lacks writes";
  return nullptr;
}

// Nothing more happens by itself, and no message names a command that helps.
const char* check_end(const Cluster& state) {
  // Without either copy, a move waits for a node or a disk that may still return.
  const bool has_no_copy =
      std::ranges::any_of(std::views::iota(0, int{state.objects.count}), [&](int i) {
        const ClaimVolumes& own = state.volumes[i];
        const bool is_source_away = state.is_source_down || own.source.disk == Disk::kUnreadable;
        const bool is_target_away = state.is_target_down || !own.target.is_readable() ||
                                    state.objects.claims[i].target.is_deleted;
        return is_source_away && is_target_away &&
               state.objects.move.records[i].phase == MovePhase::kSwitching;
      });
  if (has_no_copy) return nullptr;
  if (state.objects.move.exists) return "4: the move neither ends nor names a remedy";
  for (std::size_t i = 0; i < state.objects.count; ++i) {
    const ClaimObjects& objects = state.objects.claims[i];
    const ClaimVolumes& own = state.volumes[i];
    if (!are_nodes_healthy(state, own) || state.may_leave_copies) continue;
    if (objects.volume.handle == End::kTarget && own.source.exists && !own.has_returned_to_source)
      return "4: the old copy is left behind although nobody has returned to it";
    if (own.is_forced) continue;
    if (own.source.exists && own.target.exists) return "4: a copy is left behind";
    const Volume& used = objects.volume.handle == End::kSource ? own.source : own.target;
    const bool is_destroyed = !own.source.exists && !own.target.exists;
    if (objects.claim <= ClaimState::kLost && !is_destroyed &&
        (objects.claim != ClaimState::kBound || objects.volume.is_retained || !used.is_writable()))
      return "4: the claim ends without a usable volume, or with another reclaim policy";
  }
  return nullptr;
}

void update_pods(Cluster& state) {
  for (std::size_t i = 0; i < state.objects.count; ++i) {
    ClaimObjects& objects = state.objects.claims[i];
    const Pod pod = state.volumes[i].pod;
    objects.has_pod_at_source = pod == Pod::kOnSource || pod == Pod::kWaitingForSource;
    objects.source.is_published = objects.source.exists && pod == Pod::kOnSource;
  }
}

std::vector<Objects>& earlier_objects() {
  static std::vector<Objects> all;
  return all;
}

}  // namespace

Earlier::Earlier(const Objects& objects) {
  static Memo<Objects, std::uint32_t> numbers;
  number_ = std::bit_cast<decltype(number_)>(numbers.get(objects, [&objects] {
    earlier_objects().push_back(objects);
    return static_cast<std::uint32_t>(earlier_objects().size() - 1);
  }));
}

Objects Earlier::get() const { return earlier_objects().at(std::bit_cast<std::uint32_t>(number_)); }

Cluster new_cluster(int claims, bool is_source_thin, bool is_target_thin) {
  Cluster state{.objects = {.count = static_cast<std::uint8_t>(claims)}};
  for (int i = 0; i < claims; ++i) {
    state.objects.claims[i] = {.source = {.exists = true, .has_volume = true},
                               .volume = {.handle = End::kSource, .is_bound = true}};
    state.volumes[i] = {.source = {.exists = true, .is_thin = is_source_thin},
                        .target = {.is_thin = is_target_thin, .is_target = true}};
  }
  update_pods(state);
  return state;
}

void ClusterWorld::events(const Cluster& state, Events<Cluster>& events) {
  const Adder add{state, events};
  add_controller_events(add);
  for (int i = 0; i < state.objects.count; ++i) add_node_events(add, i);
  for (int i = 0; i < state.objects.count; ++i) add_kubernetes_events(add, i);
  if (next_without_faults(events) == nullptr && state.objects.move.exists) {
    if (const char* const violation = check_wait(state, plan_step(state.objects)))
      events.push_back({Kind::kProgress, "nothing more happens", -1, state, violation});
    add_remedies(add, plan_step(state.objects));
  }
  if (next_without_faults(events) == nullptr)
    if (const char* const violation = check_end(state))
      events.push_back({Kind::kProgress, "nothing more happens", -1, state, violation});
  add_returns(add);
  check(state, events);
}

void ClusterWorld::faults(const Cluster& state, Events<Cluster>& events) {
  const std::size_t first = events.size();
  add_faults({state, events});
  check(state, std::span{events}.subspan(first));
}

void ClusterWorld::check(const Cluster& state, std::span<Event<Cluster>> events) {
  for (Event<Cluster>& event : events) {
    update_pods(event.next);
    for (std::size_t i = 0; i < state.objects.count && event.violation == nullptr; ++i)
      event.violation = check_copies(event.next.objects.claims[i], event.next.volumes[i]);
    if (event.name != "etcd is restored") record_transitions(state, event.next);
  }
}

void ClusterWorld::record_transitions(const Cluster& before, const Cluster& after) {
  const auto record = [this](const char* role, const char* from, const char* to) {
    if (from != to) transitions_.emplace(role, from, to);
  };
  for (std::size_t i = 0; i < before.objects.count; ++i) {
    const MovePhase from = before.objects.move.records[i].phase;
    const MovePhase to = after.objects.move.records[i].phase;
    if (after.objects.move.exists && from != to)
      record("claim", name_of(kMovePhases, from).data(), name_of(kMovePhases, to).data());
    record("source", state_name(before.volumes[i].source), state_name(after.volumes[i].source));
    record("target", state_name(before.volumes[i].target), state_name(after.volumes[i].target));
  }
}

std::set<std::string> ClusterWorld::transitions() const {
  std::set<std::string> all;
  for (const auto& [role, from, to] : transitions_)
    all.insert(fmt::format("{} {} {}", role, from, to));
  return all;
}

}  // namespace lvmd::simulation
