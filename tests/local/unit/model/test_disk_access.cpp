#include "lvmd/model/condition.hpp"
#include "lvmd/model/disk_access.hpp"
#include "tests/support/catch_runner/catch.hpp"

namespace lvmd::model::disk_access_test {
namespace {

// The volume "v" has a leg on each disk. A letter of `disks` is 'p' (present), 'm' (missing) or 's'
// (stale), and a letter of `sync` is the first one of that leg's lv_attr.
VolumeGroup group_with_legs(const std::string& type, std::string_view disks,
                            std::string_view sync) {
  VolumeGroup group{.name = "vg", .extent_size = {4U << 20U}};
  group.logical_volumes.push_back({.name = "v",
                                   .segment_type = type,
                                   .stripes = static_cast<std::uint32_t>(sync.size()),
                                   .device = DeviceState{}});
  for (std::uint32_t i = 0; i < disks.size(); ++i) {
    const std::string number = std::to_string(i);
    group.physical_volumes.push_back({.id = "id" + number,
                                      .device = "/dev/d" + number,
                                      .free = {10},
                                      .free_areas = {{10}},
                                      .missing = disks[i] == 'm',
                                      .free_starts = {100}});
    if (i >= sync.size()) continue;
    group.logical_volumes.front().needs.push_back("v_rimage_" + number);
    group.logical_volumes.push_back({.name = "v_rimage_" + number,
                                     .role = LvRole::kInternal,
                                     .part_of = "v",
                                     .attr = {sync[i]},
                                     .disks = {i},
                                     .has_stale_table = disks[i] == 's'});
  }
  derive_disk_access(group);
  return group;
}

}  // namespace

TEST_CASE("a volume is usable while its remaining legs have all data [P-COND-1]", "[model]") {
  const auto [type, disks, sync, reason] =
      GENERATE(table<std::string, std::string, std::string, std::string>({
          {"raid1", "pp", "iI", ""},
          {"raid1", "mp", "ii", "LegFailed"},
          {"raid1", "mp", "II", "LegFailed"},
          {"raid1", "sp", "Ii", "LegFailed"},
          {"raid1", "mp", "iI", "PhysicalVolumeMissing"},
          {"raid1", "ms", "iI", "PhysicalVolumeMissing"},
          {"raid1", "ss", "Ii", "DiskReconnected"},
          {"raid1", "ms", "Ii", "DiskReconnected"},
          {"raid0", "mp", "ii", "PhysicalVolumeMissing"},
          {"raid5", "mpp", "Iii", "LegFailed"},
          {"raid5", "mmp", "III", "PhysicalVolumeMissing"},
          {"raid10", "mppm", "IiiI", "LegFailed"},
          {"raid10", "mmpp", "IIii", "PhysicalVolumeMissing"},
      }));
  CAPTURE(type, disks, sync);
  const VolumeGroup group = group_with_legs(type, disks, sync);
  CHECK(condition_of(group, *group.find("v")).reason == reason);
  CHECK(check_accessible(group, *group.find("v")).has_value() ==
        (reason.empty() || reason == "LegFailed"));
}

TEST_CASE("a mirror whose legs share a disk is degraded [P-COND-1]", "[model]") {
  VolumeGroup group = group_with_legs("raid1", "pp", "ii");
  group.logical_volumes[1].disks = {0, 1};
  derive_disk_access(group);
  CHECK(condition_of(group, *group.find("v")).reason == "LegsShareDisk");
}

TEST_CASE("an unusable file system matters more than a lost leg [P-COND-1]", "[model]") {
  const VolumeGroup group = group_with_legs("raid1", "mp", "Ii");
  CHECK(condition_of(group, *group.find("v"), {Fault::kLostWrites})
            .message.contains("lvconvert --repair"));
  CHECK(condition_of(group, *group.find("v"), {Fault::kDamaged})
            .message.contains("lvmctl repair vg/v"));
}

TEST_CASE("an expansion keeps the legs of a mirror apart [P-DISK-5]", "[model]") {
  VolumeGroup group = group_with_legs("raid1", "ppp", "ii");
  const auto steps = [&](std::uint64_t extents) {
    return allocate_expansion(group, *group.find("v"), {extents});
  };
  CHECK(steps(10).at(0).ranges.empty());
  group.physical_volumes[0].allocatable = false;
  CHECK(steps(4).at(0).ranges == std::vector<std::string>{"/dev/d2:100-104", "/dev/d1:100-103"});
  CHECK(steps(20).size() == 1);
  group.physical_volumes[2].allocatable = false;
  CHECK(steps(1).empty());
}

}  // namespace lvmd::model::disk_access_test
