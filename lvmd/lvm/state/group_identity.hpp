// Records the UUID of each volume group (VG) in a file, so that lvmd does not mistake another VG
// with the same name for it [P-STATE-11]. See vg_uuid_file() in lib/base/state_directory.hpp.
#pragma once

#include <filesystem>
#include <optional>
#include <string>
#include <string_view>

#include "lib/base/result.hpp"

namespace lvmd::state {

// Returns the UUID in the file `record`: nullopt if the file is missing, empty if it is unreadable.
[[nodiscard]] std::optional<std::string> recorded_uuid(const std::filesystem::path& record);

// Creates and syncs the file unless it already exists. If processes race, the first one wins.
[[nodiscard]] Status record_uuid(const std::filesystem::path& record, std::string_view uuid);

// Returns Unavailable if the UUIDs differ, ignoring hyphens. The message says how to accept the VG.
[[nodiscard]] Status check_uuid(std::string_view volume_group, const std::string& recorded,
                                const std::string& found);

}  // namespace lvmd::state
