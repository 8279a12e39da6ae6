#include "lvmd/volumes/worker/monitoring/monitor.hpp"

#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <future>

#include "lib/base/log.hpp"
#include "lvmd/lvm/devmapper/device_mapper.hpp"
#include "lvmd/model/capacity/autoextend.hpp"
#include "lvmd/volumes/worker/execution/device_checks.hpp"

namespace lvmd::volumes::worker {
namespace {

// The kernel's only event is for a mark that LVM sets from lvm.conf, so lvmd reads the status.
constexpr std::chrono::milliseconds kIdleInterval{2000};
constexpr std::chrono::milliseconds kFillingInterval{250};
constexpr std::chrono::seconds kExtensionRetry{5};

struct DirtyCache {
  model::Bytes size;
  model::Bytes limit;
};

DirtyCache read_dirty_cache() {
  DirtyCache cache;
  std::ifstream counters{"/proc/vmstat"};
  std::string name;
  for (std::uint64_t pages = 0; counters >> name >> pages;) {
    const std::uint64_t bytes = pages * static_cast<std::uint64_t>(::getpagesize());
    if (name == "nr_dirty" || name == "nr_writeback") cache.size.value += bytes;
    if (name == "nr_dirty_threshold") cache.limit.value = bytes;
  }
  return cache;
}

}  // namespace

void Monitor::update(const model::VgState& state) {
  if (!state.group) return;
  group_id_ = state.group->id;
  for (const model::LogicalVolume& lv : state.group->logical_volumes)
    if (lv.role == model::LvRole::kThinPool) pools_[lv.name].id = lv.id;
  throttle_.update(*state.group);
  enforce_limits();
}

std::optional<std::chrono::milliseconds> Monitor::due() const {
  if (!throttle_.has_limits() &&
      model::autoextended_pools(catalog_, executor_.volume_group()).empty())
    return std::nullopt;
  return std::max(std::chrono::milliseconds{0},
                  std::chrono::ceil<std::chrono::milliseconds>(due_ - Clock::now()));
}

bool Monitor::step() {
  due_ = Clock::now() + kIdleInterval;
  const bool extended = extend_pools();
  enforce_limits();
  return extended;
}

void Monitor::enforce_limits() {
  const Status enforced = throttle_.enforce();
  recovery_.set_warning("IO limits",
                        enforced ? "" : "cannot set IO limits: " + enforced.error().message);
}

cgroup::LiftedLimits Monitor::lift_limits(const model::LogicalVolume& lv) {
  auto lifted = throttle_.lift(lv);
  if (lifted) return std::move(*lifted);
  log::warning(fmt::format("cannot lift the IO limits of {}: {}", lv.path, lifted.error().message));
  return {};
}

Status Monitor::flush(const model::LogicalVolume& source, const model::DeviceState& device,
                      model::VgState& state) {
  lift_limits(source);
  const bool may_grow = !model::autoextended_pools(catalog_, executor_.volume_group()).empty();
  if (!may_grow) return flush_for_snapshot(device, /*always=*/false);
  const model::Bytes dirty = read_dirty_cache().size;
  auto flushed =
      std::async(std::launch::async, [device] { return flush_for_snapshot(device, true); });
  bool extended = false;
  while (flushed.wait_for(kFillingInterval) != std::future_status::ready)
    extended |= extend_pools();
  extended |= extend_pools();
  extended |= prepare_freeze(*state.group, source.pool, dirty);
  if (extended) state = group_.read();
  return flushed.get();
}

// The freeze writes what was cached since the flush began, and LVM holds the group's lock
// meanwhile. If that filled the pool, nothing could extend it before the writes fail.
bool Monitor::prepare_freeze(const model::VolumeGroup& group, const std::string& pool,
                             model::Bytes dirty) {
  const auto targets = model::autoextended_pools(catalog_, executor_.volume_group());
  const auto target = std::ranges::find(targets, pool, &model::ThinPoolTarget::name);
  if (target == targets.end()) return false;
  // The writers continue during an extension, and the metadata space may take the first one.
  constexpr int kMostExtensions = 3;
  Pool& known = pools_[pool];
  const Clock::time_point retry_at = known.retry_at;
  for (int count = 0; count < kMostExtensions; ++count) {
    const DirtyCache now = read_dirty_cache();
    dirty = std::max(dirty, now.size);
    if (!extend(**target, known, model::expected_at_freeze(group, pool, dirty, now.limit))) {
      known.retry_at = retry_at;
      return count > 0;
    }
    const bool has_failed = known.retry_at != Clock::time_point{};
    if (has_failed) break;
  }
  return true;
}

bool Monitor::extend_pools() {
  bool extended = false;
  for (const model::ThinPoolTarget* target :
       model::autoextended_pools(catalog_, executor_.volume_group()))
    if (Pool& pool = pools_[target->name];
        pool.retry_at <= Clock::now() && has_reached_threshold(*target, pool))
      extended |= extend(*target, pool);
  return extended;
}

bool Monitor::has_reached_threshold(const model::ThinPoolTarget& target, Pool& pool) {
  const auto reading = executor_.report_step("dmsetup status", target.name, kProbeTimeout);
  const auto status = devmapper::DeviceMapper{}.thin_pool(group_id_, pool.id);
  // The pool is inactive, or somebody has replaced it. Only the metadata shows which.
  if (!status || !*status) return true;
  const model::PoolUsage now = (*status)->usage.value_or(model::PoolUsage{});
  if (std::exchange(pool.data_percent, now.data_percent) < now.data_percent)
    due_ = Clock::now() + kFillingInterval;
  if (now.data_percent >= target.autoextend->threshold_percent ||
      now.metadata_percent >= model::metadata_threshold(*target.autoextend))
    return true;
  recovery_.set_warning("extension of " + target.name, "");
  return false;
}

bool Monitor::extend(const model::ThinPoolTarget& target, Pool& pool, model::Bytes expected) {
  pool.retry_at = Clock::now() + kExtensionRetry;
  // The observer reports a group that cannot be read, and knows when to look for it again.
  if (!group_.access() || recovery_.failures().contains(target.name)) return false;
  model::VgState state = group_.read();
  const model::LogicalVolume* const lv = state.group ? state.group->find(target.name) : nullptr;
  if (lv == nullptr) return false;
  group_id_ = state.group->id;
  pool.id = lv->id;
  const Plan plan = plan_pool_extension(*state.group, target, expected);
  if (plan.commands.empty()) return false;
  const std::string path = executor_.path(target.name);
  const Status done = execute_(plan, state);
  recovery_.set_warning("extension of " + target.name,
                        done ? ""
                             : fmt::format("cannot extend thin pool {}: {}. lvmd keeps trying",
                                           path, done.error().message));
  if (!done) return true;
  pool.retry_at = {};
  due_ = Clock::now() + kFillingInterval;
  log::notice(fmt::format("extended thin pool {}{}", path,
                          expected.value == 0 ? ", which had reached its threshold"
                                              : " for the cached data of a snapshot's source"),
              {{log::kVg, executor_.volume_group()}, {log::kLv, target.name}});
  return true;
}

}  // namespace lvmd::volumes::worker
