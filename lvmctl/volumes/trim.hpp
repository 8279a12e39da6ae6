// `lvmctl trim` returns the space of deleted files to the thin pools [P-TRIM-1].
#pragma once

#include <string>

#include "lib/base/result.hpp"
#include "lib/cli/options.hpp"
#include "lvmd/v1/status.pb.h"

namespace lvmd::cli {

// Returns why a thin volume must not be trimmed now, or "". Is pure.
[[nodiscard]] std::string obstacle_to_trim(const v1::VolumeGroupStatus& group,
                                           const v1::VolumeStatus& volume);

// Trims the mounted file systems of lvmd's thin volumes, one after the other. A failure does not
// stop the others. Needs root, and is safe to repeat.
[[nodiscard]] Status trim(const GlobalOptions& global);

}  // namespace lvmd::cli
