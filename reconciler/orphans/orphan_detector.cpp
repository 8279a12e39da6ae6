#include "reconciler/orphans/orphan_detector.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

#include "lib/api/backoff.hpp"
#include "lib/api/names.hpp"
#include "lib/base/log.hpp"

namespace lvmd::reconciler {
namespace {

constexpr int kMaxTagsPerCall = 20;

bool still_has_volume(VolumeStore& store, const VolumeReference& reference) {
  const auto object = store.reread(reference.key);
  return object && object->volume_id() == reference.volume_id && !object->removal_wanted;
}

Status tag_volume(VolumeStore& store, client::VolumeService& service, const ListedVolume& volume,
                  const VolumeReference& reference, const std::string& owner) {
  const client::VolumeName name{.name = volume.name, .device_class = volume.device_class};
  RETURN_IF_ERROR(service.set_owner(name, owner, reference.claim, reference.persistent_volume));
  // The object may have been abandoned, and its tag removed, just before the tag was set here.
  if (volume.owner == owner || still_has_volume(store, reference)) return {};
  return service.set_owner(name, std::string{});
}

bool needs_tags(const ListedVolume& volume, const VolumeReference& reference,
                const std::string& owner) {
  if (reference.is_imported && !is_importable(volume)) return false;
  if (volume.owner != owner) return true;
  const auto differs = [](const std::string& wanted, const std::string& tag) {
    return !wanted.empty() && wanted != tag;
  };
  return volume.details &&
         (differs(reference.claim, volume.details->claim) ||
          differs(reference.persistent_volume, volume.details->persistent_volume));
}

// Corrects the tags of a limited number of volumes, because each needs a write of LVM metadata
// [R-LEDG-7]. Returns true if it has made progress and more are left.
bool tag_owned_volumes(VolumeStore& store, client::VolumeService& service,
                       const Inventory& inventory, const std::vector<VolumeReference>& references,
                       const std::stop_token& stop) {
  const std::string owner = store.owner();
  if (owner.empty() || !inventory.is_complete) return false;
  std::map<std::string_view, const VolumeReference*> holders;
  for (const VolumeReference& reference : references)
    if (reference.has_volume && (!reference.is_imported || !holders.contains(reference.volume_id)))
      holders[reference.volume_id] = &reference;
  bool has_tagged = false;
  int left = kMaxTagsPerCall;
  for (const ListedVolume& volume : inventory.volumes) {
    const auto holder = holders.find(volume.name);
    if (holder == holders.end() || !needs_tags(volume, *holder->second, owner)) continue;
    if (stop.stop_requested() || left == 0) return has_tagged;
    --left;
    if (const auto tagged = tag_volume(store, service, volume, *holder->second, owner); !tagged)
      log::warning(fmt::format("cannot set the owner tag of {}, the volume of {}: {}", volume.path,
                               to_string(holder->second->key), describe(tagged.error())));
    else
      has_tagged = true;
  }
  return false;
}

// Only lvmd knows the device class for spec.vgName. The volume of such an object counts as missing
// only if lvmd listed another volume of the same VG.
bool was_listed(const VolumeReference& reference, const Inventory& inventory) {
  if (!reference.device_class.empty() || reference.vg_name.empty())
    return inventory.classes.contains(reference.device_class);
  return std::ranges::any_of(inventory.volumes, [&](const ListedVolume& volume) {
    return volume.path.starts_with("/dev/" + reference.vg_name + "/");
  });
}

}  // namespace

void OrphanTracker::update(const Inventory& inventory,
                           const std::vector<VolumeReference>& references, Time now) {
  has_objects_ = !references.empty();
  groups_ = inventory.groups;
  std::set<std::string_view> referenced;
  for (const VolumeReference& reference : references) referenced.insert(reference.volume_id);
  std::set<std::string_view> present;
  std::map<std::string, Orphan> orphans;
  for (const ListedVolume& volume : inventory.volumes) {
    present.insert(volume.name);
    if (!is_uuid(volume.name) || referenced.contains(volume.name)) continue;
    const auto known = orphans_.find(volume.path);
    orphans.emplace(
        volume.path,
        Orphan{.volume = volume, .since = known == orphans_.end() ? now : known->second.since});
  }
  orphans_ = std::move(orphans);
  missing_.clear();
  for (const VolumeReference& reference : references)
    if (reference.has_volume && !present.contains(reference.volume_id) &&
        was_listed(reference, inventory))
      missing_.push_back(reference);
}

std::vector<ListedVolume> OrphanTracker::removable(Time now, std::chrono::milliseconds grace,
                                                   const std::string& owner) const {
  std::vector<ListedVolume> volumes;
  if (!has_objects_ || owner.empty()) return volumes;
  for (const auto& [path, orphan] : orphans_)
    if (orphan.volume.owner == owner && now - orphan.since >= grace)
      volumes.push_back(orphan.volume);
  return volumes;
}

namespace {

std::chrono::seconds age(const OrphanTracker::Orphan& orphan) {
  return std::chrono::duration_cast<std::chrono::seconds>(std::chrono::steady_clock::now() -
                                                          orphan.since);
}

std::string describe_owner(const ListedVolume& volume, const std::string& owner) {
  if (volume.owner.empty()) return "it has no owner tag";
  if (volume.owner == owner) return "it has the owner tag of this reconciler";
  return fmt::format("it has the owner tag of another reconciler, {}", volume.owner);
}

// Logs only what the previous comparison did not find.
void log_new_findings(const std::optional<OrphanTracker>& before, const OrphanTracker& now,
                      const std::string& owner) {
  for (const auto& [path, orphan] : now.orphans())
    if (!before || !before->orphans().contains(path))
      log::warning(fmt::format("{} has no object; {}", path, describe_owner(orphan.volume, owner)));
  std::set<std::string> known;
  if (before)
    for (const VolumeReference& reference : before->missing()) known.insert(reference.volume_id);
  for (const VolumeReference& reference : now.missing())
    if (!known.contains(reference.volume_id))
      log::warning(fmt::format("{}: its volume {} does not exist", to_string(reference.key),
                               reference.volume_id));
}

}  // namespace

OrphanDetector::OrphanDetector(VolumeStore& store, client::VolumeService& service, Mode mode,
                               OrphanOptions options)
    : store_(store),
      service_(service),
      mode_(mode),
      options_(options),
      worker_([this](const std::stop_token& stop) { work(stop); }) {}

std::optional<OrphanDetector::Counts> OrphanDetector::counts() const {
  const std::lock_guard lock{mutex_};
  if (!orphans_) return std::nullopt;
  return Counts{.orphans = orphans_->orphans().size(),
                .missing = orphans_->missing().size(),
                .groups = orphans_->groups()};
}

std::string OrphanDetector::report() const {
  const std::lock_guard lock{mutex_};
  if (!orphans_) return "no report: the objects or the volumes cannot be read at the moment\n";
  std::string text;
  for (const auto& [path, orphan] : orphans_->orphans())
    text += fmt::format("volume {} of {} bytes, class {}, has had no object for {} s; {}\n", path,
                        orphan.volume.size.value, orphan.volume.device_class, age(orphan).count(),
                        describe_owner(orphan.volume, store_.owner()));
  for (const VolumeReference& reference : orphans_->missing())
    text +=
        fmt::format("object {} has no volume {}\n", to_string(reference.key), reference.volume_id);
  return text.empty() ? "every volume has its object, and every object its volume\n" : text;
}

void OrphanDetector::wake() {
  const std::lock_guard lock{mutex_};
  is_woken_ = true;
  woken_.notify_all();
}

void OrphanDetector::stop() {
  worker_.request_stop();
  if (worker_.joinable()) worker_.join();
}

void OrphanDetector::work(const std::stop_token& stop) {
  // At least two comparisons must fit into `remove_after`.
  const auto interval =
      options_.remove_after
          ? std::clamp(*options_.remove_after / 2, std::chrono::milliseconds{10}, options_.interval)
          : options_.interval;
  // A failed comparison is retried sooner.
  constexpr std::chrono::milliseconds kSoon{1000};
  while (!stop.stop_requested()) {
    std::optional<OrphanTracker> seen = compare(stop);
    if (seen && options_.remove_after && mode_ == Mode::kAct) remove_orphans(*seen, stop);
    const auto wait = seen ? interval : std::min(interval, kSoon);
    {
      const std::lock_guard lock{mutex_};
      orphans_ = std::move(seen);
    }
    pause(stop, std::min(wait, kSoon));
    std::unique_lock lock{mutex_};
    static_cast<void>(woken_.wait_for(lock, stop, wait - kSoon, [this] { return is_woken_; }));
    is_woken_ = false;
  }
}

std::optional<OrphanTracker> OrphanDetector::compare(const std::stop_token& stop) {
  // Avoids the calls to lvmd while the objects are not known.
  const auto earlier = store_.volume_references();
  if (!earlier) return std::nullopt;
  const auto inventory = service_.inventory();
  if (!inventory) return std::nullopt;
  auto references = store_.volume_references();
  if (!references) return std::nullopt;
  // A volume that was created after the inventory is not missing.
  std::set<std::string_view> created;
  for (const VolumeReference& reference : *earlier)
    if (reference.has_volume) created.insert(reference.volume_id);
  for (VolumeReference& reference : *references)
    reference.has_volume = reference.has_volume && created.contains(reference.volume_id);
  std::optional<OrphanTracker> before;
  {
    const std::lock_guard lock{mutex_};
    before = orphans_;
  }
  OrphanTracker now = before.value_or(OrphanTracker{});
  now.update(*inventory, *references, std::chrono::steady_clock::now());
  log_new_findings(before, now, store_.owner());
  if (mode_ == Mode::kAct && tag_owned_volumes(store_, service_, *inventory, *references, stop))
    wake();
  return now;
}

// lvmd does not remove a volume in use. The store's cache may be behind [R-LEDG-5].
void OrphanDetector::remove_orphans(OrphanTracker& orphans, const std::stop_token& stop) {
  const auto removable =
      orphans.removable(std::chrono::steady_clock::now(), *options_.remove_after, store_.owner());
  if (removable.empty()) return;
  const auto names = store_.all_volume_names();
  if (!names || names->empty()) {
    log::warning(fmt::format(
        "not removing {} orphaned volumes: {}", removable.size(),
        names ? "no LogicalVolume object exists at all, so the objects may have been lost"
              : describe(names.error())));
    return;
  }
  for (const ListedVolume& volume : removable) {
    if (stop.stop_requested()) return;
    if (names->contains(volume.name)) {
      log::warning(
          fmt::format("not removing {}: it belongs to an object of another node", volume.path));
      continue;
    }
    const Status removed =
        service_.remove({.name = volume.name, .device_class = volume.device_class});
    if (removed)
      log::warning(fmt::format("removed {}, which had no object", volume.path));
    else if (removed.error().code != Code::kNotFound)
      log::warning(fmt::format("cannot remove the orphaned volume {}: {}", volume.path,
                               describe(removed.error())));
  }
}

}  // namespace lvmd::reconciler
