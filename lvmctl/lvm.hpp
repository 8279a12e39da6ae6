// lvmctl's view of LVM. It comes from lvmd-inspect, which has lvmd's device filter and parser, so
// nothing in it stems from the content of a volume [P-STATE-13]. The functions need root, change
// nothing, and work while lvmd is down.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "lib/base/result.hpp"

namespace lvmd::ctl {

struct LvmVolume {
  std::string uuid;
  // The segment type, such as "linear".
  std::string type;
  std::vector<std::string> tags;
};

struct LvmGroup {
  // Empty if the host has no volume group of this name.
  std::string uuid;
  std::uint64_t size_bytes = 0;
  std::uint64_t free_bytes = 0;
  // The default is that of vgcreate.
  std::uint64_t extent_bytes = std::uint64_t{4} << 20U;
  // The paths of the PVs that are present.
  std::vector<std::string> devices;
  unsigned missing_disks = 0;
  // By name.
  std::map<std::string, LvmVolume> volumes;

  [[nodiscard]] bool has_pool(const std::string& name) const {
    const auto found = volumes.find(name);
    return found != volumes.end() && found->second.type == "thin-pool";
  }
};

struct LvmDisk {
  // A path that does not depend on the content of any device.
  std::string node;
  bool is_pv = false;
  // The name of the PV's volume group, if it has one.
  std::string group;
};

struct LvmView {
  LvmGroup group;
  // Those of the requested disks that belong to the host and respond, by the requested path.
  std::map<std::string, LvmDisk> disks;
  // The value of --config with which LVM sees only the PVs of `group`, and `disks`.
  std::string settings;
  // A command with `settings` does not update the host's devices file.
  bool needs_devices_file = false;
};

// Returns FailedPrecondition if a volume group of this name exists, but lvmd would not use it, for
// example because lvmd has recorded another UUID.
[[nodiscard]] Result<LvmView> read_lvm(const std::string& volume_group,
                                       const std::vector<std::string>& disks = {});

// Describes the devices of tenants that LVM reads when it runs without lvmd's filter.
[[nodiscard]] Result<std::vector<std::string>> exposed_devices();

// Returns the command line that runs `lvm ARGUMENTS` on the host's devices, without LVM's locks.
[[nodiscard]] std::vector<std::string> lvm_query(std::vector<std::string> arguments);

// The sparse file that `setup --loop` uses as a disk. lvmd-loop.service attaches it.
inline constexpr const char* kLoopFile = "/var/lib/lvmd/loop.img";

// Returns a warning if the file system of kLoopFile has no room for the file's holes, or "".
[[nodiscard]] std::string loop_file_shortage();

}  // namespace lvmd::ctl
