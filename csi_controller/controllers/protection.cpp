#include "csi_controller/controllers/protection.hpp"

#include <fmt/format.h>

#include <utility>
#include <vector>

#include "csi_controller/service/changes.hpp"
#include "lib/api/backoff.hpp"
#include "lib/api/names.hpp"
#include "lib/base/log.hpp"

namespace lvmd::controller {
namespace {

constexpr std::chrono::seconds kProtectionInterval{2};
// A restore of the cluster can create the VolumeSnapshotContent long after the LogicalVolume.
constexpr api::BackoffPolicy kProtectionBackoff{.first = kProtectionInterval,
                                                .longest = std::chrono::minutes{5}};
constexpr unsigned kProtectionAttempts = 10;

// Returns AlreadyExists while the object records another PersistentVolume that still has a claim.
Status record_once(ObjectStore& store, const PersistentVolumeSpec& reported) {
  ASSIGN_OR_RETURN(const auto object, find_volume(store, reported.handle));
  if (missing_annotations(object, reported).empty()) return {};
  if (const std::string name = record_of(object).name;
      !name.empty() && name != reported.record.name) {
    const auto first = store.read_persistent_volume(name);
    if (!first && first.error().code != Code::kNotFound) return std::unexpected(first.error());
    if (first && first->handle == reported.handle && first->record.released.empty())
      return fail(Code::kAlreadyExists, "PersistentVolume {} has the same handle", name);
  }
  // The other replica may have recorded a newer state than the watch has reported here.
  ASSIGN_OR_RETURN(const auto volume, store.read_persistent_volume(reported.record.name));
  const api::StringMap missing = missing_annotations(object, volume);
  if (volume.handle != reported.handle || missing.empty()) return {};
  RETURN_IF_ERROR(store.set_metadata(object, {.annotations = missing}));
  return {};
}

bool is_recorded(const ObjectSummary& object, const PersistentVolumeSpec& volume) {
  return object.has_protection_annotation &&
         object.record_hash == hash_record(claim_of(volume), volume.record);
}

void log_protection_error(const std::string& name, const Status& done) {
  if (done) return;
  if (const Code code = done.error().code;
      code != Code::kAborted && code != Code::kNotFound && code != Code::kCancelled)
    log::warning(fmt::format("cannot protect {}: {}", name, describe(done.error())));
}

}  // namespace

void Protector::Attempts::back_off(Time now) {
  next = now + api::retry_after(++count, api::random_jitter(), kProtectionBackoff);
}

void Protector::observe(const PersistentVolumeSpec& volume) {
  if (!volume.record.released.empty()) forget(volume);
  if (volume.handle.empty() || volume.is_obsolete()) return;
  const auto holders = store_.cache().with_handle(volume.handle);
  if (!holders.empty()) {
    if (is_recorded(holders.front(), volume)) return;
    const Status recorded = record_once(store_, volume);
    if (recorded) return;
  }
  const std::lock_guard lock{pending_mutex_};
  pending_[volume.record.name] = {.handle = volume.handle};
}

void Protector::forget(const PersistentVolumeSpec& volume) {
  const std::lock_guard lock{pending_mutex_};
  pending_.erase(volume.record.name);
  for (auto& [name, other] : pending_)
    if (other.handle == volume.handle) other.attempts = {};
}

void Protector::retry_volumes(Time now) {
  std::map<std::string, PendingVolume> due;
  {
    const std::lock_guard lock{pending_mutex_};
    for (const auto& [name, volume] : pending_)
      if (volume.attempts.next <= now &&
          (!store_.cache().with_handle(volume.handle).empty() ||
           store_.cache().get(name).value_or(ObjectSummary{}).lacks_volume_id))
        due.emplace(name, volume);
    std::erase_if(pending_, [&](const auto& one) { return due.contains(one.first); });
  }
  for (auto& [name, volume] : due) {
    const Status done = retry_volume(name);
    if (done || done.error().code == Code::kNotFound) continue;
    log_protection_error(name, done);
    volume.attempts.back_off(now);
    // Only an event of the other PersistentVolume can change this.
    if (done.error().code == Code::kAlreadyExists && volume.attempts.count > 1)
      volume.attempts.next = Time::max();
    const std::lock_guard lock{pending_mutex_};
    pending_.emplace(name, volume);
  }
}

Status Protector::retry_volume(const std::string& name) {
  ASSIGN_OR_RETURN(const auto volume, store_.read_persistent_volume(name));
  return store_.cache().with_handle(volume.handle).empty() ? protect(name)
                                                           : record_once(store_, volume);
}

void Protector::run(const std::stop_token& stop) {
  while (!stop.stop_requested()) {
    run_once(std::chrono::steady_clock::now());
    api::pause(stop, kProtectionInterval);
  }
}

void Protector::run_once(Time now) {
  if (!store_.is_ready()) return;
  retry_volumes(now);
  std::map<std::string, Attempts> earlier = std::exchange(attempts_, {});
  std::vector<ObjectSummary> due;
  store_.cache().for_each([&](const ObjectSummary& object) {
    const bool is_candidate = !object.has_protection_annotation && object.is_created &&
                              (object.snapshot || object.is_imported);
    if (!is_candidate && !object.lacks_volume_id) return;
    const Attempts& attempts = attempts_[object.uid] = earlier[object.uid];
    if (attempts.next <= now) due.push_back(object);
  });
  for (const ObjectSummary& object : due) {
    const Status done = protect(object.name);
    if (!done && done.error().code == Code::kCancelled) return;
    log_protection_error(object.name, done);
    // An object that a person has created stays unprotected. It is not checked again, so that an
    // idle driver sends no requests.
    Attempts& attempts = attempts_[object.uid];
    attempts.back_off(now);
    const bool awaits_content = object.snapshot && (object.is_imported || object.lacks_volume_id) &&
                                attempts.count < kProtectionAttempts;
    if (done && !awaits_content) attempts.next = Time::max();
  }
}

Status Protector::protect(const std::string& name) {
  ASSIGN_OR_RETURN(const auto object, store_.read(name));
  ASSIGN_OR_RETURN(const auto handle, store_.recorded_handle(object));
  if (object.is_imported() && !is_snapshot(object) && handle != object.volume_id()) {
    ASSIGN_OR_RETURN(const auto volume, store_.find_persistent_volume(object.volume_id()));
    return volume ? record_once(store_, *volume) : Status{};
  }
  const bool is_own_handle =
      object.lacks_volume_id ? api::is_label_value(handle) : handle == object.volume_id();
  if (!is_own_handle) return {};
  MetadataChange change;
  if (object.lacks_volume_id) change.labels[api::kVolumeIdLabel] = handle;
  if (!is_snapshot(object)) {
    ASSIGN_OR_RETURN(const auto volume, store_.read_persistent_volume(object.spec.name));
    change.annotations = missing_annotations(object, volume);
  } else if (!object.annotations.contains(api::kProtectedAnnotation)) {
    // The source may be gone when the snapshot is restored [C-KEEP-4].
    const auto source = store_.read_persistent_volume(object.spec.source);
    if (!source && source.error().code != Code::kNotFound) return std::unexpected(source.error());
    const auto record = source.value_or(PersistentVolumeSpec{}).record;
    change.annotations = initial_annotations(record.content, record.secret);
  }
  RETURN_IF_ERROR(store_.set_metadata(object, change));
  return {};
}

}  // namespace lvmd::controller
