// Keeps io.max equal to the IO limits in the tags of a volume group's volumes [P-IO-2]. The kernel
// forgets a limit with its cgroup or its device and sends no event, so the worker compares
// regularly. That also restores the limits that an operation had lifted.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "lib/base/io_limits.hpp"
#include "lib/base/result.hpp"
#include "lvmd/cgroup/io_max.hpp"
#include "lvmd/cgroup/lifted_limits.hpp"
#include "lvmd/model/device_class.hpp"
#include "lvmd/model/volume_group.hpp"

namespace lvmd::volumes::worker {

// Runs no LVM command and reads no disk. Not thread-safe. `catalog` must outlive the object.
class Throttle {
 public:
  explicit Throttle(const model::ClassCatalog& catalog) : catalog_(catalog) {}

  // Takes the limits from a new state of the group, for the next enforce().
  void update(const model::VolumeGroup& group);

  [[nodiscard]] bool has_limits() const { return !volumes_.empty(); }

  // Writes the limits that differ. After an error, continues with the other volumes.
  [[nodiscard]] Status enforce();

  // Removes the limits of the volume from the kernel, until the first enforce() after the result is
  // destroyed [P-IO-3].
  [[nodiscard]] Result<cgroup::LiftedLimits> lift(const model::LogicalVolume& lv) const;

 private:
  struct Limited {
    // Unlimited for a volume whose limits are yet to be removed.
    IoLimits limits;
    model::DeviceState device;
    // The name of the volume if it is encrypted, otherwise empty.
    std::string encrypted_name;
  };

  [[nodiscard]] Status enforce(cgroup::IoMax& files, const std::string& id, Limited& volume) const;

  // Older kernels charge the writes of dm-crypt to the root cgroup, so a limit on the LV alone
  // would have no effect. Returns nullopt if the volume has no mapping.
  [[nodiscard]] Result<std::optional<model::DeviceState>> mapping_of(const Limited& volume) const;

  // Removes the limits from the cgroups that a reload has taken out of the configuration.
  void leave_former_cgroups();

  const model::ClassCatalog& catalog_;
  // The cgroups of the last enforce().
  std::vector<std::string> cgroups_;
  std::string group_id_;
  std::string group_name_;
  // By the id of the LV.
  std::map<std::string, Limited> volumes_;
};

}  // namespace lvmd::volumes::worker
