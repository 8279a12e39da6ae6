// Maps the names and UUIDs of device-mapper devices to LVs. LVM can stack several devices (layers)
// for one LV, and tells them apart by a suffix. See dm_build_dm_name and build_dm_uuid in LVM2.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace lvmd::devmapper {

// Returns the prefix of a volume group's device names, for example "my--vg-" for "my-vg".
[[nodiscard]] std::string device_name_prefix(std::string_view vg_name);

enum class DeviceLayer {
  kVolume,  // the LV's top-level device
  // "-cdata", "-cmeta": the data or metadata of a cache pool, or of a cache volume ("-cvol").
  kCachePart,
  kThinPool,  // "-tpool": the thin-pool target
  kReal,      // "-real": the data below snapshots or a cache
  kInner,     // another layer of a volume
};

// Identifies one device-mapper device of an LV.
struct LvLayer {
  std::string lv_id;
  DeviceLayer layer = DeviceLayer::kVolume;

  friend bool operator==(const LvLayer&, const LvLayer&) = default;
};

// Returns the LV and layer for a device UUID, or nullopt if it is not in the volume group `vg_id`.
[[nodiscard]] std::optional<LvLayer> parse_device_uuid(std::string_view uuid,
                                                       std::string_view vg_id);

}  // namespace lvmd::devmapper
