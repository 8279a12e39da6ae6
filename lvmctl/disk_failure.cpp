#include "lvmctl/disk_failure.hpp"

#include <fmt/format.h>
#include <sys/sysmacros.h>

#include <algorithm>

#include "lib/base/split.hpp"
#include "lvmctl/mirrors.hpp"
#include "lvmctl/terminal.hpp"

namespace lvmd::ctl {
namespace {

bool is_leaving(const Disk& disk, const LvmPv& pv) { return pv.id == disk.id || pv.is_missing(); }

Status request_erasure_of_used(const Disk& disk, std::vector<Segment> segments) {
  std::erase_if(segments,
                [&disk](const Segment& each) { return each.lv.empty() || each.pv == disk.id; });
  return request_erasure(disk, segments);
}

// LVM changes the number of legs only in a complete group.
Status convert_with_stand_ins(const Disk& disk, const LvmPv& leaving, const std::string& volume,
                              const char* change, const std::vector<std::string>& devices) {
  std::vector<std::string> command;
  for (const LvmPv& pv : disk.view.group.pvs)
    if (pv.is_missing()) command.insert(command.end(), {LVMD_LIBEXECDIR "/with-stand-in", pv.id});
  const std::string& settings = command.empty() ? disk.view.settings : leaving.settings_without;
  command.insert(command.end(), {"lvm", "lvconvert", "--yes", "--config=" + settings, change,
                                 disk.path_of(volume)});
  command.insert(command.end(), devices.begin(), devices.end());
  return execute(command);
}

// A leg on a disk that is still attached may be the only complete one.
Status check_other_leg(const LvmGroup& group, const Leg& leg) {
  for (const auto& [name, lv] : group.volumes)
    if (lv.part_of == leg.volume && leg_of(name) != leg && !lv.is_lost &&
        (lv.attr.starts_with('i') || lv.type == "integrity"))
      return {};
  return fail(Code::kFailedPrecondition,
              "no other leg of {} is in sync: see `lvmctl status`, and repeat this command",
              leg.volume);
}

Status rebuild_leg(Disk& disk, const Leg& leg, const std::vector<Segment>& targets) {
  const LvmGroup& group = disk.view.group;
  if (group.volumes.at(leg.volume).device == 0)
    RETURN_IF_ERROR(run_lvm(disk.view, {"lvchange", "--activate=y", "--activationmode=partial",
                                        "-K", disk.path_of(group.owner_of(leg.volume))}));
  // LVM refuses a mirror that is busy. The result only says that a leg has failed.
  static_cast<void>(
      wait_for_legs(disk.volume_group, disk.view, "waiting for " + leg.volume, leg.volume));
  RETURN_IF_ERROR(disk.read());
  const LvmPv* const leaving = disk.pv();
  if (!group.volumes.contains(leg.volume) || leaving == nullptr) return {};
  RETURN_IF_ERROR(check_other_leg(group, leg));
  std::vector<std::string> new_devices;
  std::vector<std::string> old_devices;
  for (const LvmPv& pv : group.pvs) {
    if (std::ranges::count(targets, pv.id, &Segment::pv) != 0) new_devices.push_back(pv.device);
    if (is_leaving(disk, pv))
      old_devices.push_back(pv.is_missing() ? kStandInPrefix + pv.id : pv.device);
  }
  if (!targets.empty()) {
    std::vector<std::string> command{
        "lvconvert", "--yes", leaving->is_missing() ? "--repair" : "--replace=" + leaving->device,
        disk.path_of(leg.volume)};
    command.insert(command.end(), new_devices.begin(), new_devices.end());
    Status replaced = run_lvm(disk.view, command);
    if (replaced || !replaced.error().message.contains("Insufficient")) return replaced;
  }
  // LVM allocates nothing on a disk to which a part of the leg has already moved. It removes only a
  // leg whose disks are all named.
  for (const auto& [name, lv] : group.volumes)
    for (const std::size_t index : lv.disks)
      if (leg_of(name) == leg && !is_leaving(disk, group.pvs[index]))
        old_devices.push_back(group.pvs[index].device);
  RETURN_IF_ERROR(convert_with_stand_ins(disk, *leaving, leg.volume, "--mirrors=-1", old_devices));
  return targets.empty()
             ? Status{}
             : convert_with_stand_ins(disk, *leaving, leg.volume, "--mirrors=+1", new_devices);
}

}  // namespace

std::vector<std::string> lost_volumes(const LvmGroup& group) {
  std::vector<std::string> names;
  for (const auto& [name, lv] : group.volumes)
    if (lv.is_lost && lv.is_visible) names.push_back(name);
  return names;
}

std::string describe_loss(const LvmGroup& group) {
  std::string text;
  for (const std::string& name : lost_volumes(group))
    if (const LvmVolume& lv = group.volumes.at(name); !lv.is_being_erased)
      text += fmt::format("\n       {} {} ({}){}", lv.is_pool() ? "thin pool" : "volume", name,
                          format_size(lv.size_bytes),
                          lv.claim.empty() ? "" : " of the claim " + lv.claim);
  return text;
}

Status remove_lost_volumes(Disk& disk, const LvmGroup& confirmed) {
  RETURN_IF_ERROR(disk.read());
  const LvmGroup& group = disk.view.group;
  const std::vector<std::string> lost = lost_volumes(group);
  if (!std::ranges::includes(lost_volumes(confirmed), lost) || disk.pv() == nullptr ||
      !disk.pv()->paths.empty() || std::ranges::any_of(group.pvs, [](const LvmPv& pv) {
        return pv.is_missing() && !pv.paths.empty();
      }))
    return fail(Code::kFailedPrecondition,
                "a disk has left or returned since the plan, so no volume was removed: see `lvmctl "
                "status`");
  RETURN_IF_ERROR(check_closed(group, lost));
  ASSIGN_OR_RETURN(const auto segments, disk.segments());
  RETURN_IF_ERROR(request_erasure_of_used(disk, segments));
  // `vgreduce --removemissing --force` would also remove a pool that has only lost a leg.
  std::vector<std::string> command{"lvremove", "--yes", "-ff"};
  for (const std::string& name : lost)
    if (std::ranges::count(lost, group.volumes.at(name).pool) == 0)
      command.push_back(disk.path_of(name));
  // The origin of a lost snapshot may have a mirror, and then needs a new table.
  LvmView view = disk.view;
  view.settings += R"(activation{activation_mode="partial"})";
  return lost.empty() ? Status{} : run_lvm(view, command);
}

Status forget_lost_group(Disk& disk) {
  RETURN_IF_ERROR(disk.read());
  const std::string selection = fmt::format(R"(vg_name="{}")", disk.volume_group);
  // Each round frees the devices below those that it removes.
  for (std::string before;;) {
    ASSIGN_OR_RETURN(const auto left, query({"dmsetup", "info", "--columns", "--noheadings",
                                             "--options=name", "--select", selection}));
    if (left.empty() || left.starts_with("No devices")) break;
    if (std::exchange(before, left) == left)
      return fail(Code::kFailedPrecondition,
                  "some of these devices are in use: {}. Stop their pods, and repeat this command",
                  fmt::join(split(left), ", "));
    static_cast<void>(
        execute({"dmsetup", "remove", "--retry", "--select", selection + "&&open=0"}));
  }
  std::error_code ignored;
  std::filesystem::remove("/dev/" + disk.volume_group, ignored);
  if (!ctl::exists(vg_uuid_file(kStateDirectory, disk.volume_group))) return {};
  return execute({lvmd_program(), "accept-volume-group", disk.volume_group});
}

std::map<std::string, std::uint64_t> legs_to_rebuild(const Disk& disk,
                                                     const std::vector<Segment>& segments) {
  const LvmGroup& group = disk.view.group;
  std::map<Leg, std::uint64_t> sizes;
  std::map<Leg, std::string> parts;
  for (const Segment& segment : segments) {
    const auto leg = leg_of(segment.lv);
    const auto pv = std::ranges::find(group.pvs, segment.pv, &LvmPv::id);
    if (!leg || pv == group.pvs.end() || !group.volumes.contains(leg->volume) ||
        group.volumes.at(group.owner_of(leg->volume)).is_lost)
      continue;
    if (!is_leaving(disk, *pv)) continue;
    sizes[*leg] += segment.count;
    parts[*leg] = segment.lv;
  }
  std::map<std::string, std::uint64_t> legs;
  for (const auto& [leg, part] : parts) legs[part] = sizes[leg];
  return legs;
}

Status rebuild_legs(Disk& disk, const std::string& preferred, bool may_drop) {
  RETURN_IF_ERROR(disk.read());
  for (std::set<std::string> tried;;) {
    ASSIGN_OR_RETURN(const auto segments, disk.segments());
    const auto legs = legs_to_rebuild(disk, segments);
    if (legs.empty()) return {};
    const auto& [part, extents] = *legs.begin();
    if (!tried.insert(part).second)
      return fail(Code::kInternal, "LVM has not replaced {}", disk.path_of(part));
    auto targets = Placement{segments, destinations(disk.view.group.pvs, disk.id, preferred)}.take(
        part, extents);
    if (targets.empty() && !may_drop)
      return fail(Code::kResourceExhausted, "no disk has space for a new leg of {}: add one",
                  leg_of(part)->volume);
    std::vector<Segment> own = segments;
    std::erase_if(own, [&](const Segment& each) {
      return each.pv == disk.id || leg_of(each.lv) != leg_of(part);
    });
    if (!targets.empty()) targets.insert(targets.end(), own.begin(), own.end());
    const Status rebuilt = rebuild_leg(disk, *leg_of(part), targets);
    if (!own.empty()) RETURN_IF_ERROR(request_erasure(disk, own));
    RETURN_IF_ERROR(rebuilt);
  }
}

}  // namespace lvmd::ctl
