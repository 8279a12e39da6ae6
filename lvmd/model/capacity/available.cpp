#include "lvmd/model/capacity/available.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>
#include <functional>
#include <limits>
#include <numeric>
#include <optional>
#include <span>
#include <string_view>

#include "lib/base/reason.hpp"
#include "lvmd/model/capacity/metadata_space.hpp"
#include "lvmd/model/condition.hpp"
#include "lvmd/model/erasure.hpp"
#include "lvmd/model/tags.hpp"

namespace lvmd::model {
namespace {

constexpr double kMoveLimitPercent = 95;

constexpr std::uint64_t divide_up(std::uint64_t a, std::uint64_t b) { return (a + b - 1) / b; }
constexpr std::uint64_t minus(std::uint64_t a, std::uint64_t b) { return a - std::min(a, b); }

std::uint64_t sum(std::span<const std::uint64_t> values) {
  return std::accumulate(values.begin(), values.end(), std::uint64_t{0});
}

// The free extents and the longest free area of each PV. Each list is in descending order.
struct Space {
  std::vector<std::uint64_t> free;
  std::vector<std::uint64_t> longest;
};

// Leaves out PVs that have no area of more than `too_short` extents.
Space space_of(const std::vector<FreeAreas>& pvs, std::uint64_t too_short) {
  Space space;
  for (const FreeAreas& areas : pvs) {
    if (areas.empty() || std::ranges::max(areas).value <= too_short) continue;
    space.longest.push_back(std::ranges::max(areas).value);
    space.free.push_back(0);
    for (const Extents area : areas) space.free.back() += area.value;
  }
  std::ranges::sort(space.free, std::greater{});
  std::ranges::sort(space.longest, std::greater{});
  return space;
}

// Enough extents for a mirror log or for the metadata of a RAID image: 8 KiB of superblocks, and
// one bit per region. With LVM's defaults, this is one extent up to almost 64 TiB.
std::uint64_t bitmap_extents(const Layout& layout, std::uint64_t rows, Bytes extent_size) {
  const std::uint64_t regions =
      divide_up(rows * layout.stripes * extent_size.value, layout.region_size.value);
  return divide_up(8192 + divide_up(regions, 8), extent_size.value);
}

}  // namespace

std::uint64_t guaranteed_extents_per_area(const std::vector<FreeAreas>& pvs, const Layout& layout,
                                          Bytes extent_size) {
  const std::uint64_t possible = max_extents_per_area(pvs, layout, extent_size);
  const std::uint64_t bitmap = bitmap_extents(layout, possible, extent_size);
  const std::uint64_t metadata = layout.raid_metadata ? bitmap : 0;
  const std::uint64_t log = layout.logs * bitmap;
  const auto [free, longest] = space_of(pvs, metadata);
  const std::size_t width = layout.areas();
  if (possible == 0 || free.size() < width) return 0;

  // Under a strict policy, only one area for each stripe and image is certain, and the log needs
  // a PV of its own.
  const bool strict = layout.policy == "contiguous" || layout.policy.starts_with("cling");
  const bool has_pv_for_log = free.size() > width && longest[width] >= log;
  if (strict && log > 0 && !has_pv_for_log) return 0;
  std::uint64_t rows = longest[width - 1];
  if (free.front() == longest.back()) {
    // Each PV has one area of the same length. LVM allocates "as much space as possible" at a
    // time, so it uses up whole sets of PVs. A PV that remains holds the log.
    if (!strict) rows *= free.size() / width;
    if (has_pv_for_log && (strict || free.size() % width != 0)) rows += log;
  } else if (!strict && log <= 1) {
    // LVM continues until fewer than `width` PVs have free extents. At worst, these are the
    // largest PVs. All others are then full, and a row has at most one extent of each. A log of
    // several extents might not fit into the pieces that remain.
    rows = std::max(free[width - 1], divide_up(sum(std::span{free}.subspan(width - 1)), width));
  }
  return std::min(minus(rows, metadata + log), possible);
}

std::uint64_t max_extents_per_area(const std::vector<FreeAreas>& pvs, const Layout& layout,
                                   Bytes extent_size) {
  const std::vector<std::uint64_t> free = space_of(pvs, 0).free;
  const std::size_t width = layout.areas();
  if (width == 0) return 0;
  std::uint64_t left = sum(free);
  // If only the log lacks space, lvcreate does not fail, but makes the volume too small.
  const std::uint64_t log = layout.logs * bitmap_extents(layout, left / width, extent_size);
  std::uint64_t rows = minus(left, log) / width;
  // Even if the i largest PVs take part in every row, the others must provide the other extents.
  if (layout.policy != "anywhere")
    for (std::size_t i = 1; i < width && i <= free.size(); ++i) {
      left -= free[i - 1];
      rows = std::min(rows, left / (width - i));
    }
  return minus(rows, layout.raid_metadata ? 1 : 0);
}

namespace {

bool is_usable(const PhysicalVolume& pv) { return !pv.missing && pv.allocatable; }

FreeAreas free_areas_of(const PhysicalVolume& pv) {
  if (pv.free_areas.empty() && pv.free.value > 0) return {pv.free};
  return pv.free_areas;
}

// Applies guaranteed_extents_per_area() or max_extents_per_area() to the PVs that the layout may
// use.
Bytes size_by(decltype(guaranteed_extents_per_area)& rows, const VolumeGroup& group,
              Layout layout) {
  if (layout.policy.empty()) layout.policy = group.allocation_policy;
  // An lvcreate operand that matches no known PV path may refer to any PV.
  const auto is_called = [](const PhysicalVolume& pv, const std::string& path) {
    return pv.device == path || std::ranges::contains(pv.paths, path);
  };
  const auto is_unknown = [&](const std::string& path) {
    return std::ranges::none_of(group.physical_volumes,
                                [&](const auto& pv) { return is_called(pv, path); });
  };
  const auto is_listed = [&](const PhysicalVolume& pv) {
    return std::ranges::any_of(layout.devices,
                               [&](const auto& path) { return is_called(pv, path); });
  };
  const bool all = layout.devices.empty() || std::ranges::any_of(layout.devices, is_unknown);
  std::vector<FreeAreas> pvs;
  for (const PhysicalVolume& pv : group.physical_volumes)
    if (is_usable(pv) && (all || is_listed(pv))) pvs.push_back(free_areas_of(pv));
  return to_bytes({rows(pvs, layout, group.extent_size) * layout.stripes}, group.extent_size);
}

Status check_high_water_mark(std::string_view what, const std::string& pool, double percent,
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

Bytes guaranteed_size(const VolumeGroup& group, const Layout& layout) {
  return size_by(guaranteed_extents_per_area, group, layout);
}

Bytes max_possible_size(const VolumeGroup& group, const Layout& layout) {
  return size_by(max_extents_per_area, group, layout.computable ? layout : Layout{});
}

Status check_complete(const VolumeGroup& group) {
  std::vector<std::string> missing;
  for (const PhysicalVolume& pv : group.physical_volumes)
    if (pv.missing) missing.push_back(condition_of(group, pv).message);
  if (missing.empty()) return {};
  return fail(Code::kUnavailable,
              "volume group {} is incomplete, so LVM creates and expands nothing in it: {}",
              group.name, fmt::join(missing, "; "));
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
  RETURN_IF_ERROR(check_high_water_mark("data", name, found->usage->data_percent,
                                        pool.data_high_water_percent));
  return check_high_water_mark("metadata", name, found->usage->metadata_percent,
                               pool.metadata_high_water_percent);
}

Status check_room_for_moves(const VolumeGroup& group, const LogicalVolume& lv) {
  const LogicalVolume* const pool = group.find(lv.pool);
  if (pool == nullptr || !pool->usage ||
      std::max(pool->usage->data_percent, pool->usage->metadata_percent) < kMoveLimitPercent)
    return {};
  return fail(Code::kResourceExhausted, "thin pool {}/{} is more than {} % full", group.name,
              pool->name, kMoveLimitPercent)
      .because(reason::kPoolAboveMark)
      .with(key::kPool, pool->name);
}

Bytes room_for_moves(const VolumeGroup& group, const ThinPoolTarget& target) {
  const LogicalVolume* const pool = group.find(target.name);
  if (pool == nullptr || !pool->usage) return {};
  std::uint64_t largest = pool->size.value;
  if (const auto& growth = target.autoextend) {
    largest += minus_floor_zero(group.free(), growth->reserve).value;
    if (growth->max_size.value != 0)
      largest = std::clamp(growth->max_size.value, pool->size.value, largest);
  }
  const double room = (static_cast<double>(largest) * kMoveLimitPercent) -
                      (static_cast<double>(pool->size.value) * pool->usage->data_percent);
  return {static_cast<std::uint64_t>(std::max(room / 100, 0.0))};
}

Result<Bytes> provisionable(const VolumeGroup& group, const ThinPoolTarget& pool) {
  ASSIGN_OR_RETURN(const auto found, find_thin_pool(group, pool));
  Bytes provisioned;
  for (const LogicalVolume& lv : group.logical_volumes)
    if (lv.role == LvRole::kThin && lv.pool == pool.name && !is_kept(lv) &&
        !find_value(lv.tags, kRoundKey))
      provisioned = add(provisioned, lv.size);
  return minus_floor_zero(provisioning_limit(*found, pool.overprovision_ratio), provisioned);
}

Result<Bytes> available(const VolumeGroup& group, const DeviceClass& device_class,
                        const OptionClass* option_class) {
  RETURN_IF_ERROR(check_complete(group));
  const bool has_metadata_space = check_metadata_space(group, kMinVolumeMetadataBytes).has_value();
  if (!device_class.thin_pool) {
    if (!has_metadata_space) return Bytes{0};
    const Layout layout = layout_of(lvcreate_arguments(device_class, option_class));
    const Bytes free = minus_floor_zero(guaranteed_size(group, layout), device_class.spare);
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
