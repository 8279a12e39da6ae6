#include "reconciler/csi_status/use_watcher.hpp"

#include <fmt/format.h>

#include <chrono>
#include <map>
#include <utility>

#include "lib/api/backoff.hpp"
#include "lib/base/log.hpp"

namespace lvmd::reconciler {
namespace {

using Volumes = std::map<std::string, client::VolumeUse>;

void add_different(const Volumes& volumes, const Volumes& others, std::set<std::string>& names) {
  for (const auto& [name, use] : volumes)
    if (const auto other = others.find(name); other == others.end() || other->second != use)
      names.insert(name);
}

}  // namespace

UseTable::Changes UseTable::set(client::VolumeUses uses) {
  const std::lock_guard lock{mutex_};
  Changes changes;
  if (!newest_ || newest_->csi_driver.empty() != uses.csi_driver.empty()) {
    changes.affects_all = true;
  } else {
    add_different(newest_->volumes, uses.volumes, changes.volumes);
    add_different(uses.volumes, newest_->volumes, changes.volumes);
  }
  newest_ = std::move(uses);
  return changes;
}

std::optional<CsiUse> UseTable::of(const std::string& volume) const {
  const std::lock_guard lock{mutex_};
  if (!newest_) return std::nullopt;
  CsiUse use{.is_enabled = !newest_->csi_driver.empty()};
  if (const auto found = newest_->volumes.find(volume); found != newest_->volumes.end())
    use.volume = found->second;
  return use;
}

bool UseTable::is_enabled() const {
  const std::lock_guard lock{mutex_};
  return newest_ && !newest_->csi_driver.empty();
}

namespace {

// The socket is local, so frequent retries are cheap.
constexpr BackoffPolicy kLvmdBackoff{.longest = std::chrono::seconds{5}};
// An older lvmd lacks the RPC until it is upgraded.
constexpr std::chrono::seconds kUnimplementedRetryDelay{60};

}  // namespace

UseWatcher::UseWatcher(client::VolumeUseService& service, UseTable& table, Changed changed)
    : service_(service),
      table_(table),
      changed_(std::move(changed)),
      thread_([this](const std::stop_token& stop) { watch(stop); }) {}

void UseWatcher::stop() {
  thread_.request_stop();
  if (thread_.joinable()) thread_.join();
}

void UseWatcher::watch(const std::stop_token& stop) {
  unsigned failures = 0;
  while (!stop.stop_requested()) {
    const Status ended = service_.watch([&](const client::VolumeUses& uses) {
      if (std::exchange(failures, 0U) > 0)
        log::notice("lvmd now reports which volumes are staged and published");
      changed_(table_.set(uses));
    });
    // Stopping the service cancels this call and all later ones.
    if (stop.stop_requested() || (!ended && ended.error().code == Code::kCancelled)) return;
    const bool is_missing = !ended && ended.error().code == Code::kUnimplemented;
    if (failures++ == 0)
      log::notice(
          fmt::format("lvmd does not report which volumes are staged and published, so "
                      "status.csiStatus is not updated: {}",
                      ended ? std::string{"lvmd ended the watch"} : describe(ended.error())));
    pause(stop, is_missing ? kUnimplementedRetryDelay
                           : retry_after(failures, random_jitter(), kLvmdBackoff));
  }
}

}  // namespace lvmd::reconciler
