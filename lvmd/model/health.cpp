#include "lvmd/model/health.hpp"

#include <fmt/format.h>

#include <array>
#include <cstddef>
#include <utility>
#include <variant>

#include "lib/base/reason.hpp"
#include "lvmd/model/condition.hpp"

namespace lvmd::model {
namespace {

template <typename Condition>
std::vector<std::string> names_of(const VolumeGroup& group, const Condition& condition) {
  std::vector<std::string> names;
  for (const LogicalVolume& lv : group.logical_volumes)
    if (condition(lv)) names.push_back(lv.name);
  return names;
}

}  // namespace

std::optional<Redundancy> redundancy_of(const TargetStatus& target) {
  if (const auto* const raid = std::get_if<RaidStatus>(&target)) {
    if (raid->health.contains('D')) return Redundancy::kDegraded;
    return raid->health.contains('a') ? Redundancy::kOutOfSync : Redundancy::kInSync;
  }
  if (const auto* const mirror = std::get_if<MirrorStatus>(&target)) {
    if (mirror->leg_failed) return Redundancy::kDegraded;
    return mirror->regions_in_sync < mirror->regions ? Redundancy::kOutOfSync : Redundancy::kInSync;
  }
  return std::nullopt;
}

std::vector<std::string> degraded_volumes(const VolumeGroup& group) {
  return names_of(group, [](const LogicalVolume& lv) {
    if (lv.redundancy == Redundancy::kDegraded) return true;
    return lv.partial && (lv.is_visible() || lv.redundancy);
  });
}

std::vector<std::string> out_of_sync_volumes(const VolumeGroup& group) {
  return names_of(group, [](const LogicalVolume& lv) {
    return lv.redundancy == Redundancy::kOutOfSync && !lv.partial;
  });
}

namespace {

std::unexpected<Error> pool_unavailable(const ThinPoolTarget& pool, std::string message) {
  return fail(Code::kUnavailable, "{}", std::move(message))
      .because(reason::kPoolUnavailable)
      .with(key::kPool, pool.name);
}

}  // namespace

PoolHealth kernel_health(const ThinPoolState& pool) {
  if (pool.error) return PoolHealth::kError;
  if (pool.failed) return PoolHealth::kFailed;
  if (pool.needs_check) return PoolHealth::kNeedsCheck;
  if (pool.read_only) return PoolHealth::kReadOnly;
  // The kernel sets its flag only when a write finds no chunk, and forgets it at a deactivation.
  const bool is_full = pool.out_of_data_space || (pool.usage && pool.usage->data_percent >= 100);
  return is_full ? PoolHealth::kOutOfDataSpace : PoolHealth::kOk;
}

std::string_view to_string(PoolHealth health) {
  // In the order of the enum.
  constexpr auto kNames =
      std::to_array<std::string_view>({"ok", "out_of_data_space", "read_only", "needs_check",
                                       "failed", "error", "transaction_id_mismatch"});
  const auto number = static_cast<std::size_t>(health);
  return number < kNames.size() ? kNames[number] : "unknown";
}

Result<const LogicalVolume*> find_thin_pool(const VolumeGroup& group, const ThinPoolTarget& pool) {
  const LogicalVolume* const found = group.find(pool.name);
  if (found == nullptr)
    return pool_unavailable(pool,
                            fmt::format("thin pool {}/{} does not exist", group.name, pool.name));
  if (found->role != LvRole::kThinPool)
    return pool_unavailable(pool, fmt::format("{}/{} is not a thin pool", group.name, pool.name));
  return found;
}

Result<const LogicalVolume*> find_usable_pool(const VolumeGroup& group,
                                              const ThinPoolTarget& pool) {
  const auto found = find_thin_pool(group, pool);
  if (!found) return found;
  const LogicalVolume& lv = **found;
  const PoolHealth health = lv.pool_condition.value_or(PoolCondition{}).health();
  if (Condition condition = condition_of(group, lv);
      condition.is_unusable() ||
      (health != PoolHealth::kOk && health != PoolHealth::kOutOfDataSpace))
    return pool_unavailable(pool, std::move(condition.message));
  if (!lv.pool_condition) return found;
  const std::string name = fmt::format("{}/{}", group.name, pool.name);
  // Without the usage, lvmd could not enforce the high-water marks.
  if (!lv.usage)
    return pool_unavailable(pool,
                            fmt::format("the usage of thin pool {} is unknown: try again", name));
  return found;
}

Status check_pool_exists(const VolumeGroup& group, const DeviceClass& device_class) {
  if (device_class.thin_pool) RETURN_IF_ERROR(find_thin_pool(group, *device_class.thin_pool));
  return {};
}

Status check_pool_usable(const VolumeGroup& group, const DeviceClass& device_class) {
  if (device_class.thin_pool) RETURN_IF_ERROR(find_usable_pool(group, *device_class.thin_pool));
  return {};
}

bool is_out_of_data_space(const LogicalVolume& pool) {
  return pool.pool_condition && pool.pool_condition->health() == PoolHealth::kOutOfDataSpace;
}

std::string_view state_of_pool(const LogicalVolume& pool) {
  if (pool.activation_failed || pool.disk_access >= DiskAccess::kStale)
    return to_string(PoolHealth::kFailed);
  return pool.pool_condition ? to_string(pool.pool_condition->health()) : "inactive";
}

}  // namespace lvmd::model
