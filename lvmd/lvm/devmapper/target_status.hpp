// Parses the status lines of device-mapper targets, as `dmsetup status` shows them. The kernel
// documents the formats in Documentation/admin-guide/device-mapper.
#pragma once

#include <string>
#include <string_view>

#include "lib/base/result.hpp"
#include "lvmd/model/vg_devices.hpp"

namespace lvmd::devmapper {

// Parses the status `line` of a target of type `target`, or returns Internal if it is malformed.
// A device can have several targets; `before` is the result for the preceding ones. For a mirror,
// the function adds the regions to it. For a type that lvmd ignores, it returns `before`.
[[nodiscard]] Result<model::TargetStatus> parse_target_status(
    std::string_view target, const std::string& line, const model::TargetStatus& before = {});

// Parses the status of a thin-pool target, or returns Internal. Leaves the field `device` unset.
[[nodiscard]] Result<model::ThinPoolState> parse_thin_pool_status(const std::string& line);

}  // namespace lvmd::devmapper
