// Keeps the IO limits of a volume out of the kernel while an operation waits for the volume's IO
// [P-IO-3]. The processes agree through locks on one file, with one byte for each device number.
// The kernel releases the locks of a process that dies, so a crash leaves no limit lifted.
#pragma once

#include <sys/types.h>

#include <optional>
#include <span>
#include <string>
#include <utility>

#include "lib/base/result.hpp"
#include "lib/base/unique_fd.hpp"

namespace lvmd::cgroup {

// Several objects may exist for one volume, in any threads and processes of root. After the last
// one is destroyed, the worker restores the limits at its next comparison [P-IO-2].
class LiftedLimits {
 public:
  // Lifts nothing.
  LiftedLimits() = default;

  // Removes the limits of `device`, which is an LV or its mapping, from `cgroups`, and those of the
  // mapping above an LV. Limits that the volume gets later stay lifted too. Waits for no IO.
  [[nodiscard]] static Result<LiftedLimits> lift(std::span<const std::string> cgroups,
                                                 dev_t device);

 private:
  explicit LiftedLimits(UniqueFd lock) : lock_(std::move(lock)) {}

  UniqueFd lock_;
};

// Returns a lock to hold while writing the limits of `devices`, or nullopt if those of any of them
// are lifted. Does not wait. LiftedLimits::lift() waits for the lock.
[[nodiscard]] Result<std::optional<UniqueFd>> lock_unless_lifted(std::span<const dev_t> devices);

}  // namespace lvmd::cgroup
