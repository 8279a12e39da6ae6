// lvmd-eraser is the child process that zeroes or discards one device [P-ERASE-3]. It runs the
// lvmd-worker binary under another name, so the two always have the same version. It works from
// the end of the device to its start, because LVM can free only the end of an LV [P-ERASE-7].
#pragma once

#include <cstdint>
#include <filesystem>
#include <span>
#include <string>

#include "lib/base/process.hpp"
#include "lib/base/result.hpp"
#include "lvmd/model/device_class.hpp"

namespace lvmd::volumes::worker {

inline constexpr const char* kEraserName = "lvmd-eraser";

struct EraserJob {
  // "/dev/dm-N". The eraser writes nothing unless the device has this device-mapper UUID and size.
  std::string node;
  std::string uuid;
  model::Bytes size;
  model::Erase method = model::Erase::kZero;
  // The rate limit in MiB per second. 0 means no limit.
  std::uint32_t rate_mib = 1;
  // If true, the eraser skips what the thin volume has not allocated.
  bool is_thin = false;
  // The file that stores how many bytes are left. In a thick LV, all after that offset is erased
  // and flushed, and the eraser resumes there.
  std::filesystem::path checkpoint;
};

// Starts the process, which is killed when its parent exits. It writes errors to the pipe
// Process::errors. If the device does not support discards, it reports that there and exits with 0.
[[nodiscard]] Result<Process> start_eraser(const EraserJob& job);

// Returns the bytes that are left of an LV of this size: all if the file is missing or corrupt.
[[nodiscard]] model::Bytes read_checkpoint(const std::filesystem::path& file, model::Bytes size);

// Returns the bytes per second that a rate limit permits.
[[nodiscard]] std::uint64_t erasure_speed(model::Erase method, std::uint32_t rate_mib);

// The main function of lvmd-eraser. Returns the exit code.
[[nodiscard]] int run_eraser(std::span<char* const> arguments);

}  // namespace lvmd::volumes::worker
