#include "lvmd/devmapper/group_devices.hpp"

#include <algorithm>
#include <utility>

namespace lvmd::devmapper {

Result<std::vector<GroupDevice>> list_group_devices(std::string_view vg_id) {
  ASSIGN_OR_RETURN(auto control, DmControl::open());
  ASSIGN_OR_RETURN(const auto all, control.list());
  std::vector<GroupDevice> devices;
  for (const ListedDevice& listed : all) {
    ASSIGN_OR_RETURN(const auto info, control.info(listed.number));
    const auto volume = info ? parse_device_uuid(info->uuid, vg_id) : std::nullopt;
    if (!volume) continue;
    ASSIGN_OR_RETURN(const auto below, control.dependencies(listed.number));
    devices.push_back({.listed = listed, .info = *info, .volume = *volume, .below = below});
  }
  return devices;
}

Status remove_devices(std::vector<GroupDevice> devices) {
  const auto in_use = [](const GroupDevice& device) {
    return fail(Code::kFailedPrecondition,
                "a process, a mount or another device keeps /dev/mapper/{} open",
                device.listed.name);
  };
  for (const GroupDevice& device : devices) {
    const auto may_use_it = [&device](const GroupDevice& other) {
      return other.info.state.inactive_table ||
             std::ranges::count(other.below, device.listed.number) != 0;
    };
    if (device.info.state.open_count > std::ranges::count_if(devices, may_use_it))
      return in_use(device);
  }
  ASSIGN_OR_RETURN(const auto control, DmControl::open());
  // A table that is only loaded also holds devices open, so `below` does not give the order.
  while (!devices.empty()) {
    std::vector<GroupDevice> open;
    for (const GroupDevice& device : devices) {
      ASSIGN_OR_RETURN(const auto removed, control.remove(device.info.uuid));
      if (!removed) open.push_back(device);
    }
    if (open.size() == devices.size()) return in_use(open.front());
    devices = std::move(open);
  }
  return {};
}

}  // namespace lvmd::devmapper
