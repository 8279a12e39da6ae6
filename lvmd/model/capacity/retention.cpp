#include "lvmd/model/capacity/retention.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "lib/base/parse_number.hpp"
#include "lib/base/split.hpp"
#include "lvmd/model/capacity/autoextend.hpp"
#include "lvmd/model/capacity/available.hpp"
#include "lvmd/model/capacity/metadata_space.hpp"
#include "lvmd/model/erasure.hpp"
#include "lvmd/model/tags.hpp"

namespace lvmd::model {
namespace {

using std::chrono::seconds;

// Below this usage of a pool, lvmd releases its next kept volume only after the previous one has
// been erased. From this usage on, lvmd does not wait.
constexpr double kUrgentPercent = 90;
// Volumes that are already overdue when lvmd first sees them expire one at a time, at this
// interval, so that a wrong clock does not release all of them at once [P-KEEP-5].
constexpr seconds kOverdueInterval = std::chrono::minutes{10};

std::string_view pool_of(const DeviceClass& device_class) {
  return device_class.thin_pool ? std::string_view{device_class.thin_pool->name} : "";
}

bool is_under_erasure(const LogicalVolume& lv) { return erasure_of(lv).has_value(); }

VolumeGroup without(VolumeGroup group, bool (*is_gone)(const LogicalVolume&)) {
  for (const LogicalVolume& lv : group.logical_volumes) {
    if (!is_gone(lv)) continue;
    group.copies.free.value += min_metadata_bytes(lv.tags).value;
    for (const auto& [disk, count] : lv.extents) {
      PhysicalVolume& pv = group.physical_volumes.at(disk);
      pv.free.value += count;
      pv.free_areas.push_back({count});
      pv.free_starts.push_back(0);
    }
  }
  std::erase_if(group.logical_volumes, is_gone);
  return group;
}

const DeviceClass* class_with_pool(const ClassCatalog& catalog, const VolumeGroup& group,
                                   std::string_view pool) {
  for (const DeviceClass& each : catalog.device_classes)
    if (each.volume_group == group.name && pool_of(each) == pool) return &each;
  return nullptr;
}

bool needs_relief(const VolumeGroup& group, const DeviceClass* device_class,
                  const LogicalVolume& pool) {
  if (!pool.usage) return false;
  const auto [data, metadata] = *pool.usage;
  const ThinPoolTarget target =
      device_class != nullptr ? *device_class->thin_pool : ThinPoolTarget{};
  const Autoextend growth = target.autoextend.value_or(Autoextend{});
  const bool is_below_thresholds =
      data < growth.threshold_percent && metadata < metadata_threshold(growth);
  const bool is_below_high_water = data < target.data_high_water_percent.value_or(100) &&
                                   metadata < target.metadata_high_water_percent.value_or(100);
  if (is_below_thresholds && is_below_high_water) return false;
  if (std::max(data, metadata) >= kUrgentPercent) return true;
  // An erasure that is in progress may free enough space.
  return std::ranges::none_of(group.logical_volumes, [&pool](const LogicalVolume& lv) {
    return lv.pool == pool.name && erasure_of(lv);
  });
}

bool keeps_a_pool_from_growing(const VolumeGroup& group, const ClassCatalog& catalog) {
  return std::ranges::any_of(autoextended_pools(catalog, group.name), [&group](const auto* pool) {
    if (next_extension(group, *pool).obstacle.empty()) return false;
    return next_extension(after_releases(group), *pool).is_possible();
  });
}

// True if less than a fifth of the group will be free when its erasures have ended.
bool is_short_of_space(const VolumeGroup& group) {
  return 5 * after_erasures(group).free().value < group.size().value;
}

bool is_short_of_metadata_space(const VolumeGroup& group) {
  const std::uint64_t quarter = group.copies.max_text_size.value / 4;
  return group.copies.free.value < quarter && after_erasures(group).copies.free.value < quarter;
}

// The oldest comes first, because the names of kept LVs sort by their age.
std::vector<const LogicalVolume*> releasable(const VolumeGroup& group,
                                             const Circumstances& circumstances) {
  std::vector<const LogicalVolume*> kept;
  for (const LogicalVolume& lv : group.logical_volumes)
    if (is_kept(lv) && !lv.is_moving && !circumstances.blocked.contains(lv.id)) kept.push_back(&lv);
  return kept;
}

}  // namespace

std::string removal_tag(const RemovalRecord& record) {
  return private_tag(kRemovedKey, fmt::format("{}/{}/{}/{}", record.at.time_since_epoch().count(),
                                              record.until.time_since_epoch().count(),
                                              record.remover, record.name));
}

RemovalRecord removal_of(const LogicalVolume& lv) {
  std::vector<std::string> parts = split(find_value(lv.tags, kRemovedKey).value_or(""), '/');
  parts.resize(4);
  const auto at = parse_number<std::uint32_t>(parts[0]);
  const auto until = parse_number<std::uint32_t>(parts[1]);
  if (!at || !until || *until < *at || parts[3].empty()) return {.name = lv.name};
  return {.at = std::chrono::sys_seconds{seconds{*at}},
          .until = std::chrono::sys_seconds{seconds{*until}},
          .remover = parts[2],
          .name = parts[3]};
}

bool is_worth_keeping(const VolumeGroup& group, const LogicalVolume& lv) {
  const auto has = [&lv](std::string_view key) { return find_value(lv.tags, key).has_value(); };
  const bool was_created_read_only =
      creation_of(lv.tags).value_or(CreationRecord{}).access_type == "ro";
  // A clone that a move has sealed is also read-only and has an origin, but it is not a snapshot.
  const bool looks_like_snapshot = !lv.origin.empty() && !lv.writable && !has(kSealedKey);
  const bool is_snapshot = lv.role == LvRole::kCowSnapshot || has(kRoundKey) ||
                           was_created_read_only || looks_like_snapshot;
  const bool is_unfinished = restore_begun(lv.tags) && !has(kAcceptedKey);
  // A cached volume is not kept, because the next volume of the class may need the same cache.
  if (is_snapshot || is_unfinished || lv.segment_type.contains("cache")) return false;
  // The metadata of each snapshot has the name of its origin, which may become longer. The name of
  // a kept volume has the form of a UUID.
  constexpr std::uint64_t kKeptNameBytes = 36;
  const auto snapshots = std::ranges::count(group.logical_volumes, lv.name, &LogicalVolume::origin);
  const Bytes increase{max_metadata_bytes({}, 1).value +
                       (kKeptNameBytes * static_cast<std::uint64_t>(snapshots))};
  return lv.disk_access < DiskAccess::kStale && check_complete(group) &&
         check_metadata_space(group, increase);
}

bool is_kept_or_released(const LogicalVolume& lv) {
  return is_kept(lv) || (erasure_of(lv) && find_value(lv.tags, kRemovedKey));
}

bool is_marked_for_release(const LogicalVolume& lv) {
  return is_kept(lv) && find_value(lv.tags, kReleaseKey);
}

const DeviceClass* class_at(const ClassCatalog& catalog, const VolumeGroup& group,
                            const LogicalVolume& lv) {
  return class_with_pool(catalog, group, lv.pool);
}

VolumeGroup after_erasures(VolumeGroup group) {
  return without(std::move(group), is_under_erasure);
}

VolumeGroup after_releases(VolumeGroup group) { return without(std::move(group), is_removed); }

bool offers_removed_space(const VolumeGroup& group, const DeviceClass& device_class) {
  return std::ranges::any_of(group.logical_volumes, [&](const LogicalVolume& lv) {
    const bool class_keeps_volumes = device_class.keep_removed != seconds{0};
    const bool is_offered = class_keeps_volumes ? is_removed(lv) : is_kept_or_released(lv);
    return is_offered && lv.pool == pool_of(device_class);
  });
}

Result<Bytes> offered(const VolumeGroup& group, const DeviceClass& device_class) {
  if (!offers_removed_space(group, device_class)) return available(group, device_class);
  return available(after_releases(group), device_class);
}

std::optional<Release> next_release(const VolumeGroup& group, const ClassCatalog& catalog,
                                    const Circumstances& circumstances) {
  const std::vector<const LogicalVolume*> kept = releasable(group, circumstances);
  const auto oldest_in = [&kept](std::string_view pool) {
    const auto found = std::ranges::find(kept, pool, &LogicalVolume::pool);
    return found == kept.end() ? nullptr : *found;
  };
  if (kept.empty()) return std::nullopt;

  for (const LogicalVolume& pool : group.logical_volumes)
    if (pool.role == LvRole::kThinPool && oldest_in(pool.name) != nullptr &&
        needs_relief(group, class_with_pool(catalog, group, pool.name), pool))
      return Release{oldest_in(pool.name), "its thin pool has reached its threshold"};
  // If LVM commits while a disk is missing, an administrator must later reattach that disk. Only a
  // filling pool, whose writers would fail, justifies that.
  if (!check_complete(group)) return std::nullopt;
  for (const LogicalVolume* const lv : kept)
    if (is_marked_for_release(*lv)) return Release{lv, "the removal of a disk needs its space"};
  if (const auto& pool = circumstances.requested; pool && oldest_in(*pool) != nullptr)
    return Release{oldest_in(*pool), "a request needs its space"};
  if (const LogicalVolume* const thick = oldest_in("")) {
    if (is_short_of_space(group))
      return Release{thick, "less than a fifth of the volume group is free"};
    if (keeps_a_pool_from_growing(group, catalog))
      return Release{thick, "a thin pool needs its space"};
  }
  if (std::ranges::count_if(group.logical_volumes, is_kept) > kMaxKeptVolumes)
    return Release{kept.front(), "the volume group has too many removed volumes"};
  if (is_short_of_metadata_space(group))
    return Release{kept.front(), "less than a quarter of LVM's metadata area is free"};
  for (const LogicalVolume* const lv : kept)
    if (circumstances.expired.contains(lv->id)) return Release{lv, "its time has ended"};
  return std::nullopt;
}

void Expiry::observe(const VolumeGroup& group, Now now) {
  const auto known = std::exchange(deadlines_, {});
  int overdue = 0;
  for (const LogicalVolume& lv : group.logical_volumes) {
    if (!is_kept(lv)) continue;
    const RemovalRecord record = removal_of(lv);
    // A volume may have returned and been removed again since the last call.
    if (const auto same = known.find(lv.id);
        same != known.end() && same->second.until == record.until) {
      deadlines_.insert(*same);
      continue;
    }
    const bool is_overdue = record.until <= now.wall;
    if (is_overdue) ++overdue;
    const seconds left = is_overdue ? overdue * kOverdueInterval : record.until - now.wall;
    deadlines_[lv.id] = {.until = record.until,
                         .earliest = now.steady + left,
                         .latest = now.steady + (record.until - record.at)};
  }
}

std::set<std::string> Expiry::expired(Now now) const {
  std::set<std::string> ids;
  for (const auto& [id, deadline] : deadlines_) {
    const bool both_clocks_agree = now.steady >= deadline.earliest && now.wall >= deadline.until;
    if (now.steady >= deadline.latest || both_clocks_agree) ids.insert(id);
  }
  return ids;
}

}  // namespace lvmd::model
