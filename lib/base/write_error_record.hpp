// The file that exists while lvmd knows that the kernel could not write a volume's cached data
// [P-SNAP-14]. Any user can test whether it exists. The functions are thread-safe, and wait for no
// disk. `device` is the number of an active LV.
#pragma once

#include <sys/types.h>

#include <filesystem>
#include <string>

namespace lvmd {

[[nodiscard]] std::filesystem::path write_error_record(dev_t device);

// Both return true if the file exists.
[[nodiscard]] bool has_lost_writes(dev_t device);
[[nodiscard]] bool has_lost_writes(const std::string& dm_uuid);

}  // namespace lvmd
