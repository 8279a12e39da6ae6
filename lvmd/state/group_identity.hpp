// The UUID that lvmd remembers for the name of a volume group [P-STATE-11].
#pragma once

#include <filesystem>
#include <optional>
#include <string>
#include <string_view>

#include "lvmd/base/result.hpp"

namespace lvmd::state {

// The UUID in `record` (base/state_directory.hpp). Absent if there is no record; empty if it cannot
// be read.
[[nodiscard]] std::optional<std::string> remembered_uuid(const std::filesystem::path& record);

// Writes the record durably, unless it exists. Of several processes, the first one wins.
[[nodiscard]] Status remember_uuid(const std::filesystem::path& record, std::string_view uuid);

// Unavailable, with the command that accepts the group, if the UUIDs differ. Ignores hyphens. Pure.
[[nodiscard]] Status check_uuid(std::string_view volume_group, const std::string& remembered,
                                const std::string& found);

}  // namespace lvmd::state
