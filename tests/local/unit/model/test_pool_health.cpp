#include "lvmd/model/capacity/autoextend.hpp"
#include "lvmd/model/capacity/available.hpp"
#include "lvmd/model/health.hpp"
#include "tests/support/catch_runner/catch.hpp"

using namespace lvmd::model;
using lvmd::Code;

namespace {

constexpr Bytes kExtent{4'194'304};
const ThinPoolTarget kPool{.name = "pool"};
const DeviceClass kThin{.volume_group = "vg", .spare = {0}, .thin_pool = kPool};

VolumeGroup group_with(std::optional<PoolCondition> condition, std::optional<PoolUsage> usage) {
  return {.name = "vg",
          .extent_size = kExtent,
          .logical_volumes = {{.name = "pool",
                               .role = LvRole::kThinPool,
                               .size = {100 * kExtent.value},
                               .usage = usage,
                               .pool_condition = condition}}};
}

constexpr PoolUsage kUsage{.data_percent = 10, .metadata_percent = 5};

}  // namespace

TEST_CASE("a pool that cannot be changed is unavailable, with the remedy [P-POOL-1]", "[model]") {
  const auto [condition, words, remedy] = GENERATE(table<PoolCondition, std::string, std::string>(
      {{{.kernel = PoolHealth::kFailed}, "thin pool vg/pool has failed", "lvmctl repair vg/pool"},
       {{.kernel = PoolHealth::kError},
        "cannot read the metadata of thin pool vg/pool",
        "lvmctl repair vg/pool"},
       {{.kernel = PoolHealth::kReadOnly},
        "thin pool vg/pool is read-only",
        "lvextend --poolmetadatasize"},
       {{.kernel = PoolHealth::kNeedsCheck}, "needs a check", "lvmctl repair vg/pool"},
       {{.kernel = PoolHealth::kOk, .kernel_transaction = 0, .metadata_transaction = 7},
        "has lost the superblock",
        "lvmctl repair vg/pool"},
       {{.kernel = PoolHealth::kOk, .kernel_transaction = 9, .metadata_transaction = 7},
        "transaction id 9 in the kernel and 7 in LVM's metadata",
        "vgcfgrestore --force -f FILE vg`"}}));
  const VolumeGroup group = group_with(condition, kUsage);
  const auto found = find_usable_pool(group, kPool);
  REQUIRE_FALSE(found);
  CHECK(found.error().code == Code::kUnavailable);
  CHECK(found.error().reason == "POOL_UNAVAILABLE");
  CHECK_THAT(found.error().message, Catch::Contains(words) && Catch::Contains(remedy));
  const auto offered = available(group, kThin);
  REQUIRE_FALSE(offered);
  CHECK(offered.error().message == found.error().message);
  // find_thin_pool() finds it nevertheless.
  CHECK(find_thin_pool(group, kPool));
}

TEST_CASE("a healthy or inactive pool is usable [P-POOL-1]", "[model]") {
  CHECK(find_usable_pool(group_with(PoolCondition{}, kUsage), kPool));
  CHECK(find_usable_pool(group_with(std::nullopt, std::nullopt), kPool));
}

TEST_CASE("a pool that is out of data space provisions nothing [P-POOL-2]", "[model]") {
  const VolumeGroup group =
      group_with(PoolCondition{.kernel = PoolHealth::kOutOfDataSpace}, kUsage);
  CHECK(find_usable_pool(group, kPool));
  CHECK(available(group, kThin) == Bytes{0});
  const auto space = check_pool_space(group, kPool);
  REQUIRE_FALSE(space);
  CHECK(space.error().code == Code::kResourceExhausted);
  CHECK_THAT(space.error().message, Catch::Contains("thin pool vg/pool is out of data space"));
}

TEST_CASE("an active pool with unknown usage is unavailable [P-POOL-3]", "[model]") {
  const VolumeGroup group = group_with(PoolCondition{}, std::nullopt);
  const auto offered = available(group, kThin);
  REQUIRE_FALSE(offered);
  CHECK(offered.error().code == Code::kUnavailable);
}

TEST_CASE("the most severe state of the pool's status counts", "[model]") {
  CHECK(kernel_health({}) == PoolHealth::kOk);
  CHECK(kernel_health({.failed = true, .error = true}) == PoolHealth::kError);
  CHECK(kernel_health({.failed = true}) == PoolHealth::kFailed);
  CHECK(kernel_health({.read_only = true, .needs_check = true}) == PoolHealth::kNeedsCheck);
  CHECK(kernel_health({.read_only = true}) == PoolHealth::kReadOnly);
  CHECK(kernel_health({.out_of_data_space = true}) == PoolHealth::kOutOfDataSpace);
}

namespace {

// A pool with 100 extents of data and 4 of metadata, in a group with `free` extents and a spare
// metadata LV of `spare` extents.
VolumeGroup group_with_usage(double data, double metadata, std::uint64_t free,
                             std::uint64_t spare = 4) {
  VolumeGroup group =
      group_with(PoolCondition{}, PoolUsage{.data_percent = data, .metadata_percent = metadata});
  group.physical_volumes.push_back(
      {.id = "pv", .device = "/dev/vdb", .size = {108 + free}, .free = {free}});
  for (const bool is_data : {true, false})
    group.logical_volumes.push_back({.name = is_data ? "pool_tdata" : "pool_tmeta",
                                     .role = LvRole::kInternal,
                                     .segment_type = "linear",
                                     .size = {(is_data ? 100U : 4U) * kExtent.value}});
  if (spare != 0)
    group.logical_volumes.push_back(
        {.name = "spare_pmspare", .role = LvRole::kInternal, .size = {spare * kExtent.value}});
  return group;
}

PoolExtension extension_with(const VolumeGroup& group, const Autoextend& settings = {}) {
  return next_extension(group, {.name = "pool", .autoextend = settings});
}

}  // namespace

TEST_CASE("a pool grows by a step, up to its maximum and the reserve [P-GROW-1, P-GROW-2]",
          "[model]") {
  struct Row {
    const char* what;
    double data_percent;
    Autoextend settings;
    std::uint64_t extents;
    std::string remedy{};
  };
  constexpr std::uint64_t kOne = kExtent.value;
  const std::vector<Row> rows{
      {"below the threshold", 69.9, {}, 0},
      {"at the threshold", 70, {}, 20},
      {"below a higher threshold", 85, {.threshold_percent = 90}, 0},
      {"a step in percent", 70, {.step_percent = 50}, 50},
      {"a step in bytes is rounded up", 70, {.step = {4 * kOne + 1}}, 5},
      {"far enough to get below the threshold", 100, {.step = {kOne}}, 43},
      {"the last step is shorter", 70, {.max_size = {107 * kOne + 1}}, 7},
      {"at the maximum, below the threshold", 60, {.max_size = {100 * kOne}}, 0},
      {"at the maximum", 70, {.max_size = {100 * kOne}}, 0, "raise autoextend.max-size"},
      {"above the maximum", 70, {.max_size = {50 * kOne}}, 0, "raise autoextend.max-size"},
      {"the reserve shortens a step", 70, {.reserve = {196 * kOne + 1}}, 3},
      {"only the reserve is free", 70, {.reserve = {200 * kOne}}, 0, "add a disk"},
      {"less than the reserve is free", 70, {.reserve = {300 * kOne}}, 0, "add a disk"},
  };
  for (const Row& row : rows) {
    CAPTURE(row.what);
    const VolumeGroup group = group_with_usage(row.data_percent, 5, 200);
    const PoolExtension extension = extension_with(group, row.settings);
    CHECK(extension.data.value == row.extents);
    CHECK(extension.metadata.value == 0U);
    CHECK(extension.obstacle.empty() == row.remedy.empty());
    CHECK(extension.obstacle.contains(row.remedy));
    ClassCatalog catalog{.device_classes = {kThin}};
    catalog.device_classes[0].thin_pool->autoextend = row.settings;
    CHECK(count_blocked_pools(group, catalog) == (row.remedy.empty() ? 0U : 1U));
  }
}

TEST_CASE("the data of a pool leaves the space that a repair needs [P-GROW-2]", "[model]") {
  CHECK(extension_with(group_with_usage(90, 5, 10)).data.value == 10U);
  CHECK(extension_with(group_with_usage(90, 5, 10, 3)).data.value == 9U);
  CHECK(extension_with(group_with_usage(90, 5, 4, 0)).obstacle.contains("add a disk"));
  VolumeGroup group = group_with_usage(90, 5, 10, 0);
  CHECK(extension_with(group).data.value == 6U);
  CHECK(extension_with(group, {.reserve = {5 * kExtent.value}}).data.value == 5U);
  group.logical_volumes.push_back(
      {.name = "second_tmeta", .role = LvRole::kInternal, .size = {8 * kExtent.value}});
  CHECK(extension_with(group).data.value == 2U);
}

TEST_CASE("the metadata of a pool doubles first, and may take the reserve [P-GROW-1, P-GROW-2]",
          "[model]") {
  const PoolExtension first =
      extension_with(group_with_usage(90, 70, 200),
                     {.max_size = {100 * kExtent.value}, .reserve = {200 * kExtent.value}});
  CHECK(first.metadata.value == 4U);
  CHECK(first.data.value == 0U);
  CHECK(extension_with(group_with_usage(10, 69, 200)).metadata.value == 0U);
  // LVM's spare copy takes as much again.
  CHECK(extension_with(group_with_usage(10, 70, 6)).metadata.value == 3U);
  const PoolExtension blocked = extension_with(group_with_usage(10, 70, 1));
  CHECK(blocked.metadata.value == 0U);
  CHECK_THAT(blocked.obstacle,
             Catch::Contains("metadata of thin pool vg/pool") && Catch::Contains("add a disk"));
}

TEST_CASE("a pool does not grow while a leg has failed [P-DISK-6]", "[model]") {
  VolumeGroup group = group_with_usage(90, 5, 100);
  REQUIRE(extension_with(group).is_possible());
  group.logical_volumes[0].disk_access = DiskAccess::kDegraded;
  CHECK_FALSE(extension_with(group).is_possible());
  CHECK(extension_with(group).obstacle.contains("lvconvert --repair"));
}

TEST_CASE("a striped pool grows by whole stripes [P-GROW-1]", "[model]") {
  VolumeGroup group = group_with_usage(70, 5, 100);
  group.physical_volumes.push_back(
      {.id = "pv2", .device = "/dev/vdc", .size = {100}, .free = {100}});
  group.logical_volumes[1].segment_type = "striped";
  group.logical_volumes[1].stripes = 2;
  CHECK(extension_with(group, {.step_percent = 5}).data.value == 6U);
  CHECK(extension_with(group, {.max_size = {105 * kExtent.value}}).data.value == 4U);
}

TEST_CASE("a pool without autoextend or without a usage does not grow [P-GROW-1]", "[model]") {
  VolumeGroup group = group_with_usage(99, 99, 200);
  const PoolExtension unconfigured = next_extension(group, kPool);
  group.logical_volumes[0].usage.reset();
  for (const PoolExtension& extension : {unconfigured, extension_with(group)}) {
    CHECK(extension.data.value == 0U);
    CHECK(extension.metadata.value == 0U);
    CHECK(extension.obstacle.empty());
  }
}

TEST_CASE("a pool waits for an erasure only if it may take the space [P-ERASE-7]", "[model]") {
  VolumeGroup group = group_with_usage(80, 10, 0);
  CHECK_FALSE(extension_with(group).awaits_erasure);
  group.logical_volumes.insert(
      group.logical_volumes.begin(),
      {.name = "e7a5ed00-0000-8000-8000-000000000010", .size = {50 * kExtent.value}});
  CHECK(extension_with(group).awaits_erasure);
  CHECK(extension_with(group).obstacle.empty());
  CHECK_FALSE(extension_with(group, {.threshold_percent = 90}).awaits_erasure);
  CHECK_FALSE(extension_with(group, {.max_size = {100 * kExtent.value}}).awaits_erasure);
  CHECK_FALSE(extension_with(group, {.reserve = {50 * kExtent.value}}).awaits_erasure);
}
