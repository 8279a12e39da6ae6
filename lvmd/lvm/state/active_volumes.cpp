#include "lvmd/lvm/state/active_volumes.hpp"

#include <algorithm>
#include <cctype>
#include <initializer_list>
#include <variant>

#include "lvmd/model/health.hpp"

namespace lvmd::state {
namespace {

using Snapshot = LvCondition::Snapshot;

bool is_any(const metadata::LvMetadata& lv, std::initializer_list<metadata::LvTrait> traits) {
  return std::ranges::any_of(traits, [&lv](metadata::LvTrait trait) { return lv.is(trait); });
}

// The letter for the volume's own segments. A cache hides the type below it.
char own_type(const metadata::LvMetadata& lv) {
  switch (lv.kind) {
    case metadata::LvKind::kCache:
    case metadata::LvKind::kCachePool:
    case metadata::LvKind::kWritecache:
      return 'C';
    case metadata::LvKind::kRaid:
      return lv.is(metadata::LvTrait::kNotSynced) ? 'R' : 'r';
    case metadata::LvKind::kMirror:
      return lv.is(metadata::LvTrait::kNotSynced) ? 'M' : 'm';
    case metadata::LvKind::kThin:
      if (lv.is(metadata::LvTrait::kMergingOrigin)) return 'O';
      return lv.is(metadata::LvTrait::kMergingSnapshot) ? 'S' : 'V';
    case metadata::LvKind::kThinPool:
      return 't';
    case metadata::LvKind::kPlain:
    case metadata::LvKind::kSnapshotPair:
      break;
  }
  return lv.is(metadata::LvTrait::kVirtual) ? 'v' : '-';
}

// The letter for a plain volume that is a part of another volume.
char part_type(const metadata::LvMetadata& lv, bool in_sync) {
  if (lv.is(metadata::LvTrait::kThinPoolData)) return 'T';
  if (lv.is(metadata::LvTrait::kMirrorImage)) return in_sync ? 'i' : 'I';
  // A visible image was split off with tracking. It is never in sync.
  if (lv.is(metadata::LvTrait::kRaidImage)) return in_sync && !lv.visible ? 'i' : 'I';
  if (lv.is(metadata::LvTrait::kMirrorLog)) return 'l';
  if (lv.is(metadata::LvTrait::kCowStore))
    return lv.is(metadata::LvTrait::kMergingSnapshot) ? 'S' : 's';
  return is_any(lv, {metadata::LvTrait::kCacheOrigin, metadata::LvTrait::kWritecacheOrigin}) ? 'o'
                                                                                             : '-';
}

// An LV can have several roles. This checks them in the same order as LVM.
char volume_type(const metadata::LvMetadata& lv, bool in_sync) {
  if (lv.is(metadata::LvTrait::kPvmove)) return 'p';
  if (lv.is(metadata::LvTrait::kConverting)) return 'c';
  if (is_any(lv, {metadata::LvTrait::kSnapshotOrigin, metadata::LvTrait::kExternalOrigin}))
    return lv.is(metadata::LvTrait::kMergingOrigin) ? 'O' : 'o';
  if (is_any(lv, {metadata::LvTrait::kThinPoolMetadata, metadata::LvTrait::kCachePoolMetadata,
                  metadata::LvTrait::kPoolSpare, metadata::LvTrait::kRaidMetadata}))
    return 'e';
  if (is_any(lv, {metadata::LvTrait::kCacheVolume, metadata::LvTrait::kCachePoolData})) return 'C';
  const char own = own_type(lv);
  return own != '-' ? own : part_type(lv, in_sync);
}

char permissions(const metadata::LvMetadata& lv, const std::optional<model::DeviceState>& device) {
  char letter = '-';
  if (!lv.is(metadata::LvTrait::kPvmove) && lv.writable)
    letter = 'w';
  else if (!lv.is(metadata::LvTrait::kPvmove) && lv.readable)
    letter = 'r';
  // 'R': the device is read-only although the metadata allows writing.
  return letter != 'r' && device && device->read_only ? 'R' : letter;
}

char allocation(const metadata::LvMetadata& lv) {
  return lv.is(metadata::LvTrait::kLocked)
             ? static_cast<char>(std::toupper(static_cast<unsigned char>(lv.allocation)))
             : lv.allocation;
}

char state(const std::optional<model::DeviceState>& device, const LvCondition& condition) {
  if (!device) return '-';
  if (condition.needs_check) return device->suspended ? 'C' : 'c';
  if (device->live_table && condition.snapshot == Snapshot::kInvalid)
    return device->suspended ? 'S' : 'I';
  if (device->live_table && condition.snapshot == Snapshot::kMergeFailed)
    return device->suspended ? 'M' : 'm';
  if (device->suspended) return 's';
  if (device->live_table) return 'a';
  return device->inactive_table ? 'i' : 'd';
}

char target_type(const metadata::LvMetadata& lv) {
  if (lv.kind == metadata::LvKind::kThin || lv.kind == metadata::LvKind::kThinPool) return 't';
  if (lv.kind == metadata::LvKind::kCache || lv.kind == metadata::LvKind::kCachePool ||
      lv.kind == metadata::LvKind::kWritecache ||
      is_any(lv, {metadata::LvTrait::kCacheVolume, metadata::LvTrait::kCacheOrigin,
                  metadata::LvTrait::kWritecacheOrigin}))
    return 'C';
  if (lv.kind == metadata::LvKind::kRaid ||
      is_any(lv, {metadata::LvTrait::kRaidImage, metadata::LvTrait::kRaidMetadata}))
    return 'r';
  if (lv.kind == metadata::LvKind::kMirror ||
      is_any(lv, {metadata::LvTrait::kMirrorImage, metadata::LvTrait::kMirrorLog,
                  metadata::LvTrait::kPvmove}))
    return 'm';
  if (is_any(lv, {metadata::LvTrait::kCowStore, metadata::LvTrait::kSnapshotOrigin})) return 's';
  return lv.is(metadata::LvTrait::kVirtual) ? 'v' : '-';
}

}  // namespace

std::string lv_attr(const metadata::LvMetadata& lv, const std::optional<model::DeviceState>& device,
                    const LvCondition& condition, bool zeroes_blocks) {
  const bool is_thin = lv.kind == metadata::LvKind::kThin || lv.kind == metadata::LvKind::kThinPool;
  return {
      volume_type(lv, condition.in_sync),
      permissions(lv, device),
      allocation(lv),
      lv.fixed_minor ? 'm' : '-',
      state(device, condition),
      device && device->open_count > 0 ? 'o' : '-',
      target_type(lv),
      is_thin && zeroes_blocks ? 'z' : '-',
      lv.partial ? 'p' : condition.health,
      lv.activation_skip ? 'k' : '-',
  };
}

namespace {

template <typename Value>
const Value* lookup(const std::map<std::string, Value, std::less<>>& map, const std::string& id) {
  const auto found = map.find(id);
  return found != map.end() ? &found->second : nullptr;
}

char pool_health(const model::ThinPoolState& pool) {
  if (pool.failed) return 'F';
  if (pool.out_of_data_space) return 'D';
  return pool.read_only ? 'M' : '-';
}

char cache_health(const model::CacheStatus& cache) {
  if (cache.failed) return 'F';
  return cache.read_only ? 'M' : '-';
}

}  // namespace

std::set<std::string, std::less<>> volumes_with_status(const metadata::VolumeGroupMetadata& group) {
  std::set<std::string, std::less<>> ids;
  for (const metadata::LvMetadata& lv : group.logical_volumes) {
    const bool by_kind =
        lv.kind == metadata::LvKind::kRaid || lv.kind == metadata::LvKind::kMirror ||
        lv.kind == metadata::LvKind::kCache || lv.kind == metadata::LvKind::kWritecache;
    if (by_kind || lv.is(metadata::LvTrait::kCowStore) || lv.is(metadata::LvTrait::kMergingOrigin))
      ids.insert(lv.id);
  }
  return ids;
}

// A volume under a cache has only its layer "-real".
const model::VolumeDevice* ActiveVolumes::own_device(const metadata::LvMetadata& lv) const {
  const bool under_cache = lv.is(metadata::LvTrait::kCacheOrigin) ||
                           lv.is(metadata::LvTrait::kWritecacheOrigin) ||
                           lv.is(metadata::LvTrait::kPendingDelete);
  return lookup(under_cache ? devices_.real : devices_.volumes, lv.id);
}

// If the LV has snapshots, its target is in the "-real" layer.
template <typename Status>
const Status* ActiveVolumes::status(const metadata::LvMetadata& lv) const {
  const bool layered =
      lv.is(metadata::LvTrait::kSnapshotOrigin) || lv.is(metadata::LvTrait::kExternalOrigin);
  const model::VolumeDevice* device = layered ? lookup(devices_.real, lv.id) : nullptr;
  if (device == nullptr) device = own_device(lv);
  return device != nullptr ? std::get_if<Status>(&device->target) : nullptr;
}

// The status of a running merge, from the origin's own device; null if there is none.
const model::CowSnapshotStatus* ActiveVolumes::merge_status(
    const metadata::LvMetadata* origin) const {
  if (origin == nullptr || !origin->is(metadata::LvTrait::kMergingOrigin)) return nullptr;
  const model::VolumeDevice* const device = own_device(*origin);
  const auto* const status =
      device != nullptr ? std::get_if<model::CowSnapshotStatus>(&device->target) : nullptr;
  return status != nullptr && status->is_merge ? status : nullptr;
}

const model::CowSnapshotStatus* ActiveVolumes::snapshot_status(
    const metadata::LvMetadata& lv) const {
  if (lv.is(metadata::LvTrait::kSnapshotOrigin)) return merge_status(&lv);
  if (!lv.is(metadata::LvTrait::kCowStore)) return nullptr;
  if (lv.is(metadata::LvTrait::kMergingSnapshot))
    if (const auto* const merge = merge_status(group_.find(lv.origin))) return merge;
  const model::VolumeDevice* const device = own_device(lv);
  return device != nullptr ? std::get_if<model::CowSnapshotStatus>(&device->target) : nullptr;
}

std::optional<model::DeviceState> ActiveVolumes::device(const metadata::LvMetadata& lv) const {
  const model::VolumeDevice* own = own_device(lv);
  // A snapshot that is being merged has no device of its own: its data is in the origin's device.
  if (lv.is(metadata::LvTrait::kCowStore) && lv.is(metadata::LvTrait::kMergingSnapshot)) {
    const metadata::LvMetadata* const origin = group_.find(lv.origin);
    if (merge_status(origin) != nullptr) own = own_device(*origin);
  }
  // lvs shows the "-tpool" layer of a thin pool. A used pool also has a top-level device, and
  // counts as inactive without it, even if thin volumes keep the layer active. The exception is a
  // pool that needs a check, so that this condition stays visible.
  if (const model::ThinPoolState* const pool = thin_pool_state(lv);
      pool != nullptr && lv.kind == metadata::LvKind::kThinPool)
    return own != nullptr || !lv.used_pool || pool->needs_check ? std::optional{pool->device}
                                                                : std::nullopt;
  return own != nullptr ? std::optional{own->state} : std::nullopt;
}

const metadata::LvMetadata* ActiveVolumes::thin_pool(const metadata::LvMetadata& lv) const {
  if (lv.kind == metadata::LvKind::kThinPool) return &lv;
  return lv.kind == metadata::LvKind::kThin ? group_.find(lv.pool) : nullptr;
}

const model::ThinPoolState* ActiveVolumes::thin_pool_state(const metadata::LvMetadata& lv) const {
  const metadata::LvMetadata* const pool = thin_pool(lv);
  return pool != nullptr ? lookup(devices_.thin_pools, pool->id) : nullptr;
}

LvCondition ActiveVolumes::condition(const metadata::LvMetadata& lv) const {
  LvCondition condition;
  if (const auto* const snapshot = snapshot_status(lv)) {
    if (snapshot->invalid)
      condition.snapshot = LvCondition::Snapshot::kInvalid;
    else if (snapshot->merge_failed)
      condition.snapshot = LvCondition::Snapshot::kMergeFailed;
  }
  if (lv.kind == metadata::LvKind::kThinPool) {
    const model::ThinPoolState* const pool = thin_pool_state(lv);
    condition.needs_check = pool != nullptr && pool->needs_check;
  } else if (lv.kind == metadata::LvKind::kCache) {
    const auto* const cache = status<model::CacheStatus>(lv);
    condition.needs_check = cache != nullptr && cache->needs_check;
  }
  condition.in_sync = in_sync(lv);
  condition.health = health(lv);
  return condition;
}

std::optional<model::Redundancy> ActiveVolumes::redundancy(const metadata::LvMetadata& lv) const {
  if (lv.is(metadata::LvTrait::kPvmove)) return std::nullopt;
  if (const auto* const raid = status<model::RaidStatus>(lv)) return model::redundancy_of(*raid);
  if (const auto* const mirror = status<model::MirrorStatus>(lv))
    return model::redundancy_of(*mirror);
  return std::nullopt;
}

bool ActiveVolumes::in_sync(const metadata::LvMetadata& lv) const {
  if (lv.is(metadata::LvTrait::kMirrorImage)) {
    const metadata::LvMetadata* const mirror = group_.find(lv.part_of);
    // A mirror with one image is always in sync.
    if (mirror == nullptr || mirror->stripes == 1) return mirror != nullptr;
    const auto* const mirrored = status<model::MirrorStatus>(*mirror);
    return mirrored != nullptr && mirrored->regions_in_sync >= mirrored->regions;
  }
  return lv.is(metadata::LvTrait::kRaidImage) && own_device(lv) != nullptr && leg_health(lv) == 'A';
}

char ActiveVolumes::health(const metadata::LvMetadata& lv) const {
  if (lv.kind == metadata::LvKind::kRaid) return raid_health(lv);
  if (lv.is(metadata::LvTrait::kRaidImage) || lv.is(metadata::LvTrait::kRaidMetadata))
    return raid_part_health(lv);
  if (lv.kind == metadata::LvKind::kThinPool) {
    const model::ThinPoolState* const pool = thin_pool_state(lv);
    return pool != nullptr ? pool_health(*pool) : '-';
  }
  if (lv.kind == metadata::LvKind::kThin) {
    // A thin volume counts as failed if and only if its pool has failed.
    const model::ThinPoolState* const pool = thin_pool_state(lv);
    return own_device(lv) != nullptr && pool != nullptr && pool->failed ? 'F' : '-';
  }
  // A cache pool has no device: its state is that of the cached volume.
  const metadata::LvMetadata* const cached =
      lv.is(metadata::LvTrait::kUsedCachePool) ? group_.find(lv.part_of) : &lv;
  if (const auto* const cache = cached != nullptr ? status<model::CacheStatus>(*cached) : nullptr)
    return cache_health(*cache);
  const auto* const writecache = status<model::WritecacheStatus>(lv);
  return writecache != nullptr && writecache->failed ? 'E' : '-';
}

char ActiveVolumes::raid_health(const metadata::LvMetadata& lv) const {
  if (own_device(lv) != nullptr) {
    const auto* const raid = status<model::RaidStatus>(lv);
    if (raid == nullptr || raid->health.contains('D')) return 'r';
    if (raid->mismatches != 0) return 'm';
    if (raid->action == "reshape") return 's';
  }
  // LVM also skips the first image.
  const bool has_removable_image =
      std::any_of(std::next(lv.images.begin()), lv.images.end(), [this](const std::string& name) {
        const metadata::LvMetadata* const image = group_.find(name);
        return image != nullptr && image->is(metadata::LvTrait::kRemoveAfterReshape);
      });
  return has_removable_image ? 'R' : '-';
}

char ActiveVolumes::raid_part_health(const metadata::LvMetadata& lv) const {
  if (own_device(lv) != nullptr && leg_health(lv).value_or('D') == 'D') return 'r';
  if (lv.is(metadata::LvTrait::kWritemostly)) return 'w';
  return lv.is(metadata::LvTrait::kRemoveAfterReshape) ? 'R' : '-';
}

std::optional<char> ActiveVolumes::leg_health(const metadata::LvMetadata& lv) const {
  const metadata::LvMetadata* const raid = group_.find(lv.part_of);
  if (raid == nullptr || own_device(*raid) == nullptr) return std::nullopt;
  const auto* const status_of_raid = status<model::RaidStatus>(*raid);
  if (status_of_raid == nullptr) return std::nullopt;
  const auto& legs = lv.is(metadata::LvTrait::kRaidMetadata) ? raid->raid_metadata : raid->images;
  const auto leg = static_cast<std::size_t>(std::ranges::find(legs, lv.name) - legs.begin());
  if (leg >= status_of_raid->health.size()) return std::nullopt;
  return status_of_raid->health[leg];
}

}  // namespace lvmd::state
