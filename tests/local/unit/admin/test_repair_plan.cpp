#include "lvmd/admin/plan/repair_plan.hpp"
#include "lvmd/model/condition.hpp"
#include "tests/local/unit/admin/hosts.hpp"
#include "tests/support/catch_runner/catch.hpp"

namespace lvmd::admin::cases {
namespace {

Result<Steps> repair(const TestHost& host, const std::string& name,
                     const cli::RepairOptions& options = {}) {
  return plan_repair(host, {"vg", name, name}, options, "snapshot");
}

}  // namespace

TEST_CASE("the repair of a pool runs to its end, or is refused [P-DISK-7]", "[admin]") {
  TestHost host;
  host.pv("a", 6).pool("a");
  CHECK(outcome(repair(host, "pool")).empty());
  CHECK(outcome(repair(host, "pool", {.force = true})) == "repair pool");
  host.at("pool").pool_condition.reset();
  CHECK(outcome(repair(host, "pool")) == "repair pool");
  CHECK_FALSE(repair(host, "pool")->front().description.contains("OTHER VOLUMES"));
  CHECK(repair(host, "pool", {.allows_old_commit = true})
            ->front()
            .description.contains("OTHER VOLUMES"));
  SECTION("a volume is in use") {
    host.users["two"] = "mounted at /data";
    CHECK(is_refused(repair(host, "pool"), "two (mounted at /data)"));
  }
  SECTION("the group is full, and has no spare") {
    std::erase_if(host.group.logical_volumes, [](const auto& lv) { return lv.is_pool_spare(); });
    CHECK(is_refused(repair(host, "pool"), "needs 8Mi"));
  }
  SECTION("its disk is missing") {
    CHECK(is_refused(repair(host.pull("a"), "pool"), "is missing"));
  }
  SECTION("LVM's metadata is outdated") {
    host.at("pool").pool_condition =
        model::PoolCondition{.kernel_transaction = 5, .metadata_transaction = 3};
    CHECK(is_refused(repair(host, "pool"), "vgcfgrestore"));
  }
  SECTION("another LV has its name now") {
    host.at("pool").id = "other";
    CHECK(is_refused(repair(host, "pool"), "replaced"));
  }
}

TEST_CASE("a repair marks the volumes that it damages, and guesses only on request [P-DISK-11]",
          "[admin]") {
  const auto decide = [](std::optional<std::set<std::uint64_t>> damaged,
                         bool allows_old_commit) -> std::string {
    const auto mark = plan_metadata_repair(TestHost{}, {"pool", allows_old_commit},
                                           {{{1, "one"}, {2, "two"}}, std::move(damaged)});
    if (!mark) return "refused";
    return *mark ? fmt::format("{}", fmt::join((*mark)->command, " ")) : "";
  };
  for (const bool allows : {false, true}) {
    CHECK(decide(std::set<std::uint64_t>{}, allows).empty());
    CHECK(decide(std::set<std::uint64_t>{2}, allows) ==
          "lvchange --addtag lvmd.v1:damaged=mappings vg/two");
  }
  CHECK(decide(std::nullopt, false) == "refused");
  const auto mismatch =
      plan_metadata_repair(TestHost{}, {"pool", false}, {.is_of_other_transaction = true});
  CHECK((!mismatch && mismatch.error().message.contains("vgcfgrestore")));
  CHECK(decide(std::nullopt, true) == "lvchange --addtag lvmd.v1:damaged=commit vg/one vg/two");
}

TEST_CASE("the spare grows for the mappings of snapshots [P-DISK-7]", "[admin]") {
  // The metadata and the spare have 8 MiB each, and 20 MiB are free.
  TestHost host;
  host.pv("a", 11).pool("a");
  constexpr std::uint64_t kPerMiB = 16384;
  CHECK(plan_larger_spare(host, "pool", 8 * kPerMiB).value().empty());
  const auto commands = plan_larger_spare(host, "pool", (8 * kPerMiB) + 1).value();
  REQUIRE(commands.size() == 2);
  CHECK(std::ranges::count(commands[0].command, "--poolmetadatasize=12582912b") == 1);
  const auto refused = plan_larger_spare(host, "pool", 16 * kPerMiB);
  CHECK((!refused && refused.error().message.contains("needs 8Mi more")));
}

TEST_CASE("a damaged volume is unusable until it is accepted [P-DISK-11]", "[admin]") {
  TestHost host;
  host.pv("a").pool("a").at("one").tags.emplace_back("lvmd.v1:damaged=mappings");
  CHECK(condition_of(host.group, host.at("one")).reason == "VolumeDamaged");
  CHECK_FALSE(model::check_accessible(host.group, host.at("one")));
  CHECK(condition_of(host.group, host.at("two")).is_healthy());
  CHECK(is_refused(repair(host, "one"), "--accept"));
  CHECK(outcome(repair(host, "one", {.accepts = true})) == "accept one");
  CHECK(outcome(repair(host, "two", {.accepts = true})).empty());
  CHECK(is_refused(repair(host, "pool", {.accepts = true}), "thin pool"));
}

TEST_CASE("a pool that is not active yet needs no repair [P-COND-3]", "[admin]") {
  TestHost host;
  host.pv("a").pool("a").at("pool").pool_condition.reset();
  host.at("one").device.reset();
  host.at("pool_tmeta").device.reset();
  CHECK(condition_of(host.group, host.at("one")).message.starts_with("its thin pool is starting"));
  host.at("pool_tmeta").device = host.at("two").device;
  CHECK(condition_of(host.group, host.at("one")).message.contains("interrupted"));
  host.at("pool").activation_failed = true;
  CHECK(condition_of(host.group, host.at("one")).message.contains("lvmctl repair"));
}

TEST_CASE("a file system is repaired after its snapshot, or with a warning [P-DISK-7]", "[admin]") {
  TestHost host;
  host.pv("a", 30).lv("data", "a", 10);
  CHECK(outcome(repair(host, "data")) == "snapshot data, fsck data");
  host.lv("filler", "a", 1);
  const auto steps = repair(host, "data");
  CHECK(outcome(steps) == "fsck-without-snapshot data");
  CHECK_FALSE(std::get<action::RepairFileSystem>(steps->front().actions.front()).may_discard_log);
  host.lv("snapshot", "a", 10);
  CHECK(outcome(repair(host, "data")) == "fsck data");
  host.at("data").tags.emplace_back("lvmd.v1:mode=block");
  CHECK(is_refused(repair(host, "data"), "raw block"));
  host.at("filler").tags.clear();
  CHECK(is_refused(repair(host, "filler"), "--force"));
}

}  // namespace lvmd::admin::cases
