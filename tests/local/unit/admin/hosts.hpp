// Builds the states of hosts for the planners of lvmd-admin.
#pragma once

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <string>
#include <vector>

#include "lvmd/admin/plan/state.hpp"
#include "lvmd/admin/plan/step.hpp"
#include "lvmd/model/disk_access.hpp"

namespace lvmd::admin::cases {

using MemberState = model::ArrayMember::State;

inline constexpr model::Bytes kDiskSize{1024 * kMiB};

// A member has the name of its disk as its id and as its drive.
inline model::ArrayMember member(const std::string& name,
                                 MemberState state = MemberState::kInSync) {
  model::ArrayMember made{
      .id = name, .state = state, .serial = "serial-" + name, .paths = {"/dev/" + name}};
  if (!made.is_in_array()) return made;
  made.drives = {name};
  made.size = kDiskSize;
  made.data_offset = {16 * kMiB};
  return made;
}

inline model::Array array(std::vector<model::ArrayMember> members) {
  return {.id = "array",
          .device = "/dev/md0",
          .member_size = {1008 * kMiB},
          .members = std::move(members)};
}

// The volume group `vg`, and the empty disks /dev/a to /dev/d. Extents have 4 MiB.
struct TestHost : GroupState {
  TestHost() {
    name = group.name = "vg";
    has_mdadm = true;
    classes.push_back({.name = "thick", .volume_group = "vg", .erase = model::Erase::kZero});
    for (const std::string each : {"a", "b", "c", "d"})
      disks["/dev/" + each] = {.kind = Disk::Kind::kOfHost,
                               .node = "/dev/" + each,
                               .size = kDiskSize,
                               .sector_bytes = 512,
                               .drives = {each}};
  }

  // The PV has the name of its disk as its id.
  TestHost& pv(const std::string& id, std::uint64_t extents = 251) {
    exists = true;
    const std::string node = "/dev/" + id;
    group.physical_volumes.push_back(
        {.id = id, .device = node, .size = {extents}, .free = {extents}, .paths = {node}});
    segments.push_back({.pv = id, .first = 0, .count = extents});
    return *this;
  }

  TestHost& mirror(model::Array below) {
    pv("md0", 247);
    group.physical_volumes.back().arrays = {std::move(below)};
    group.physical_volumes.back().array_finding = examine(group.physical_volumes.back().arrays);
    return *this;
  }

  // A managed LV with its name as its id.
  model::LogicalVolume& lv(const std::string& lv_name, const std::string& pv_id = "",
                           std::uint64_t extents = 1) {
    model::LogicalVolume made{.name = lv_name,
                              .id = lv_name,
                              .segment_type = "linear",
                              .size = {extents * 4 * kMiB},
                              .tags = {"lvmd.v1:class=thick", "lvmd.v1:size=1"},
                              .attr = "-wi-a-----",
                              .device = model::DeviceState{}};
    for (std::uint32_t index = 0; index < group.physical_volumes.size(); ++index) {
      model::PhysicalVolume& disk = group.physical_volumes[index];
      if (disk.id != pv_id) continue;
      made.disks = {index};
      disk.free.value -= extents;
      std::ranges::find(segments, pv_id, &Segment::pv)->count -= extents;
      segments.push_back({.pv = pv_id, .first = disk.free.value, .count = extents, .lv = lv_name});
    }
    auto& all = group.logical_volumes;
    return *all.insert(std::ranges::lower_bound(all, lv_name, {}, &model::LogicalVolume::name),
                       made);
  }

  // The working thin pool `pool`, with the volumes `one` and `two`, and with LVM's spare.
  TestHost& pool(const std::string& pv_id) {
    classes.push_back(
        {.name = "thin", .volume_group = "vg", .thin_pool = model::ThinPoolTarget{"pool"}});
    for (const char* const part : {"pool_tdata", "pool_tmeta", "lvol0_pmspare"}) {
      model::LogicalVolume& made = lv(part, pv_id, 2);
      made.role = model::LvRole::kInternal;
      if (!made.is_pool_spare()) made.part_of = "pool";
    }
    model::LogicalVolume& made = lv("pool");
    made.role = model::LvRole::kThinPool;
    made.needs = {"pool_tdata", "pool_tmeta"};
    made.pool_condition = model::PoolCondition{};
    for (const char* const thin : {"one", "two"}) {
      model::LogicalVolume& volume = lv(thin);
      volume.role = model::LvRole::kThin;
      volume.pool = "pool";
      volume.needs = {"pool"};
    }
    return *this;
  }

  model::LogicalVolume& at(const std::string& lv_name) {
    return *std::ranges::find(group.logical_volumes, lv_name, &model::LogicalVolume::name);
  }

  // Call it after the last LV has been added.
  TestHost& pull(const std::string& pv_id) {
    auto& disk = *std::ranges::find(group.physical_volumes, pv_id, &model::PhysicalVolume::id);
    disk.missing = true;
    disk.paths.clear();
    model::derive_disk_access(group);
    return *this;
  }
};

// Returns the ids of the steps, or "refused: " and the message.
inline std::string outcome(const Result<Steps>& steps) {
  if (!steps) return "refused: " + steps.error().message;
  std::vector<std::string> ids;
  for (const Step& step : *steps) ids.push_back(step.id);
  return fmt::format("{}", fmt::join(ids, ", "));
}

inline bool is_refused(const Result<Steps>& steps, std::string_view words) {
  return !steps && steps.error().message.contains(words);
}

// Returns the programs and the LVM commands of a plan, one in each line.
inline std::string commands(const Steps& steps) {
  std::string text;
  for (const Step& step : steps)
    for (const Action& each : step.actions) {
      if (const auto* const run = std::get_if<action::Run>(&each))
        text += fmt::format("{}\n", fmt::join(run->command, " "));
      if (const auto* const lvm = std::get_if<action::Lvm>(&each))
        text += fmt::format("{}\n", fmt::join(lvm->command, " "));
    }
  return text;
}

}  // namespace lvmd::admin::cases
