// Reads and writes io.max of cgroup v2 [P-IO-2]. Never blocks on a device. Thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <utility>

#include "lib/base/io_limits.hpp"
#include "lib/base/result.hpp"
#include "lvmd/model/volume_group.hpp"

namespace lvmd::cgroup {

// The io.max files of some cgroups, as they were at the construction.
class IoMax {
 public:
  // Skips the directories without io.max: they do not exist, or the io controller is off.
  explicit IoMax(std::span<const std::string> directories);

  // Returns true if there is a file, and all files have exactly these limits for the device.
  [[nodiscard]] bool has(const model::DeviceState& device, const IoLimits& limits) const;

  // Returns the limits of the device in the first file that has any.
  [[nodiscard]] IoLimits get(const model::DeviceState& device) const;

  // Writes the limits to each file that has others. Idempotent.
  [[nodiscard]] Status set(const model::DeviceState& device, const IoLimits& limits);

  // Returns why the limits of an active volume are not in force and what to do, or else "".
  [[nodiscard]] std::string problem_of(const model::LogicalVolume& lv) const;

  // Returns the number of volumes that have such a problem.
  [[nodiscard]] std::uint32_t count_problems(const model::VolumeGroup& group) const;

 private:
  // The limits by the path of the file and "MAJOR:MINOR".
  std::map<std::string, std::map<std::string, IoLimits>> files_;
};

}  // namespace lvmd::cgroup
