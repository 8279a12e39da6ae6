// The stand-in for the API server: the objects of a VolumeMove, reduced to what the planners read.
// contract.cpp compares it with a real one.
#pragma once

#include <array>
#include <cstdint>

#include "csi_controller/controllers/moves/plan.hpp"

namespace lvmd::simulation {

inline constexpr int kMostClaims = 2;

enum class End : std::uint8_t { kNone, kSource, kTarget };

// spec.moveTo
struct Link {
  bool exists = false;
  MoveAction action = MoveAction::kSync;
};

// A LogicalVolume. Its volume ID is its UID.
struct Object {
  bool exists = false;
  // It has the name of the target, but a later UID.
  bool is_stray = false;
  bool has_volume = false;
  bool is_deleted = false;
  bool may_be_destroyed = false;
  bool is_spare = false;
  bool is_asked = false;
  Link link{};
  // status.move
  MoveState state = MoveState::kUnreported;
  bool has_confirmed = false;
  bool has_data_time = false;
  bool has_problem = false;
  bool is_published = false;
};

struct VolumeObject {
  End handle = End::kNone;
  bool is_bound = false;
  bool is_retained = false;
  bool is_deleted = false;
  bool has_postponed_policy = false;
};

enum class ClaimState : std::uint8_t { kBound, kLost, kTerminating, kGone, kReplaced };

struct ClaimObjects {
  Object source{};
  Object target{};
  VolumeObject volume{};
  ClaimState claim = ClaimState::kBound;
  bool is_annotated = false;
  // A pod that needs the claim is bound to the node of the source.
  bool has_pod_at_source = false;
  // Not a part of the API: the copy that was the claim's volume when the claim was deleted.
  End deleted_with = End::kNone;
};

struct ClaimRecord {
  MovePhase phase = MovePhase::kPending;
  bool has_target_id = false;
  bool has_replacement = false;
  bool has_copy_time = false;
};

struct MoveObject {
  bool exists = true;
  bool has_finalizer = false;
  bool is_deleted = false;
  bool cancels = false;
  MovePhase phase = MovePhase::kPending;
  bool has_failure = false;
  // kPending for a claim that status.volumes lacks.
  std::array<ClaimRecord, kMostClaims> records{};
};

struct Objects {
  std::uint8_t count = 1;
  MoveObject move{};
  std::array<ClaimObjects, kMostClaims> claims{};
  bool has_source_node = true;
  // An admission policy forbids the deletion of PersistentVolumes.
  bool has_policy = false;
};

// The next write of a replica.
struct Step {
  controller::Write write = controller::Write::kNone;
  std::uint8_t claim = 0;
  End object = End::kNone;
  Link link{};
  // The VolumeMove after a write of its status.
  MoveObject move{};
  // The controller::Remedy values that the messages name, one bit for each.
  std::array<std::uint8_t, kMostClaims> remedies{};
  // The message has the policy's refusal.
  bool is_refused = false;
};

// The input of plan_move() for these objects.
struct Observation {
  controller::VolumeMove move;
  std::vector<controller::ClaimObserved> claims;
};
[[nodiscard]] Observation observe(const Objects& objects);

// Runs plan_move(), and takes the steps that change no object: dry runs, refused writes and new
// messages.
[[nodiscard]] const Step& plan_step(const Objects& seen);

// Returns the VolumeMove as the stand-in stores it with this status.
[[nodiscard]] MoveObject with_status(MoveObject move, const controller::VolumeMoveStatus& status);

// Executes a step that was planned on `seen`. Returns false if its precondition fails.
bool apply(const Step& step, const Objects& seen, Objects& objects);

void delete_move(MoveObject& move);
void delete_object(Object& object);

[[nodiscard]] const char* name_of(controller::Write write);

}  // namespace lvmd::simulation
