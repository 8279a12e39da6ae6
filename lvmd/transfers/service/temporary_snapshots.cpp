#include "lvmd/transfers/service/temporary_snapshots.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "lib/base/log.hpp"
#include "lvmd/model/capacity/available.hpp"
#include "lvmd/model/condition.hpp"
#include "lvmd/model/erasure.hpp"
#include "lvmd/model/membership.hpp"
#include "lvmd/model/tags.hpp"
#include "lvmd/transfers/record/record.hpp"

namespace lvmd::transfers {
namespace {

constexpr std::chrono::seconds kSweepInterval{2};
constexpr std::chrono::seconds kRemovalRetry{30};
// The limit for a snapshot without an owner. lvmctl repeats its request every second, and never
// continues a backup after it has exited.
constexpr std::chrono::seconds kIdleLimit{30};
// The reconciler repeats its request at least once a minute, and continues after a reboot.
constexpr std::chrono::minutes kIdleLimitWithOwner{10};

void deactivate_target(volumes::Backend& backend, const model::VolumeGroup& group,
                       const model::LogicalVolume& lv) {
  const auto worker = backend.worker(group.name);
  if (worker == nullptr) return;
  internal::WorkerRequest request;
  request.mutable_tags()->set_name(lv.name);
  request.mutable_tags()->set_deactivate(true);
  worker->submit(
      std::move(request), "deactivating the unfinished copy " + lv.path,
      [path = lv.path](const volumes::ChangeResult& outcome) {
        if (outcome)
          log::notice(fmt::format("deactivated {}, because the source of its move is away", path));
        else
          log::warning(
              fmt::format("cannot deactivate the unfinished copy {}: {}. lvmd keeps trying", path,
                          outcome.error().message));
      });
}

void remove_snapshot(volumes::Backend& backend, const model::DeviceClass& device_class,
                     const model::LogicalVolume& lv) {
  const auto worker = backend.worker(device_class.volume_group);
  if (worker == nullptr) return;
  internal::WorkerRequest request;
  request.mutable_remove()->set_name(lv.name);
  request.mutable_remove()->set_device_class(device_class.name);
  worker->submit(
      std::move(request), "removing the temporary snapshot " + lv.path,
      [path = lv.path](const volumes::ChangeResult& outcome) {
        if (outcome)
          log::notice(fmt::format("removed the unused temporary snapshot {}", path));
        else if (outcome.error().code != Code::kNotFound)
          log::warning(fmt::format("cannot remove the temporary snapshot {}: {}. lvmd keeps trying",
                                   path, outcome.error().message));
      });
}

}  // namespace

std::optional<std::chrono::seconds> idle_limit(const model::VolumeGroup& group,
                                               const model::LogicalVolume& lv,
                                               const std::optional<v1::Transfer>& backup) {
  if (const auto move = model::find_value(lv.tags, model::kRoundKey);
      move && !lv.writable && model::check_complete(group)) {
    // The snapshot of an incomplete target stays, because it may have the only consistent data,
    // even after the target has been reverted. If a crash has interrupted that revert, the target
    // still has the name of a replacement.
    const auto is_target = [&, name = model::source_of(lv)](const model::LogicalVolume& other) {
      return (other.name == name || model::is_replacement(other)) &&
             model::restore_begun(other.tags) == move;
    };
    if (std::ranges::any_of(group.logical_volumes, is_target)) return std::nullopt;
    const model::LogicalVolume* const origin = group.find(lv.origin);
    const bool is_usable_as_base = origin != nullptr && origin->size == lv.size;
    if (!is_usable_as_base) return kSweepInterval;
    if (!model::check_room_for_moves(group, lv)) return kSweepInterval;
    const bool is_move_complete = model::restore_completed(origin->tags) == move;
    if (is_move_complete) return kSweepInterval;
  }
  if (!model::backup_of(lv.tags) || lv.writable) return std::nullopt;
  // A removal commits LVM's metadata, which would mark a disk that is only late as missing. That is
  // justified only if the snapshot is on the missing disk and prevents the activation of its
  // origin.
  if (!model::check_complete(group)) {
    const model::LogicalVolume* const origin = group.find(lv.origin);
    const bool blocks_origin = lv.disk_access == model::DiskAccess::kMissing && origin != nullptr &&
                               origin->disk_access != model::DiskAccess::kMissing;
    if (!blocks_origin) return std::nullopt;
    return kIdleLimit;
  }
  if (!model::owner_of(lv.tags)) return kIdleLimit;
  // The owner can retry the backup of a thin snapshot at any time.
  if (lv.role == model::LvRole::kThin) return std::nullopt;
  const bool is_cancelled = backup && backup->phase() == v1::PHASE_CANCELLED;
  const bool has_failed_permanently =
      backup && backup->phase() == v1::PHASE_FAILED && !backup->error().transient();
  if (is_cancelled || has_failed_permanently || condition_of(group, lv).reason == "SnapshotInvalid")
    return kSweepInterval;
  return kIdleLimitWithOwner;
}

bool stands_in_for_source(const model::LogicalVolume& lv, const Groups& groups) {
  if (!lv.is_active() || !model::is_local_target(lv.name, lv.tags) ||
      model::find_value(lv.tags, model::kAcceptedKey))
    return false;
  return std::ranges::none_of(groups, [&lv](const auto& group) {
    const model::LogicalVolume* const source =
        group->find(model::find_value(lv.tags, model::kCopyOfNameKey).value_or(""));
    return source != nullptr && source->is_active() &&
           model::lineage_of(*source) == model::find_value(lv.tags, model::kCopyOfKey);
  });
}

TemporarySnapshots::TemporarySnapshots(volumes::Backend& backend, TransferIndex& index)
    : backend_(backend), index_(index) {
  backend_.set_listener([this] {
    const std::lock_guard lock{mutex_};
    has_changed_ = true;
    changed_.notify_one();
  });
  thread_ = std::jthread{[this](const std::stop_token& stop) { run(stop); }};
}

void TemporarySnapshots::renew(const std::string& backup_id) {
  const std::lock_guard lock{mutex_};
  for (auto& [id, snapshot] : snapshots_)
    if (snapshot.backup_id == backup_id) snapshot.used_at = Clock::now();
}

void TemporarySnapshots::run(const std::stop_token& stop) {
  std::unique_lock lock{mutex_};
  while (!stop.stop_requested()) {
    if (!changed_.wait(lock, stop, [this] { return has_changed_ || !snapshots_.empty(); })) return;
    has_changed_ = false;
    lock.unlock();
    sweep();
    lock.lock();
    changed_.wait_for(lock, stop, kSweepInterval, [] { return false; });
  }
}

bool TemporarySnapshots::is_due(const model::VolumeGroup& group, const model::LogicalVolume& lv,
                                const std::string& backup_id) {
  std::optional<v1::Transfer> backup;
  if (const auto record = index_.look_up({.operation = v1::OPERATION_BACKUP, .id = backup_id}))
    backup = record->transfer();
  const auto limit = idle_limit(group, lv, backup);
  const auto now = Clock::now();
  const std::lock_guard lock{mutex_};
  if (!limit) {
    snapshots_.erase(lv.id);
    return false;
  }
  Snapshot& known = snapshots_.try_emplace(lv.id, Snapshot{.backup_id = backup_id}).first->second;
  if (backup && !has_ended(backup->phase())) known.used_at = now;
  if (now - known.used_at < *limit || now < known.retry_at) return false;
  known.retry_at = now + kRemovalRetry;
  return true;
}

void TemporarySnapshots::sweep_targets(const model::ClassCatalog& catalog,
                                       std::set<std::string>& seen) {
  Groups groups;
  for (const model::DeviceClass& device_class : catalog.device_classes)
    if (auto group = backend_.read_model().group(device_class.volume_group))
      groups.insert(*std::move(group));
  const auto now = Clock::now();
  for (const auto& group : groups)
    for (const model::LogicalVolume& lv : group->logical_volumes) {
      if (!stands_in_for_source(lv, groups)) continue;
      seen.insert(lv.id);
      std::unique_lock lock{mutex_};
      Clock::time_point& retry_at = snapshots_[lv.id].retry_at;
      if (now < retry_at) continue;
      retry_at = now + kRemovalRetry;
      lock.unlock();
      deactivate_target(backend_, *group, lv);
    }
}

void TemporarySnapshots::sweep() {
  const auto catalog = backend_.catalog();
  std::set<std::string> seen;
  sweep_targets(*catalog, seen);
  for (const model::DeviceClass& device_class : catalog->device_classes) {
    const auto view = backend_.read_model().view(device_class.volume_group);
    if (!view) continue;
    for (const model::LogicalVolume& lv : view->group->logical_volumes) {
      auto backup_id = model::backup_of(lv.tags);
      if (!backup_id) backup_id = model::find_value(lv.tags, model::kRoundKey);
      if (!backup_id || !model::is_volume_of(lv, device_class) || view->hidden->contains(lv.name))
        continue;
      // Several classes can share a volume group, and differ in their erasure.
      const auto* const own = catalog->find_device_class(
          model::creation_of(lv.tags).value_or(model::CreationRecord{}).device_class);
      const bool has_own = own != nullptr && own->volume_group == device_class.volume_group &&
                           model::is_volume_of(lv, *own);
      const bool is_first_visit = seen.insert(lv.id).second;
      if (is_first_visit && is_due(*view->group, lv, std::string{*backup_id}))
        remove_snapshot(backend_, has_own ? *own : device_class, lv);
    }
  }
  const std::lock_guard lock{mutex_};
  std::erase_if(snapshots_, [&seen](const auto& known) { return !seen.contains(known.first); });
}

}  // namespace lvmd::transfers
