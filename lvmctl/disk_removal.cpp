// The plans of `lvmctl disk remove` and `lvmctl disk replace` [P-DISK-2].
#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "lvmctl/disk_failure.hpp"
#include "lvmctl/mirrors.hpp"
#include "lvmctl/new_disk.hpp"
#include "lvmctl/setup_storage.hpp"
#include "lvmctl/terminal.hpp"

namespace lvmd::ctl {
namespace {

// LVM reserves this LV for the repair of a pool. It has no data, and LVM creates it again.
bool is_spare(const std::string& lv) { return lv.ends_with("_pmspare"); }

// The steps refer to the object.
class Removal {
 public:
  Removal(const Options& options, HostConfig config, Disk disk)
      : options_(options), config_(std::move(config)), disk_(std::move(disk)) {}

  Status run() {
    if (disk_.view.group.uuid.empty()) {
      RETURN_IF_ERROR(plan_lost_group());
    } else if (disk_.pv() != nullptr) {
      RETURN_IF_ERROR(plan_member());
    } else {
      note(fmt::format("{} is no longer in volume group {}.", options_.disk, disk_.volume_group));
      if (!options_.new_disk.empty() && !is_member(group(), options_.new_disk))
        return fail(Code::kFailedPrecondition,
                    "there is nothing to replace: add the new disk with `lvmctl setup --disk {}`",
                    options_.new_disk);
    }
    plan_pools();
    if (rebuilds_ || (steps_.empty() && any_volume([](const LvmVolume& lv) {
                        return lv.attr.starts_with('I') && lv.device != 0;
                      })))
      add("Wait until the mirrors are in sync", &Removal::wait);
    RETURN_IF_ERROR(ctl::apply(options_, steps_));
    // A disk can also turn out to be unreadable during the move.
    if (!rebuilds_ && !staying_.empty() && !options_.dry_run) RETURN_IF_ERROR(wait());
    if (!steps_.empty() && !options_.dry_run) note("All steps are complete.");
    return {};
  }

 private:
  [[nodiscard]] const LvmGroup& group() const { return disk_.view.group; }

  template <typename Predicate>
  [[nodiscard]] bool any_volume(const Predicate& predicate) const {
    return std::ranges::any_of(std::views::values(group().volumes), predicate);
  }

  void add(std::string description, Status (Removal::*method)()) {
    steps_.push_back({std::move(description), [this, method] { return (this->*method)(); }});
  }

  // Returns the PVs that the group will have.
  Result<std::vector<LvmPv>> plan_new_disk() {
    if (options_.new_disk.empty()) return group().pvs;
    SetupOptions setup;
    setup.disks = {options_.new_disk};
    setup.is_replacement = true;
    ASSIGN_OR_RETURN(auto storage, plan_storage(setup, disk_.volume_group, {}));
    std::ranges::move(storage.steps, std::back_inserter(steps_));
    return std::move(storage.pvs);
  }

  // A dry run shows the loss even while the volumes are in use.
  Status check_loss(const LvmGroup& known) const {
    const std::vector<std::string> lost = lost_volumes(known);
    if (Status closed = check_closed(known, lost); !closed) {
      note("The data of these volumes is lost:" + describe_loss(known));
      return closed;
    }
    return {};
  }

  Status plan_lost_group() {
    if (options_.new_disk.empty())
      return fail(Code::kFailedPrecondition,
                  "all disks of volume group {} are missing: attach them, or run `lvmctl disk "
                  "replace {} NEW_DISK`",
                  disk_.volume_group, options_.disk);
    RETURN_IF_ERROR(check_loss(disk_.view.last_known));
    steps_.push_back(
        {fmt::format(
             "Give up volume group {}, because all its disks are missing. All its data is LOST:{}",
             disk_.volume_group, describe_loss(disk_.view.last_known)),
         [this] { return forget_lost_group(disk_); }});
    RETURN_IF_ERROR(plan_new_disk());
    return {};
  }

  Status check_volume(const std::string& name, const LvmVolume& lv, const LvmPv& old) const {
    if (lv.condition.reason == "CopiesDiffer" && lv.pool.empty() && !old.is_missing())
      note(fmt::format("warning: the copies of {} differ, and {} may have the {}", name, old.name(),
                       options_.force ? "only right one" : "wrong one: detach it first if so"));
    if (lv.condition.reason == "DiskReconnected" ||
        (lv.is_pool() && !lv.is_lost && lv.condition.state == "unusable"))
      return fail(Code::kFailedPrecondition, "{} is unusable: {}", name, lv.condition.message);
    // An interrupted replacement of a leg leaves its parts behind.
    const bool is_part = name.contains("_rimage_") || name.contains("_rmeta_");
    const bool is_ours = lv.is_managed || is_part || std::ranges::count(pools(), name) != 0;
    if (lv.is_lost && (!is_ours || lv.type.contains("cache")) && !options_.force)
      return fail(Code::kFailedPrecondition,
                  "{} is on the missing disk, but {}: pass --force to remove it too",
                  disk_.path_of(name),
                  is_ours ? "`lvconvert --uncache` may save it" : "lvmd did not create it");
    return {};
  }

  Status check_member(const LvmPv& old) const {
    if (!old.paths.empty() && device_number(old.name()) == device_number(options_.new_disk))
      return fail(
          Code::kInvalidArgument,
          "OLD and NEW are the same disk: name a missing one by its id from `lvmctl disk list`");
    for (const LvmPv& pv : group().pvs) {
      // A disk that is attached may still have the data.
      const bool can_help =
          !pv.paths.empty() && (pv.id != old.id || pv.condition.reason == "DiskHidden" ||
                                !lost_volumes(group()).empty());
      if (pv.is_missing() && (can_help || !old.is_missing()))
        return fail(Code::kFailedPrecondition, "another step must come first, because {}",
                    pv.condition.message);
    }
    if (group().pvs.size() == 1 && options_.new_disk.empty())
      return fail(
          Code::kFailedPrecondition,
          "{0} is the only disk of volume group {1}: run `lvmctl disk replace {0} NEW_DISK`",
          old.name(), disk_.volume_group);
    for (const auto& [name, lv] : group().volumes)
      if (lv.is_visible) RETURN_IF_ERROR(check_volume(name, lv, old));
    return check_loss(group());
  }

  Status plan_member() {
    const LvmPv old = *disk_.pv();
    RETURN_IF_ERROR(check_member(old));
    was_missing_ = old.is_missing();
    ASSIGN_OR_RETURN(const auto pvs, plan_new_disk());
    ASSIGN_OR_RETURN(auto segments, disk_.segments());
    for (const LvmPv& pv : pvs | std::views::drop(group().pvs.size()))
      segments.push_back({.pv = pv.id, .first = 0, .count = pv.extents});
    // These extents will be free: those of lost volumes, and the copy of an interrupted move.
    for (Segment& each : segments)
      if (const auto owner = group().volumes.find(group().owner_of(each.lv));
          each.pv != old.id && owner != group().volumes.end() &&
          (owner->second.is_lost || owner->second.attr.starts_with('p')))
        each.lv.clear();
    Placement placement{segments, destinations(pvs, old.id, options_.new_disk)};
    if (std::ranges::count(old.tags, kRemovalTag) != 0 ||
        any_volume([](const LvmVolume& lv) { return lv.attr.starts_with('p'); }))
      steps_.push_back(
          {"End the move that is in progress, if any", [this] { return end_earlier_move(disk_); }});
    RETURN_IF_ERROR(old.is_missing() ? plan_rebuild(segments, placement)
                                     : plan_move(segments, placement));
    if (!old.paths.empty() && !disk_.erasure.empty())
      add(fmt::format("Erase {} ({}), because a class has `erase: {}`", old.name(),
                      format_size(old.extents * group().extent_bytes), disk_.erasure),
          &Removal::erase);
    add(fmt::format("Remove {} from volume group {}{}",
                    old.is_missing() ? "the missing disks" : old.name(), disk_.volume_group,
                    old.paths.empty() ? ". Their data is not erased" : ""),
        &Removal::reduce);
    for (const std::string& path : old.paths)
      if (read_text(options_.config_path).contains(path))
        note(fmt::format("warning: {} names {}: change that too", options_.config_path, path));
    return {};
  }

  // Returns an error unless the LV is part of a leg that may be dropped.
  Status lacks_space(const std::string& lv) {
    const auto leg = leg_of(lv);
    const bool can_drop = leg && group().volumes.contains(leg->volume) &&
                          group().volumes.at(leg->volume).type == "raid1";
    if (can_drop && options_.force) {
      dropped_.insert(group().owner_of(lv));
      staying_.insert(lv);
      return {};
    }
    return fail(Code::kResourceExhausted, "the other disks have too little space for {}{}: {}{}",
                disk_.path_of(group().owner_of(lv)), leg ? ", whose legs need separate disks" : "",
                options_.new_disk.empty()
                    ? fmt::format("run `lvmctl disk replace {} NEW_DISK`", options_.disk)
                    : "choose a larger disk, or remove volumes",
                can_drop ? ", or pass --force to continue without the mirror" : "");
  }

  [[nodiscard]] std::string describe_dropped() const {
    return dropped_.empty()
               ? ""
               : fmt::format(". These will have NO MIRROR: {}", fmt::join(dropped_, ", "));
  }

  Status plan_move(const std::vector<Segment>& segments, Placement& placement) {
    const LvmPv& old = *disk_.pv();
    std::set<std::string> names;
    for (const Segment& each : segments_to_move(segments, old.id)) {
      if (is_spare(each.lv)) continue;
      const std::vector<Segment> targets = placement.take(each.lv, each.count);
      if (targets.empty()) RETURN_IF_ERROR(lacks_space(each.lv));
      for (const Segment& target : targets) {
        const auto pv = std::ranges::find(group().pvs, target.pv, &LvmPv::id);
        names.insert(pv == group().pvs.end() ? target.pv : pv->name());
      }
    }
    if (names.empty()) names.insert("the other disks");
    add(fmt::format("Stop allocations on {}, and move {} to {}{}", old.name(),
                    format_size((old.extents - old.free_extents) * group().extent_bytes),
                    fmt::join(names, " and "), describe_dropped()),
        &Removal::move);
    return {};
  }

  Status plan_rebuild(const std::vector<Segment>& segments, Placement& placement) {
    if (!lost_volumes(group()).empty())
      steps_.push_back(
          {"Remove what has no mirror. This data is LOST, unless you attach the disk instead:" +
               describe_loss(group()),
           [this, confirmed = group()] { return remove_lost_volumes(disk_, confirmed); }});
    std::uint64_t total = 0;
    const auto legs = legs_to_rebuild(disk_, segments);
    for (const auto& [part, extents] : legs) {
      if (placement.take(part, extents).empty()) RETURN_IF_ERROR(lacks_space(part));
      total += extents * group().extent_bytes;
    }
    rebuilds_ = any_volume([](const LvmVolume& lv) { return lv.has_copies() && !lv.is_lost; });
    if (rebuilds_)
      add(fmt::format("Rebuild {} legs of mirrors ({}){}", legs.size(), format_size(total),
                      describe_dropped()),
          &Removal::rebuild);
    return {};
  }

  [[nodiscard]] const std::vector<std::string>& pools() const {
    return config_.volume_groups.at(disk_.volume_group);
  }

  void plan_pools() {
    for (const std::string& pool : pools())
      if (!group().has_pool(pool) || group().volumes.at(pool).is_lost)
        steps_.push_back({fmt::format("Create an empty thin pool {} in half of the free space",
                                      disk_.path_of(pool)),
                          [this, pool] { return create_pool(pool); }});
  }

  Status create_pool(const std::string& pool) const {
    ASSIGN_OR_RETURN(const auto view, read_lvm(disk_.volume_group));
    SetupOptions setup;
    setup.mirror = config_.is_mirrored(disk_.volume_group) && view.group.pvs.size() > 1;
    ASSIGN_OR_RETURN(const auto storage, plan_storage(setup, disk_.volume_group, {pool}));
    for (const Step& step : storage.steps) RETURN_IF_ERROR(step.run());
    return {};
  }

  Result<LvmPv> read_pv() {
    RETURN_IF_ERROR(disk_.read());
    if (disk_.pv() != nullptr) return *disk_.pv();
    return fail(Code::kAborted, "another program has removed {}: repeat this command",
                options_.disk);
  }

  Status remove_spare() {
    for (const auto& [name, lv] : group().volumes)
      if (is_spare(name) && (lv.is_lost || std::ranges::any_of(lv.disks, [this](std::size_t index) {
                               return group().pvs[index].id == disk_.id;
                             })))
        return run_lvm(disk_.view, {"lvremove", "--yes", disk_.path_of(name)});
    return {};
  }

  Status move() {
    ASSIGN_OR_RETURN(const auto old, read_pv());
    if (old.is_missing()) return fail(Code::kFailedPrecondition, "{}", old.condition.message);
    std::vector<std::string> command{"pvchange", "--addtag", std::string{kRemovalTag}, old.device};
    if (old.is_allocatable) command.emplace_back("--allocatable=n");
    RETURN_IF_ERROR(run_lvm(disk_.view, command));
    RETURN_IF_ERROR(remove_spare());
    // The copy of a failed leg would be outdated too.
    for (const auto& [name, lv] : group().volumes)
      if (leg_of(name) && lv.attr.at(8) == 'r' && old.condition.reason == "DiskFailed")
        staying_.insert(name);
    RETURN_IF_ERROR(move_extents(disk_, options_.new_disk, staying_));
    if (!staying_.empty()) RETURN_IF_ERROR(rebuild());
    std::set<std::string> unreadable;
    for (const std::string& lv : staying_)
      if (!leg_of(lv)) unreadable.insert(group().owner_of(lv));
    if (unreadable.empty()) return {};
    return fail(Code::kFailedPrecondition,
                "{0} cannot read parts of {1}, and everything else has moved. Remove these volumes "
                "and restore their backups, or run `pvmove {0}`, which leaves wrong data in place "
                "of the unreadable sectors. Then repeat this command",
                old.name(), fmt::join(unreadable, ", "));
  }

  Status rebuild() { return rebuild_legs(disk_, options_.new_disk, !dropped_.empty()); }

  Status wait() {
    RETURN_IF_ERROR(disk_.read());
    return wait_for_legs(disk_.volume_group, disk_.view, "synchronizing");
  }

  // LVM takes a returned disk back as soon as it is empty, and lvmd may then allocate on it.
  Status keep_empty() {
    RETURN_IF_ERROR(disk_.read());
    RETURN_IF_ERROR(remove_spare());
    if (!was_missing_) return {};
    ASSIGN_OR_RETURN(const auto old, read_pv());
    return !old.is_missing() && old.is_allocatable ? move() : Status{};
  }

  Status erase() {
    RETURN_IF_ERROR(keep_empty());
    // Until then, the old legs are the last resort.
    if (!staying_.empty() || rebuilds_) RETURN_IF_ERROR(wait());
    const Status erased = erase_disk(disk_);
    if (erased) return {};
    if (!options_.force)
      return fail(
          Code::kFailedPrecondition,
          "cannot erase the disk: {}. Pass --force to remove it with its data, and destroy it",
          erased.error().message);
    note("warning: the disk keeps its data: " + erased.error().message);
    return {};
  }

  Status reduce() {
    RETURN_IF_ERROR(keep_empty());
    if (disk_.pv() == nullptr) return {};
    const LvmPv old = *disk_.pv();
    RETURN_IF_ERROR(run_lvm(disk_.view, {"vgreduce", disk_.volume_group,
                                         old.is_missing() ? "--removemissing" : old.device}));
    // The group no longer depends on the disk, which may accept no writes.
    if (!old.paths.empty())
      if (const Status wiped = run_lvm(disk_.view, {"pvremove", old.name()}); !wiped)
        note("warning: " + wiped.error().message);
    if (disk_.view.needs_devices_file)
      static_cast<void>(execute({"lvm", "lvmdevices", "--yes", "--delpvid", old.id}));
    return {};
  }

  const Options& options_;
  HostConfig config_;
  Disk disk_;
  std::vector<Step> steps_;
  // The LVs that are not moved, and the volumes and pools that lose a leg.
  std::set<std::string> staying_;
  std::set<std::string> dropped_;
  bool rebuilds_ = false;
  bool was_missing_ = false;
};

}  // namespace

Status remove_disk(const Options& options) {
  ASSIGN_OR_RETURN(const auto lock, lock_host());
  ASSIGN_OR_RETURN(auto config, required_config(options));
  ASSIGN_OR_RETURN(auto disk, find_disk(config, options.disk));
  return Removal{options, std::move(config), std::move(disk)}.run();
}

}  // namespace lvmd::ctl
