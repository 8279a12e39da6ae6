// The state kept between reconciliations of a LogicalVolume, and helpers for planning its steps.
#pragma once

#include <chrono>
#include <optional>
#include <set>
#include <string>

#include "lib/api/logical_volume.hpp"
#include "lib/base/result.hpp"
#include "reconciler/volumes/observed.hpp"
#include "reconciler/volumes/step.hpp"

namespace lvmd::reconciler {

// Returns a step that writes `status`, or Nothing if the object already has it [R-RUN-3].
[[nodiscard]] VolumeStep write_if_changed(const LogicalVolume& desired, VolumeStatus status);

// Returns the status of a volume that exists and has no failure. `size` is its actual size, and
// `wanted` is spec.size [R-CREATE-4, R-OBJ-25].
[[nodiscard]] VolumeStatus provisioned_status(const LogicalVolume& desired, Quantity size,
                                              Quantity wanted);

// Returns a step that finds the device class or reports an error, or nullopt if the class is known.
[[nodiscard]] std::optional<VolumeStep> resolve_class(const LogicalVolume& desired,
                                                      const VolumeObserved& observed);

struct ObjectProgress {
  using Clock = std::chrono::steady_clock;

  // The object as the last reconciliation left it.
  LogicalVolume seen;
  // The resourceVersions known to be older than `seen`. Other versions cannot be ordered.
  std::set<std::string> superseded{};
  // The number of consecutive failed reconciliations.
  unsigned failures = 0;
  // The object has changed outside its status since the last status write [R-FAIL-11].
  bool request_changed = false;
  // The time of the last write of status.snapshot, and of the next retry of a failed transfer.
  Clock::time_point written_at{};
  std::optional<Clock::time_point> retry_at{};

  // Replaces `seen`. A store without resourceVersions never returns a stale object.
  void replace(LogicalVolume newer) {
    if (newer.resource_version != seen.resource_version) superseded.insert(seen.resource_version);
    seen = std::move(newer);
  }

  // Replaces `seen` with the result of a write, or returns the error of the write.
  [[nodiscard]] Status replace(Result<LogicalVolume> written) {
    RETURN_IF_ERROR(written);
    replace(std::move(*written));
    return {};
  }
};

}  // namespace lvmd::reconciler
