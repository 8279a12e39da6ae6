// The CSI lifecycle of a volume: the states in status.csiStatus of a LogicalVolume, the transitions
// between them, and how the current state is computed. The states only inform users and alerts: no
// CSI call is permitted or refused because of them. All functions are pure.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace lvmd::lifecycle {

enum class State : std::uint8_t {
  // The volume does not exist yet, or a restore into it has not finished.
  kCreating,
  // The volume exists. It is neither staged nor published.
  kCreated,
  // The volume is staged, and published to no pod.
  kVolumeReady,
  // The volume is published to at least one pod.
  kPublished,
  // An expansion was requested and has not finished.
  kResizing,
  // The volume was expanded. Since then, no pod has started to use it, and its last pod has not
  // left.
  kResized,
  // The removal of the volume was requested.
  kRemoving,
  // The volume is gone. Its object still exists.
  kRemoved,
  // A call failed and has not succeeded since, or the volume is unusable.
  kFailed,
};

inline constexpr std::array kStates{State::kCreating,  State::kCreated,  State::kVolumeReady,
                                    State::kPublished, State::kResizing, State::kResized,
                                    State::kRemoving,  State::kRemoved,  State::kFailed};

// Returns the name that the CRD uses, such as "VolumeReady".
[[nodiscard]] std::string_view name_of(State state);

[[nodiscard]] std::optional<State> parse_state(std::string_view name);

// The cause of a transition. The values are the row numbers in the table of volume statuses of the
// csi-baremetal driver, whose states lvmd adopts. Number 17 occurs only in that driver's diagram.
enum class Event : std::uint8_t {
  // CreateVolume created the object.
  kRequested = 1,
  kCreated = 2,
  kCreationFailed = 3,
  // NodeStageVolume, NodeUnstageVolume or NodePublishVolume succeeded.
  kStaged = 4,
  kUnstaged = 5,
  kPublished = 6,
  // NodePublishVolume failed.
  kPublishFailed = 7,
  // NodeUnpublishVolume succeeded.
  kUnpublished = 8,
  // DeleteVolume deleted the object, which stays until the volume is gone.
  kRemovalAccepted = 9,
  kRemoved = 10,
  kRemovalFailed = 11,
  kObjectGone = 12,
  // ControllerExpandVolume raised the size in the object.
  kExpansionRequested = 13,
  kExpanded = 14,
  kExpansionFailed = 15,
  // NodeUnpublishVolume failed.
  kUnpublishFailed = 16,
  // A call failed in the state Resized.
  kFailedAfterExpansion = 17,
};

// A transition of the state diagram.
struct Edge {
  Event event{};
  // Empty for the first transition.
  std::optional<State> from{};
  // Empty for the last transition.
  std::optional<State> to{};

  friend bool operator==(const Edge&, const Edge&) = default;
};

// The transitions of the state diagram. No two have the same `from` and `to`, or the same `event`
// and `from`. csi-baremetal also draws arrows back from Resizing, which are omitted here.
inline constexpr auto kEdges = std::to_array<Edge>({
    {Event::kRequested, std::nullopt, State::kCreating},
    {Event::kCreated, State::kCreating, State::kCreated},
    {Event::kCreationFailed, State::kCreating, State::kFailed},
    {Event::kStaged, State::kCreated, State::kVolumeReady},
    {Event::kUnstaged, State::kVolumeReady, State::kCreated},
    {Event::kPublished, State::kVolumeReady, State::kPublished},
    {Event::kPublished, State::kResized, State::kPublished},
    {Event::kPublishFailed, State::kVolumeReady, State::kFailed},
    {Event::kUnpublished, State::kPublished, State::kVolumeReady},
    {Event::kUnpublished, State::kResized, State::kVolumeReady},
    {Event::kRemovalAccepted, State::kCreated, State::kRemoving},
    {Event::kRemoved, State::kRemoving, State::kRemoved},
    {Event::kRemovalFailed, State::kRemoving, State::kFailed},
    {Event::kObjectGone, State::kRemoved, std::nullopt},
    {Event::kExpansionRequested, State::kCreated, State::kResizing},
    {Event::kExpansionRequested, State::kVolumeReady, State::kResizing},
    {Event::kExpansionRequested, State::kPublished, State::kResizing},
    {Event::kExpanded, State::kResizing, State::kResized},
    {Event::kExpansionFailed, State::kResizing, State::kFailed},
    {Event::kUnpublishFailed, State::kPublished, State::kFailed},
    {Event::kFailedAfterExpansion, State::kResized, State::kFailed},
});

// Returns the transition that `event` causes in the state `from`, or null if there is none.
[[nodiscard]] const Edge* transition(std::optional<State> from, Event event);

// The operations that can fail. kExpand is the expansion of the volume or of its file system.
enum class Call : std::uint8_t {
  kCreate,
  kRemove,
  kExpand,
  kStage,
  kUnstage,
  kPublish,
  kUnpublish,
};

// A call that failed and has not succeeded since.
struct VolumeFailure {
  // Unset if no call failed but the volume is unusable, for example because it is missing.
  std::optional<Call> call{};
  // Machine-readable, in CamelCase.
  std::string reason{};
  std::string message{};

  friend bool operator==(const VolumeFailure&, const VolumeFailure&) = default;
};

// What is known about a volume. derive() computes the state from it.
struct Facts {
  // The previous status.csiStatus, if any, and the value of `publications` at that time.
  std::optional<State> before{};
  std::uint32_t publications_before = 0;
  // The volume was created, and any restore into it has finished. Stays true if the volume is lost.
  bool created = false;
  // The requested size is above the current one.
  bool expanding = false;
  // The object is to be deleted with its volume.
  bool removing = false;
  // The object is being deleted, and its volume is already gone.
  bool removed = false;
  // From the mount table: the volume is staged, and the number of pods that it is published to.
  bool staged = false;
  std::uint32_t publications = 0;
  // Sorted by importance, highest first.
  std::vector<VolumeFailure> failures{};
};

struct DerivedState {
  State state = State::kCreating;
  // Set if and only if the state is Failed.
  std::optional<VolumeFailure> failure{};

  friend bool operator==(const DerivedState&, const DerivedState&) = default;
};

// Computes the state from the current facts, so a missed event leaves no stale state. It accepts
// contradictory facts too. The first matching line wins:
//
//   removed                                              Removed
//   a relevant failure (the first one)                   Failed
//   removing                                             Removing
//   not created                                          Creating
//   expanding                                            Resizing
//   `before` is Resizing or Resized, and since then the  Resized
//     publications neither increased nor dropped to 0
//   published                                            Published
//   staged                                               VolumeReady
//   otherwise                                            Created
//
// Before the volume is created, only a failure of kCreate is relevant, because lvmd then refuses to
// stage and to publish. During the removal only a failure of kRemove, kUnstage or kUnpublish is
// relevant, because only these calls delay it.
//
// Idempotent: with the result as `before`, the same facts lead to the same state.
[[nodiscard]] DerivedState derive(const Facts& facts);

struct StateChange {
  // Empty for the first transition.
  std::optional<State> from{};
  State to = State::kCreating;
  // Unset if kEdges has no such transition. Examples are Published → Created after a reboot of the
  // node, a recovery from Failed, and Created → Failed after a failed NodeStageVolume.
  std::optional<Event> event{};

  friend bool operator==(const StateChange&, const StateChange&) = default;
};

// Returns the change from `from` to the derived state, or nullopt if they are equal. For a change
// to Failed, the failed call selects the event. Otherwise the two states select it. The event is
// set only if transition(from, event) leads to the derived state.
[[nodiscard]] std::optional<StateChange> state_change(std::optional<State> from,
                                                      const DerivedState& derived);

}  // namespace lvmd::lifecycle
