#include "lvmd/volumes/observer/observation.hpp"

#include <fmt/format.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <algorithm>
#include <cmath>
#include <utility>

#include "lib/base/log.hpp"
#include "lvmd/lvm/state/pool_monitoring.hpp"
#include "lvmd/model/health.hpp"

namespace lvmd::volumes::observer {
namespace {

using std::chrono_literals::operator""min;
using std::chrono_literals::operator""s;

// LVM registers a pool with dmeventd within the command that activates the pool.
constexpr auto kDelay = 1s;
// The intervals between queries. The shorter one applies while a pool is not monitored.
constexpr auto kInterval = 5min;
constexpr auto kUnmonitoredInterval = 10s;

}  // namespace

void MonitoringSchedule::set_pools(std::vector<std::string> pools, Clock::time_point now) {
  if (pools != pools_ && !pools.empty()) schedule(now + kDelay);
  pools_ = std::move(pools);
}

void MonitoringSchedule::forget_pools() {
  pools_.clear();
  due_.reset();
}

void MonitoringSchedule::group_changed(Clock::time_point now) {
  if (pools_.empty()) return;
  const bool all_monitored = unmonitored_ && unmonitored_->empty();
  const Clock::duration usual = all_monitored ? kInterval : kUnmonitoredInterval;
  schedule(std::max(now + kDelay, last_ + retry_.value_or(usual)));
}

bool MonitoringSchedule::set_result(const Result<std::vector<std::string>>& pools,
                                    Clock::time_point now) {
  due_.reset();
  last_ = now;
  if (!pools) {
    retry_ = retry_ ? std::min<Clock::duration>(2 * *retry_, kInterval) : kUnmonitoredInterval;
    schedule(now + *retry_);
    return false;
  }
  retry_.reset();
  if (unmonitored_ == *pools) return false;
  unmonitored_ = *pools;
  return true;
}

void MonitoringSchedule::schedule(Clock::time_point at) { due_ = std::min(at, due_.value_or(at)); }

namespace {

// LVM's report has two decimal digits.
constexpr double kReportPrecision = 0.01;

bool is_same(const std::optional<model::PoolUsage>& known,
             const std::optional<model::PoolUsage>& now, double precision) {
  if (!known || !now) return known.has_value() == now.has_value();
  return std::abs(known->data_percent - now->data_percent) <= precision &&
         std::abs(known->metadata_percent - now->metadata_percent) <= precision;
}

bool is_same(const std::optional<model::PoolCondition>& known,
             const std::optional<model::ThinPoolState>& now) {
  if (!known || !now) return known.has_value() == now.has_value();
  return known->kernel == model::kernel_health(*now) &&
         known->kernel_transaction == now->transaction_id;
}

}  // namespace

bool usage_differs(const model::VolumeGroup& group, const PoolQuery& query) {
  return std::ranges::any_of(group.logical_volumes, [&](const model::LogicalVolume& lv) {
    if (lv.role != model::LvRole::kThinPool) return false;
    const auto pool = query(group.id, lv.id);
    if (!pool) return true;
    if (!is_same(lv.pool_condition, *pool)) return true;
    return !is_same(lv.usage, *pool ? (*pool)->usage : std::nullopt,
                    group.source == model::StateSource::kReport ? kReportPrecision : 0);
  });
}

bool redundancy_differs(const model::VolumeGroup& group, const RedundancyQuery& query) {
  return std::ranges::any_of(group.logical_volumes, [&](const model::LogicalVolume& lv) {
    if (!lv.redundancy) return false;
    const auto now = query(group.id, lv.id);
    return !now || *now != lv.redundancy;
  });
}

namespace {

using std::chrono_literals::operator""ms;
using std::chrono_literals::operator""s;

// A change causes several events: read after kQuiet without an event, but not later than
// kLongestBurst.
constexpr auto kQuiet = 20ms;
constexpr auto kLongestBurst = 200ms;
// Delays during the worker's changes. External changes must still be detected in 1 s [P-RUN-3].
constexpr auto kPostponement = 500ms;
constexpr auto kLongestPostponement = 700ms;
constexpr auto kDiscoveryInterval = 500ms;
// The retry delay after discovery has timed out.
constexpr auto kDiscoveryRetry = 1s;
constexpr auto kReportRetry = 10s;
// LVM commits a change on one disk after the other.
constexpr auto kCommitTime = 500ms;

bool has_same_devices(const std::optional<Result<model::VolumeGroup>>& before,
                      const std::optional<Result<model::VolumeGroup>>& now) {
  return before && *before && now && *now &&
         (*before)->physical_volumes == (*now)->physical_volumes;
}

}  // namespace

Observation::Observation(std::string volume_group, std::string lvm_path)
    : name_(std::move(volume_group)),
      reader_(name_, std::move(lvm_path), metadata::CopyPolicy::kVerifyAll) {}

void Observation::set_access(Result<model::VgAccess> access, Clock::time_point now) {
  pv_numbers_.clear();
  is_access_fresh_ = true;
  monitoring_.forget_pools();
  has_duplicates_ = !access && access.error().code == Code::kFailedPrecondition;
  if (access) {
    access_ = std::move(*access);
    unavailable_.reset();
    for (const std::string& path : access_.devices)
      if (struct stat status{}; ::stat(path.c_str(), &status) == 0)
        pv_numbers_.insert(status.st_rdev);
  } else {
    if (!access_.devices.empty()) last_good_access_ = std::move(access_);
    // After a timeout a device may hang, so it must not be read.
    may_be_renamed_ = access.error().code != Code::kDeadlineExceeded;
    if (access.error().code == Code::kDeadlineExceeded) discovery_due_ = now + kDiscoveryRetry;
    access.error().code = Code::kUnavailable;
    access_ = {};
    unavailable_ = std::move(access.error());
  }
  schedule_read(now);
}

void Observation::mark_changed(Clock::time_point now) {
  schedule_read(now);
  monitoring_.group_changed(now);
}

void Observation::schedule_read(Clock::time_point now) {
  if (!due_) first_event_ = now;
  due_ = std::min(now + kQuiet, first_event_ + kLongestBurst);
}

void Observation::postpone(Clock::time_point now) { postponed_until_ = now + kPostponement; }

std::optional<Clock::time_point> Observation::due() const {
  if (!due_) return std::nullopt;
  return std::max(*due_, std::min(postponed_until_, first_event_ + kLongestPostponement));
}

void Observation::set_unmonitored(const Result<std::vector<std::string>>& pools,
                                  Clock::time_point now) {
  if (!pools)
    log::warning(fmt::format("cannot query which pools of volume group {} dmeventd monitors: {}",
                             name_, pools.error().message),
                 {{log::kVg, name_}});
  // Not mark_changed(), because the result of a query must not schedule another query.
  if (monitoring_.set_result(pools, now)) schedule_read(now);
}

std::optional<model::VgState> Observation::state_if_changed(model::VgState state) {
  if (last_ && *last_ == state.group) return std::nullopt;
  last_ = state.group;
  return state;
}

std::optional<model::VgState> Observation::read(Clock::time_point now,
                                                const std::function<void()>& before_report) {
  due_.reset();
  if (unavailable_) {
    if (std::exchange(may_be_renamed_, false) && !last_good_access_.devices.empty())
      reader_.add_rename_hint(last_good_access_, *unavailable_);
    return state_if_changed(
        {.name = name_, .observed_at = monotonic_now(), .group = std::unexpected(*unavailable_)});
  }
  if (access_.devices.empty()) return std::nullopt;
  model::VgState state = reader_.read(access_, before_report);
  if (reader_.devices_replaced()) request_discovery(now);
  if (!state.group && reader_.report_failed() && last_ && last_->has_value()) {
    if (!std::exchange(stale_, true))
      log::warning(
          fmt::format("keeping the last state of volume group {}, trying again every {} s: {}",
                      name_, kReportRetry / 1s, state.group.error().message),
          {{log::kVg, name_}});
    due_ = first_event_ = now + kReportRetry;
    return std::nullopt;
  }
  if (std::exchange(stale_, false))
    log::notice(fmt::format("the state of volume group {} can be read again", name_),
                {{log::kVg, name_}});
  if (state.group && awaits_new_disk(*state.group)) {
    request_discovery(now);
    return std::nullopt;
  }
  if (state.group) {
    omit_unconfirmed_damage(*state.group, now);
    monitoring_.set_pools(state::active_pools(*state.group), now);
    state.group->unmonitored_pools = monitoring_.unmonitored();
  }
  const auto before = last_;
  auto changed = state_if_changed(std::move(state));
  // Query LVM only if the PVs have changed, so that a missing PV does not cause repeated queries.
  if (changed && !has_same_devices(before, last_)) mark_devices_changed(now);
  return changed;
}

bool Observation::awaits_new_disk(const model::VolumeGroup& group) {
  if (std::exchange(is_access_fresh_, false) || !last_ || !*last_) return false;
  return std::ranges::any_of(group.physical_volumes, [this](const model::PhysicalVolume& pv) {
    return pv.missing &&
           !std::ranges::contains((*last_)->physical_volumes, pv.id, &model::PhysicalVolume::id);
  });
}

void Observation::omit_unconfirmed_damage(model::VolumeGroup& group, Clock::time_point now) {
  auto& damaged = group.copies.damaged;
  // The field is emptied, so that a copy which is omitted does not count as a change of the state.
  const auto outdated = std::exchange(group.copies.outdated, {});
  const auto is_outdated = [&outdated](const std::string& copy) {
    return std::ranges::contains(outdated, copy);
  };
  if (!damaged || std::ranges::none_of(*damaged, is_outdated)) return outdated_since_.reset();
  if (!outdated_since_) outdated_since_ = now;
  if (now >= *outdated_since_ + kCommitTime) return;
  std::erase_if(*damaged, is_outdated);
  due_ = first_event_ = *outdated_since_ + kCommitTime;
}

void Observation::mark_devices_changed(Clock::time_point now) {
  // When a PV that is marked missing is back and has no outdated data, LVM accepts it.
  const bool misses_device =
      last_ && *last_ &&
      std::ranges::any_of((*last_)->physical_volumes, &model::PhysicalVolume::missing);
  const bool in_doubt = unavailable_.has_value() || reader_.devices_incomplete() || misses_device ||
                        (last_ && !last_->has_value());
  if (in_doubt) request_discovery(now);
}

void Observation::request_discovery(Clock::time_point now) {
  if (discovery_due_) return;
  discovery_due_ = std::max(now + kQuiet, last_discovery_ + kDiscoveryInterval);
}

void Observation::discovery_begun(Clock::time_point now) {
  discovery_due_.reset();
  last_discovery_ = now;
}

bool Observation::has_device(dev_t device) const {
  if (pv_numbers_.contains(device)) return true;
  return last_ && *last_ &&
         std::ranges::any_of((*last_)->logical_volumes, [device](const model::LogicalVolume& lv) {
           return lv.device && makedev(lv.device->major, lv.device->minor) == device;
         });
}

bool Observation::needs_polling() const {
  return last_ && *last_ &&
         std::ranges::any_of((*last_)->logical_volumes, [](const model::LogicalVolume& lv) {
           return lv.role == model::LvRole::kThinPool || lv.redundancy;
         });
}

void Observation::check_status(const PoolQuery& pools, const RedundancyQuery& redundancy,
                               Clock::time_point now) {
  if (last_ && *last_ && (usage_differs(**last_, pools) || redundancy_differs(**last_, redundancy)))
    schedule_read(now);
}

std::string Observation::id() const { return last_ && *last_ ? (*last_)->id : std::string{}; }

}  // namespace lvmd::volumes::observer
