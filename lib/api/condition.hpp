// The Kubernetes conditions in status.conditions of a LogicalVolume.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace lvmd::inline api {

// lvmd-reconciler writes these types when it creates and expands a volume.
inline constexpr std::string_view kReadyType = "Ready";
inline constexpr std::string_view kResizedType = "Resized";
// It writes these types for backups, restores and their cleanup.
inline constexpr std::string_view kBackupReadyType = "BackupReady";
inline constexpr std::string_view kRestoreReadyType = "RestoreReady";
inline constexpr std::string_view kSnapshotCleanedType = "LVMSnapshotCleaned";
inline constexpr std::string_view kSnapshotDeletedType = "SnapshotDeleteEnsured";
// The result of the last request for a revert.
inline constexpr std::string_view kRevertedType = "Reverted";

inline constexpr std::array kVolumeConditions{kReadyType, kResizedType};

// True if lvmd-reconciler writes this condition type. It never changes other types [R-OBJ-25].
[[nodiscard]] bool is_owned_condition(std::string_view type);

inline constexpr std::string_view kTrue = "True";
inline constexpr std::string_view kFalse = "False";
inline constexpr std::string_view kUnknown = "Unknown";

struct Condition {
  std::string type{};
  // kTrue, kFalse or kUnknown.
  std::string status{};
  // Machine-readable, in CamelCase.
  std::string reason{};
  std::string message{};
  // RFC 3339. If empty, the next status update sets it.
  std::string last_transition_time{};
  // Set only in conditions of other controllers. lvmd-reconciler uses status.observedGeneration.
  std::optional<std::int64_t> observed_generation{};

  friend bool operator==(const Condition&, const Condition&) = default;
};

// Truncates a long message, and leaves the transition time empty.
[[nodiscard]] Condition make_condition(std::string_view type, std::string_view status,
                                       std::string_view reason, std::string message = {});

using Conditions = std::vector<Condition>;

// Returns null if there is no condition of that type.
[[nodiscard]] const Condition* find_condition(const Conditions& conditions, std::string_view type);

// Adds the condition, or replaces that of the same type. Keeps the old transition time if the
// status is unchanged.
void set_condition(Conditions& conditions, Condition condition);

// Sets every empty transition time to `now`.
void set_transition_times(Conditions& conditions, std::chrono::system_clock::time_point now);

// Formats a time as Kubernetes does: "2026-01-31T12:00:00Z".
[[nodiscard]] std::string to_timestamp(std::chrono::system_clock::time_point time);

// Converts an error reason ("NOT_ENOUGH_SPACE") to a condition reason ("NotEnoughSpace").
[[nodiscard]] std::string camel_case(std::string_view reason);

}  // namespace lvmd::inline api
