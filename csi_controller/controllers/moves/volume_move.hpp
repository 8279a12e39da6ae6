// The VolumeMove object, which moves claims to another node or device class [C-MOVE-*]. All
// functions are pure.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "csi_controller/service/desired_object.hpp"
#include "lib/api/move.hpp"

namespace lvmd::controller {

inline constexpr const char* kVolumeMovesPath = "/apis/lvmd.io/v1/volumemoves";
inline constexpr const char* kMoveFinalizer = "lvmd.io/volumemove";
// Of a claim that has moved: its LogicalVolume, and its node.
inline constexpr const char* kLogicalVolumeAnnotation = "lvmd.io/logical-volume";
inline constexpr const char* kSelectedNodeAnnotation = "volume.kubernetes.io/selected-node";
// Of a new PersistentVolume: the policy that it gets once its claim is bound.
inline constexpr const char* kReclaimPolicyAnnotation = "lvmd.io/reclaim-policy";

// One claim of a move.
struct MovedVolume {
  std::string claim{};
  std::string persistent_volume{};
  // The names of the two LogicalVolumes.
  std::string source{};
  std::string target{};
  // The UID of the claim, the IDs of the two volumes, and the node of the source.
  std::string claim_uid{};
  std::string source_id{};
  std::string target_id{};
  std::string source_node{};
  MovePhase phase = MovePhase::kPending;
  // What the claim waits for, and what a person can do about it.
  std::string message{};
  // When the source had the data that the target has, or empty if the target has no such state.
  std::string copy_time{};
  // The PersistentVolume that replaces the claim's, while that happens. Otherwise null.
  nlohmann::json replacement{};

  friend bool operator==(const MovedVolume&, const MovedVolume&) = default;
};

struct VolumeMoveStatus {
  MovePhase phase = MovePhase::kPending;
  // What the move does or waits for.
  std::string message{};
  // Why the move cannot succeed. If empty, only its spec or its deletion cancels it.
  std::string failure{};
  // The columns of `kubectl get`.
  std::string progress{};
  std::string time_left{};
  std::string downtime{};
  // The sums over all volumes: complete rounds, and the bytes of the running ones.
  std::uint64_t rounds = 0;
  std::uint64_t done_bytes = 0;
  std::uint64_t total_bytes = 0;
  // When the phase or one of the sums last changed. Empty while waiting is expected.
  std::string last_progress_time{};
  std::vector<MovedVolume> volumes{};

  friend bool operator==(const VolumeMoveStatus&, const VolumeMoveStatus&) = default;
};

struct VolumeMove {
  std::string name{};
  std::string uid{};
  std::string resource_version{};
  std::vector<std::string> finalizers{};
  bool is_being_deleted = false;
  std::string deletion_time{};

  std::string namespace_name{};
  std::vector<std::string> claims{};
  std::string target_node{};
  // If empty, each volume keeps the name of its class.
  std::string device_class{};
  std::uint64_t bytes_per_second = kDefaultMoveBytesPerSecond;
  bool cancels = false;

  VolumeMoveStatus status{};

  [[nodiscard]] bool has_finalizer() const;
};

struct PersistentVolume {
  std::string resource_version{};
  std::string handle{};
  bool is_bound = false;
  bool is_being_deleted = false;
  // The value of kReclaimPolicyAnnotation.
  std::string postponed_policy{};
  nlohmann::json manifest{};
};

struct Claim {
  std::string uid{};
  std::string resource_version{};
  std::string volume_name{};
  bool is_bound = false;
  bool is_being_deleted = false;
  bool has_selected_node = false;
  // The value of kLogicalVolumeAnnotation.
  std::string logical_volume{};
};

// Both return nullopt for null.
[[nodiscard]] std::optional<PersistentVolume> persistent_volume_from(const nlohmann::json& object);
[[nodiscard]] std::optional<Claim> claim_from(const nlohmann::json& object);

// Returns true if the pod has the claim, and has not ended.
[[nodiscard]] bool needs_claim(const nlohmann::json& pod, const std::string& claim);

// Returns the entry of status.volumes for the claim `name`. It takes over the source's target.
[[nodiscard]] MovedVolume record_for(const VolumeMove& move, const std::string& name,
                                     const Claim& claim, const LogicalVolume& source);

// Returns the LogicalVolume that receives the source's data [C-MOVE-2].
[[nodiscard]] NewObject target_for(const VolumeMove& move, const MovedVolume& record,
                                   const LogicalVolume& source);

// Ignores fields of the wrong type.
[[nodiscard]] VolumeMove volume_move_from(const nlohmann::json& object);

// Returns the status for a merge patch, with null for each empty field.
[[nodiscard]] nlohmann::json to_json(const VolumeMoveStatus& status);

// Returns the manifest of a PersistentVolume that differs from `volume` only in its handle, its
// node, and its postponed reclaim policy.
[[nodiscard]] nlohmann::json replacement_of(const nlohmann::json& volume, const std::string& handle,

                                            const std::string& node);

}  // namespace lvmd::controller
