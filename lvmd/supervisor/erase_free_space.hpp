// The command `lvmd erase-free-space` [P-ERASE-6].
#pragma once

#include <string>

#include "lvmd/base/result.hpp"

namespace lvmd::supervisor {

// Asks the group's worker to zero the free space, unless it is doing so, and prints the progress to
// standard output until it has finished. The job does not depend on this process. An Error says why
// the job cannot begin, or that it was cancelled.
[[nodiscard]] Status erase_free_space(const std::string& config_path,
                                      const std::string& volume_group);

}  // namespace lvmd::supervisor
