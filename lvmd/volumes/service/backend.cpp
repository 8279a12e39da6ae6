#include "lvmd/volumes/service/backend.hpp"

#include <limits.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <iterator>
#include <ranges>
#include <utility>

#include "lib/base/log.hpp"
#include "lib/base/this_process.hpp"
#include "lvmd/volumes/service/responses.hpp"
#include "lvmd/volumes/service/state_metrics.hpp"

namespace lvmd::volumes {
namespace {

constexpr double kStep = 0.1;
// 10.3 − 10.2 is a little less than 0.1 in binary.
constexpr double kRounding = 1e-9;

bool is_step(double sent, double newer, std::optional<double> high_water) {
  if (std::abs(newer - sent) >= kStep - kRounding) return true;
  return high_water && (sent >= *high_water) != (newer >= *high_water);
}

// Resets each percentage in `newer` to its value in `sent` if the difference is insignificant.
void keep_small_changes(const model::ClassCatalog& catalog, const proto::WatchItem& sent,
                        proto::WatchItem& newer) {
  if (!sent.has_thin_pool() || !newer.has_thin_pool()) return;
  const model::DeviceClass* const device_class = catalog.find_device_class(newer.device_class());
  if (device_class == nullptr || !device_class->thin_pool) return;
  const model::ThinPoolTarget& pool = *device_class->thin_pool;
  const proto::ThinPoolItem& before = sent.thin_pool();
  proto::ThinPoolItem& after = *newer.mutable_thin_pool();
  if (!is_step(before.data_percent(), after.data_percent(), pool.data_high_water_percent))
    after.set_data_percent(before.data_percent());
  if (!is_step(before.metadata_percent(), after.metadata_percent(),
               pool.metadata_high_water_percent))
    after.set_metadata_percent(before.metadata_percent());
}

// Summarizes the changes of a group to which its worker must react.
std::string recovery_inputs(const model::VolumeGroup& group) {
  std::string summary = group.name;
  for (const model::PhysicalVolume& pv : group.physical_volumes) summary += " " + pv.device;
  for (const model::LogicalVolume& lv : group.logical_volumes)
    if (lv.disk_access >= model::DiskAccess::kStale || lv.activation_failed) summary += lv.id;
  return summary;
}

}  // namespace

bool is_significant_change(const model::ClassCatalog& catalog, const proto::WatchResponse& sent,
                           const proto::WatchResponse& newer) {
  proto::WatchResponse compared = newer;
  const int items = std::min(sent.items_size(), compared.items_size());
  for (int i = 0; i < items; ++i)
    if (sent.items(i).device_class() == compared.items(i).device_class())
      keep_small_changes(catalog, sent.items(i), *compared.mutable_items(i));
  return compared.SerializeAsString() != sent.SerializeAsString();
}

Backend::Backend(model::ClassCatalog catalog, const std::vector<std::string>& volume_groups,
                 server::Metrics& metrics)
    : metrics_(metrics),
      read_model_(volume_groups),
      health_(read_model_,
              {.worker_connected = [this](std::string_view name) { return is_attached(name); },
               .observer_connected =
                   [this](std::string_view name) {
                     const auto found = observer(name);
                     return found != nullptr && found->is_attached();
                   },
               .observer_step = [this](std::string_view name) { return observer_step(name); },
               .worker_step = [this](std::string_view name) -> std::optional<RunningStep> {
                 const auto found = worker(name);
                 return found == nullptr ? std::nullopt : found->step();
               },
               .worker_warnings =
                   [this](std::string_view name) {
                     const auto found = worker(name);
                     return found == nullptr ? std::vector<std::string>{} : found->warnings();
                   },
               .erasure = [this](std::string_view name) -> std::string {
                 const auto found = worker(name);
                 if (found == nullptr) return {};
                 return found->erasure().text();
               }}),
      catalog_(std::make_shared<const model::ClassCatalog>(std::move(catalog))) {
  read_model_.on_change([this] { changed(); });
  make_clients(volume_groups);
  health_.configure(catalog_, volume_groups);
  step_watcher_ = std::jthread{[this](const std::stop_token& stop) { watch_steps(stop); }};
}

Backend::~Backend() { detach(); }

void Backend::detach() {
  // All clients must still exist: their threads read each other's state in changed().
  for (auto& [name, worker] : workers_) worker->detach();
  for (auto& worker : retired_) worker->detach();
  for (auto& [name, observer] : observers_) observer->detach();
  for (auto& observer : retired_observers_) observer->detach();
  step_watcher_ = {};
}

void Backend::make_clients(const std::vector<std::string>& volume_groups) {
  for (const std::string& name : volume_groups) {
    if (!workers_.contains(name)) workers_.emplace(name, make_worker(name));
    if (!observers_.contains(name)) observers_.emplace(name, make_observer(name));
  }
}

std::shared_ptr<WorkerClient> Backend::make_worker(const std::string& volume_group) {
  return std::make_shared<WorkerClient>(
      volume_group, read_model_, metrics_,
      WorkerClient::Callbacks{
          .observer = [this, volume_group] { return observer_step(volume_group); },
          .change_begun =
              [this, volume_group] {
                if (const auto found = observer(volume_group)) found->announce_change();
              },
          .changed = [this] { changed(); },
          .step_begun = [this] { step_begun(); }});
}

std::shared_ptr<ObserverClient> Backend::make_observer(const std::string& volume_group) {
  return std::make_shared<ObserverClient>(
      volume_group, read_model_, [this] { changed(); }, [this] { step_begun(); });
}

Status Backend::attach_observer(std::string_view volume_group, ipc::Channel channel) {
  const auto found = observer(volume_group);
  if (found == nullptr)
    return fail(Code::kInvalidArgument,
                "an observer was attached for volume group {}, which is not configured",
                volume_group);
  found->attach(std::move(channel));
  return {};
}

// Not const, because it changes the state of the backend.
// NOLINTNEXTLINE(readability-make-member-function-const)
Status Backend::attach_worker(std::string_view volume_group, ipc::Channel channel) {
  const auto found = worker(volume_group);
  if (found == nullptr)
    return fail(Code::kInvalidArgument,
                "a worker was attached for volume group {}, which is not configured", volume_group);
  found->attach(std::move(channel));
  return {};
}

void Backend::reconfigure(model::ClassCatalog catalog,
                          const std::vector<std::string>& volume_groups) {
  const auto gone = [&volume_groups](const std::string& name) {
    return !std::ranges::contains(volume_groups, name);
  };
  auto next = std::make_shared<const model::ClassCatalog>(std::move(catalog));
  for (const std::string& name : std::views::keys(workers_))
    if (gone(name)) log_removed_group(name);
  // The read model must know the new VGs before the catalog refers to them.
  read_model_.set_volume_groups(volume_groups);
  {
    const std::lock_guard lock{configuration_mutex_};
    catalog_ = next;
    for (auto& [name, worker] : workers_)
      if (gone(name)) retired_.push_back(worker);
    std::erase_if(workers_, [&gone](const auto& entry) { return gone(entry.first); });
    for (auto& [name, observer] : observers_)
      if (gone(name)) retired_observers_.push_back(observer);
    std::erase_if(observers_, [&gone](const auto& entry) { return gone(entry.first); });
    make_clients(volume_groups);
  }
  std::erase_if(retired_observers_, [](const auto& observer) {
    if (observer->is_attached()) return false;
    observer->detach();
    return true;
  });
  std::erase_if(retired_, [](const auto& worker) {
    if (worker->is_attached()) return false;
    // Joins the thread here, so that the thread that drops the last reference does not wait.
    worker->detach();
    return true;
  });
  health_.configure(next, volume_groups);
  changed();
}

void Backend::log_removed_group(const std::string& volume_group) const {
  const auto group = read_model_.group(volume_group);
  if (!group) return;
  // With an empty catalog no volume has a class.
  const VolumesWithoutClass volumes = find_volumes_without_class(**group, {});
  if (!volumes.empty())
    log::warning(fmt::format("volume group {} is not configured any more and has {}", volume_group,
                             describe(volumes)),
                 {{log::kVg, volume_group}});
}

std::shared_ptr<const model::ClassCatalog> Backend::catalog() const {
  const std::lock_guard lock{configuration_mutex_};
  return catalog_;
}

std::shared_ptr<ObserverClient> Backend::observer(std::string_view volume_group) const {
  const std::lock_guard lock{configuration_mutex_};
  const auto found = observers_.find(volume_group);
  return found == observers_.end() ? nullptr : found->second;
}

std::optional<RunningStep> Backend::observer_step(std::string_view volume_group) const {
  const auto found = observer(volume_group);
  return found == nullptr ? std::nullopt : found->step();
}

std::shared_ptr<WorkerClient> Backend::worker(std::string_view volume_group) const {
  const std::lock_guard lock{configuration_mutex_};
  const auto found = workers_.find(volume_group);
  return found == workers_.end() ? nullptr : found->second;
}

std::vector<std::shared_ptr<WorkerClient>> Backend::current_workers() const {
  const std::lock_guard lock{configuration_mutex_};
  const auto clients = std::views::values(workers_);
  return {clients.begin(), clients.end()};
}

bool Backend::is_attached(std::string_view volume_group) const {
  const auto found = worker(volume_group);
  return found != nullptr && found->is_attached();
}

bool Backend::is_complete() const {
  const std::lock_guard lock{configuration_mutex_};
  return read_model_.is_complete() &&
         std::ranges::all_of(workers_, [](const auto& e) { return e.second->is_attached(); });
}

void Backend::open(std::chrono::milliseconds limit) {
  {
    std::unique_lock lock{change_mutex_};
    change_.wait_for(lock, limit, [this] { return waiting_stopped_ || is_complete(); });
  }
  open_ = true;
  changed();
}

void Backend::stop_waiting() {
  const std::lock_guard lock{change_mutex_};
  waiting_stopped_ = true;
  change_.notify_all();
}

void Backend::changed() {
  {
    // The lock ensures that open() does not miss a change between its check and its wait.
    const std::lock_guard lock{change_mutex_};
    if (listener_) listener_();
  }
  change_.notify_all();
  trigger_recovery();
  if (!open_) return;
  // The catalog is read under the broadcast's lock, so that the last message uses the newest one.
  watch_feed_.publish([this] { return watch_response(*catalog(), read_model_); },
                      [this](const proto::WatchResponse& sent, const proto::WatchResponse& newer) {
                        return is_significant_change(*catalog(), sent, newer);
                      });
  health_.refresh();
}

void Backend::trigger_recovery() {
  std::vector<std::shared_ptr<WorkerClient>> recovering;
  {
    const std::lock_guard configuration{configuration_mutex_};
    const std::lock_guard lock{usable_mutex_};
    std::map<std::string, std::string> usable;
    for (const auto& [name, worker] : workers_) {
      const auto group = read_model_.group(name);
      if (!group) continue;
      usable[name] = recovery_inputs(**group);
      if (usable[name] != usable_[name]) recovering.push_back(worker);
    }
    usable_ = std::move(usable);
  }
  for (const auto& worker : recovering) worker->recover();
}

void Backend::step_begun() {
  {
    const std::lock_guard lock{steps_mutex_};
    ++steps_begun_;
  }
  steps_.notify_all();
}

std::optional<MonotonicTime> Backend::next_stuck_at(MonotonicTime now) const {
  std::optional<MonotonicTime> next;
  const auto consider = [&](const std::optional<RunningStep>& step) {
    if (!step) return;
    // The health check reports a step without a timeout after kStuckAfter.
    const auto at = step->stuck_at().value_or(
        MonotonicTime{step->since.nanoseconds + std::chrono::nanoseconds{kStuckAfter}.count()});
    if (at > now && (!next || at < *next)) next = at;
  };
  const std::lock_guard lock{configuration_mutex_};
  for (const auto& [name, worker] : workers_) consider(worker->step());
  for (const auto& [name, observer] : observers_) consider(observer->step());
  return next;
}

void Backend::watch_steps(const std::stop_token& stop) {
  std::uint64_t seen = 0;
  std::optional<MonotonicTime> at;
  std::unique_lock lock{steps_mutex_};
  while (!stop.stop_requested()) {
    lock.unlock();
    const auto now = monotonic_now();
    // Whatever ended the last wait, a step may have become stuck meanwhile.
    if (at && *at <= now) changed();
    for (const auto& worker : current_workers()) worker->fail_calls_if_disk_hangs();
    at = next_stuck_at(now);
    lock.lock();
    const auto has_changed = [&] { return steps_begun_ != seen; };
    if (at)
      steps_.wait_for(lock, stop, *at - now, has_changed);
    else
      steps_.wait(lock, stop, has_changed);
    seen = steps_begun_;
  }
}

std::vector<prometheus::MetricFamily> Backend::metrics() const {
  std::vector<GroupActivity> groups;
  {
    const std::lock_guard lock{configuration_mutex_};
    for (const auto& [name, worker] : workers_)
      groups.push_back({.volume_group = name,
                        .queued_changes = worker->queued(),
                        .erasure_remaining_bytes = worker->erasure().remaining_bytes(),
                        .erasure_failures = worker->erasure().failures()});
  }
  return state_metrics(*catalog(), read_model_, groups, host_name(), monotonic_now());
}

void Backend::end_streams(const Error& reason) {
  watch_feed_.end(reason);
  health_.end(reason);
}

void Backend::end_changes(const Error& reason) {
  for (const auto& worker : retired_) worker->end(reason);
  for (const auto& worker : current_workers()) worker->end(reason);
}

}  // namespace lvmd::volumes
