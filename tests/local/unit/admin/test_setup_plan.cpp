#include "lvmd/admin/plan/service_plan.hpp"
#include "lvmd/admin/plan/storage_plan.hpp"
#include "lvmd/config/config_file.hpp"
#include "tests/local/unit/admin/hosts.hpp"
#include "tests/support/catch_runner/catch.hpp"

namespace lvmd::admin::cases {
namespace {

// `disks` has one letter for each disk.
Result<Steps> set_up(const TestHost& host, std::string_view disks, bool mirror,
                     std::set<std::string> pools = {}) {
  StorageRequest request{.options = {.mirror = mirror}, .pools = std::move(pools)};
  for (const char disk : disks) {
    request.options.disks.push_back(fmt::format("/dev/{}", disk));
    request.array_ids[request.options.disks.back()] = std::string(32, disk);
  }
  ASSIGN_OR_RETURN(auto plan, plan_storage(host, request));
  return plan.steps;
}

// The array has been created on the disks, but is no PV yet.
TestHost& with_new_array(TestHost& host, const model::Array& made) {
  host.disks[made.device] = {.kind = Disk::Kind::kOfHost,
                             .node = made.device,
                             .size = made.member_size,
                             .sector_bytes = 512};
  for (const model::ArrayMember& each : made.members) {
    host.disks[each.paths[0]].new_array = made;
    host.disks[each.paths[0]].users = {"the holder md0"};
  }
  return host;
}

}  // namespace

TEST_CASE("a pool leaves room for its metadata and the spare copy", "[admin]") {
  const auto size = [](const char* option) {
    return pool_size(option, {8 * model::kGiB}, {4 * kMiB});
  };
  CHECK(size("50%").value().data.value == 4 * model::kGiB);
  CHECK(size("1025Mi").value().data.value == model::kGiB);
  CHECK(size("100%").value().metadata.value == 16 * kMiB);
  CHECK(size("100%").value().data.value == 8 * model::kGiB - 32 * kMiB);
  CHECK(size("8Gi").error().code == Code::kResourceExhausted);
  for (const char* const wrong : {"0%", "101%", "%", "half"})
    CHECK(size(wrong).error().code == Code::kInvalidArgument);
}

TEST_CASE("setup takes no disk that may have data", "[admin]") {
  const std::vector<std::pair<void (*)(Disk&), std::string>> cases{
      {[](Disk& disk) { disk = {}; }, "not a block device"},
      {[](Disk& disk) { disk.kind = Disk::Kind::kLogicalVolume; }, "logical volume"},
      {[](Disk& disk) { disk.kind = Disk::Kind::kInaccessible; }, "does not respond"},
      {[](Disk& disk) { disk.group = "other"; }, "volume group other"},
      {[](Disk& disk) { disk.users = {"the partition b1"}; }, "partition b1"},
      {[](Disk& disk) { disk.signatures = {"linux_raid_member"}; }, "wipefs"},
      {[](Disk& disk) { disk.signatures = {"LVM2_member"}; }, "filter hides"},
      {[](Disk& disk) { disk.is_outdated_pv = true; }, "its old data"},
      {[](Disk& disk) { disk.is_busy = true; }, "in use"},
      {[](Disk& disk) { disk.is_read_only = true; }, "read-only"},
      {[](Disk& disk) { disk.size = {kMiB}; }, "smaller"},
      {[](Disk& disk) { disk.lvm_refusal = "rejected"; }, "lvm.conf"},
      {[](Disk& disk) { disk.sector_bytes = 4096; }, "sectors of 4096"}};
  for (const auto& [spoil, words] : cases) {
    CAPTURE(words);
    TestHost host;
    spoil(host.disks["/dev/b"]);
    CHECK(is_refused(set_up(host, "ab", false), words));
    CHECK(is_refused(set_up(host, "ab", true), words));
  }
  TestHost host;
  CHECK(outcome(set_up(host, "aab", false, {"pool"})) ==
        "create-group /dev/a, extend-group /dev/b, create-pool pool");
  host.was_used = true;
  CHECK(is_refused(set_up(host, "a", false), "accept-volume-group"));
}

TEST_CASE("a new mirror consists of pairs of physical disks [P-DISK-1]", "[admin]") {
  TestHost host;
  CHECK(outcome(set_up(host, "abcd", true, {"pool"})) ==
        "create-array /dev/a /dev/b, create-group /dev/a /dev/b, create-array /dev/c /dev/d, "
        "extend-group /dev/c /dev/d, create-pool pool");
  CHECK(is_refused(set_up(host, "abc", true), "pairs"));
  CHECK(is_refused(set_up(host, "aa", true), "pairs"));
  SECTION("the smaller disk decides") {
    host.disks["/dev/b"].size = {116 * kMiB + 512};
    CHECK(commands(set_up(host, "ab", true).value()).contains("--size=102400K /dev/a /dev/b\n"));
  }
  SECTION("two partitions") {
    host.disks["/dev/b"].drives = {"a"};
    CHECK(is_refused(set_up(host, "ab", true), "physical disk a"));
  }
  SECTION("without mdadm") {
    host.has_mdadm = false;
    CHECK(is_refused(set_up(host, "ab", true), "mdadm"));
    CHECK(set_up(host, "ab", false));
  }
  SECTION("after an interruption") {
    CHECK(outcome(set_up(with_new_array(host, array({member("a"), member("b")})), "ab", true)) ==
          "create-group /dev/a /dev/b");
  }
  SECTION("a second time") {
    host.mirror(array({member("a"), member("b")}));
    CHECK(outcome(set_up(host, "ab", true)).empty());
    CHECK(outcome(set_up(host, "ab", false)).empty());
    CHECK(is_refused(set_up(host, "c", false), "no redundancy"));
    host.disks["/dev/c"].arrays = {array({member("d"), member("e")})};
    CHECK(outcome(set_up(host, "c", false)) == "extend-group /dev/c");
  }
}

TEST_CASE("an existing group gets its mirror through a degraded array [P-DISK-1]", "[admin]") {
  const std::string rest = "move a, erase a, reduce a, add-member /dev/a, wait";
  TestHost host;
  host.pv("a").pool("a").lv("data", "a", 241);
  CHECK(disks_to_mirror(host) == std::vector<std::string>{"/dev/a"});
  CHECK(outcome(set_up(host, "ba", true)) == "create-array /dev/b, extend-group /dev/b, " + rest);
  CHECK(is_refused(set_up(host, "a", true), "one new disk for each"));
  SECTION("each step leads to the next") {
    TestHost created = host;
    CHECK(outcome(set_up(with_new_array(created, array({member("b")})), "ba", true)) ==
          "extend-group /dev/b, " + rest);
    CHECK(outcome(set_up(host.mirror(array({member("b")})), "ba", true)) == rest);
    CHECK(outcome(set_up(host, "a", true)) == rest);
    CHECK(is_refused(set_up(host, "ca", true), "without --disk"));
    CHECK(outcome(set_up(TestHost{}.mirror(array({member("b")})), "ba", true)) ==
          "add-member /dev/a, wait");
    CHECK(is_refused(set_up(TestHost{}.mirror(array({member("b")})), "b", true), "lacks a disk"));
    CHECK(outcome(
              set_up(TestHost{}.mirror(array({member("b"), member("a", MemberState::kRebuilding)})),
                     "b", true)) == "wait");
  }
  SECTION("a second disk waits until the first has its mirror") {
    CHECK(outcome(set_up(TestHost{}.pv("c").mirror(array({member("b")})), "bdac", true)) ==
          "add-member /dev/a, create-array /dev/d, extend-group /dev/d, move c, erase c, reduce c, "
          "add-member /dev/c, wait");
  }
  SECTION("the volumes do not fit") {
    host.lv("more", "a");
    CHECK(is_refused(set_up(host, "ba", true), "smaller than its disks"));
  }
  SECTION("the host has a volume") {
    host.at("data").tags.clear();
    CHECK(is_refused(set_up(host, "ba", true), "did not create vg/data"));
  }
  SECTION("a class uses LVM's RAID") {
    host.classes[0].lvcreate_options = {"--mirrors=1"};
    CHECK(is_refused(set_up(host, "ba", true), "LVM's own RAID"));
  }
}

TEST_CASE("setup writes a valid configuration, and changes no existing one", "[admin]") {
  const cli::SetupOptions options{.kubernetes = true, .kubelet_root = "/srv/kubelet/"};
  const Settings settings = plan_settings(options, std::nullopt, {}).value();
  const Steps steps = plan_service({}, settings, StoragePlan{GroupState{}});
  REQUIRE(outcome(steps) == "write-config, start");
  const auto parsed =
      config::parse_config(std::get<action::CreateFile>(steps[0].actions[0]).text, "lvmd.yaml");
  REQUIRE(parsed);
  CHECK(parsed->warnings.empty());
  CHECK(plan_settings(options, parsed->config, {}).value().thin_pools == settings.thin_pools);
  CHECK_FALSE(plan_settings({.volume_group = "other"}, parsed->config, {}));
  CHECK_FALSE(plan_settings({.thin_pool = "other"}, parsed->config, {}));
  CHECK_FALSE(plan_settings({.kubernetes = true, .kubelet_root = "/other"}, parsed->config, {}));
  CHECK(plan_service({true, true, true}, settings, StoragePlan{GroupState{}}).empty());
}

TEST_CASE(
    "the plan says what each class will offer in a group that the host has filled [P-DISK-15]",
    "[admin]") {
  GroupState state{.name = "pve", .exists = true};
  constexpr std::uint64_t kExtentsPerGib = 256;
  state.group.physical_volumes.push_back({.id = "pv",
                                          .device = "/dev/a",
                                          .size = {931 * kExtentsPerGib},
                                          .free = {16 * kExtentsPerGib}});
  model::LogicalVolume& data = state.group.logical_volumes.emplace_back();
  data.name = "data";
  data.role = model::LvRole::kThinPool;
  data.size = {800 * model::kGiB};
  const auto described = [&state](const cli::SetupOptions& options) {
    const Settings settings = plan_settings(options, std::nullopt, {}).value();
    const auto storage = plan_storage(state, {.options = options, .pools = settings.thin_pools});
    return plan_service({}, settings, storage.value()).front().description;
  };
  const std::string usual = described({});
  CAPTURE(usual);
  CHECK(usual.contains("thick will offer 7.9Gi, and thin 40Gi in the pool pool0"));
  CHECK(usual.contains("existing thin pool data (800Gi)"));
  CHECK(described({.thin_pool = "data"}).ends_with("14Gi, and thin 3.9Ti in the pool data"));
  CHECK(described({.pool_size = "100%"}).contains("thick will offer NOTHING"));
}

}  // namespace lvmd::admin::cases
