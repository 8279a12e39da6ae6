// The names by which people know a disk.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "lib/base/result.hpp"
#include "lvmd/lvm/state/device_stack.hpp"
#include "lvmd/model/volume_group.hpp"

namespace lvmd::state {

struct DiskIdentity {
  // Empty if udev knows none.
  std::string serial;
  // The kernel's name or that in /dev/mapper, and then udev's links, sorted.
  std::vector<std::string> paths;
  // udev has found the label of a PV.
  bool is_pv = false;
  // The UUID, without dashes, of the md array whose superblock udev has found.
  std::string array_id{};
};

// Reads udev's database, and not the disk.
[[nodiscard]] DiskIdentity identify_disk(const std::string& path);

// Updates the files of disk_records() for the PVs that are present. Idempotent.
[[nodiscard]] Status record_disks(const model::VolumeGroup& group);

// Looks for the PVs of a group on `devices`, whatever LVM's devices file says. Reads only devices
// on which udev has found a PV. Returns the paths by the UUID of the PV.
[[nodiscard]] std::map<std::string, std::string> find_pvs(const std::string& volume_group,
                                                          const std::vector<HostDevice>& devices);

}  // namespace lvmd::state
