// Lists and removes single devices of a volume group, for the recovery of states that no LVM
// command repairs.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "lvmd/base/result.hpp"
#include "lvmd/devmapper/device_name.hpp"
#include "lvmd/devmapper/dm_control.hpp"

namespace lvmd::devmapper {

struct GroupDevice {
  ListedDevice listed;
  DeviceInfo info;
  VolumeDevice volume;
  // The numbers of the devices in its live table.
  std::vector<std::uint64_t> below;
};

// All devices of the group, including hidden layers and devices without a table. Errors are those
// of DmControl.
[[nodiscard]] Result<std::vector<GroupDevice>> list_group_devices(std::string_view vg_id);

// Removes the devices, each before those that it uses. FailedPrecondition, with its name, if
// something else keeps one of them open; if that is so from the start, none is removed. The caller
// must hold LVM's lock of the group. Idempotent.
[[nodiscard]] Status remove_devices(std::vector<GroupDevice> devices);

}  // namespace lvmd::devmapper
