#include "lvmctl/disks.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "lib/base/parse_number.hpp"
#include "lib/base/split.hpp"
#include "lvmctl/mirrors.hpp"
#include "lvmctl/terminal.hpp"

namespace lvmd::ctl {
namespace {

// The serial number and the paths that lvmd has recorded for a PV.
LvmPv recorded_names(const std::string& volume_group, const std::string& id) {
  const std::string text = read_text(disk_records(volume_group) / id);
  const std::size_t end = std::min(text.find('\n'), text.size());
  LvmPv pv{.id = id, .paths = split(text.substr(end)), .serial = text.substr(0, end)};
  std::erase(pv.paths, "");
  return pv;
}

std::vector<LvmPv> recorded_pvs(const std::string& volume_group) {
  std::vector<LvmPv> pvs;
  std::error_code ignored;
  for (const auto& file : std::filesystem::directory_iterator{disk_records(volume_group), ignored})
    if (const std::string id = file.path().filename(); !id.starts_with('.'))
      pvs.push_back(
          {.id = id, .condition = {.state = "unusable", .reason = "DiskMissing", .message = ""}});
  return pvs;
}

// The group itself, or what is known about it if all its disks are missing.
LvmGroup known_group(const std::string& name, const LvmView& view) {
  if (!view.group.uuid.empty()) return view.group;
  LvmGroup group = view.last_known;
  if (group.pvs.empty()) group.pvs = recorded_pvs(name);
  return group;
}

bool has_name(const std::string& volume_group, const LvmPv& pv, const std::string& name) {
  std::string id = name;
  std::erase(id, '-');
  if (id.size() >= short_id(pv.id).size() && pv.id.starts_with(id)) return true;
  if (!pv.paths.empty())
    return name == pv.serial || device_number(name) == device_number(pv.paths.front());
  const LvmPv former = recorded_names(volume_group, pv.id);
  return name == former.serial || std::ranges::count(former.paths, name) != 0;
}

// Returns the bytes by which each PV could grow, by its id.
Result<std::map<std::string, std::uint64_t>> unused_bytes(const LvmView& view) {
  std::map<std::string, std::uint64_t> unused;
  if (view.group.uuid.empty()) return unused;
  ASSIGN_OR_RETURN(const auto rows,
                   lvm_report(view, {"pvs"}, "pv_uuid,dev_size,pv_size,pe_start,pv_mda_count"));
  for (const auto& row : rows) {
    const auto number = [&row](std::size_t field) {
      return parse_number<std::uint64_t>(row[field]).value_or(0);
    };
    // A second metadata area is at the end of the disk.
    const std::uint64_t used = number(2) + (number(3) * std::max<std::uint64_t>(number(4), 1));
    if (number(1) >= used + view.group.extent_bytes) unused[row[0]] = number(1) - used;
  }
  return unused;
}

Json disk_json(const std::string& name, const LvmGroup& group, std::size_t index,
               std::uint64_t unused) {
  const LvmPv& pv = group.pvs[index];
  const LvmPv names = pv.paths.empty() ? recorded_names(name, pv.id) : pv;
  Json volumes = Json::array();
  for (const auto& [volume, lv] : group.volumes)
    if (lv.is_visible && !lv.is_being_erased && !lv.is_pool() &&
        std::ranges::count(lv.disks, index) != 0)
      volumes.push_back({{"name", volume}, {"claim", lv.claim}, {"state", lv.condition.state}});
  return {{"id", pv.id},
          {"path", pv.paths.empty() ? "" : pv.name()},
          {"links", names.paths},
          {"serial", names.serial},
          {"volumeGroup", name},
          {"sizeBytes", pv.extents * group.extent_bytes},
          {"freeBytes", pv.free_extents * group.extent_bytes},
          {"unusedBytes", unused},
          {"state", pv.condition.state},
          {"reason", pv.condition.reason},
          {"message", pv.condition.message},
          {"volumes", volumes}};
}

std::string disks_text(const Json& disks, Format format) {
  std::vector<Row> rows{{"DISK", "ID", "SERIAL", "GROUP", "SIZE", "FREE", "STATE"}};
  std::map<Row, std::vector<std::string>> disks_by_volume;
  std::string names;
  std::string advice;
  for (const Json& disk : disks) {
    const std::string id{short_id(disk.at("id").get<std::string>())};
    const std::string path = disk.at("path");
    const std::string& name = path.empty() ? id : path;
    names += name + "\n";
    rows.push_back({path.empty() ? "(missing)" : path, id, disk.at("serial"),
                    disk.at("volumeGroup"), format_size(disk.at("sizeBytes")),
                    format_size(disk.at("freeBytes")), disk.at("state")});
    for (const Json& volume : disk.at("volumes"))
      disks_by_volume[Row{volume.at("name"), volume.at("claim"), volume.at("state")}].push_back(
          name);
    if (const std::string message = disk.at("message"); !message.empty()) advice += message + "\n";
    if (const std::uint64_t unused = disk.at("unusedBytes"); unused != 0)
      advice += fmt::format("disk {0} has grown by {1}: run `lvmctl disk resize {0}`\n", name,
                            format_size(unused));
  }
  if (format == Format::kName) return names;
  std::vector<Row> volumes{{"VOLUME", "CLAIM", "STATE", "DISKS"}};
  for (const auto& [row, paths] : disks_by_volume)
    volumes.emplace_back(row).push_back(fmt::format("{}", fmt::join(paths, ",")));
  return table(rows) + (volumes.size() > 1 ? "\n" + table(volumes) : "") +
         (advice.empty() ? "" : "\n" + printable(advice));
}

Result<Disk> find_attached_disk(const Options& options) {
  ASSIGN_OR_RETURN(const auto config, required_config(options));
  ASSIGN_OR_RETURN(auto disk, find_disk(config, options.disk));
  if (disk.pv() == nullptr)
    return fail(Code::kFailedPrecondition,
                "{} is not in volume group {} now: see `lvmctl disk list`", options.disk,
                disk.volume_group);
  if (disk.pv()->paths.empty() || disk.pv()->condition.reason == "DiskHidden")
    return fail(Code::kFailedPrecondition, "{}", disk.pv()->condition.message);
  return disk;
}

Status refresh_mirror(const Disk& disk, const std::string& name) {
  const LvmVolume& lv = disk.view.group.volumes.at(name);
  if (lv.condition.state == "unusable") return {};
  // LVM skips the refresh of a pool that is active only through its volumes.
  if (lv.device == 0)
    RETURN_IF_ERROR(run_lvm(disk.view, {"lvchange", "--activate=y", disk.path_of(name)}));
  return run_lvm(disk.view, {"lvchange", "--refresh", disk.path_of(name)});
}

// After an error of its last working leg, a mirror accepts no other leg until its next activation
// (recovery_disabled in raid1.c of Linux).
Status reactivate_mirror(const Disk& disk, const std::string& name) {
  const LvmVolume& lv = disk.view.group.volumes.at(name);
  const std::string path = disk.path_of(name);
  if (lv.is_pool())
    return fail(
        Code::kFailedPrecondition,
        "the kernel does not take the leg of {0} back: replace the disk, or, if it works, stop the "
        "pods of the pool, run `lvmctl repair --force {0}`, and repeat this command",
        path);
  if (const std::string users = describe_users(lv.device); !users.empty())
    return fail(Code::kFailedPrecondition,
                "the kernel does not take the leg of {} back while the volume is in use ({}): if "
                "the disk works, stop its pods or unmount it, and repeat this command",
                path, users);
  RETURN_IF_ERROR(run_lvm(disk.view, {"lvchange", "--yes", "--activate=n", path}));
  RETURN_IF_ERROR(run_lvm(disk.view, {"lvchange", "--yes", "--activate=y", path}));
  return refresh_mirror(disk, name);
}

Status refresh_mirrors(Disk& disk) {
  Status reactivated;
  // The first refresh may only replace the tables of the legs.
  for (const bool reactivates : {false, false, true}) {
    RETURN_IF_ERROR(disk.read());
    if (reactivates && std::ranges::any_of(disk.view.group.pvs, &LvmPv::is_missing)) break;
    std::set<std::string> owners;
    for (const auto& [name, lv] : disk.view.group.volumes)
      if (lv.has_copies() && lv.device != 0 && lv.condition.reason == "LegFailed")
        owners.insert(disk.view.group.owner_of(name));
    for (const std::string& name : owners) {
      if (!reactivates) {
        RETURN_IF_ERROR(refresh_mirror(disk, name));
      } else if (const Status done = reactivate_mirror(disk, name); !done) {
        reactivated = done;
      }
    }
  }
  RETURN_IF_ERROR(reactivated);
  return wait_for_legs(disk.volume_group, disk.view, "synchronizing");
}

Status cancel_removal(Disk& disk, const std::string& device) {
  RETURN_IF_ERROR(end_earlier_move(disk));
  ASSIGN_OR_RETURN(auto segments, disk.segments());
  std::erase_if(segments, [&disk](const Segment& each) { return each.pv != disk.id; });
  RETURN_IF_ERROR(request_erasure(disk, segments));
  return run_lvm(disk.view,
                 {"pvchange", "--allocatable=y", "--deltag", std::string{kRemovalTag}, device});
}

}  // namespace

const LvmPv* Disk::pv() const {
  const auto found = std::ranges::find(view.group.pvs, id, &LvmPv::id);
  return found == view.group.pvs.end() ? nullptr : &*found;
}

Status Disk::read() {
  ASSIGN_OR_RETURN(view, read_again(volume_group, view));
  return {};
}

Result<std::vector<Segment>> Disk::segments() const {
  ASSIGN_OR_RETURN(const auto rows, lvm_report(view, {"pvs", "--segments"},
                                               "pv_uuid,pvseg_start,pvseg_size,lv_name"));
  std::vector<Segment> all;
  all.reserve(rows.size());
  for (const auto& row : rows)
    all.push_back({.pv = row[0],
                   .first = parse_number<std::uint64_t>(row[1]).value_or(0),
                   .count = parse_number<std::uint64_t>(row[2]).value_or(0),
                   .lv = row[3]});
  return all;
}

Result<Disk> find_disk(const HostConfig& config, const std::string& name) {
  // Another disk may have the former name of a missing one, and either that of a removed one.
  enum class Rank : std::uint8_t { kAttached, kMissing, kRemoved };
  using enum Rank;
  std::map<Rank, std::vector<Disk>> found;
  Status readable;
  for (const auto& [group, pools] : config.volume_groups) {
    const auto view = read_lvm(group);
    if (!view) readable = std::unexpected(view.error());
    if (!view || name.empty()) continue;
    const auto consider = [&](const LvmPv& pv, Rank rank) {
      if (has_name(group, pv, name))
        found[rank].push_back(
            {.volume_group = group, .id = pv.id, .erasure = config.erasure(group), .view = *view});
    };
    const LvmGroup known = known_group(group, *view);
    for (const LvmPv& pv : known.pvs) consider(pv, pv.paths.empty() ? kMissing : kAttached);
    for (const LvmPv& pv : recorded_pvs(group))
      if (std::ranges::count(known.pvs, pv.id, &LvmPv::id) == 0) consider(pv, kRemoved);
  }
  if (found.empty()) {
    RETURN_IF_ERROR(readable);
    return fail(Code::kNotFound,
                "\"{}\" is not a disk of lvmd's volume groups: `lvmctl disk list` shows their "
                "paths and ids",
                name);
  }
  const auto& [rank, disks] = *found.begin();
  if (disks.size() == 1 || rank == kRemoved) return disks.front();
  return fail(Code::kInvalidArgument,
              "\"{}\" names several disks: pass an id from `lvmctl disk list`", name);
}

Status list_disks(const Options& options) {
  ASSIGN_OR_RETURN(const auto config, required_config(options));
  Json disks = Json::array();
  Status complete;
  for (const auto& [name, pools] : config.volume_groups) {
    const auto view = read_lvm(name);
    auto unused = view ? unused_bytes(*view) : std::unexpected(view.error());
    if (!unused) {
      complete = std::unexpected(unused.error());
      continue;
    }
    const LvmGroup group = known_group(name, *view);
    for (std::size_t i = 0; i < group.pvs.size(); ++i)
      disks.push_back(disk_json(name, group, i, (*unused)[group.pvs[i].id]));
  }
  print(is_structured(options.format) ? serialize(disks, options.format)
                                      : disks_text(disks, options.format));
  return complete;
}

Status resize_disk(const Options& options) {
  ASSIGN_OR_RETURN(const auto lock, lock_host());
  ASSIGN_OR_RETURN(auto disk, find_attached_disk(options));
  for (const LvmPv& pv : disk.view.group.pvs)
    if (pv.is_missing()) return fail(Code::kFailedPrecondition, "{}", pv.condition.message);
  ASSIGN_OR_RETURN(auto unused, unused_bytes(disk.view));
  const LvmPv pv = *disk.pv();
  if (unused[disk.id] == 0) {
    note(
        fmt::format("The kernel reports no new space on {}. Enlarge its partition first, or rescan "
                    "a SCSI disk.",
                    pv.name()));
    return ctl::apply(options, {});
  }
  const auto resize = [&]() -> Status {
    RETURN_IF_ERROR(disk.read());
    return run_lvm(disk.view, {"pvresize", pv.device});
  };
  return ctl::apply(options,
                    {{fmt::format("Add the new {} of {} to volume group {}",
                                  format_size(unused[disk.id]), pv.name(), disk.volume_group),
                      resize}});
}

Status reattach_disk(const Options& options) {
  ASSIGN_OR_RETURN(const auto lock, lock_host());
  ASSIGN_OR_RETURN(auto disk, find_attached_disk(options));
  const LvmPv pv = *disk.pv();
  const std::string device = pv.is_missing() ? pv.name() : pv.device;
  std::vector<Step> steps;
  if (pv.is_missing())
    steps.push_back(
        {fmt::format("Tell LVM that {} has returned, and update its metadata", pv.name()),
         [&]() -> Status {
           RETURN_IF_ERROR(disk.read());
           return run_lvm(disk.view, {"vgextend", "--restoremissing", disk.volume_group, device});
         }});
  if (std::ranges::count(pv.tags, kRemovalTag) != 0)
    steps.push_back(
        {fmt::format("Cancel the removal of {}; what has moved stays on the other disks",
                     pv.name()),
         [&] { return cancel_removal(disk, device); }});
  if (std::ranges::any_of(disk.view.group.volumes,
                          [](const auto& lv) { return lv.second.condition.reason == "LegFailed"; }))
    steps.push_back(
        {"Synchronize the failed legs of the mirrors, and reactivate unused ones if necessary",
         [&] { return refresh_mirrors(disk); }});
  return ctl::apply(options, steps);
}

}  // namespace lvmd::ctl
