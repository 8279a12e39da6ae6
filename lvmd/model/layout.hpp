// Computes from the arguments of lvcreate how LVM distributes a volume over PVs. The rules come
// from lvmraid(7), and the defaults from tools/lvcreate.c in lvm2. All functions are pure.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "lvmd/model/device_class.hpp"
#include "lvmd/model/logical_volume.hpp"
#include "lvmd/model/units.hpp"

namespace lvmd::model {

struct Layout {
  // The number of data stripes. Sizes are rounded up to a multiple of this number of extents.
  std::uint32_t stripes = 1;
  // The number of images of a mirror, RAID 1 or RAID 10; otherwise 1.
  std::uint32_t copies = 1;
  // The number of parity stripes: 1 for RAID 4 and 5, 2 for RAID 6, otherwise 0.
  std::uint32_t parity = 0;
  // True if each image has a metadata volume.
  bool raid_metadata = false;
  // The number of disk logs of a volume of type "mirror".
  std::uint32_t logs = 0;
  // Determines the size of RAID metadata and mirror logs.
  Bytes region_size{std::uint64_t{2} << 20U};
  // The allocation policy, as lvm(8) names it. If empty, the volume group's policy applies.
  std::string policy{};
  // The PVs that the arguments name. If empty, LVM may use all PVs of the volume group.
  std::vector<std::string> devices{};
  // False if lvmd does not know how an argument affects the required space. The other fields then
  // reflect only the known arguments.
  bool computable = true;

  // The number of areas (stripes and images) in a segment. Each normally needs its own PV.
  [[nodiscard]] std::uint32_t areas() const { return stripes * copies + parity; }

  friend bool operator==(const Layout&, const Layout&) = default;
};

// The layout of a new volume with these lvcreate arguments and LVM's defaults for the rest.
[[nodiscard]] Layout layout_of(std::span<const std::string> arguments);

// The layout that LVM uses to expand an existing volume. It is linear for a segment type that lvmd
// does not know, such as a cached volume.
[[nodiscard]] Layout layout_of(const LogicalVolume& lv);

// The lvcreate arguments for a new volume: the stripe settings and options of the device class, or
// only the options of `option_class` if that is not null [P-CREATE-3, P-CREATE-4]. The stripe
// settings do not apply to a thin class [P-CREATE-2].
[[nodiscard]] std::vector<std::string> lvcreate_arguments(const DeviceClass& device_class,
                                                          const OptionClass* option_class);

}  // namespace lvmd::model
