// The VolumeMove object, which moves claims to another node or device class [C-MOVE-*]. All
// functions are pure.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "lib/api/move.hpp"

namespace lvmd::controller {

inline constexpr const char* kVolumeMovesPath = "/apis/lvmd.io/v1/volumemoves";
inline constexpr const char* kMoveFinalizer = "lvmd.io/volumemove";

// One claim of a move.
struct MovedVolume {
  std::string claim{};
  std::string persistent_volume{};
  // The names of the two LogicalVolumes.
  std::string source{};
  std::string target{};
  // The UID of the source's object, its volume ID, and its node.
  std::string source_uid{};
  std::string source_id{};
  std::string source_node{};
  // In the phase Switching, the PersistentVolume that replaces the claim's. Otherwise null.
  nlohmann::json replacement{};
};

struct VolumeMoveStatus {
  MovePhase phase = MovePhase::kPending;
  // What the move does or waits for.
  std::string message{};
  // Why the move cannot succeed. If empty, only its spec or its deletion cancels it. In the phase
  // Done, why the new volumes may be lost.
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
};

struct VolumeMove {
  std::string name{};
  std::string uid{};
  std::string resource_version{};
  std::vector<std::string> finalizers{};
  bool is_being_deleted = false;

  std::string namespace_name{};
  std::vector<std::string> claims{};
  std::string target_node{};
  // If empty, each volume keeps the name of its class.
  std::string device_class{};
  std::uint64_t bytes_per_second = kDefaultMoveBytesPerSecond;
  bool cancels = false;

  VolumeMoveStatus status{};
};

// Ignores fields of the wrong type.
[[nodiscard]] VolumeMove volume_move_from(const nlohmann::json& object);

// Returns the status for a merge patch, with null for each empty field.
[[nodiscard]] nlohmann::json to_json(const VolumeMoveStatus& status);

// Returns the manifest of a PersistentVolume that differs from `volume` only in its handle and its
// node.
[[nodiscard]] nlohmann::json replacement_of(const nlohmann::json& volume, const std::string& handle,
                                            const std::string& topology_key,
                                            const std::string& node);

}  // namespace lvmd::controller
