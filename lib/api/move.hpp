// The fields of a LogicalVolume through which csi-controller directs the two nodes of a move
// [R-MOVE-*]. A node can write only its own status, so it trusts only the specs.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "lib/api/names.hpp"

namespace lvmd::inline api {

// A node advertises this feature if its reconciler and its lvmd can move volumes.
inline constexpr std::string_view kMovesFeature = "moves";
inline constexpr std::uint64_t kDefaultMoveBytesPerSecond = std::uint64_t{100} << 20U;

// What the source does. The action of a move increases, except from kRetire to kUnseal.
enum class MoveAction : std::uint8_t {
  // Serve rounds.
  kSync,
  // Also seal the volume when it is closed, and its node is cordoned or no pod has come for a
  // while.
  kSeal,
  // Seal it at once, because no pod can use it.
  kSealNow,
  // Serve nothing, and keep the seal as it is.
  kStop,
  // End the seal, unless it is permanent.
  kUnseal,
  // Make the seal permanent, if the volume still has it.
  kRetire,
};
inline constexpr Names<MoveAction, 6> kMoveActions{{{MoveAction::kSync, "Sync"},
                                                    {MoveAction::kSeal, "Seal"},
                                                    {MoveAction::kSealNow, "SealNow"},
                                                    {MoveAction::kStop, "Stop"},
                                                    {MoveAction::kUnseal, "Unseal"},
                                                    {MoveAction::kRetire, "Retire"}}};

// spec.moveTo of the source.
struct MoveTo {
  // The object of the target, and its volume ID, which is the id of the move.
  std::string name{};
  std::string volume_id{};
  // The VolumeMove. Empty for a full copy.
  std::string volume_move{};
  MoveAction action = MoveAction::kSync;
  // 0 means unlimited.
  std::uint64_t bytes_per_second = kDefaultMoveBytesPerSecond;

  [[nodiscard]] bool serves() const { return action <= MoveAction::kSealNow; }

  friend bool operator==(const MoveTo&, const MoveTo&) = default;
};

enum class MoveState : std::uint8_t {
  kUnreported,
  // Of the source.
  kQueued,
  kServing,
  kSealed,
  kStopped,
  kUnsealed,
  kRetired,
  // The node does not have the LV, or cannot read it.
  kLost,
  // Of the target.
  kCopying,
  kSynced,
  // It has all data, and is not usable yet.
  kFilled,
  // It is usable, because the source is retired or because a person has accepted it. Both are
  // final.
  kComplete,
  kAccepted,
  // Of either: the move cannot succeed.
  kRefused,
};
inline constexpr Names<MoveState, 13> kMoveStates{{{MoveState::kQueued, "Queued"},
                                                   {MoveState::kServing, "Serving"},
                                                   {MoveState::kSealed, "Sealed"},
                                                   {MoveState::kStopped, "Stopped"},
                                                   {MoveState::kUnsealed, "Unsealed"},
                                                   {MoveState::kRetired, "Retired"},
                                                   {MoveState::kLost, "Lost"},
                                                   {MoveState::kCopying, "Copying"},
                                                   {MoveState::kSynced, "Synced"},
                                                   {MoveState::kFilled, "Filled"},
                                                   {MoveState::kComplete, "Complete"},
                                                   {MoveState::kAccepted, "Accepted"},
                                                   {MoveState::kRefused, "Refused"}}};

[[nodiscard]] constexpr bool is_usable(MoveState target) {
  return target == MoveState::kComplete || target == MoveState::kAccepted;
}

// status.move.
struct MoveStatus {
  // The move that the other fields describe.
  std::string id{};
  MoveState state = MoveState::kUnreported;
  // Why the move does not advance. Empty if it does.
  std::string message{};
  // The SHA-256 of the reconciler's certificate, in hexadecimal.
  std::string fingerprint{};
  // Of the source: HOST:PORT.
  std::string address{};
  // Of the target: why the rest can be copied only while the volume is closed.
  std::string without_rounds{};
  // Of the target: when the source had the data of the last complete round.
  std::string data_time{};
  // The last request for a confirmation after which the node has seen the volume [R-MOVE-6].
  std::string confirmed{};
  // Of the target: the complete rounds, and the progress of the current one.
  std::uint64_t rounds = 0;
  std::uint64_t done_bytes = 0;
  std::uint64_t total_bytes = 0;
  // The estimate for the current round. Between rounds, the duration of the previous one.
  std::uint64_t seconds_left = 0;

  friend bool operator==(const MoveStatus&, const MoveStatus&) = default;
};

// status.phase of a VolumeMove. Each of its claims has a phase too, but never kSynced, kSealed or
// kFailed.
enum class MovePhase : std::uint8_t {
  kPending,
  kCopying,
  kSynced,
  kSealed,
  kSwitching,
  kCancelling,
  // The final phases.
  kDone,
  kCancelled,
  kFailed,
};
inline constexpr Names<MovePhase, 9> kMovePhases{{{MovePhase::kPending, "Pending"},
                                                  {MovePhase::kCopying, "Copying"},
                                                  {MovePhase::kSynced, "Synced"},
                                                  {MovePhase::kSealed, "Sealed"},
                                                  {MovePhase::kSwitching, "Switching"},
                                                  {MovePhase::kCancelling, "Cancelling"},
                                                  {MovePhase::kDone, "Done"},
                                                  {MovePhase::kCancelled, "Cancelled"},
                                                  {MovePhase::kFailed, "Failed"}}};

[[nodiscard]] constexpr bool is_final(MovePhase phase) { return phase >= MovePhase::kDone; }

}  // namespace lvmd::inline api
