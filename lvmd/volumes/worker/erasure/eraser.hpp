// lvmd-eraser is the child process that zeroes or discards one device [P-ERASE-3]. It runs the
// lvmd-worker binary under another name, so the two always have the same version.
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
  // The rate limit in MiB per second. Must not be 0.
  std::uint32_t rate_mib = 1;
  // The file that stores how many bytes are erased and flushed. The eraser resumes at that offset.
  std::filesystem::path checkpoint;
};

// Starts the process, which is killed when its parent exits. It writes errors to the pipe
// Process::errors. If the device does not support discards, it reports that there and exits with 0.
[[nodiscard]] Result<Process> start_eraser(const EraserJob& job);

// Returns 0 if the file is missing or corrupt.
[[nodiscard]] model::Bytes read_checkpoint(const std::filesystem::path& file);

// The main function of lvmd-eraser. Returns the exit code.
[[nodiscard]] int run_eraser(std::span<char* const> arguments);

}  // namespace lvmd::volumes::worker
