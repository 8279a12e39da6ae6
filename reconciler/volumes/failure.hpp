// Classifies errors, and reports them in the status of a LogicalVolume object.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "lib/api/logical_volume.hpp"

namespace lvmd::reconciler {

// Returns true if a retry can succeed without any action by the user [R-FAIL-1].
[[nodiscard]] bool is_transient(Code code);

// Returns true if lvmd is unreachable or stopping. No status reports such an error [R-FAIL-9].
[[nodiscard]] bool is_unavailable(const Error& error);

// Returns true if the creation of the volume failed with an error that is not transient. The
// reconciler then retries less often, so that clients have time to react [R-FAIL-10].
[[nodiscard]] bool is_refused_creation(const LogicalVolume& object, const Error& error);

// Returns the status that reports `error`, with volumeID and currentSize unchanged. A transient
// error sets only a condition, because clients give up when they see status.code [R-FAIL-1,
// R-FAIL-2]. The condition is Resized for a failure with an existing volume, and Ready otherwise
// [R-OBJ-25].
[[nodiscard]] VolumeStatus failed_status(const LogicalVolume& object, const Error& error);

[[nodiscard]] bool shows_failure(const VolumeStatus& status);

// The state of an object, as a label of the metrics [R-SERVE-4].
enum class Phase : std::uint8_t { kPending, kReady, kFailed, kDeleting };
inline constexpr std::array kPhases{Phase::kPending, Phase::kReady, Phase::kFailed,
                                    Phase::kDeleting};

[[nodiscard]] Phase phase_of(const LogicalVolume& object);
[[nodiscard]] std::string_view to_string(Phase phase);

// Returns the status without the failure that an earlier version of the object caused [R-FAIL-11].
[[nodiscard]] VolumeStatus status_without_failure(const LogicalVolume& object);

}  // namespace lvmd::reconciler
