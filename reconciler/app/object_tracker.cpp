#include "reconciler/app/object_tracker.hpp"

#include "lib/api/csi_lifecycle.hpp"
#include "reconciler/snapshots/online_snapshot.hpp"

namespace lvmd::reconciler {
namespace {

// Returns true if the creation or restore of the volume still depends on its source.
bool needs_source(const LogicalVolume& volume) {
  const auto& snapshot = volume.status.snapshot;
  const bool awaits_backup = snapshot && snapshot->operation == Operation::kRestore &&
                             snapshot->phase == SnapshotPhase::kPending;
  return !has_volume(volume) || awaits_backup;
}

std::optional<Key> awaited_source(const ObjectProgress& progress) {
  const LogicalVolume& volume = progress.seen;
  const std::string& source = source_name(volume);
  if (progress.failures == 0 || source.empty() || !needs_source(volume)) return std::nullopt;
  return Key{.group = volume.key.group, .name = source};
}

}  // namespace

ObjectProgress ObjectTracker::of(const LogicalVolume& cached) const {
  const std::lock_guard lock{mutex_};
  const auto known = progress_.find(cached.key);
  if (known == progress_.end()) return {.seen = cached};
  // The watch lags behind the reconciler's writes, and a stale version would repeat them.
  if (known->second.superseded.contains(cached.resource_version)) return known->second;
  // The object is unchanged. Prefer the saved copy, because an older CRD drops the newer fields.
  if (!cached.resource_version.empty() &&
      cached.resource_version == known->second.seen.resource_version) {
    ObjectProgress progress = known->second;
    // The watch has caught up, so only a restore of etcd can bring an older version back.
    progress.superseded.clear();
    return progress;
  }
  if (same_request(cached, known->second.seen))
    return {.seen = cached,
            .failures = known->second.failures,
            .request_changed = known->second.request_changed,
            .written_at = known->second.written_at,
            .retry_at = known->second.retry_at};
  return {.seen = cached, .request_changed = true, .written_at = known->second.written_at};
}

std::vector<Key> ObjectTracker::waiting_for(const Key& source) const {
  const std::lock_guard lock{mutex_};
  const auto waiting = waiting_.find(source);
  if (waiting == waiting_.end()) return {};
  return {waiting->second.begin(), waiting->second.end()};
}

std::map<Phase, std::size_t> ObjectTracker::phases() const {
  const std::lock_guard lock{mutex_};
  std::map<Phase, std::size_t> counts;
  for (const Phase phase : kPhases) counts[phase] = 0;
  for (const auto& [key, progress] : progress_) ++counts[phase_of(progress.seen)];
  return counts;
}

std::map<std::string, std::size_t> ObjectTracker::csi_states() const {
  const std::lock_guard lock{mutex_};
  std::map<std::string, std::size_t> counts;
  for (const lifecycle::State state : lifecycle::kStates)
    counts[std::string{lifecycle::name_of(state)}] = 0;
  for (const auto& [key, progress] : progress_) {
    const auto& csi = progress.seen.status.csi;
    if (const auto known = csi ? counts.find(csi->state) : counts.end(); known != counts.end())
      ++known->second;
  }
  return counts;
}

TransferCounts ObjectTracker::transfers() const {
  const std::lock_guard lock{mutex_};
  TransferCounts counts;
  for (const auto operation : {Operation::kBackup, Operation::kRestore, Operation::kDelete})
    for (const auto phase : {SnapshotPhase::kPending, SnapshotPhase::kRunning,
                             SnapshotPhase::kSucceeded, SnapshotPhase::kFailed})
      counts[{operation, phase}] = 0;
  for (const auto& [key, progress] : progress_)
    if (const auto& snapshot = progress.seen.status.snapshot;
        snapshot && is_written_by_lvmd(*snapshot))
      ++counts[{snapshot->operation, snapshot->phase}];
  return counts;
}

void ObjectTracker::save(const ObjectProgress& progress) {
  const std::lock_guard lock{mutex_};
  const Key& key = progress.seen.key;
  erase(key);
  if (const auto source = awaited_source(progress)) waiting_[*source].insert(key);
  progress_.emplace(key, progress);
}

void ObjectTracker::erase(const Key& key) {
  const auto known = progress_.find(key);
  if (known == progress_.end()) return;
  if (const auto source = awaited_source(known->second)) {
    const auto waiting = waiting_.find(*source);
    waiting->second.erase(key);
    if (waiting->second.empty()) waiting_.erase(waiting);
  }
  progress_.erase(known);
}

void ObjectTracker::record_deleted(const LogicalVolume& object) {
  const std::lock_guard lock{mutex_};
  erase(object.key);
  // An object without a UID cannot be distinguished from the next object of that name.
  if (!object.uid.empty()) gone_[object.key] = object.uid;
}

bool ObjectTracker::is_gone(const LogicalVolume& cached) const {
  const std::lock_guard lock{mutex_};
  const auto gone = gone_.find(cached.key);
  return gone != gone_.end() && gone->second == cached.uid;
}

void ObjectTracker::forget(const Key& key) {
  const std::lock_guard lock{mutex_};
  erase(key);
  gone_.erase(key);
}

}  // namespace lvmd::reconciler
