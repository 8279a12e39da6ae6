// Lifts the IO limits of a volume during a mount operation [P-IO-5].
#pragma once

#include <optional>

#include "lvmd/cgroup/lifted_limits.hpp"
#include "lvmd/model/names.hpp"

namespace lvmd::mounts::mounter {

// Create it before opening the volume, because the last close of a device writes its cached data.
// Only logs errors: the operation also works with the limits.
class Unthrottled {
 public:
  // Does nothing for nullopt, or if the volume is not active.
  explicit Unthrottled(std::optional<model::VolumeName> volume);
  Unthrottled(const Unthrottled&) = delete;
  Unthrottled& operator=(const Unthrottled&) = delete;
  // Restores the limits, on the mapping if the volume has one by now.
  ~Unthrottled();

 private:
  [[nodiscard]] Status lift();
  [[nodiscard]] Status restore();

  model::VolumeName volume_;
  cgroup::LiftedLimits lifted_;
};

}  // namespace lvmd::mounts::mounter
