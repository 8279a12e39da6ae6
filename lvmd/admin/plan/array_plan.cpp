#include "lvmd/admin/plan/array_plan.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "lvmd/model/condition.hpp"
#include "lvmd/model/erasure.hpp"
#include "lvmd/model/membership.hpp"
#include "lvmd/model/tags.hpp"

namespace lvmd::admin {
namespace {

using model::Array;
using model::ArrayMember;
using MemberState = ArrayMember::State;

struct Member {
  const Array* array = nullptr;
  // Null if a member without an id has left.
  const ArrayMember* known = nullptr;
  // Set if the disk is attached and readable, but does not work in the array.
  const FormerMember* former = nullptr;

  [[nodiscard]] bool is(MemberState state) const {
    return known != nullptr && known->state == state;
  }
  [[nodiscard]] bool is_in_array() const { return known != nullptr && known->is_in_array(); }
  [[nodiscard]] std::size_t other_copies() const {
    return static_cast<std::size_t>(std::ranges::count_if(
        array->members,
        [this](const ArrayMember& each) { return each.has_copy() && &each != known; }));
  }
};

Result<Member> find_member(const GroupState& state, const MemberId& id) {
  Member member{.array = state.find_array(id.array)};
  if (member.array == nullptr)
    return fail(Code::kFailedPrecondition, "the array has stopped: see `lvmctl disk list`");
  if (!state.has_mdadm)
    return fail(Code::kFailedPrecondition, "array {} needs mdadm: install the package mdadm",
                member.array->device);
  for (const ArrayMember& each : member.array->members)
    if ((each.id.empty() ? each.name() : each.id) == id.member) member.known = &each;
  if (const auto former = state.former_members.find(id.member);
      former != state.former_members.end())
    member.former = &former->second;
  return member;
}

Step detach_step(const Member& old, const MemberId& id, bool fails, const std::string& remark) {
  const std::string& array = old.array->device;
  const std::string operand = old.known->is_detached() ? "detached" : old.known->name();
  Step step{"remove-member " + id.member,
            fmt::format("Remove {} from array {}{}", old.known->label(), array, remark),
            {action::Run{{"mdadm", "--manage", array, "--remove", operand}}}};
  if (fails)
    step.actions.insert(step.actions.begin(),
                        action::Run{{"mdadm", "--manage", array, "--fail", operand}});
  return step;
}

// Plans until the new disk has a complete copy. md then marks a working old disk as failed.
Result<Steps> plan_copy(const GroupState& state, const Member& old, const std::string& path) {
  const Array& array = *old.array;
  const auto fresh = std::ranges::find_if(array.members, [&](const ArrayMember& each) {
    return each.is_in_array() && state.disks.at(path).has(each.paths);
  });
  const bool has_joined = fresh != array.members.end();
  if (has_joined && &*fresh == old.known)
    return fail(
        Code::kInvalidArgument,
        "OLD and NEW are the same disk: name a missing one by its id from `lvmctl disk list`");
  if (has_joined && fresh->state == MemberState::kFailed)
    return fail(
        Code::kFailedPrecondition,
        "the new disk has failed: run `lvmctl disk remove --force {}`, and choose another one",
        path);
  if (has_joined && fresh->state == MemberState::kInSync) {
    if (!old.is(MemberState::kInSync) && old.other_copies() >= array.slots) return Steps{};
    return fail(Code::kInvalidArgument, "{} is in use in array {}: choose an empty disk", path,
                array.device);
  }
  Steps steps;
  if (!has_joined) {
    const bool is_complete = array.count(MemberState::kInSync) >= array.slots;
    if (old.is(MemberState::kInSync) && !is_complete)
      return fail(Code::kFailedPrecondition, "another step must come first, because {}",
                  examine(std::span{&array, 1}).message);
    if (!old.is(MemberState::kInSync) && !array.lacks_disk())
      return fail(
          Code::kFailedPrecondition,
          "there is nothing to replace, because array {} has enough disks: see `lvmctl disk list`",
          array.device);
    ASSIGN_OR_RETURN(const Disk* const disk, find_empty_disk(state, path));
    RETURN_IF_ERROR(check_new_member(array, *disk, path, old.known));
    steps.push_back(add_member_step(array, disk->node, path));
    if (!old.is_in_array() && old.former == nullptr)
      steps.back().description += ". The data on the missing disk is not erased";
  }
  if (old.is(MemberState::kInSync) && (!has_joined || fresh->state == MemberState::kSpare))
    steps.push_back({"replace-member " + old.known->name(),
                     fmt::format("Copy the array to {}, which then takes the place of {}", path,
                                 old.known->label()),
                     // md gives a spare no slot during a check or the first synchronization.
                     {action::WaitForArray{array.id},
                      action::Run{{"mdadm", "--manage", array.device, "--replace",
                                   old.known->name(), "--with", state.disks.at(path).node}}}});
  steps.push_back(wait_step({array.id}));
  return steps;
}

Status check_dispensable(const Member& old, bool force) {
  const Array& array = *old.array;
  if (old.other_copies() < (array.is_mirror ? 1 : array.slots))
    return fail(Code::kFailedPrecondition,
                "array {} needs disk {}: run `lvmctl disk replace {} NEW_DISK`", array.device,
                old.known->label(), old.known->name());
  Array rest = array;
  std::erase(rest.members, *old.known);
  if (lost_sectors(rest) != lost_sectors(array))
    return fail(Code::kFailedPrecondition,
                "only disk {} can read some sectors of array {}: replace the other disk first",
                old.known->label(), array.device);
  if (old.other_copies() >= array.slots || force) return {};
  return fail(Code::kFailedPrecondition,
              "array {} has no mirror without disk {}: run `lvmctl disk replace {} NEW_DISK`, or "
              "pass --force",
              array.device, old.known->label(), old.known->name());
}

// Extends `step`, which switches the array to a stale disk, so that it marks the array's volumes as
// damaged and has lvmd erase the array's free extents. The first action of `step` must record the
// choice of the disk.
//
// Only the PVs on this array return to an old state. The other PVs keep the current metadata, in
// which extents and chunks may be free or belong to other volumes. The switch cannot be undone,
// because a pool can then overwrite chunks that the current state uses.
Status distrust_volumes(const GroupState& state, const Array& array, bool force, Step& step) {
  const auto& pvs = state.group.physical_volumes;
  const auto is_on_array = [&](std::size_t index) {
    return std::ranges::contains(pvs.at(index).arrays, array.id, &Array::id);
  };
  std::vector<Action> erasures;
  for (std::size_t index = 0; index < pvs.size(); ++index)
    if (is_on_array(index)) erasures.emplace_back(action::RequestErasure{pvs[index].id});
  if (erasures.size() == pvs.size()) return {};
  if (!force)
    return fail(Code::kFailedPrecondition,
                "the disk has an older state than the other disks of volume group {}. To use it "
                "damages volumes for good, also if the current disk of array {} returns. Attach "
                "and choose that disk, or pass --force if it is lost",
                state.name, array.device);
  // The erasures follow the action that records the choice. Otherwise lvmd could erase extents on
  // the disk that was not chosen.
  step.actions.insert(step.actions.begin() + 1, erasures.begin(), erasures.end());
  std::vector<std::string> paths;
  for (const model::LogicalVolume& lv : state.group.logical_volumes)
    if (lv.is_visible() && model::is_managed(lv) && !model::erasure_of(lv) &&
        std::ranges::any_of(lv.disks, is_on_array))
      paths.push_back(state.path_of(lv.name));
  if (!paths.empty()) {
    action::Lvm mark{
        {"lvchange", "--addtag", model::private_tag(model::kDamagedKey, model::kOldCommit)}};
    mark.command.insert(mark.command.end(), paths.begin(), paths.end());
    step.actions.insert(step.actions.begin(), mark);
  }
  step.description += fmt::format(
      ". The other disks of the group keep their newer state, so the {} volumes on this array can "
      "READ THE DATA OF OTHER VOLUMES, and count as damaged. This CANNOT BE UNDONE",
      paths.size());
  return {};
}

}  // namespace

Status check_separate_drives(const Array& array, const Disk& disk, const std::string& path,
                             const ArrayMember* leaving) {
  for (const ArrayMember& member : array.members)
    for (const std::string& drive : member.drives)
      if (&member != leaving && member.state != MemberState::kFailed && disk.drives.contains(drive))
        return fail(Code::kFailedPrecondition,
                    "{} and {} are both on the physical disk {}, so they are no mirror: choose "
                    "another disk",
                    path, member.name(), drive);
  return {};
}

Status check_new_member(const Array& array, const Disk& disk, const std::string& path,
                        const ArrayMember* leaving) {
  RETURN_IF_ERROR(check_separate_drives(array, disk, path, leaving));
  model::Bytes needed = array.member_size;
  for (const ArrayMember& member : array.members)
    needed = std::max(needed, model::Bytes{array.member_size.value + member.data_offset.value});
  if (disk.size >= needed) return {};
  return fail(Code::kFailedPrecondition,
              "{} has {} bytes, but a member of array {} needs {}: choose a larger disk", path,
              disk.size.value, array.device, needed.value);
}

Action announce_member(const std::string& node) {
  return action::Run{{"udevadm", "trigger", "--action=change", node}, /*may_fail=*/true};
}

Step add_member_step(const Array& array, const std::string& node, const std::string& label) {
  return {"add-member " + node,
          fmt::format("Add {} to array {}, which overwrites it", label, array.device),
          {action::ClearDisk{node}, action::Run{{"mdadm", "--manage", array.device, "--add", node}},
           announce_member(node)}};
}

Step wait_step(const std::set<std::string>& array_ids) {
  Step step{"wait", "Wait until each disk has a complete copy", {}};
  for (const std::string& id : array_ids) step.actions.emplace_back(action::WaitForArray{id});
  return step;
}

Result<Steps> plan_member_removal(const GroupState& state, const MemberId& id,
                                  const cli::DiskOptions& options) {
  RETURN_IF_ERROR(model::check_current(state.group));
  ASSIGN_OR_RETURN(const auto old, find_member(state, id));
  const bool replaces = !options.new_disk.empty();
  Steps steps;
  if (replaces) {
    ASSIGN_OR_RETURN(steps, plan_copy(state, old, options.new_disk));
  } else if (old.is_in_array() || old.former != nullptr) {
    RETURN_IF_ERROR(check_dispensable(old, options.force));
  }
  const bool erases_at_once = steps.empty() && old.former != nullptr;
  if (erases_at_once && !options.force && !lost_sectors(*old.array).empty())
    return fail(Code::kFailedPrecondition,
                "array {0} has lost sectors that {1} may still have, so that disk is not erased. "
                "When you no longer need it, run `lvmctl disk remove --force {1}`",
                old.array->device, old.former->node);
  const bool is_working = old.is_in_array() && !old.is(MemberState::kFailed) && old.known->responds;
  const bool is_readable = old.former != nullptr || (is_working && !old.known->id.empty());
  if (old.is_in_array()) {
    std::string remark = is_readable ? "" : ". It cannot be read, so its data is not erased";
    if (!replaces && old.other_copies() < old.array->slots)
      remark += ". The data will have NO MIRROR";
    // In a replacement, md marks the old disk as failed when the new one has a complete copy.
    const bool marks_as_failed = !replaces && !old.is(MemberState::kFailed);
    steps.push_back(detach_step(old, id, marks_as_failed, remark));
  }
  if (!is_readable) return steps;
  const std::string& node = old.former != nullptr ? old.former->node : old.known->paths.front();
  steps.push_back(
      {"erase-member " + id.member,
       state.erasure() == model::Erase::kNone
           ? fmt::format("Remove the superblock of {}, but not its data", node)
           : fmt::format("Erase {}, because a class has `erase: {}`", node,
                         name_of(state.erasure())),
       {action::EraseMember{id.array, id.member, options.force}},
       fmt::format("{} has left the array, but cannot be read, so its data is not erased: "
                   "attach it, and run `lvmctl disk remove {}`",
                   node, node)});
  return steps;
}

Result<Steps> plan_member_return(const GroupState& state, const MemberId& id) {
  RETURN_IF_ERROR(model::check_current(state.group));
  ASSIGN_OR_RETURN(const auto member, find_member(state, id));
  const Array& array = *member.array;
  // A disk gets a new id when md copies the whole array to it. So if the array lacks no disk, an
  // earlier step may already have added this one.
  if (member.former == nullptr && !array.lacks_disk())
    return array.count(MemberState::kInSync) < array.slots ? Steps{wait_step({array.id})} : Steps{};
  if (member.former == nullptr)
    return fail(Code::kFailedPrecondition,
                "the disk is not attached, cannot be read, or is in use in array {}: see `lvmctl "
                "disk list`",
                array.device);
  const std::string& node = member.former->node;
  if (!array.lacks_disk())
    return fail(Code::kFailedPrecondition,
                "array {} has enough disks: to erase {}, run `lvmctl disk remove {}`", array.device,
                node, node);
  Steps steps;
  if (member.is_in_array()) steps.push_back(detach_step(member, id, /*fails=*/false, ""));
  // md's bitmap lists only the writes that the disk has missed. A disk that has changed in any
  // other way needs a complete copy.
  if (member.former->may_have_own_writes || member.former->is_being_erased) {
    steps.push_back(add_member_step(array, node, node));
    steps.back().description += ". What was written only to that disk is LOST";
  } else {
    steps.push_back(
        {"re-add-member " + id.member,
         fmt::format("Add {} to array {} again, and copy what it has missed", node, array.device),
         {action::Run{{"mdadm", "--manage", array.device, "--add", node}}}});
  }
  steps.push_back(wait_step({array.id}));
  return steps;
}

Result<Steps> plan_choice(const GroupState& state, const MemberId& id, bool force) {
  ASSIGN_OR_RETURN(const auto member, find_member(state, id));
  const Array& array = *member.array;
  const action::RecordCurrentMember record{id.array, id.member};
  const std::string choice =
      "Continue with the data of disk {}, without the writes that only the "
      "other disk has. That disk stays unchanged until you reattach it";
  if (member.is(MemberState::kInSync)) {
    if (!array.is_outdated) return Steps{};
    Step step{
        "choose " + id.member, fmt::format(fmt::runtime(choice), member.known->label()), {record}};
    RETURN_IF_ERROR(distrust_volumes(state, array, force, step));
    return Steps{step};
  }
  const bool has_usable_copy =
      member.former != nullptr && member.former->has_copy && !member.former->is_being_erased;
  if (!has_usable_copy || member.is_in_array() || !array.is_mirror)
    return fail(
        Code::kFailedPrecondition,
        "the disk is not attached, or has no complete copy of array {}: see `lvmctl disk list`",
        array.device);
  std::vector<const model::LogicalVolume*> volumes;
  volumes.reserve(state.group.logical_volumes.size());
  for (const model::LogicalVolume& lv : state.group.logical_volumes) volumes.push_back(&lv);
  RETURN_IF_ERROR(check_closed(state, volumes));
  // The record comes first, so that lvmd leaves the group alone until the array has that disk.
  const std::string& node = member.former->node;
  Step step{
      "switch " + id.member,
      fmt::format(fmt::runtime(choice), node),
      {record, action::Lvm{{"vgchange", "--activate=n", state.name}},
       action::Run{{"udevadm", "settle"}, /*may_fail=*/true},
       action::Run{{"mdadm", "--stop", array.device}},
       action::Run{{"mdadm", "--assemble", array.device, "--run", "--uuid=" + array.id, node}},
       action::Run{{"udevadm", "settle"}, /*may_fail=*/true},
       action::Lvm{{"vgchange", "--activate=y", state.name}}}};
  const bool is_current = array.is_outdated && member.is(MemberState::kMissing);
  if (!is_current) RETURN_IF_ERROR(distrust_volumes(state, array, force, step));
  return Steps{step};
}

Result<Steps> plan_scrub(const GroupState& state, const cli::ScrubOptions& options) {
  RETURN_IF_ERROR(model::check_current(state.group));
  for (const model::PhysicalVolume& pv : state.group.physical_volumes)
    if (pv.missing || pv.has_failed_leg ||
        pv.array_finding.health >= model::ArrayHealth::kRebuilding)
      return fail(Code::kFailedPrecondition, "{}", condition_of(state.group, pv).message);
  const std::string_view repair =
      options.repairs
          ? ", and overwrite each difference with the first copy, which may be the wrong one"
          : "";
  Steps steps;
  for (const Array* const array : state.arrays())
    steps.push_back({"scrub " + array->id,
                     fmt::format("Compare the copies of array {} ({}){}", array->device,
                                 cli::format_size(array->member_size.value), repair),
                     {action::ScrubArray{array->id, options.repairs}}});
  action::ScrubLegs legs{.volumes = {}, .repairs = options.repairs};
  for (const model::LogicalVolume& lv : state.group.logical_volumes)
    if (lv.is_redundant_raid() && lv.is_active()) legs.volumes.push_back(lv.name);
  if (!legs.volumes.empty())
    steps.push_back({"scrub-legs",
                     fmt::format("Compare the copies of {} RAID volumes in volume group {}{}",
                                 legs.volumes.size(), state.name, repair),
                     {legs}});
  if (!steps.empty())
    steps.push_back(
        {"record-scrub", "Record the time in volume group " + state.name, {action::RecordScrub{}}});
  return steps;
}

}  // namespace lvmd::admin
