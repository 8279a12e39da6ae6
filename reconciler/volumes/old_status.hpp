// Reads what version 0.2.0 has recorded only in the text of a status. That text is stored data
// whose form can no longer change.
#pragma once

#include <fmt/format.h>

#include <string_view>

#include "lib/api/logical_volume.hpp"

namespace lvmd::reconciler {

// Returns true if the status has the result of this request for a revert, but not the fields that
// name the request. The API server also drops those fields until the CRD has been upgraded.
[[nodiscard]] inline bool has_old_revert_result(const VolumeStatus& status,
                                                std::string_view snapshot, std::string_view time) {
  const Condition* const last = find_condition(status.conditions, kRevertedType);
  return status.revert_to.empty() && last != nullptr &&
         last->message.starts_with(
             fmt::format("request of \"{}\" for snapshot {}: ", time, snapshot));
}

}  // namespace lvmd::reconciler
