#include "lvmd/volumes/worker/recovery/refresher.hpp"

#include <fmt/format.h>
#include <sys/sysmacros.h>

#include <algorithm>

#include "lib/base/fault_record.hpp"
#include "lib/base/log.hpp"
#include "lib/base/reason.hpp"
#include "lvmd/lvm/devmapper/group_devices.hpp"
#include "lvmd/lvm/state/disk_identity.hpp"
#include "lvmd/model/membership.hpp"
#include "lvmd/volumes/worker/execution/kernel_state.hpp"
#include "lvmd/volumes/worker/plan/commands.hpp"

namespace lvmd::volumes::worker {
namespace {

// The kernel sends no event when a device is closed.
constexpr std::chrono::seconds kCloseInterval{1};
constexpr std::chrono::seconds kDiskInterval{60};
constexpr std::chrono::seconds kLongestBackoff{600};
constexpr std::chrono::seconds kDisconnectTimeout{60};

}  // namespace

Status activate_pool(LvmExecutor& executor, const model::VolumeGroup& group,
                     const model::LogicalVolume& pool) {
  Status activated = executor.run(activate_command(executor.path(pool.name), pool));
  if (activated || activated.error().reason == reason::kLvmFailed)
    update_fault(Fault::kNotActivated, state::metadata_uuid(group, pool), !activated);
  return activated;
}

std::optional<std::chrono::milliseconds> Refresher::due() const {
  if (!due_) return std::nullopt;
  return std::max(std::chrono::milliseconds{0},
                  std::chrono::ceil<std::chrono::milliseconds>(*due_ - Clock::now()));
}

void Refresher::schedule(Clock::time_point at) { due_ = std::min(at, due_.value_or(at)); }

bool Refresher::may_try(const model::LogicalVolume& lv) {
  Backoff& backoff = backoffs_[lv.id];
  if (Clock::now() < backoff.until) {
    schedule(backoff.until);
    return false;
  }
  backoff.until = Clock::now() + backoff.delay;
  backoff.delay = std::min(3 * backoff.delay, kLongestBackoff);
  return true;
}

bool Refresher::step() {
  due_.reset();
  // The server reports when a disk or the group appears, but the reading after that can time out.
  if (awaits_disk_) schedule(Clock::now() + kDiskInterval);
  if (!group_.access() && !awaits_disk_) return false;
  const model::VgState state = group_.read();
  if (!state.group) return false;
  awaits_disk_ =
      std::ranges::any_of(state.group->logical_volumes, &model::LogicalVolume::has_stale_table);
  if (awaits_disk_) schedule(Clock::now() + kDiskInterval);
  if (const Status recorded = state::record_disks(*state.group); !recorded)
    log::info("cannot record the names of the disks: " + recorded.error().message);
  const auto pools = recovery_.pools();
  for (const model::LogicalVolume& lv : state.group->logical_volumes) {
    std::optional<Status> done;
    if (lv.role == model::LvRole::kThinPool && pools.contains(lv.name))
      done = tend_pool(*state.group, lv);
    else if (lv.has_stale_table && lv.is_visible() &&
             (model::is_managed(lv) || pools.contains(lv.pool)))
      done = refresh(*state.group, lv);
    if (!done) continue;
    if (!*done)
      log::warning(fmt::format("cannot make {} usable: {}. lvmd keeps trying", lv.path,
                               done->error().message),
                   {{log::kVg, state.name}, {log::kLv, lv.name}});
    wake();
    return true;
  }
  if (!due_) backoffs_.clear();
  return false;
}

std::optional<Status> Refresher::tend_pool(const model::VolumeGroup& group,
                                           const model::LogicalVolume& pool) {
  if (pool.disk_access == model::DiskAccess::kMissing) return std::nullopt;
  const bool is_new = examined_pools_.insert(pool.id).second;
  if (pool.disk_access == model::DiskAccess::kStale) {
    if (!may_try(pool)) return std::nullopt;
    // A new table would not make the kernel read the metadata again, or LVM check it.
    const auto removing = executor_.report_step("dmsetup remove", pool.name, kDisconnectTimeout);
    return disconnect_pool(group_, group, pool);
  }
  if (pool.pool_condition) {
    forget_fault(Fault::kNotActivated, state::metadata_uuid(group, pool));
    return refresh(group, pool);
  }
  const bool is_needed = std::ranges::any_of(group.logical_volumes, [&pool](const auto& lv) {
    return lv.pool == pool.name && lv.is_active();
  });
  if ((!is_new && !is_needed && !pool.activation_failed) ||
      recovery_.failures().contains(pool.name) || !may_try(pool))
    return std::nullopt;
  Status activated = activate_pool(executor_, group, pool);
  if (!activated || is_needed) return activated;
  // The pool may be inactive on purpose [P-REPAIR-2].
  return executor_.run(deactivate_command(executor_.path(pool.name)));
}

std::optional<Status> Refresher::refresh(const model::VolumeGroup& group,
                                         const model::LogicalVolume& lv) {
  if (!lv.has_stale_table || (!lv.is_active() && !lv.pool_condition)) return std::nullopt;
  if (const auto* const pool = group.find(lv.pool);
      pool != nullptr && (!pool->pool_condition || pool->disk_access >= model::DiskAccess::kStale))
    return std::nullopt;
  // A leg that has returned may have writes that the other one lacks, so a person must rebuild it.
  if (lv.disk_access != model::DiskAccess::kStale) return std::nullopt;
  if (!devmapper::is_closed(makedev(lv.device->major, lv.device->minor)).value_or(false)) {
    schedule(Clock::now() + kCloseInterval);
    return std::nullopt;
  }
  if (!may_try(lv)) return std::nullopt;
  // LVM skips the refresh of a pool that is active only through its volumes.
  Status refreshed = lv.is_active() ? Status{} : activate_pool(executor_, group, lv);
  if (refreshed) refreshed = executor_.run(refresh_command(executor_.path(lv.name), lv));
  if (refreshed)
    log::notice(fmt::format("reconnected {} to a disk that has returned", lv.path),
                {{log::kVg, group.name}, {log::kLv, lv.name}});
  return refreshed;
}

}  // namespace lvmd::volumes::worker
