#include "lvmd/admin/plan/disk_plan.hpp"
#include "lvmd/model/condition.hpp"
#include "tests/local/unit/admin/hosts.hpp"
#include "tests/support/catch_runner/catch.hpp"

namespace lvmd::admin::cases {
namespace {

Result<Steps> remove_pv(const TestHost& host, const std::string& id,
                        const std::string& new_disk = "", bool force = false) {
  return plan_pv_removal(host, id, {id, new_disk, force});
}

// One of LVM's RAID 1 volumes, on the disks `a` and `b`.
void add_raid(TestHost& host) {
  for (const auto& [leg, pv] : {std::pair{"raid_rimage_0", "a"}, std::pair{"raid_rimage_1", "b"}}) {
    model::LogicalVolume& image = host.lv(leg, pv);
    image.role = model::LvRole::kInternal;
    image.part_of = "raid";
    image.attr = "iwi-aor---";
  }
  model::LogicalVolume& raid = host.lv("raid");
  raid.segment_type = "raid1";
  raid.stripes = 2;
  raid.needs = {"raid_rimage_0", "raid_rimage_1"};
}

}  // namespace

TEST_CASE("a step runs only if it is the next one, and was confirmed [P-DISK-14]", "[admin]") {
  const auto steps = [](const std::vector<std::string>& ids) {
    Steps all;
    for (const std::string& id : ids) all.push_back({id, id, {}});
    return all;
  };
  Steps confirmed = steps({"move", "erase", "reduce"});
  const auto at_erasure = [&](const std::vector<std::string>& ids) -> std::string {
    const Steps current = steps(ids);
    const auto step = step_to_run(confirmed, 1, current, {"move"});
    if (!step) return "refused";
    return *step == nullptr ? "skipped" : (*step)->id;
  };
  CHECK(at_erasure({"move", "erase", "reduce"}) == "erase");
  CHECK(at_erasure({"erase", "other"}) == "erase");
  CHECK(at_erasure({"reduce"}) == "skipped");
  CHECK(at_erasure({}) == "skipped");
  CHECK(at_erasure({"other", "erase"}) == "refused");
  confirmed[1].if_dropped = "the disk is not erased";
  CHECK(at_erasure({"erase"}) == "erase");
  CHECK(at_erasure({"reduce"}) == "refused");
  CHECK(at_erasure({}) == "refused");
}

TEST_CASE("an array whose disks are attached is not given up [P-DISK-6]", "[admin]") {
  for (const bool is_only_pv : {false, true}) {
    TestHost host;
    if (!is_only_pv) host.pv("b");
    host.pv("md0").lv("data", "md0");
    host.pull("md0").exists = !is_only_pv;
    host.stopped_arrays["md0"] = {"/dev/a"};
    CHECK(is_refused(remove_pv(host, "md0", "/dev/c"), "may still be on /dev/a"));
    CHECK(remove_pv(host, "md0", "/dev/c", /*force=*/true));
    host.stopped_arrays["md0"] = {"/dev/a", "/dev/c"};
    CHECK(is_refused(remove_pv(host, "md0", "/dev/c", /*force=*/true), "does not run"));
    host.stopped_arrays["md0"].clear();
    CHECK(std::ranges::any_of(remove_pv(host, "md0", "/dev/c").value(), [](const Step& step) {
      return step.description.contains("NO MIRROR");
    }));
  }
}

TEST_CASE("a name leads to an attached disk before a missing or a removed one [P-DISK-2]",
          "[admin]") {
  TestHost host;
  host.pv("a")
      .pv("gone00")
      .mirror(array({member("b"), member("lost00", MemberState::kMissing)}))
      .pull("gone00");
  const std::vector<RecordedPv> records{{"vg", "gone00", "serial-gone", {"/dev/a", "/dev/c"}},
                                        {"vg", "former", "", {"/dev/c", "/dev/d"}}};
  const auto find = [&](const std::string& name) -> std::string {
    host.disks.try_emplace(name);
    const std::vector<GroupState> states{host};
    const auto disk = find_disk(states, records, name);
    if (!disk) return "none";
    return disk->member ? "member " + disk->member->member : disk->pv;
  };
  for (const auto& [name, expected] :
       std::vector<std::pair<std::string, std::string>>{{"/dev/a", "a"},
                                                        {"/dev/c", "gone00"},
                                                        {"/dev/d", "former"},
                                                        {"gone-00", "gone00"},
                                                        {"gone", "none"},
                                                        {"serial-gone", "gone00"},
                                                        {"/dev/b", "member b"},
                                                        {"serial-lost00", "member lost00"},
                                                        {"/dev/lost00", "member lost00"},
                                                        {"/dev/md0", "md0"},
                                                        {"", "none"}})
    CHECK(find(name) == expected);
}

TEST_CASE("a working disk leaves only if all its extents have a place [P-DISK-2]", "[admin]") {
  TestHost host;
  host.pv("a").pool("a").lv("data", "a", 100);
  CHECK(is_refused(remove_pv(host, "a"), "only disk"));
  CHECK(is_refused(remove_pv(host, "a", "/dev/a"), "same disk"));
  CHECK(outcome(remove_pv(host, "a", "/dev/c")) ==
        "extend-group /dev/c, move a, erase a, reduce a");
  SECTION("the oldest kept volumes make room, and only as many as needed [P-KEEP-4]") {
    const auto remove_with_room = [&host](std::uint64_t extents) {
      TestHost changed = host;
      changed.pv("b", extents).lv("e7a5ed00-0000-8000-8000-00000000001c", "a", 50).id = "older";
      changed.lv("e7a5ed00-0000-8000-8000-00000000002c", "b", 10).id = "younger";
      return remove_pv(changed, "a");
    };
    CHECK(outcome(remove_with_room(166)) == "move a, erase a, reduce a");
    CHECK(outcome(remove_with_room(116)) == "release older, move a, erase a, reduce a");
    CHECK(outcome(remove_with_room(106)) == "release older younger, move a, erase a, reduce a");
    CHECK(is_refused(remove_with_room(105), "too little space"));
  }
  SECTION("the spare of the pools moves too") {
    CHECK(outcome(remove_pv(TestHost{host}.pv("b", 106), "a")) == "move a, erase a, reduce a");
    CHECK(is_refused(remove_pv(TestHost{host}.pv("b", 105), "a"), "too little space"));
  }
  SECTION("another disk is missing") {
    CHECK(is_refused(remove_pv(host.pv("b").pull("b"), "a", "/dev/c"), "is missing"));
  }
  SECTION("the pool is damaged") {
    host.at("pool").activation_failed = true;
    CHECK(is_refused(remove_pv(host, "a", "/dev/c"), "lvmctl repair"));
  }
}

TEST_CASE("data does not leave its mirror by accident [P-DISK-2]", "[admin]") {
  TestHost host;
  host.mirror(array({member("a"), member("b")})).lv("data", "md0");
  CHECK(is_refused(remove_pv(host, "md0", "/dev/c"), "no mirror on /dev/c"));
  CHECK(remove_pv(host, "md0", "/dev/c", /*force=*/true));
  TestHost legs;
  add_raid(legs.pv("a").pv("b"));
  CHECK(is_refused(remove_pv(legs, "a"), "legs need separate disks"));
}

TEST_CASE("a missing disk costs only the volumes that the plan names [P-DISK-6]", "[admin]") {
  TestHost host;
  host.pv("a").pv("b").pool("a").lv("kept", "b");
  host.lv("lost", "a").tags.emplace_back("lvmd.v1:claim=shop/orders");
  host.pull("a");
  const auto steps = remove_pv(host, "a", "/dev/c");
  CHECK(outcome(steps) ==
        "extend-group /dev/c, remove-lost lost one pool two, remove-spare, reduce a, create-pool "
        "pool");
  CHECK(steps->at(1).description.contains("of the claim shop/orders"));
  CHECK(commands(*steps).contains("lvremove --yes -ff vg/lost vg/pool\n"));
  CHECK(commands(*steps).contains("vgreduce vg --removemissing\n"));
  SECTION("it is in use") {
    host.users["lost"] = "mounted at /data";
    CHECK(is_refused(remove_pv(host, "a"), "in use"));
  }
  SECTION("it belongs to the host") {
    host.at("lost").tags.clear();
    CHECK(is_refused(remove_pv(host, "a"), "--force"));
  }
  SECTION("the disk has returned") {
    host.group.physical_volumes[0].paths = {"/dev/a"};
    CHECK(is_refused(remove_pv(host, "a", "", /*force=*/true), "disk reattach"));
    CHECK(outcome(plan_pv_return(host, "a")) == "restore a");
  }
  SECTION("all disks are missing") {
    host.pull("b").exists = false;
    CHECK(is_refused(remove_pv(host, "a"), "all disks"));
    CHECK(outcome(remove_pv(host, "a", "/dev/c")) ==
          "give-up , create-group /dev/c, create-pool pool");
  }
}

TEST_CASE("a pool gets its spare back after the loss of a disk [P-DISK-6]", "[admin]") {
  TestHost host;
  host.pv("a").pv("b").pool("b").at("lvol0_pmspare").disks = {0};
  CHECK(outcome(remove_pv(host.pull("a"), "a")) == "remove-spare, reduce a, create-spare");
}

TEST_CASE("LVM rebuilds the legs of its own RAID volumes [P-DISK-6]", "[admin]") {
  TestHost host;
  add_raid(host.pv("a").pv("b"));
  host.pull("a");
  CHECK(is_refused(remove_pv(host, "a", "/dev/c", /*force=*/true),
                   "`vgextend vg /dev/c`, then `lvconvert --repair vg/raid`"));
  const model::Condition condition = condition_of(host.group, host.at("raid"));
  CHECK(condition.reason == "LegFailed");
  CHECK(condition.message.contains("lvconvert --repair"));
  CHECK_FALSE(condition.message.contains("--force"));
}

TEST_CASE("a mirror grows when both of its disks have [P-DISK-9]", "[admin]") {
  TestHost host;
  host.mirror(array({member("a"), member("b")})).geometry["md0"] = {};
  auto& members = host.group.physical_volumes[0].arrays[0].members;
  members[0].size.value *= 2;
  CHECK(outcome(plan_resize(host, "md0")).empty());
  members[1].size.value *= 2;
  CHECK(outcome(plan_resize(host, "md0")) == "grow array, resize md0");
}

}  // namespace lvmd::admin::cases
