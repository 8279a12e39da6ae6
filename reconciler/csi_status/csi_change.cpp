#include "reconciler/csi_status/csi_change.hpp"

#include <fmt/format.h>

#include <array>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "lib/api/condition.hpp"
#include "lib/api/csi_lifecycle.hpp"
#include "lib/api/quantity.hpp"
#include "lib/api/text_limit.hpp"
#include "lib/base/reason.hpp"

namespace lvmd::reconciler {
namespace {

using lifecycle::Call;
using lifecycle::VolumeFailure;

constexpr std::array kCallNames{
    std::pair{Call::kCreate, std::string_view{"CreateVolume"}},
    std::pair{Call::kRemove, std::string_view{"DeleteVolume"}},
    std::pair{Call::kExpand, std::string_view{"NodeExpandVolume"}},
    std::pair{Call::kStage, std::string_view{"NodeStageVolume"}},
    std::pair{Call::kUnstage, std::string_view{"NodeUnstageVolume"}},
    std::pair{Call::kPublish, std::string_view{"NodePublishVolume"}},
    std::pair{Call::kUnpublish, std::string_view{"NodeUnpublishVolume"}}};

std::string_view name_of(Call call) {
  for (const auto& [known, name] : kCallNames)
    if (known == call) return name;
  return {};
}

std::optional<Call> parse_call(std::string_view text) {
  for (const auto& [call, name] : kCallNames)
    if (name == text) return call;
  return std::nullopt;
}

// Returns true if the restore of the volume is pending, running or failed.
bool is_restore_open(const std::optional<SnapshotStatus>& snapshot) {
  return snapshot && is_written_by_lvmd(*snapshot) && snapshot->operation == Operation::kRestore &&
         snapshot->phase != SnapshotPhase::kSucceeded;
}

bool is_expanding(const LogicalVolume& object, const VolumeStatus& next) {
  const auto wanted = parse_wanted_size(object.spec.size);
  return wanted && next.current_size && *next.current_size < *wanted && !is_backed_up(object);
}

bool is_false(const Condition* condition) {
  return condition != nullptr && condition->status == kFalse;
}

// Adds the condition as a failure of `call` if the condition is False.
void add_condition(const VolumeStatus& next, std::string_view type, std::optional<Call> call,
                   std::vector<VolumeFailure>& failures) {
  const Condition* const condition = find_condition(next.conditions, type);
  // An expansion that waits for a backup has not failed [P-SNAP-17].
  if (!is_false(condition) || condition->reason == camel_case(lvmd::reason::kBackupUnderWay))
    return;
  failures.push_back({.call = call, .reason = condition->reason, .message = condition->message});
}

std::vector<VolumeFailure> failures_of(const LogicalVolume& object, const VolumeStatus& next,
                                       bool created, const client::VolumeUse& use) {
  std::vector<VolumeFailure> failures;
  if (object.removal_wanted) {
    // A failure of an earlier generation was not caused by the removal.
    if (next.observed_generation == object.generation)
      add_condition(next, kReadyType, Call::kRemove, failures);
  } else {
    add_condition(next, kReadyType, created ? std::nullopt : std::optional{Call::kCreate},
                  failures);
    add_condition(next, kRestoreReadyType, Call::kCreate, failures);
    add_condition(next, kResizedType, Call::kExpand, failures);
  }
  for (const client::FailedCall& failed : use.failures)
    if (const auto call = parse_call(failed.call))
      failures.push_back(
          {.call = call, .reason = camel_case(failed.reason), .message = failed.message});
  return failures;
}

lifecycle::Facts facts_of(const LogicalVolume& object, const VolumeStatus& next, bool removed,
                          const client::VolumeUse& use) {
  const bool created =
      (object.created || !next.volume_id.empty()) && !is_restore_open(next.snapshot);
  lifecycle::Facts facts{.created = created,
                         .expanding = created && is_expanding(object, next),
                         .removing = object.removal_wanted,
                         .removed = object.removal_wanted && removed,
                         .staged = use.staged,
                         .publications = use.publications,
                         .failures = failures_of(object, next, created, use)};
  if (const auto& before = object.status.csi) {
    facts.before = lifecycle::parse_state(before->state);
    facts.publications_before = before->publications;
  }
  return facts;
}

// These reasons differ from those of R-EVENT-1, because events with the same reason are aggregated.
std::string_view reason_of(const std::optional<lifecycle::Event>& event) {
  using lifecycle::Event;
  if (!event) return "Observed";
  switch (*event) {
    case Event::kRequested:
      return "VolumeRequested";
    case Event::kCreated:
      return "VolumeCreated";
    case Event::kCreationFailed:
      return "VolumeCreationFailed";
    case Event::kStaged:
      return "VolumeStaged";
    case Event::kUnstaged:
      return "VolumeUnstaged";
    case Event::kPublished:
      return "VolumePublished";
    case Event::kPublishFailed:
      return "VolumePublishFailed";
    case Event::kUnpublished:
      return "VolumeUnpublished";
    case Event::kRemovalAccepted:
      return "VolumeRemovalAccepted";
    case Event::kRemoved:
      return "VolumeRemoved";
    case Event::kRemovalFailed:
      return "VolumeRemovalFailed";
    case Event::kExpansionRequested:
      return "VolumeExpansionRequested";
    case Event::kExpanded:
      return "VolumeExpanded";
    case Event::kExpansionFailed:
      return "VolumeExpansionFailed";
    case Event::kUnpublishFailed:
      return "VolumeUnpublishFailed";
    case Event::kFailedAfterExpansion:
      return "VolumeFailedAfterExpansion";
    case Event::kObjectGone:
      break;  // Nothing is written then.
  }
  return "Observed";
}

std::optional<Event> event_of(std::optional<lifecycle::State> from,
                              const lifecycle::DerivedState& derived,
                              const std::optional<CsiFailure>& failure) {
  const auto state_change = lifecycle::state_change(from, derived);
  if (!state_change) return std::nullopt;
  std::string message = fmt::format("csiStatus is {}", lifecycle::name_of(state_change->to));
  if (from) message += fmt::format(", previously {}", lifecycle::name_of(*from));
  if (failure && !failure->call.empty()) message += fmt::format(": {} failed", failure->call);
  if (failure) message += fmt::format(": {}", failure->message);
  return Event{.is_warning = failure.has_value(),
               .reason = std::string{reason_of(state_change->event)},
               .message = std::move(message)};
}

// failures_of() lists a failed expansion of the volume before one of its file system.
std::string call_of(const VolumeFailure& failure, const VolumeStatus& next) {
  if (!failure.call) return {};
  if (failure.call == Call::kExpand && is_false(find_condition(next.conditions, kResizedType)))
    return "ControllerExpandVolume";
  return std::string{name_of(*failure.call)};
}

std::optional<CsiFailure> to_status(const std::optional<VolumeFailure>& failure,
                                    const VolumeStatus& next) {
  if (!failure) return std::nullopt;
  return CsiFailure{.call = call_of(*failure, next),
                    .reason = failure->reason,
                    .message = truncate_text(failure->message)};
}

}  // namespace

CsiChange csi_change(const LogicalVolume& object, const VolumeStatus& next, bool removed,
                     const std::optional<CsiUse>& use) {
  const bool is_left_alone =
      is_pending_deletion(object) || (object.removal_wanted && !object.has_finalizer);
  if (!use || is_left_alone) return {.status = object.status.csi};
  if (!use->is_enabled) return {};
  const lifecycle::Facts facts = facts_of(object, next, removed, use->volume);
  const lifecycle::DerivedState derived = lifecycle::derive(facts);
  CsiStatus status{.state = std::string{lifecycle::name_of(derived.state)},
                   .publications = facts.publications,
                   .failure = to_status(derived.failure, next)};
  auto event = event_of(facts.before, derived, status.failure);
  return {.status = std::move(status), .event = std::move(event)};
}

}  // namespace lvmd::reconciler
