// Converts LogicalVolume objects and their status.snapshot from and to the API server's JSON.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string_view>

#include "lib/api/logical_volume.hpp"
#include "lib/api/transfer.hpp"
#include "lib/base/result.hpp"

namespace lvmd::kube {

// Parses status.snapshot. Returns nullopt if it is missing or has no phase.
[[nodiscard]] std::optional<SnapshotStatus> snapshot_status_from(const nlohmann::json& object);

// Returns status.snapshot for a merge patch, with null for each field that is not set.
[[nodiscard]] nlohmann::json to_json(const std::optional<SnapshotStatus>& snapshot);

// Return spec.moveTo, and status.move for a merge patch.
[[nodiscard]] nlohmann::json to_json(const MoveTo& to);
[[nodiscard]] nlohmann::json to_json(const MoveStatus& move);

// Returns InvalidArgument if the object has no name or no UID. Ignores fields of the wrong type.
[[nodiscard]] Result<LogicalVolume> object_from_json(Group group, const nlohmann::json& object);

// Like object_from_json(), for JSON text.
[[nodiscard]] Result<LogicalVolume> parse_object(Group group, std::string_view text);

}  // namespace lvmd::kube
