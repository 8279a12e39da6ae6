// Keeps the IO limits of a volume out of the kernel while an operation waits for the volume's IO
// [P-IO-3]. The processes agree through locks on one file, with one byte for each device number.
// The kernel releases the locks of a process that dies, so a crash leaves no limit lifted.
#pragma once

#include <sys/types.h>

#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "lib/base/io_limits.hpp"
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

  [[nodiscard]] bool has_removed_limits() const { return !removed_.empty(); }

  // Gives `device` the limits that lift() has removed, without waiting for the worker. Does nothing
  // while another object exists for the volume. Destroy the object afterwards.
  [[nodiscard]] Status restore(dev_t device);

 private:
  UniqueFd lock_;
  dev_t locked_ = 0;
  // By the directory of the cgroup.
  std::map<std::string, IoLimits> removed_;
};

// The worker records the cgroups in which it sets limits, for processes that do not read lvmd.yaml.
// The list is empty until a volume has limits. The replacement is atomic.
[[nodiscard]] Status record_cgroups(std::span<const std::string> cgroups);
[[nodiscard]] std::vector<std::string> recorded_cgroups();

// Returns a lock to hold while writing the limits of `devices`, or nullopt if those of any of them
// are lifted. Does not wait. LiftedLimits::lift() waits for the lock.
[[nodiscard]] Result<std::optional<UniqueFd>> lock_unless_lifted(std::span<const dev_t> devices);

}  // namespace lvmd::cgroup
