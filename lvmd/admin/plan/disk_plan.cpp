#include "lvmd/admin/plan/disk_plan.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <ranges>

#include "lib/base/disks.hpp"
#include "lvmd/admin/plan/storage_plan.hpp"
#include "lvmd/model/capacity/retention.hpp"
#include "lvmd/model/condition.hpp"
#include "lvmd/model/erasure.hpp"
#include "lvmd/model/membership.hpp"
#include "lvmd/model/tags.hpp"

namespace lvmd::admin {
namespace {

using model::LogicalVolume;
using model::PhysicalVolume;

// A name can match several disks, because a disk can get the path that a missing or removed disk
// once had. find_disk() prefers the matches in the order of these values.
enum class Presence : std::uint8_t { kAttached, kMissing, kRemoved };

class DiskSearch {
 public:
  DiskSearch(std::span<const RecordedPv> records, const std::string& name)
      : records_(records), name_(name) {}

  void search(const GroupState& state) {
    for (const PhysicalVolume& pv : state.group.physical_volumes) {
      const auto record = std::ranges::find(records_, pv.id, &RecordedPv::id);
      RecordedPv names = record == records_.end() ? RecordedPv{state.name, pv.id} : *record;
      if (!pv.paths.empty()) names.paths = pv.paths;
      consider(state, names, pv.paths.empty() ? Presence::kMissing : Presence::kAttached,
               {state.name, pv.id});
      for (const model::Array& array : pv.arrays)
        for (const model::ArrayMember& member : array.members)
          if (std::ranges::contains(state.arrays(), &array))
            consider_member(state, pv, array, member);
    }
    for (const RecordedPv& record : records_)
      if (record.volume_group == state.name && state.find_pv(record.id) == nullptr)
        consider(state, record, Presence::kRemoved, {state.name, record.id});
  }

  std::map<Presence, std::vector<DiskId>> found;

 private:
  void consider_member(const GroupState& state, const PhysicalVolume& pv, const model::Array& array,
                       const model::ArrayMember& member) {
    Presence presence = member.state == model::ArrayMember::State::kMissing ? Presence::kMissing
                                                                            : Presence::kRemoved;
    if (member.is_in_array() || state.former_members.contains(member.id))
      presence = Presence::kAttached;
    consider(
        state, {state.name, member.id, member.serial, member.paths}, presence,
        {state.name, pv.id, MemberId{array.id, member.id.empty() ? member.name() : member.id}});
  }

  void consider(const GroupState& state, const RecordedPv& names, Presence presence, DiskId id) {
    std::string prefix = name_;
    std::erase(prefix, '-');
    const bool has_id = !names.id.empty() && prefix.size() >= short_id(names.id).size() &&
                        names.id.starts_with(prefix);
    // The path of an attached disk counts only while it leads to that disk, or to none.
    const Disk& disk = state.disks.at(name_);
    const bool has_path = presence == Presence::kAttached && !disk.node.empty()
                              ? disk.has(names.paths)
                              : std::ranges::contains(names.paths, name_);
    if (has_id || has_path || name_ == names.serial) found[presence].push_back(std::move(id));
  }

  std::span<const RecordedPv> records_;
  const std::string& name_;
};

std::vector<const LogicalVolume*> lost_volumes(const GroupState& state) {
  std::vector<const LogicalVolume*> lost;
  for (const LogicalVolume& lv : state.group.logical_volumes)
    if (is_lost(lv) && lv.is_visible()) lost.push_back(&lv);
  return lost;
}

std::string describe_kept(const LogicalVolume& lv) {
  return fmt::format("\n       removed volume {} ({})", model::removal_of(lv).name,
                     cli::format_size(lv.size.value));
}

// Returns a line for each lost volume, with its claim.
std::string describe_loss(const GroupState& state) {
  std::string text;
  for (const LogicalVolume* const lv : lost_volumes(state)) {
    if (model::erasure_of(*lv)) continue;
    if (model::is_kept(*lv)) {
      text += describe_kept(*lv);
      continue;
    }
    const auto claim = model::claim_of(lv->tags);
    text += fmt::format("\n       {} {} ({}){}{}",
                        lv->role == model::LvRole::kThinPool ? "thin pool" : "volume", lv->name,
                        cli::format_size(lv->size.value), claim ? " of the claim " : "",
                        claim.value_or(""));
  }
  return text;
}

Status check_lost_are_closed(const GroupState& state) {
  const Status closed = check_closed(state, lost_volumes(state));
  if (closed) return {};
  return fail(Code::kFailedPrecondition, "the data of these volumes is lost:{}\nBut {}",
              describe_loss(state), closed.error().message);
}

bool is_being_removed(const PhysicalVolume& pv) {
  return std::ranges::contains(pv.tags, kRemovalTag);
}

void plan_end_of_move(const GroupState& state, const PhysicalVolume& pv, Steps& steps) {
  const bool is_moving =
      std::ranges::any_of(state.group.logical_volumes, &LogicalVolume::is_pvmove);
  // A killed move can also leave volumes suspended.
  if (is_moving || is_being_removed(pv))
    steps.push_back(
        {"move-end " + pv.id, "End the move that is in progress, if any", {action::EndMove{}}});
}

void plan_release(const GroupState& state, const PhysicalVolume& pv, bool force, Steps& steps) {
  const bool is_attached = !pv.paths.empty();
  if (is_attached && state.erasure() != model::Erase::kNone)
    steps.push_back({"erase " + pv.id,
                     fmt::format("Erase {} ({}), because a class has `erase: {}`", pv.name(),
                                 cli::format_size(to_bytes(pv.size, state.group.extent_size).value),
                                 name_of(state.erasure())),
                     {action::ErasePv{pv.id, force}}});
  // Without --force, vgreduce removes only PVs that no LV uses.
  std::vector<Action> actions{
      action::Lvm{{"vgreduce", state.name, pv.missing ? "--removemissing" : pv.device}}};
  // The group no longer depends on the disk, which may accept no writes.
  if (is_attached)
    actions.emplace_back(action::Lvm{.command = {"pvremove", pv.name()}, .may_fail = true});
  if (state.needs_devices_file)
    actions.emplace_back(
        action::Run{{"lvm", "lvmdevices", "--yes", "--delpvid", pv.id}, /*may_fail=*/true});
  steps.push_back(
      {"reduce " + pv.id,
       fmt::format("Remove {} from volume group {}{}", pv.missing ? "the missing disks" : pv.name(),
                   state.name, is_attached ? "" : ". Their data is not erased"),
       actions});
}

class PvRemoval {
 public:
  PvRemoval(const GroupState& state, const cli::DiskOptions& options)
      : state_(state), options_(options), plan_(state) {}

  Result<Steps> plan(const std::string& pv_id) && {
    RETURN_IF_ERROR(model::check_current(state_.group));
    const PhysicalVolume* const old = state_.find_pv(pv_id);
    if (old != nullptr && old->missing) RETURN_IF_ERROR(check_arrays_are_gone());
    if (!state_.exists) {
      RETURN_IF_ERROR(plan_lost_group());
    } else if (old != nullptr) {
      RETURN_IF_ERROR(check_group(*old));
      RETURN_IF_ERROR(plan_new_disk());
      RETURN_IF_ERROR(old->missing ? plan_missing(*old) : plan_working(*old));
    } else if (!options_.new_disk.empty() && !state_.contains(state_.disks.at(options_.new_disk))) {
      return fail(Code::kFailedPrecondition,
                  "there is nothing to replace: add the new disk with `lvmctl setup --disk {}`",
                  options_.new_disk);
    }
    plan_pools(old != nullptr && !old->missing);
    return std::move(plan_.steps);
  }

 private:
  Status plan_new_disk() {
    const std::string& path = options_.new_disk;
    if (path.empty() || state_.contains(state_.disks.at(path))) return {};
    ASSIGN_OR_RETURN(const Disk* const disk, find_empty_disk(state_, path));
    plan_.add_pv(state_, disk->node, path, disk->node, disk->size);
    if (!state_.stopped_arrays.empty() && disk->arrays.empty())
      plan_.steps.back().description +=
          ". Unlike the lost array, it has NO MIRROR until you add one with `lvmctl setup "
          "--mirror`";
    return {};
  }

  // LVM also calls a PV missing if md has not started its array.
  [[nodiscard]] Status check_arrays_are_gone() const {
    for (const auto& [pv, members] : state_.stopped_arrays)
      if (!members.empty() && !options_.force)
        return fail(
            Code::kFailedPrecondition,
            "the md array of disk {} does not work, but its data may still be on {}: reboot "
            "the host, so that md starts it. To give that data up, pass --force",
            short_id(pv), fmt::join(members, " and "));
    return {};
  }

  Status plan_lost_group() {
    if (options_.new_disk.empty())
      return fail(Code::kFailedPrecondition,
                  "all disks of volume group {} are missing: attach them, or run `lvmctl disk "
                  "replace {} NEW_DISK`",
                  state_.name, options_.disk);
    RETURN_IF_ERROR(check_lost_are_closed(state_));
    plan_.steps.push_back(
        {"give-up " + state_.group.id,
         fmt::format(
             "Give up volume group {}, because all its disks are missing. All its data is LOST:{}",
             state_.name, describe_loss(state_)),
         {action::ForgetGroup{}}});
    return plan_new_disk();
  }

  [[nodiscard]] Status check_volume(const LogicalVolume& lv) const {
    const model::Condition condition = condition_of(state_.group, lv);
    const bool is_broken_pool =
        lv.role == model::LvRole::kThinPool && !is_lost(lv) && condition.is_unusable();
    if (condition.reason == model::kDiskReconnected || is_broken_pool)
      return fail(Code::kFailedPrecondition, "{} is unusable: {}", lv.name, condition.message);
    // An interrupted replacement of a RAID leg leaves the parts of the leg as visible LVs.
    const bool is_ours =
        model::is_managed(lv) || leg_of(lv.name) || state_.pools().contains(lv.name);
    const bool needs_force = is_lost(lv) && (!is_ours || lv.segment_type.contains("cache"));
    if (needs_force && !options_.force)
      return fail(Code::kFailedPrecondition,
                  "{} is on the missing disk, but {}: pass --force to remove it too",
                  state_.path_of(lv.name),
                  is_ours ? "`lvconvert --uncache` may save it" : "lvmd did not create it");
    return {};
  }

  // Returns true if the user must deal with `pv` before `old` can leave the group.
  [[nodiscard]] bool is_obstacle(const PhysicalVolume& pv, const PhysicalVolume& old) const {
    const bool is_old = pv.id == old.id;
    if (!pv.missing) return is_old && pv.has_failed_leg;
    // LVM calls the PV missing, but a disk that is attached may still have the data.
    const bool may_help =
        !pv.paths.empty() && (!is_old || pv.hidden || !lost_volumes(state_).empty());
    return may_help || !old.missing;
  }

  [[nodiscard]] Status check_group(const PhysicalVolume& old) const {
    if (!options_.new_disk.empty() && state_.disks.at(options_.new_disk).has(old.paths))
      return fail(
          Code::kInvalidArgument,
          "OLD and NEW are the same disk: name a missing one by its id from `lvmctl disk list`");
    for (const PhysicalVolume& pv : state_.group.physical_volumes) {
      if (is_obstacle(pv, old))
        return fail(Code::kFailedPrecondition, "another step must come first, because {}",
                    condition_of(state_.group, pv).message);
    }
    if (state_.group.physical_volumes.size() == 1 && options_.new_disk.empty())
      return fail(
          Code::kFailedPrecondition,
          "{0} is the only disk of volume group {1}: run `lvmctl disk replace {0} NEW_DISK`",
          old.name(), state_.name);
    for (const LogicalVolume& lv : state_.group.logical_volumes)
      if (lv.is_visible()) RETURN_IF_ERROR(check_volume(lv));
    return check_lost_are_closed(state_);
  }

  // Returns the PVs that will get the extents.
  [[nodiscard]] Result<std::set<std::string>> place(const PhysicalVolume& old,
                                                    const std::string& preferred,
                                                    std::vector<Segment> segments) const {
    for (const PhysicalVolume& pv : plan_.group.physical_volumes)
      if (state_.find_pv(pv.id) == nullptr)
        segments.push_back({.pv = pv.id, .first = 0, .count = pv.size.value});
    // The plan first ends an interrupted pvmove, so the extents of its copy count as free.
    for (Segment& each : segments)
      if (const LogicalVolume* const lv = state_.owner_of(each.lv);
          each.pv != old.id && lv != nullptr && lv->is_pvmove())
        each.lv.clear();
    Placement placement{segments, destinations(plan_.group, old.id, preferred)};
    std::set<std::string> ids;
    for (const Segment& each : segments_to_move(segments, old.id)) {
      const std::vector<Segment> targets = placement.take(each.lv, each.count);
      const LogicalVolume* const owner = state_.owner_of(each.lv);
      if (targets.empty())
        return fail(Code::kResourceExhausted, "the other disks have too little space for {}{}: {}",
                    state_.path_of(owner != nullptr ? owner->name : each.lv),
                    leg_of(each.lv) ? ", whose legs need separate disks" : "",
                    options_.new_disk.empty()
                        ? fmt::format("run `lvmctl disk replace {} NEW_DISK`", options_.disk)
                        : "choose a larger disk, or remove volumes");
      for (const Segment& target : targets) ids.insert(target.pv);
    }
    return ids;
  }

  // Like place(), but also uses the space that pending erasures will free. If that does not
  // suffice, it plans the release of the oldest kept volumes [P-KEEP-4].
  [[nodiscard]] Result<std::set<std::string>> find_targets(const PhysicalVolume& old,
                                                           const std::string& preferred) {
    std::vector<Segment> segments = state_.segments;
    if (auto targets = place(old, preferred, segments)) return targets;
    const auto set_free = [&](const LogicalVolume& lv) {
      for (Segment& each : segments)
        if (state_.owner_of(each.lv) == &lv) each.lv.clear();
    };
    std::vector<const LogicalVolume*> kept;
    for (const LogicalVolume& lv : state_.group.logical_volumes)
      if (model::erasure_of(lv) || model::is_marked_for_release(lv))
        set_free(lv);
      else if (model::is_kept(lv) && lv.pool.empty())
        kept.push_back(&lv);

    action::Lvm mark{{"lvchange", "--addtag", model::private_tag(model::kReleaseKey, "disk")}};
    std::string ids;
    std::string names;
    for (const LogicalVolume* const lv : kept) {
      if (place(old, preferred, segments)) break;
      set_free(*lv);
      mark.command.push_back(state_.path_of(lv->name));
      ids += " " + lv->id;
      names += describe_kept(*lv);
    }
    RETURN_IF_ERROR(place(old, preferred, segments));
    if (!ids.empty())
      plan_.steps.push_back({"release" + ids,
                             "Destroy these volumes, because their space is needed:" + names,
                             {mark}});
    // The order in which space becomes free is unknown, so any disk may get extents.
    const std::vector<std::string> all = destinations(plan_.group, old.id, preferred);
    return std::set(all.begin(), all.end());
  }

  Status plan_working(const PhysicalVolume& old) {
    const std::string preferred =
        options_.new_disk.empty() ? "" : state_.disks.at(options_.new_disk).node;
    ASSIGN_OR_RETURN(const auto targets, find_targets(old, preferred));
    std::vector<std::string> names;
    for (const PhysicalVolume& pv : plan_.group.physical_volumes) {
      if (!targets.contains(pv.id)) continue;
      if (!old.arrays.empty() && pv.arrays.empty() && !options_.force)
        return fail(Code::kFailedPrecondition,
                    "{} is an array, and its data would have no mirror on {}: name one of its "
                    "disks from `lvmctl disk list`, or pass --force",
                    old.name(), pv.name());
      names.push_back(pv.name());
    }
    const std::string label =
        names.empty() ? "the other disks" : fmt::format("{}", fmt::join(names, " and "));
    std::ranges::move(evacuation_steps(state_, old, preferred, label, options_.force),
                      std::back_inserter(plan_.steps));
    return {};
  }

  [[nodiscard]] Status check_no_missing_leg() const {
    std::set<std::string> commands;
    for (const Segment& each : state_.segments) {
      const auto leg = leg_of(each.lv);
      const PhysicalVolume* const pv = state_.find_pv(each.pv);
      const LogicalVolume* const owner = state_.owner_of(each.lv);
      if (leg && pv != nullptr && pv->missing && owner != nullptr && !is_lost(*owner))
        commands.insert(fmt::format("`lvconvert --repair {}`", state_.path_of(leg->volume)));
    }
    if (commands.empty()) return {};
    return fail(
        Code::kFailedPrecondition,
        "LVM must first rebuild the legs that its RAID volumes have on the missing disk: run "
        "`vgextend {} {}`, then {}, and repeat this command",
        state_.name, options_.new_disk.empty() ? "NEW_DISK" : options_.new_disk,
        fmt::join(commands, ", "));
  }

  Status plan_missing(const PhysicalVolume& old) {
    RETURN_IF_ERROR(check_no_missing_leg());
    plan_end_of_move(state_, old, plan_.steps);
    // `vgreduce --removemissing --force` would also remove a pool that has only lost a leg.
    action::Lvm removal{{"lvremove", "--yes", "-ff"}, R"(activation{activation_mode="partial"})"};
    std::string ids;
    for (const LogicalVolume* const lv : lost_volumes(state_)) {
      ids += " " + lv->id;
      const LogicalVolume* const pool = state_.group.find(lv->pool);
      if (pool == nullptr || !is_lost(*pool)) removal.command.push_back(state_.path_of(lv->name));
    }
    if (!ids.empty())
      plan_.steps.push_back(
          {"remove-lost" + ids,
           "Remove what has no mirror. This data is LOST, unless you attach the disk instead:" +
               describe_loss(state_),
           {action::RequestErasure{old.id, /*of_others=*/true}, removal}});
    for (const LogicalVolume& lv : state_.group.logical_volumes)
      if (lv.is_pool_spare() && is_lost(lv))
        plan_.steps.push_back({"remove-spare",
                               "Remove the lost spare space for the repair of pools",
                               {action::Lvm{{"lvremove", "--yes", state_.path_of(lv.name)}}}});
    plan_release(state_, old, options_.force, plan_.steps);
    return {};
  }

  void plan_pools(bool keeps_all) {
    bool lacks_spare = false;
    for (const std::string& name : state_.pools()) {
      const LogicalVolume* const pool = state_.exists ? state_.group.find(name) : nullptr;
      lacks_spare = lacks_spare || (pool != nullptr && !is_lost(*pool));
      if (pool == nullptr || is_lost(*pool))
        plan_.steps.push_back({"create-pool " + name,
                               fmt::format("Create an empty thin pool {} in half of the free space",
                                           state_.path_of(name)),
                               {action::CreatePool{name, "50%"}}});
    }
    for (const LogicalVolume& lv : state_.group.logical_volumes)
      if (lv.is_pool_spare() && !is_lost(lv)) lacks_spare = false;
    // Older versions of LVM lack this option. The repair of a pool then takes free space.
    if (lacks_spare && !keeps_all)
      plan_.steps.push_back(
          {"create-spare",
           "Reserve space for the repair of pools",
           {action::Lvm{.command = {"vgchange", "--poolmetadataspare=y", state_.name},
                        .may_fail = true}}});
  }

  const GroupState& state_;
  const cli::DiskOptions& options_;
  StoragePlan plan_;
};

Result<const PhysicalVolume*> find_attached_pv(const GroupState& state, const std::string& pv_id) {
  RETURN_IF_ERROR(model::check_current(state.group));
  const PhysicalVolume* const pv = state.find_pv(pv_id);
  if (pv == nullptr)
    return fail(Code::kFailedPrecondition,
                "the disk is not in volume group {} now: see `lvmctl disk list`", state.name);
  if (pv->paths.empty() || pv->hidden)
    return fail(Code::kFailedPrecondition, "{}", condition_of(state.group, *pv).message);
  return pv;
}

}  // namespace

Result<DiskId> find_disk(std::span<const GroupState> states, std::span<const RecordedPv> records,
                         const std::string& name) {
  DiskSearch search{records, name};
  for (const GroupState& state : states)
    if (!name.empty()) search.search(state);
  if (search.found.empty())
    return fail(Code::kNotFound,
                "\"{}\" is not a disk of lvmd's volume groups: `lvmctl disk list` shows their "
                "paths and ids",
                name);
  const auto& [presence, disks] = *search.found.begin();
  if (disks.size() == 1 || presence == Presence::kRemoved) return disks.front();
  return fail(Code::kInvalidArgument,
              "\"{}\" names several disks: pass an id from `lvmctl disk list`", name);
}

bool is_lost(const LogicalVolume& lv) { return lv.disk_access == model::DiskAccess::kMissing; }

std::vector<std::string> destinations(const model::VolumeGroup& group, const std::string& source,
                                      const std::string& preferred) {
  std::vector<std::string> ids;
  for (PhysicalVolume pv : group.physical_volumes) {
    const bool is_preferred = pv.name() == preferred;
    // The array of a new mirror is degraded until it has the data.
    if (is_preferred) pv.array_finding = {};
    if (pv.id != source && pv.allocatable && condition_of(group, pv).is_healthy())
      ids.insert(is_preferred ? ids.begin() : ids.end(), pv.id);
  }
  return ids;
}

Steps evacuation_steps(const GroupState& state, const PhysicalVolume& pv,
                       const std::string& preferred, const std::string& label, bool force) {
  action::Lvm close{{"pvchange", "--addtag", std::string{kRemovalTag}, pv.device}};
  if (pv.allocatable) close.command.emplace_back("--allocatable=n");
  const model::Bytes used = to_bytes({pv.size.value - pv.free.value}, state.group.extent_size);
  Steps steps{{"move " + pv.id,
               fmt::format("Stop allocations on {}, and move {} to {}", pv.name(),
                           cli::format_size(used.value), label),
               {action::EndMove{}, close, action::MoveExtents{pv.id, preferred}}}};
  plan_release(state, pv, force, steps);
  return steps;
}

Result<Steps> plan_pv_removal(const GroupState& state, const std::string& pv_id,
                              const cli::DiskOptions& options) {
  return PvRemoval{state, options}.plan(pv_id);
}

Result<Steps> plan_pv_return(const GroupState& state, const std::string& pv_id) {
  ASSIGN_OR_RETURN(const PhysicalVolume* const pv, find_attached_pv(state, pv_id));
  Steps steps;
  if (pv->missing)
    steps.push_back(
        {"restore " + pv_id,
         fmt::format("Tell LVM that {} has returned, and update its metadata", pv->name()),
         {action::Lvm{{"vgextend", "--restoremissing", state.name, pv->name()}}}});
  if (is_being_removed(*pv))
    steps.push_back(
        {"cancel-removal " + pv_id,
         fmt::format("Cancel the removal of {}; what has moved stays on the other disks",
                     pv->name()),
         {action::EndMove{}, action::RequestErasure{pv_id},
          action::Lvm{
              {"pvchange", "--allocatable=y", "--deltag", std::string{kRemovalTag}, pv->device}}}});
  if (steps.empty() && pv->has_failed_leg)
    return fail(Code::kFailedPrecondition, "{}", condition_of(state.group, *pv).message);
  return steps;
}

model::Bytes unused_space(const model::Array& array) {
  if (!array.is_mirror || array.count(model::ArrayMember::State::kInSync) < array.slots) return {};
  model::Bytes least{~std::uint64_t{0}};
  for (const model::ArrayMember& member : array.members)
    if (member.is_in_array())
      least = std::min(least, minus_floor_zero(member.size, {member.data_offset.value +
                                                             array.member_size.value}));
  // An array leaves a little of each disk unused.
  return least < kMinDiskSize ? model::Bytes{} : least;
}

Result<Steps> plan_resize(const GroupState& state, const std::string& pv_id) {
  ASSIGN_OR_RETURN(const PhysicalVolume* const pv, find_attached_pv(state, pv_id));
  for (const PhysicalVolume& each : state.group.physical_volumes)
    if (each.missing)
      return fail(Code::kFailedPrecondition, "{}", condition_of(state.group, each).message);
  Steps steps;
  model::Bytes added = state.geometry.at(pv_id).unused;
  for (const model::Array& array : pv->arrays) {
    if (array.device != pv->name() || unused_space(array).value == 0) continue;
    added.value += unused_space(array).value;
    steps.push_back({"grow " + array.id,
                     fmt::format("Enlarge array {} to the size of its disks", array.device),
                     {action::Run{{"mdadm", "--grow", array.device, "--size=max"}}}});
  }
  if (added.value != 0)
    steps.push_back({"resize " + pv_id,
                     fmt::format("Add the new {} of {} to volume group {}",
                                 cli::format_size(added.value), pv->name(), state.name),
                     {action::Lvm{{"pvresize", pv->device}}}});
  return steps;
}

}  // namespace lvmd::admin
