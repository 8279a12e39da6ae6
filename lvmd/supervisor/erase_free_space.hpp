// The command `lvmd erase-free-space` [P-ERASE-6].
#pragma once

#include <string>

#include "lib/base/result.hpp"

namespace lvmd::supervisor {

// Asks the volume group's worker process to zero the free extents, unless it is already doing so,
// and prints the progress to stdout until the job finishes. The job continues if this process
// exits. Returns an error if the job cannot start or is cancelled.
[[nodiscard]] Status erase_free_space(const std::string& config_path,
                                      const std::string& volume_group);

}  // namespace lvmd::supervisor
