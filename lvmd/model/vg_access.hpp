// How this host accesses a volume group, as LVM reports it.
#pragma once

#include <map>
#include <string>
#include <vector>

namespace lvmd::model {

struct VgAccess {
  // The sorted device nodes of the group's PVs that are present, as selected by lvm.conf, devices
  // file and filters.
  std::vector<std::string> devices;
  // The group's system ID (lvmsystemid(7)), which LVM accepts on this host. Empty: the group has
  // none.
  std::string system_id;
  // The group's UUID as LVM prints it. Empty: any group of the name.
  std::string uuid{};
  // For those of `devices` whose name the kernel can give to another device: state::backing_of().
  std::map<std::string, std::string> backings{};

  friend bool operator==(const VgAccess&, const VgAccess&) = default;
};

}  // namespace lvmd::model
