#include "lvmctl/mirrors.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <ctime>
#include <set>
#include <thread>

#include "lib/base/parse_number.hpp"
#include "lvmctl/terminal.hpp"

namespace lvmd::ctl {
namespace {

// Takes the extents of a new leg from the disks that `lv` does not use. False if they are too few.
bool reserve_leg(LvmGroup& group, const LvmVolume& lv) {
  // Each leg has one more extent for its superblock.
  std::uint64_t own = 1;
  std::uint64_t other = (lv.size_bytes / group.extent_bytes) + 1;
  for (std::size_t i = 0; i < group.pvs.size(); ++i) {
    std::uint64_t& needed = std::ranges::count(lv.disks, i) != 0 ? own : other;
    const std::uint64_t taken =
        group.pvs[i].is_allocatable ? std::min(needed, group.pvs[i].free_extents) : 0;
    group.pvs[i].free_extents -= taken;
    needed -= taken;
  }
  return own == 0 && other == 0;
}

Status check_disks_are_healthy(const LvmGroup& group) {
  for (const LvmPv& pv : group.pvs)
    if (!pv.condition.reason.empty())
      return fail(Code::kFailedPrecondition, "{}", pv.condition.message);
  return {};
}

// Returns the number of sectors that differ, which is 0 if the LV has been removed.
Result<std::uint64_t> compare_legs(const std::string& volume_group, LvmView& view,
                                   const std::string& name, const std::string& action) {
  const std::string path = volume_group + "/" + name;
  const std::string activity = action + " " + name;
  for (;;) {
    RETURN_IF_ERROR(wait_for_legs(volume_group, view, "waiting for " + name, name));
    const Status started = run_lvm(view, {"lvchange", "--syncaction", action, path});
    if (started) RETURN_IF_ERROR(wait_for_legs(volume_group, view, activity, name));
    ASSIGN_OR_RETURN(const auto rows,
                     lvm_report(view, {"lvs", "--all", "--select=lv_name=" + name, volume_group},
                                "raid_mismatch_count"));
    const LvmVolume before = view.group.volumes[name];
    ASSIGN_OR_RETURN(view, read_again(volume_group, view));
    RETURN_IF_ERROR(check_disks_are_healthy(view.group));
    if (rows.empty() || !view.group.volumes.contains(name)) return 0;
    // An expansion ends the comparison early.
    if (view.group.volumes.at(name).size_bytes != before.size_bytes) continue;
    RETURN_IF_ERROR(started);
    return parse_number<std::uint64_t>(rows[0][0]).value_or(0);
  }
}

// Adds the volumes and pools whose copies differ to `differing`.
Status scrub_group(const std::string& volume_group, const LvmView& before,
                   const std::vector<std::string>& names, bool repairs,
                   std::vector<std::string>& differing) {
  ASSIGN_OR_RETURN(auto view, read_again(volume_group, before));
  std::set<std::string> tags;
  for (const std::string& name : names) {
    if (repairs) RETURN_IF_ERROR(compare_legs(volume_group, view, name, "repair"));
    ASSIGN_OR_RETURN(const auto sectors, compare_legs(volume_group, view, name, "check"));
    if (sectors == 0) continue;
    const std::string owner = view.group.owner_of(name);
    const std::string tag = std::string{kMismatchTag} + view.group.volumes.at(owner).uuid;
    if (tags.insert(tag).second) differing.push_back(fmt::format("{}/{}", volume_group, owner));
    RETURN_IF_ERROR(run_lvm(view, {"vgchange", "--addtag", tag, volume_group}));
  }
  const std::string now = fmt::format("{}{}", kScrubbedTag, std::time(nullptr));
  std::vector<std::string> command{"vgchange", "--addtag", now, volume_group};
  for (const std::string& tag : view.group.tags)
    if ((tag.starts_with(kScrubbedTag) && tag != now) ||
        (tag.starts_with(kMismatchTag) && !tags.contains(tag)))
      command.push_back("--deltag=" + tag);
  return run_lvm(view, command);
}

}  // namespace

Status plan_mirrors(std::vector<Step>& steps, const std::string& volume_group, const LvmView& view,
                    LvmGroup& planned, const std::vector<std::string>& thin_pools) {
  if (planned.pvs.size() < 2)
    return fail(Code::kInvalidArgument, "--mirror needs two disks: pass another --disk");
  RETURN_IF_ERROR(check_disks_are_healthy(planned));
  const std::size_t earlier = steps.size();
  for (const auto& [name, lv] : view.group.volumes) {
    // The type of an LV that pvmove uses, or of a thick snapshot, is linear too.
    const bool is_volume = lv.is_managed && !lv.is_being_erased && lv.attr.starts_with('-');
    if (lv.type != "linear" || (!is_volume && std::ranges::count(thin_pools, lv.part_of) == 0))
      continue;
    if (!reserve_leg(planned, lv))
      return fail(Code::kResourceExhausted,
                  "a mirror of {}/{} needs {} on disks that it does not use yet, and one extent on "
                  "its own: add a --disk",
                  volume_group, name, format_size(lv.size_bytes + planned.extent_bytes));
    steps.push_back(
        {fmt::format("Mirror {}/{} ({})", volume_group, name, format_size(lv.size_bytes)),
         [volume_group, uuid = view.group.uuid, name] {
           LvmView before;
           before.group.uuid = uuid;
           return add_leg(volume_group, before, name);
         }});
  }
  if (steps.size() > earlier)
    steps.push_back({"Wait until the mirrors are in sync", [volume_group, view]() -> Status {
                       ASSIGN_OR_RETURN(const auto now, read_again(volume_group, view));
                       return wait_for_legs(volume_group, now, "synchronizing");
                     }});
  return {};
}

Status add_leg(const std::string& volume_group, const LvmView& before, const std::string& name) {
  ASSIGN_OR_RETURN(auto view, read_again(volume_group, before));
  if (view.group.volumes[name].type != "linear") return {};
  RETURN_IF_ERROR(
      run_lvm(view, {"lvchange", "--activate=y", volume_group + "/" + view.group.owner_of(name)}));
  return run_lvm(view,
                 {"lvconvert", "--yes", "--type=raid1", "--mirrors=1", volume_group + "/" + name});
}

Status wait_for_legs(const std::string& volume_group, const LvmView& view,
                     const std::string& activity, const std::string& only) {
  for (ProgressDisplay progress;; std::this_thread::sleep_for(std::chrono::seconds{2})) {
    ASSIGN_OR_RETURN(const auto rows,
                     lvm_report(view, {"lvs", "--all", volume_group},
                                "lv_name,lv_size,sync_percent,raid_sync_action,lv_health_status"));
    double total = 0;
    double done = 0;
    bool is_busy = false;
    std::string failed;
    for (const auto& row : rows) {
      if (row[3].empty() || row[2].empty() || (!only.empty() && row[0] != only)) continue;
      const double size = parse_number<double>(row[1]).value_or(0);
      total += size;
      done += size * parse_number<double>(row[2]).value_or(0) / 100;
      const bool has_failed = row[4] == "partial" || row[4].starts_with("refresh");
      if (has_failed) failed = row[0];
      is_busy = is_busy || row[3] != "idle" || (!has_failed && !row[2].starts_with("100"));
    }
    if (!is_busy && failed.empty()) return {};
    if (!is_busy)
      return fail(Code::kFailedPrecondition, "a leg of {}/{} has failed: see `lvmctl status`",
                  volume_group, failed);
    progress.update(activity, static_cast<std::uint64_t>(done), static_cast<std::uint64_t>(total));
  }
}

Status scrub(const Options& options) {
  // A scrub takes hours, and must not delay the replacement of a disk.
  ASSIGN_OR_RETURN(const auto lock, lock_host("scrub"));
  ASSIGN_OR_RETURN(const auto config, required_config(options));
  std::vector<Step> steps;
  std::vector<std::string> differing;
  Status skipped;
  for (const auto& [name, pools] : config.volume_groups) {
    const auto view = read_lvm(name);
    if (const Status usable =
            view ? check_disks_are_healthy(view->group) : std::unexpected(view.error());
        !usable) {
      skipped = fail(Code::kFailedPrecondition, "volume group {} was not scrubbed: {}", name,
                     usable.error().message);
      continue;
    }
    std::vector<std::string> mirrors;
    std::uint64_t bytes = 0;
    for (const auto& [mirror, lv] : view->group.volumes)
      if (lv.has_copies() && lv.device != 0) {
        mirrors.push_back(mirror);
        bytes += lv.size_bytes;
      }
    if (mirrors.empty()) continue;
    steps.push_back(
        {fmt::format(
             "Compare the copies of {} mirrors in volume group {} ({}){}", mirrors.size(), name,
             format_size(bytes),
             options.repairs
                 ? ", and overwrite each difference with the first copy, which may be the wrong one"
                 : ""),
         [&, name, view, mirrors] {
           return scrub_group(name, *view, mirrors, options.repairs, differing);
         }});
  }
  if (steps.empty()) RETURN_IF_ERROR(skipped);
  RETURN_IF_ERROR(ctl::apply(options, steps));
  if (!differing.empty())
    return fail(
        Code::kFailedPrecondition,
        "the copies of {} differ: check the disks and the data, and run `lvmctl scrub --repair`",
        fmt::join(differing, ", "));
  if (!options.dry_run) note(steps.empty() ? "There is no mirror." : "All copies are equal.");
  return skipped;
}

}  // namespace lvmd::ctl
