// Keeps io.max equal to the IO limits in the tags of a volume group's volumes [P-IO-2]. The kernel
// forgets a limit with its cgroup or its device and sends no event, so the worker compares
// regularly. That also restores a limit that a killed worker had lifted.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "lib/base/io_limits.hpp"
#include "lib/base/result.hpp"
#include "lvmd/cgroup/io_max.hpp"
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

  // Removes the limits of the volume from the kernel until the next enforce(). A suspension waits
  // for the volume's cached data, and would otherwise stall the group [P-IO-3].
  [[nodiscard]] Status lift(const model::LogicalVolume& lv) const;

 private:
  struct Limited {
    // Unlimited for a volume whose limits are yet to be removed.
    IoLimits limits;
    model::DeviceState device;
    // The name of the volume if it is encrypted, otherwise empty.
    std::string encrypted_name;
  };

  // Older kernels charge the writes of dm-crypt to the root cgroup, so a limit on the LV alone
  // would have no effect. Returns false if the volume has no mapping.
  [[nodiscard]] Result<bool> limit_mapping(cgroup::IoMax& files, const Limited& volume,
                                           const IoLimits& limits) const;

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
