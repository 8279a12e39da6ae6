#include "reconciler/app/controller.hpp"

#include <fmt/format.h>

#include "lib/api/backoff.hpp"
#include "lib/base/log.hpp"

namespace lvmd::reconciler {
namespace {

// lvmd executes one call per VG at a time. With more workers, a slow VG does not delay the others.
constexpr int kWorkers = 8;
// The interval for rechecking a deleted object that the store's cache still returns.
constexpr std::chrono::seconds kRecheckInterval{30};

}  // namespace

Status Controller::start() {
  if (online_.are_enabled())
    transfers_.emplace(*online_.transfers,
                       [this](const Key& key) { queue_.add(key, WorkQueue::Clock::now()); });
  RETURN_IF_ERROR(store_.start([this](const Key& key) { changed(key); }));
  capacity_.emplace(store_, service_, mode_);
  orphans_.emplace(store_, service_, mode_, orphan_options_);
  for (int worker = 0; worker < kWorkers; ++worker) workers_.emplace_back([this] { work(); });
  if (use_service_ != nullptr)
    use_watcher_.emplace(*use_service_, uses_, [this](const UseTable::Changes& changes) {
      wake_for_csi_changes(changes);
    });
  if (online_.are_enabled() && online_.backup_locations != nullptr && mode_ == Mode::kAct)
    backup_locations_.emplace(*online_.backup_locations, *online_.catalog, *online_.transfers);
  return {};
}

void Controller::stop() {
  stop_.request_stop();
  queue_.close();
  store_.stop();
  service_.cancel();
  if (use_service_ != nullptr) use_service_->stop();
  if (online_.are_enabled()) {
    online_.catalog->stop();
    online_.transfers->stop();
  }
  if (transfers_) transfers_->stop();
  if (backup_locations_) backup_locations_->stop();
  // The reporter is not destroyed, because the readiness probe may still read it.
  if (capacity_) capacity_->stop();
  if (orphans_) orphans_->stop();
  if (use_watcher_) use_watcher_->stop();
  workers_.clear();
}

// Only a change outside the status ends the backoff, because the reconciler's own status writes
// also arrive as changes [R-FAIL-5].
void Controller::changed(const Key& key) {
  if (listener_) listener_(key);
  wake_dependents(key);
  const auto cached = store_.get(key);
  if (cached) times_.start_timer(*cached, ProvisioningTimes::Time::clock::now());
  if (cached && tracker_.of(*cached).failures > 0) return;
  queue_.add(key, WorkQueue::Clock::now());
}

std::string Controller::metrics(const std::string& node) const {
  return metrics_.text(
      {.node = node,
       .phases = tracker_.phases(),
       .transfers = tracker_.transfers(),
       .csi_states = uses_.is_enabled() ? std::optional{tracker_.csi_states()} : std::nullopt,
       .comparison = orphans_ ? orphans_->counts() : std::nullopt,
       .capacity = capacity_ ? capacity_->current() : std::nullopt,
       .is_store_ready = is_store_ready()});
}

std::string Controller::orphans() const { return orphans_ ? orphans_->report() : ""; }

void Controller::wake_dependents(const Key& source) {
  for (const Key& waiting : tracker_.waiting_for(source))
    queue_.add(waiting, WorkQueue::Clock::now());
}

// Iterates over the store instead of the tracker, because an object in its first reconciliation may
// have been planned with the previous state.
void Controller::wake_for_csi_changes(const UseTable::Changes& changes) {
  for (const Key& key : store_.keys()) {
    const auto cached = store_.get(key);
    if (cached && (changes.affects_all || changes.volumes.contains(cached->volume_id())))
      queue_.add(key, WorkQueue::Clock::now());
  }
}

void Controller::forget(const Key& key) {
  tracker_.forget(key);
  times_.forget(key);
}

// A store can briefly and wrongly report an object as deleted, so check again [R-RUN-6].
bool Controller::still_exists(const LogicalVolume& cached) {
  const auto now = store_.reread(cached.key);
  if (now && now->uid == cached.uid) {
    tracker_.forget(cached.key);
    return true;
  }
  if (!stop_.stop_requested()) queue_.add(cached.key, WorkQueue::Clock::now() + kRecheckInterval);
  return false;
}

void Controller::work() {
  while (const auto key = queue_.pop()) {
    reconcile(*key);
    queue_.done(*key);
  }
}

void Controller::reconcile(const Key& key) {
  const auto cached = store_.get(key);
  if (!cached) {
    forget(key);
    return;
  }
  if (tracker_.is_gone(*cached) && !still_exists(*cached)) return;
  Reconciliation reconciliation{store_,  service_, tracker_.of(*cached), stop_.get_token(), mode_,
                                online_, &uses_};
  const auto begin = std::chrono::steady_clock::now();
  const ReconcileResult outcome = reconciliation.run();
  const bool succeeded =
      outcome == ReconcileResult::kSettled || outcome == ReconcileResult::kWaiting;
  metrics_.reconciled(succeeded || outcome == ReconcileResult::kGone,
                      std::chrono::steady_clock::now() - begin);
  if (outcome == ReconcileResult::kGone) {
    times_.forget(key);
    tracker_.record_deleted(reconciliation.progress().seen);
    // The store may have reported the deletion already, and does so only once.
    if (!store_.get(key))
      forget(key);
    else
      queue_.add(key, WorkQueue::Clock::now() + kRecheckInterval);
    return;
  }
  ObjectProgress progress = reconciliation.progress();
  if (const auto took = times_.stop_timer(progress.seen, ProvisioningTimes::Time::clock::now()))
    metrics_.volume_provisioned(*took);
  progress.failures = succeeded ? 0 : progress.failures + 1;
  tracker_.save(progress);
  if (cached->is_imported() || cached->annotations.contains(kPersistentVolumeAnnotation))
    orphans_->wake();
  // Other objects may be waiting for this volume. The directory store does not report the
  // reconciler's own writes as changes.
  if (progress.failures == 0) wake_dependents(key);
  if (stop_.stop_requested()) return;
  if (outcome == ReconcileResult::kWaiting) schedule(reconciliation);
  if (progress.failures == 0) return;
  const auto wait =
      retry_after(progress.failures, random_jitter(),
                  outcome == ReconcileResult::kRefused ? kRefusalBackoff : BackoffPolicy{});
  log::info(fmt::format("{}: trying again in {} ms", to_string(key), wait.count()));
  queue_.add(key, WorkQueue::Clock::now() + wait);
}

void Controller::schedule(const Reconciliation& reconciliation) {
  const Key& key = reconciliation.progress().seen.key;
  if (transfers_ && reconciliation.awaited()) transfers_->follow(key, *reconciliation.awaited());
  queue_.add(key, WorkQueue::Clock::now() + reconciliation.wait());
}

}  // namespace lvmd::reconciler
