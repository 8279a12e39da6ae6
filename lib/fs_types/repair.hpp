// What the checks and repairs of all file systems share. The functions block.
#pragma once

#include <string>
#include <vector>

#include "lib/fs_types/fs_type.hpp"

namespace lvmd::fs_types {

// Returns true if the file system at `path` fails all access after an error.
[[nodiscard]] bool has_shut_down(const std::string& path);

// Lets the kernel replay the journal, without a mount. An option is NAME or NAME=VALUE. Returns
// false if the kernel refuses the file system.
[[nodiscard]] Result<bool> replay_in_kernel(const Device& volume, const char* type,
                                            const std::string& option);

// Runs a tool on the volume, with this process's standard streams, and returns its exit code.
[[nodiscard]] Result<int> run_tool(const Device& volume, std::vector<std::string> command);

// Like run_tool(). Returns FailedPrecondition unless the exit code is at most `last_good`.
[[nodiscard]] Status repair_with(const Device& volume, const std::vector<std::string>& command,
                                 int last_good = 0);

// Like repair_with(), for a tool that can lose more data. Returns an error unless `may_discard`.
[[nodiscard]] Status last_resort(const Device& volume, const std::vector<std::string>& command,
                                 bool may_discard);

}  // namespace lvmd::fs_types
