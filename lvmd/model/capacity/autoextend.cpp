#include "lvmd/model/capacity/autoextend.hpp"

#include <algorithm>

#include "lvmd/model/capacity/available.hpp"
#include "lvmd/model/condition.hpp"
#include "lvmd/model/erasure.hpp"
#include "lvmd/model/layout.hpp"

namespace lvmd::model {
namespace {

// dm-thin addresses a little less than 16 GiB of metadata, see lvmthin(7).
constexpr Bytes kMaxPoolMetadata{std::uint64_t{16192} << 20U};

// Returns as much of `wanted` as the sub-LV can take from `free`, in whole stripes.
Extents affordable(const VolumeGroup& group, const LogicalVolume& part, Bytes wanted, Bytes limit,
                   Bytes free) {
  const Layout layout = layout_of(part);
  const std::uint64_t row = group.extent_size.value * layout.stripes;
  const std::uint64_t rows = std::min({(wanted.value + row - 1) / row, limit.value / row,
                                       free.value / (group.extent_size.value * layout.areas()),
                                       guaranteed_size(group, layout).value / row});
  return {rows * layout.stripes};
}

Bytes wanted_increase(const LogicalVolume& pool, const Autoextend& settings, double data_percent) {
  const std::uint64_t step = settings.step.value != 0
                                 ? settings.step.value
                                 : pool.size.value / 100 * settings.step_percent;
  // After a step that leaves the usage above the threshold, another would follow at once.
  const double excess = data_percent / settings.threshold_percent - 1;
  return {
      std::max(step, static_cast<std::uint64_t>(excess * static_cast<double>(pool.size.value)))};
}

Bytes thick_under_erasure(const VolumeGroup& group) {
  Bytes total;
  for (const LogicalVolume& lv : group.logical_volumes)
    if (lv.pool.empty() && erasure_of(lv)) total.value += lv.size.value;
  return total;
}

// Returns the free space that the repair of a pool needs. It writes new metadata to LVM's spare LV,
// which is missing or too small after the removal of a disk, for example.
Bytes needed_for_repair(const VolumeGroup& group) {
  Bytes largest;
  Bytes spare;
  for (const LogicalVolume& lv : group.logical_volumes) {
    if (lv.name.ends_with("_tmeta")) largest = std::max(largest, lv.size);
    if (lv.name.ends_with("_pmspare")) spare = lv.size;
  }
  return minus_floor_zero(largest, spare);
}

}  // namespace

double metadata_threshold(const Autoextend& settings) {
  // Empty metadata already occupies a tenth of a small metadata space. From 75 % on, LVM may refuse
  // new volumes.
  constexpr double kLowestPercent = 25;
  constexpr double kHighestPercent = 70;
  return std::clamp(settings.threshold_percent, kLowestPercent, kHighestPercent);
}

PoolExtension next_extension(const VolumeGroup& group, const ThinPoolTarget& target) {
  const LogicalVolume* const pool = group.find(target.name);
  const LogicalVolume* const data = group.find(target.name + "_tdata");
  const LogicalVolume* const metadata = group.find(target.name + "_tmeta");
  if (!target.autoextend || pool == nullptr || !pool->usage || data == nullptr ||
      metadata == nullptr)
    return {};
  const Autoextend& settings = *target.autoextend;
  const std::string name = fmt::format("{}/{}", group.name, target.name);
  const Bytes erasing = thick_under_erasure(group);
  PoolExtension extension;
  Status complete = check_complete(group);
  if (complete) complete = check_legs_can_grow(group, *pool);
  if (!complete) {
    if (pool->usage->data_percent >= settings.threshold_percent ||
        pool->usage->metadata_percent >= metadata_threshold(settings))
      extension.obstacle = fmt::format("thin pool {} has reached its threshold and cannot grow: {}",
                                       name, complete.error().message);
    return extension;
  }
  // An extension would reconnect the pool while its volumes are in use [P-COND-2].
  if (pool->disk_access == DiskAccess::kStale) return extension;
  if (pool->usage->metadata_percent >= metadata_threshold(settings)) {
    // Full metadata can damage the pool, so it may take the reserve. LVM extends its spare too.
    extension.metadata =
        affordable(group, *metadata, metadata->size,
                   minus_floor_zero(kMaxPoolMetadata, metadata->size), {group.free().value / 2});
    if (extension.metadata.value != 0) return extension;
    extension.awaits_erasure = erasing.value != 0 && metadata->size < kMaxPoolMetadata;
    if (!extension.awaits_erasure)
      extension.obstacle = fmt::format(
          "the metadata of thin pool {} has reached its threshold and cannot grow: add a disk to "
          "the "
          "volume group (lvmctl setup --disk), or remove snapshots and volumes",
          name);
  }
  const double data_percent = pool->usage->data_percent;
  if (data_percent < settings.threshold_percent) return extension;
  const Bytes limit =
      settings.max_size.value == 0 ? group.size() : minus_floor_zero(settings.max_size, pool->size);
  const Bytes reserve = std::max(settings.reserve, needed_for_repair(group));
  extension.data = affordable(group, *data, wanted_increase(*pool, settings, data_percent), limit,
                              minus_floor_zero(group.free(), reserve));
  if (extension.data.value != 0) return extension;
  const bool is_at_maximum = limit.value < group.extent_size.value * layout_of(*data).stripes;
  if (!is_at_maximum && erasing.value != 0 && group.free().value + erasing.value > reserve.value) {
    extension.awaits_erasure = true;
    return extension;
  }
  extension.obstacle = fmt::format(
      "thin pool {} has reached its threshold and cannot grow, because {}, or remove volumes", name,
      is_at_maximum ? "it has its maximum size: raise autoextend.max-size in lvmd.yaml"
                    : "the volume group has no space beyond autoextend.reserve: add a disk (lvmctl "
                      "setup --disk)");
  return extension;
}

std::vector<const ThinPoolTarget*> autoextended_pools(const ClassCatalog& catalog,
                                                      std::string_view volume_group) {
  std::vector<const ThinPoolTarget*> pools;
  for (const DeviceClass& each : catalog.device_classes)
    if (each.volume_group == volume_group && each.thin_pool && each.thin_pool->autoextend)
      pools.push_back(&*each.thin_pool);
  return pools;
}

std::uint32_t count_blocked_pools(const VolumeGroup& group, const ClassCatalog& catalog) {
  return static_cast<std::uint32_t>(std::ranges::count_if(
      autoextended_pools(catalog, group.name),
      [&](const auto* pool) { return !next_extension(group, *pool).obstacle.empty(); }));
}

}  // namespace lvmd::model
