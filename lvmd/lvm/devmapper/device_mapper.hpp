// Queries device-mapper for the active volumes of a volume group.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "lib/base/result.hpp"
#include "lvmd/lvm/devmapper/dm_control.hpp"
#include "lvmd/model/vg_devices.hpp"

namespace lvmd::devmapper {

// No method changes a device, waits for a disk or commits thin pool metadata. All return Internal
// or PermissionDenied if /dev/mapper/control is unusable (dm_mod is not loaded, or CAP_SYS_ADMIN is
// missing). Only one thread of the process may use libdevmapper at a time.
class DeviceMapper {
 public:
  // Redirects libdevmapper's messages from stderr to lvmd's log.
  DeviceMapper();

  using Ids = std::set<std::string, std::less<>>;

  // Returns the devices of all active LVs and thin pools of the volume group. Also reads the target
  // status of the LVs in `with_status`. IDs are LVM UUIDs without dashes. Omits devices that
  // disappear during the call.
  [[nodiscard]] Result<model::VgDevices> devices(std::string_view vg_name, std::string_view vg_id,
                                                 const Ids& with_status);

  // Returns the state of an LV's top-level device, or nullopt if the LV is inactive. Callers use it
  // to check that an LV is not open just before they remove it.
  [[nodiscard]] Result<std::optional<model::DeviceState>> device(std::string_view vg_id,
                                                                 std::string_view lv_id);

  // Returns the state of a thin pool, or nullopt if it is inactive. Makes one status ioctl.
  [[nodiscard]] Result<std::optional<model::ThinPoolState>> thin_pool(std::string_view vg_id,
                                                                      std::string_view lv_id);

  // Returns the redundancy of a RAID or mirror LV, or nullopt if the LV is inactive or of another
  // type. Makes at most two status ioctls.
  [[nodiscard]] Result<std::optional<model::Redundancy>> redundancy(std::string_view vg_id,
                                                                    std::string_view lv_id);

 private:
  [[nodiscard]] Status check_table(std::uint64_t number, const std::string& uuid,
                                   const std::string& lv_id, model::VgDevices& devices);
  [[nodiscard]] Status add_listed(const ListedDevice& listed, std::string_view vg_id,
                                  const Ids& with_status, model::VgDevices& devices);

  // Opened by the first call that needs it.
  std::optional<DmControl> control_;
  // The block devices that the current call of devices() has found.
  std::set<std::uint64_t> present_;
};

}  // namespace lvmd::devmapper
