#include "lvmd/model/available.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>
#include <limits>
#include <optional>
#include <string_view>
#include <vector>

#include "lvmd/base/reason.hpp"
#include "lvmd/model/allocation.hpp"
#include "lvmd/model/metadata_space.hpp"

namespace lvmd::model {
namespace {

// True if LVM may allocate extents on the PV.
bool is_usable(const PhysicalVolume& pv) { return !pv.missing && pv.allocatable; }

FreeAreas free_areas_of(const PhysicalVolume& pv) {
  if (pv.free_areas.empty() && pv.free.value > 0) return {pv.free};
  return pv.free_areas;
}

// Applies a bound of allocation.hpp to the PVs that the layout may use.
Bytes size_by(decltype(certain_rows)& rows, const VolumeGroup& group, Layout layout) {
  if (layout.policy.empty()) layout.policy = group.allocation_policy;
  // An operand that is not a path in the group's state may stand for any PV.
  const auto is_unknown = [&group](const std::string& device) {
    return std::ranges::count(group.physical_volumes, device, &PhysicalVolume::device) == 0;
  };
  const bool all = layout.devices.empty() || std::ranges::any_of(layout.devices, is_unknown);
  std::vector<FreeAreas> pvs;
  for (const PhysicalVolume& pv : group.physical_volumes)
    if (is_usable(pv) && (all || std::ranges::count(layout.devices, pv.device) > 0))
      pvs.push_back(free_areas_of(pv));
  return to_bytes({rows(pvs, layout, group.extent_size) * layout.stripes}, group.extent_size);
}

Status check_mark(std::string_view what, const std::string& pool, double percent,
                  const std::optional<double>& mark) {
  if (!mark || percent < *mark) return {};
  return fail(Code::kResourceExhausted,
              "thin pool {} has a {} usage of {:.2f} %, at or above its high-water mark of {} %: "
              "extend the pool, or remove volumes",
              pool, what, percent, *mark)
      .because(reason::kPoolAboveMark)
      .with(key::kPool, pool)
      .with(key::kValue, percent)
      .with(key::kLimit, *mark);
}

// TopoLVM computes in double, too. A wider type would keep the rounding error of the ratio: 2.3 ×
// 10 GiB would be one byte less than 23 GiB. A double represents the size of a pool exactly.
Bytes provisioning_limit(const LogicalVolume& pool, double ratio) {
  const double limit = std::floor(static_cast<double>(pool.size.value) * ratio);
  constexpr auto kMax = std::numeric_limits<std::uint64_t>::max();
  if (limit >= static_cast<double>(kMax)) return {kMax};
  return {static_cast<std::uint64_t>(limit)};
}

// Virtual sizes can be petabytes, so the sum saturates instead of overflowing.
Bytes add(Bytes a, Bytes b) {
  const std::uint64_t sum = a.value + b.value;
  return {sum < a.value ? std::numeric_limits<std::uint64_t>::max() : sum};
}

}  // namespace

Bytes certain_size(const VolumeGroup& group, const Layout& layout) {
  return size_by(certain_rows, group, layout);
}

Bytes possible_size(const VolumeGroup& group, const Layout& layout) {
  return size_by(possible_rows, group, layout.computable ? layout : Layout{});
}

Status check_complete(const VolumeGroup& group) {
  std::vector<std::string> missing;
  for (const PhysicalVolume& pv : group.physical_volumes)
    if (pv.missing) missing.push_back(pv.id);
  if (missing.empty()) return {};
  return fail(
      Code::kUnavailable,
      "volume group {} lacks the PVs {}, and LVM refuses to change it: restore them "
      "(vgextend --restoremissing), or remove them from the group (vgreduce --removemissing)",
      group.name, fmt::join(missing, ", "));
}

Status check_pool_space(const VolumeGroup& group, const ThinPoolTarget& pool) {
  const LogicalVolume* const found = group.find(pool.name);
  if (found == nullptr || !found->usage) return {};
  const std::string name = fmt::format("{}/{}", group.name, pool.name);
  if (is_out_of_data_space(*found))
    return fail(Code::kResourceExhausted,
                "thin pool {} is out of data space: extend it (lvextend), or remove volumes", name)
        .because(reason::kNotEnoughSpace)
        .with(key::kPool, pool.name)
        .with(key::kAvailable, 0);
  RETURN_IF_ERROR(
      check_mark("data", name, found->usage->data_percent, pool.data_high_water_percent));
  return check_mark("metadata", name, found->usage->metadata_percent,
                    pool.metadata_high_water_percent);
}

Result<Bytes> provisionable(const VolumeGroup& group, const ThinPoolTarget& pool) {
  ASSIGN_OR_RETURN(const auto found, find_thin_pool(group, pool));
  Bytes provisioned;
  for (const LogicalVolume& lv : group.logical_volumes)
    if (lv.role == LvRole::kThin && lv.pool == pool.name) provisioned = add(provisioned, lv.size);
  return minus_floor_zero(provisioning_limit(*found, pool.overprovision_ratio), provisioned);
}

Result<Bytes> available(const VolumeGroup& group, const DeviceClass& device_class,
                        const OptionClass* option_class) {
  RETURN_IF_ERROR(check_complete(group));
  const bool has_metadata_space = check_metadata_space(group, kLeastVolumeText).has_value();
  if (!device_class.thin_pool) {
    if (!has_metadata_space) return Bytes{0};
    const Layout layout = layout_of(lvcreate_arguments(device_class, option_class));
    const Bytes free = minus_floor_zero(certain_size(group, layout), device_class.spare);
    // Round down to whole rows, so that a request for exactly this size succeeds.
    const std::uint64_t row = layout.stripes * group.extent_size.value;
    return Bytes{free.value / row * row};
  }
  RETURN_IF_ERROR(check_pool_usable(group, device_class));
  ASSIGN_OR_RETURN(const auto free, provisionable(group, *device_class.thin_pool));
  if (!has_metadata_space || !check_pool_space(group, *device_class.thin_pool)) return Bytes{0};
  return minus_floor_zero(free, device_class.spare);
}

}  // namespace lvmd::model
