// lvmd-eraser: the process that zeroes or discards one device [P-ERASE-3]. It is the worker's
// program under another name, so it always has the worker's version.
#pragma once

#include <cstdint>
#include <filesystem>
#include <span>
#include <string>

#include "lvmd/base/process.hpp"
#include "lvmd/base/result.hpp"
#include "lvmd/model/device_class.hpp"

namespace lvmd::volumes::worker {

inline constexpr const char* kEraserName = "lvmd-eraser";

struct EraserJob {
  // "/dev/dm-N". The eraser writes nothing unless the device has this device-mapper UUID and size.
  std::string node;
  std::string uuid;
  model::Bytes size;
  model::Erase method = model::Erase::kZero;
  // MiB a second; not 0.
  std::uint32_t rate_mib = 1;
  // The file with the number of bytes that are erased and flushed. The eraser continues there.
  std::filesystem::path checkpoint;
};

// The process ends with its caller. It writes to the pipe `errors` why it has failed, or, with exit
// code 0, that the device does not support discards.
[[nodiscard]] Result<Process> start_eraser(const EraserJob& job);

// 0 if the file is missing or damaged.
[[nodiscard]] model::Bytes read_checkpoint(const std::filesystem::path& file);

// The main function of the process. Returns its exit code.
[[nodiscard]] int run_eraser(std::span<char* const> arguments);

}  // namespace lvmd::volumes::worker
