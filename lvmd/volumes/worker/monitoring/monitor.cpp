#include "lvmd/volumes/worker/monitoring/monitor.hpp"

#include <algorithm>

#include "lib/base/log.hpp"
#include "lvmd/lvm/devmapper/device_mapper.hpp"
#include "lvmd/model/capacity/autoextend.hpp"
#include "lvmd/model/health.hpp"
#include "lvmd/volumes/worker/disks/pvmove.hpp"

namespace lvmd::volumes::worker {
namespace {

// The kernel's only event is for a mark that LVM sets from lvm.conf, so lvmd reads the status.
constexpr std::chrono::milliseconds kIdleInterval{2000};
constexpr std::chrono::milliseconds kFillingInterval{250};
constexpr std::chrono::seconds kExtensionRetry{5};
// By default, the kernel gives the writes to a full pool the same time.
constexpr std::chrono::minutes kFullPoolTimeout{1};
constexpr std::chrono::seconds kLongestWaitForReleases{20};

}  // namespace

void Monitor::update(const model::VgState& state) {
  if (!state.group) return;
  group_id_ = state.group->id;
  for (const model::LogicalVolume& lv : state.group->logical_volumes)
    if (lv.role == model::LvRole::kThinPool) pools_[lv.name].id = lv.id;
  for (const auto& [name, pool] : pools_) static_cast<void>(will_extend(*state.group, name));
  retention_.update(state);
  throttle_.update(*state.group);
  enforce_limits();
}

std::optional<std::chrono::milliseconds> Monitor::due() const {
  if (!throttle_.has_limits() && !retention_.has_volumes() &&
      model::autoextended_pools(catalog_, executor_.volume_group()).empty())
    return std::nullopt;
  return std::max(std::chrono::milliseconds{0},
                  std::chrono::ceil<std::chrono::milliseconds>(due_ - Clock::now()));
}

bool Monitor::step() {
  due_ = Clock::now() + kIdleInterval;
  const bool released = release_volume();
  const bool extended = extend_pools();
  enforce_limits();
  if (released) due_ = {};
  return released || extended;
}

bool Monitor::release_volume() {
  if (!retention_.has_volumes()) return false;
  for (auto& [name, pool] : pools_)
    if (const auto usage = read_usage(name, pool)) retention_.set_usage(name, *usage);
  return retention_.step();
}

// Returns true while an extension should wait for the space of removed volumes. The wait is short,
// because the kernel fails the writes to a full pool after a timeout. An extension of the metadata
// never waits, because full metadata can damage the pool.
bool Monitor::awaits_releases(const model::VolumeGroup& group, const model::ThinPoolTarget& target,
                              Pool& pool) {
  const auto holds_space = [&target](const model::LogicalVolume& lv) {
    return lv.pool == target.name && model::is_kept_or_released(lv);
  };
  if (model::next_extension(group, target).metadata.value != 0 ||
      std::ranges::none_of(group.logical_volumes, holds_space))
    return false;
  if (!pool.waits_since) pool.waits_since = Clock::now();
  if (Clock::now() - *pool.waits_since > kLongestWaitForReleases) return false;
  pool.retry_at = due_ = Clock::now() + kFillingInterval;
  return true;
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

bool Monitor::is_full(const std::string& pool) const {
  const auto known = pools_.find(pool);
  if (known == pools_.end()) return false;
  const auto reading = executor_.report_step("dmsetup status", pool, kProbeTimeout);
  const auto status = devmapper::DeviceMapper{}.thin_pool(group_id_, known->second.id);
  return status && *status && (*status)->out_of_data_space;
}

bool Monitor::will_extend(const model::VolumeGroup& group, const std::string& pool) {
  const auto targets = model::autoextended_pools(catalog_, executor_.volume_group());
  const auto target = std::ranges::find(targets, pool, &model::ThinPoolTarget::name);
  if (target == targets.end()) return false;
  const model::PoolExtension extension = model::next_extension(group, **target);
  Pool& known = pools_[pool];
  if (extension.is_possible() && !known.has_failed) due_ = known.retry_at = {};
  const bool is_expected = extension.is_possible() || extension.awaits_erasure;
  if (!is_expected || !model::is_out_of_data_space(*group.find(pool))) {
    known.full_since.reset();
    return is_expected;
  }
  if (!known.full_since) known.full_since = Clock::now();
  return Clock::now() - *known.full_since < kFullPoolTimeout;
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

std::optional<model::PoolUsage> Monitor::read_usage(const std::string& name, Pool& pool) {
  const auto reading = executor_.report_step("dmsetup status", name, kProbeTimeout);
  const auto status = devmapper::DeviceMapper{}.thin_pool(group_id_, pool.id);
  if (!status || !*status) return std::nullopt;
  const model::PoolUsage now = (*status)->usage.value_or(model::PoolUsage{});
  if (std::exchange(pool.data_percent, now.data_percent) < now.data_percent)
    due_ = Clock::now() + kFillingInterval;
  return now;
}

bool Monitor::has_reached_threshold(const model::ThinPoolTarget& target, Pool& pool) {
  const auto now = read_usage(target.name, pool);
  // Without a usage, only the metadata shows what has happened to the pool.
  if (!now || now->data_percent >= target.autoextend->threshold_percent ||
      now->metadata_percent >= model::metadata_threshold(*target.autoextend))
    return true;
  pool.waits_since.reset();
  recovery_.set_warning("extension of " + target.name, "");
  return false;
}

void Monitor::interrupt_move(const std::string& pool) {
  const bool erases = std::ranges::any_of(catalog_.device_classes, [this](const auto& each) {
    return each.volume_group == executor_.volume_group() && each.erase != model::Erase::kNone;
  });
  const auto aborting = executor_.report_step("pvmove --abort", pool, kFullPoolTimeout);
  const Status aborted = abort_moves(group_, erases);
  log::notice(fmt::format("thin pool {} must grow, so lvmd aborts the move of its extents: {}",
                          executor_.path(pool), aborted ? "done" : aborted.error().message),
              {{log::kVg, executor_.volume_group()}, {log::kLv, pool}});
}

bool Monitor::extend(const model::ThinPoolTarget& target, Pool& pool) {
  pool.retry_at = Clock::now() + kExtensionRetry;
  // The observer reports a group that cannot be read, and knows when to look for it again.
  if (!group_.access() || recovery_.failures().contains(target.name)) return false;
  model::VgState state = group_.read();
  // LVM does not resize an LV that pvmove has locked. lvmctl repeats the move [P-DISK-4].
  if (const auto* const locked = state.group ? state.group->find(target.name) : nullptr;
      locked != nullptr && locked->is_moving &&
      model::next_extension(*state.group, target).is_possible()) {
    interrupt_move(target.name);
    state = group_.read();
  }
  // This also tells the erasures that the pool needs space.
  const Status reclaimed = state.group ? erasures_.reclaim_and_schedule(state) : Status{};
  const model::LogicalVolume* const lv = state.group ? state.group->find(target.name) : nullptr;
  if (lv == nullptr) return false;
  group_id_ = state.group->id;
  pool.id = lv->id;
  const Plan plan = plan_pool_extension(*state.group, target);
  const std::string path = executor_.path(target.name);
  if (plan.no_space) recovery_.set_warning("extension of " + target.name, plan.no_space->message);
  if (plan.commands.empty()) return false;
  if (awaits_releases(*state.group, target, pool)) return false;
  // If the reclaim has failed, free extents may hold old data. Only a pool that zeroes its chunks
  // hides that data, so no other pool is extended.
  const Status done = !reclaimed && model::skips_zeroing(*lv) ? reclaimed : execute_(plan, state);
  recovery_.set_warning("extension of " + target.name,
                        done ? ""
                             : fmt::format("cannot extend thin pool {}: {}. lvmd keeps trying",
                                           path, done.error().message));
  pool.has_failed = !done;
  if (!done) return true;
  pool.retry_at = {};
  pool.full_since.reset();
  due_ = Clock::now() + kFillingInterval;
  log::notice(fmt::format("extended thin pool {}, which had reached its threshold", path),
              {{log::kVg, executor_.volume_group()}, {log::kLv, target.name}});
  return true;
}

}  // namespace lvmd::volumes::worker
