#include "lib/api/csi_lifecycle.hpp"

#include <algorithm>

namespace lvmd::lifecycle {

std::string_view name_of(State state) {
  switch (state) {
    case State::kCreating:
      return "Creating";
    case State::kCreated:
      return "Created";
    case State::kVolumeReady:
      return "VolumeReady";
    case State::kPublished:
      return "Published";
    case State::kResizing:
      return "Resizing";
    case State::kResized:
      return "Resized";
    case State::kRemoving:
      return "Removing";
    case State::kRemoved:
      return "Removed";
    case State::kFailed:
      return "Failed";
  }
  return {};
}

std::optional<State> parse_state(std::string_view name) {
  const auto* const found = std::ranges::find(kStates, name, name_of);
  return found == kStates.end() ? std::nullopt : std::optional{*found};
}

const Edge* transition(std::optional<State> from, Event event) {
  const auto* const found = std::ranges::find_if(
      kEdges, [&](const Edge& edge) { return edge.event == event && edge.from == from; });
  return found == kEdges.end() ? nullptr : found;
}

namespace {

bool counts(const VolumeFailure& failure, const Facts& facts) {
  if (facts.removing)
    return failure.call == Call::kRemove || failure.call == Call::kUnstage ||
           failure.call == Call::kUnpublish;
  return facts.created || failure.call == Call::kCreate;
}

// A volume leaves Resized only when it is published again or unpublished from its last pod.
bool is_still_resized(const Facts& facts) {
  if (facts.before != State::kResizing && facts.before != State::kResized) return false;
  const bool has_lost_all = facts.publications == 0 && facts.publications_before > 0;
  return facts.publications <= facts.publications_before && !has_lost_all;
}

State state_without_failure(const Facts& facts) {
  if (facts.removing) return State::kRemoving;
  if (!facts.created) return State::kCreating;
  if (facts.expanding) return State::kResizing;
  if (is_still_resized(facts)) return State::kResized;
  if (facts.publications > 0) return State::kPublished;
  return facts.staged ? State::kVolumeReady : State::kCreated;
}

}  // namespace

DerivedState derive(const Facts& facts) {
  if (facts.removed) return {.state = State::kRemoved};
  const auto failure = std::ranges::find_if(
      facts.failures, [&](const VolumeFailure& candidate) { return counts(candidate, facts); });
  if (failure != facts.failures.end()) return {.state = State::kFailed, .failure = *failure};
  return {.state = state_without_failure(facts)};
}

namespace {

std::optional<Event> failure_of(Call call) {
  switch (call) {
    case Call::kCreate:
      return Event::kCreationFailed;
    case Call::kRemove:
      return Event::kRemovalFailed;
    case Call::kExpand:
      return Event::kExpansionFailed;
    case Call::kPublish:
      return Event::kPublishFailed;
    case Call::kUnpublish:
      return Event::kUnpublishFailed;
    case Call::kStage:
    case Call::kUnstage:
      return std::nullopt;
  }
  return std::nullopt;
}

// The two states do not determine the event. A failed NodePublishVolume for a second pod leads from
// Published to Failed, but that transition in kEdges stands for a failed NodeUnpublishVolume.
std::optional<Event> event_of_failure(std::optional<State> from, const VolumeFailure& failure) {
  if (from == State::kResized) return Event::kFailedAfterExpansion;
  const auto event = failure.call ? failure_of(*failure.call) : std::nullopt;
  return event && transition(from, *event) ? event : std::nullopt;
}

std::optional<Event> event_between(std::optional<State> from, State to) {
  const auto* const found = std::ranges::find_if(
      kEdges, [&](const Edge& edge) { return edge.from == from && edge.to == to; });
  return found == kEdges.end() ? std::nullopt : std::optional{found->event};
}

}  // namespace

std::optional<StateChange> state_change(std::optional<State> from, const DerivedState& derived) {
  if (from == derived.state) return std::nullopt;
  return StateChange{.from = from,
                     .to = derived.state,
                     .event = derived.failure ? event_of_failure(from, *derived.failure)
                                              : event_between(from, derived.state)};
}

}  // namespace lvmd::lifecycle
