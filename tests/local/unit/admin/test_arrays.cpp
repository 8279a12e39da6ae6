// The conditions of md arrays, their record, and the plans for their members.
#include "lvmd/admin/plan/array_plan.hpp"
#include "lvmd/model/condition.hpp"
#include "tests/local/unit/admin/hosts.hpp"
#include "tests/support/catch_runner/catch.hpp"

namespace lvmd::admin::cases {
namespace {

using enum model::ArrayMember::State;
using model::ArrayHealth;

model::ArrayFinding finding_of(const model::Array& one) { return examine(std::span{&one, 1}); }

// Returns what lvmd sees if the kernel has each of these lists of members in turn.
model::Array after(const std::vector<std::vector<model::ArrayMember>>& history) {
  std::vector<model::ArrayMember> record;
  model::Array seen;
  for (const auto& members : history) {
    seen = array(members);
    apply_record(seen, record);
    if (!seen.is_outdated) record = seen.members;
  }
  return seen;
}

model::ArrayMember with_bad_blocks(model::ArrayMember disk,
                                   std::vector<model::SectorRange> ranges) {
  disk.bad_blocks = std::move(ranges);
  return disk;
}

Result<Steps> replace_a(const TestHost& host, const std::string& new_disk = "/dev/c",
                        bool force = false) {
  return plan_member_removal(host, {"array", "a"}, {"a", new_disk, force});
}

}  // namespace

TEST_CASE("an array is healthy only with all its copies [P-COND-7]", "[admin]") {
  model::ArrayMember silent = member("a");
  silent.responds = false;
  model::ArrayMember detached = member("a", kFailed);
  detached.size = {};
  model::ArrayMember partition = member("c");
  partition.drives = {"b"};
  const std::vector<std::tuple<std::vector<model::ArrayMember>, ArrayHealth, std::string>> cases{
      {{member("a"), member("b")}, ArrayHealth::kOk, ""},
      {{member("a"), member("b"), member("c", kSpare)}, ArrayHealth::kOk, ""},
      {{member("a", kFailed), member("b")}, ArrayHealth::kDegraded, "serial-a) has failed"},
      {{silent, member("b")}, ArrayHealth::kDegraded, "serial-a) has failed"},
      {{member("a", kMissing), member("b")}, ArrayHealth::kDegraded, "serial-a) is missing"},
      {{detached, member("b")}, ArrayHealth::kDegraded, "serial-a) is missing"},
      {{member("b")}, ArrayHealth::kDegraded, "setup --mirror --disk"},
      {{member("b"), member("c", kSpare)}, ArrayHealth::kDegraded, "serial-b"},
      {{member("a", kMissing), member("b"), member("c", kRebuilding)},
       ArrayHealth::kRebuilding,
       "serial-c"},
      {{member("a"), member("b"), member("c", kRebuilding)}, ArrayHealth::kNotice, "serial-c"},
      {{member("a", kFailed), member("b"), member("c")},
       ArrayHealth::kNotice,
       "disk remove /dev/a"},
      {{member("b"), partition}, ArrayHealth::kSharedDrive, "same disk b"},
      {{with_bad_blocks(member("a"), {{8, 8}}), member("b")},
       ArrayHealth::kBadBlocks,
       "serial-a) of"}};
  for (const auto& [members, health, words] : cases) {
    TestHost host;
    host.mirror(array(members)).lv("data", "md0");
    const model::ArrayFinding& finding = host.group.physical_volumes[0].array_finding;
    CAPTURE(finding.message);
    CHECK(finding.health == health);
    CHECK(finding.message.contains(words));
    CHECK(condition_of(host.group, host.at("data")).is_healthy() ==
          (health <= ArrayHealth::kNotice));
    CHECK(model::check_accessible(host.group, host.at("data")));
  }
  model::Array busy = array({member("a"), member("b")});
  busy.mismatched_sectors = 128;
  for (const auto each :
       {model::Array::Action::kIdle, model::Array::Action::kResync, model::Array::Action::kCheck}) {
    busy.action = each;
    CHECK(finding_of(busy).health == ArrayHealth::kNotice);
  }
}

TEST_CASE("a new disk is not blamed for the bad blocks that it inherits [P-COND-7]", "[admin]") {
  const auto worn = with_bad_blocks(member("a"), {{8, 8}, {64, 8}});
  const auto heir = with_bad_blocks(member("c"), {{8, 8}});
  const model::Array seen = after(
      {{member("a"), member("b")}, {worn, member("c", kRebuilding)}, {worn, heir}, {worn, heir}});
  CHECK(lost_sectors(seen) == std::vector<model::SectorRange>{{8, 8}});
  CHECK(finding_of(seen).message.contains("has lost 8 sectors"));
  CHECK(finding_of(seen).message.contains("serial-a) of array /dev/md0 has 16 bad"));
  CHECK_FALSE(finding_of(seen).message.contains("serial-c"));
  const model::Array later =
      after({{member("a")}, {worn, heir}, {with_bad_blocks(heir, {{8, 8}, {99, 1}})}});
  CHECK(later.find("c")->own_bad_sectors() == 1);
}

TEST_CASE("an array is outdated unless it has a member that was in sync last [P-COND-8]",
          "[admin]") {
  // Each of three disks is absent, in sync, rebuilding or failed, at each of two readings.
  const auto members_of = [](unsigned digits) {
    std::vector<model::ArrayMember> members;
    for (const char* const name : {"a", "b", "c"}) {
      if (digits % 4 != 0)
        members.push_back(
            member(name, std::array{kInSync, kRebuilding, kFailed}.at((digits % 4) - 1)));
      digits /= 4;
    }
    return members;
  };
  for (unsigned first = 0; first < 64; ++first)
    for (unsigned second = 0; second < 64; ++second) {
      const model::Array before = array(members_of(first));
      const model::Array now = array(members_of(second));
      if (before.count(kInSync) == 0 || now.count(kInSync) == 0) continue;
      const bool shares =
          std::ranges::any_of(now.members, [&before](const model::ArrayMember& each) {
            return each.state == kInSync && before.find(each.id) != nullptr &&
                   before.find(each.id)->state == kInSync;
          });
      const bool are_copies =
          std::ranges::all_of(now.members, [&before](const model::ArrayMember& each) {
            return each.state != kInSync ||
                   (before.find(each.id) != nullptr && before.find(each.id)->state == kRebuilding);
          });
      CAPTURE(first, second);
      const bool is_stale = !shares && !are_copies;
      REQUIRE(after({before.members, now.members}).is_outdated == is_stale);
      // A start with a stale member does not change the record.
      if (is_stale) REQUIRE_FALSE(after({before.members, now.members, before.members}).is_outdated);
    }
  TestHost host;
  host.mirror(after({{member("a"), member("b")}, {member("a")}, {member("b")}}));
  const Status current = model::check_current(host.group);
  REQUIRE_FALSE(current);
  CHECK(current.error().message.contains("They are on disk a (serial number serial-a)"));
  CHECK(is_refused(replace_a(host), "disk choose"));
  CHECK(is_refused(plan_member_return(host, {"array", "a"}), "disk choose"));
  CHECK(is_refused(plan_scrub(host, {}), "disk choose"));
}

TEST_CASE("a copy that outlives its source is current, unless that was stale [P-COND-8]",
          "[admin]") {
  const std::vector copying{member("a"), member("b", kFailed), member("c", kRebuilding)};
  CHECK_FALSE(
      after({copying, {member("a", kFailed), member("b", kFailed), member("c")}}).is_outdated);
  CHECK(after({copying, {member("b"), member("c")}}).is_outdated);
}

TEST_CASE("a failed member keeps its id, and one that has left keeps its names [P-COND-7]",
          "[admin]") {
  const model::ArrayMember unread{.state = kFailed, .paths = {"/dev/a"}};
  const model::Array failed = after({{member("a"), member("b")}, {unread, member("b")}});
  CHECK(failed.members.size() == 2);
  CHECK(failed.find("a")->serial == "serial-a");
  CHECK(after({{member("a"), member("b")}, {member("b")}}).find("a")->state == kMissing);
  CHECK(after({{member("a"), member("b")}, {member("c"), member("b")}, {member("b")}})
            .find("a")
            ->state == kRemoved);
}

TEST_CASE("each state of a replacement leads to the rest of its plan [P-DISK-12]", "[admin]") {
  const std::string end = "remove-member a, erase-member a";
  // The members, whether `a` can be read outside the array, and the plan.
  const std::vector<std::tuple<std::vector<model::ArrayMember>, bool, std::string>> cases{
      {{member("a"), member("b")}, false, "add-member /dev/c, replace-member /dev/a, wait, " + end},
      {{member("a"), member("b"), member("c", kSpare)},
       false,
       "replace-member /dev/a, wait, " + end},
      {{member("a"), member("b"), member("c", kRebuilding)}, false, "wait, " + end},
      {{member("a", kFailed), member("b"), member("c")}, true, end},
      {{member("a", kRemoved), member("b"), member("c")}, true, "erase-member a"},
      {{member("a", kRemoved), member("b"), member("c")}, false, ""},
      {{member("a", kFailed), member("b")}, false, "add-member /dev/c, wait, remove-member a"},
      {{member("a", kMissing), member("b")}, false, "add-member /dev/c, wait"},
      {{member("a", kMissing), member("b")}, true, "add-member /dev/c, wait, erase-member a"}};
  for (const auto& [members, is_readable, expected] : cases) {
    TestHost host;
    host.mirror(array(members));
    if (is_readable) host.former_members["a"] = {.node = "/dev/a"};
    CHECK(outcome(replace_a(host)) == expected);
  }
}

TEST_CASE("no plan takes the last copy, or erases a disk before it is dispensable [P-DISK-12]",
          "[admin]") {
  constexpr std::array kStates{kInSync, kRebuilding, kSpare, kFailed, kMissing, kRemoved};
  int plans = 0;
  for (std::size_t digits = 0; digits < 6UZ * 6 * 6 * 8; ++digits) {
    const bool replaces = (digits & 1U) != 0;
    const bool force = (digits & 2U) != 0;
    const std::size_t states = digits / 8;
    const model::Array below =
        array({member("a", kStates.at(states % 6)), member("b", kStates.at(states / 6 % 6)),
               member("c", kStates.at(states / 36))});
    TestHost host;
    host.mirror(below);
    if ((digits & 4U) != 0 && below.members[0].state >= kFailed)
      host.former_members["a"] = {.node = "/dev/a"};
    const auto steps = replace_a(host, replaces ? "/dev/c" : "", force);
    if (!steps || below.count(kInSync) == 0) continue;
    ++plans;
    const std::string plan = outcome(steps);
    CAPTURE(digits, plan);
    const std::size_t others = below.count(kInSync) - (below.members[0].state == kInSync ? 1 : 0);
    if (commands(*steps).contains("--fail")) REQUIRE((!replaces && others >= (force ? 1U : 2U)));
    if (!plan.contains("erase-member")) continue;
    const bool waits = plan.find("wait") < plan.find("erase-member");
    REQUIRE((waits || others >= (force && !replaces ? 1U : 2U)));
  }
  CHECK(plans > 200);
}

TEST_CASE("no plan destroys what may be the only copy of a sector [P-DISK-12]", "[admin]") {
  const auto worn = with_bad_blocks(member("b"), {{8, 8}});
  TestHost host;
  SECTION("after a rebuild from a disk with bad sectors") {
    host.mirror(array({member("a", kFailed), worn, with_bad_blocks(member("c"), {{8, 8}})}));
    host.former_members["a"] = {.node = "/dev/a"};
    CHECK(is_refused(replace_a(host), "may still have"));
    CHECK(outcome(replace_a(host, "", true)) == "remove-member a, erase-member a");
  }
  SECTION("beside a disk with bad sectors") {
    host.mirror(array({member("a"), worn}));
    CHECK(is_refused(replace_a(host, "", true), "replace the other disk first"));
  }
}

TEST_CASE("a new member is empty, large enough and on a disk of its own [P-DISK-12]", "[admin]") {
  TestHost host;
  host.mirror(array({member("a"), member("b")}));
  CHECK(is_refused(replace_a(host, "/dev/a"), "same disk"));
  CHECK(is_refused(replace_a(host, "/dev/b"), "in use"));
  CHECK(is_refused(replace_a(host, ""), "--force"));
  Disk& disk = host.disks["/dev/c"];
  SECTION("on the disk that leaves") {
    disk.drives = {"a"};
    CHECK(replace_a(host));
  }
  SECTION("on the disk that stays") {
    disk.drives = {"b"};
    CHECK(is_refused(replace_a(host), "physical disk b"));
  }
  SECTION("too small") {
    disk.size.value -= 512;
    CHECK(is_refused(replace_a(host), "larger disk"));
  }
  SECTION("with data") {
    disk.signatures = {"ext4"};
    CHECK(is_refused(replace_a(host), "signature (ext4)"));
  }
  SECTION("without mdadm") {
    host.has_mdadm = false;
    CHECK(is_refused(replace_a(host), "install the package mdadm"));
  }
}

TEST_CASE("only a member without writes of its own returns through the bitmap [P-DISK-13]",
          "[admin]") {
  TestHost host;
  host.mirror(array({member("a", kMissing), member("b")}));
  const auto plan = [&host] { return plan_member_return(host, {"array", "a"}); };
  CHECK(is_refused(plan(), "not attached"));
  host.former_members["a"] = {.node = "/dev/a"};
  CHECK(outcome(plan()) == "re-add-member a, wait");
  host.former_members["a"] = {.node = "/dev/a", .may_have_own_writes = true};
  CHECK(outcome(plan()) == "add-member /dev/a, wait");
  CHECK(plan()->front().description.contains("LOST"));
  host.former_members["a"] = {.node = "/dev/a", .is_being_erased = true};
  CHECK(outcome(plan()) == "add-member /dev/a, wait");
}

TEST_CASE("the choice of a side overwrites neither [P-DISK-13]", "[admin]") {
  TestHost host;
  host.mirror(after({{member("a")}, {member("b")}})).lv("data", "md0");
  const auto choose = [&host](const char* id) {
    return plan_choice(host, {"array", id}, /*force=*/false);
  };
  CHECK(outcome(choose("b")) == "choose b");
  CHECK(commands(choose("b").value()).empty());
  CHECK(is_refused(choose("a"), "not attached"));
  host.former_members["a"] = {.node = "/dev/a"};
  CHECK(commands(choose("a").value()).contains("--assemble /dev/md0 --run --uuid=array /dev/a\n"));
  CHECK_FALSE(commands(choose("a").value()).contains("/dev/b"));
  host.users["data"] = "mounted at /data";
  CHECK(is_refused(choose("a"), "mounted at /data"));
  host.former_members["a"].is_being_erased = true;
  CHECK(is_refused(choose("a"), "no complete copy"));
  host.former_members["a"] = {.node = "/dev/a", .has_copy = false};
  CHECK(is_refused(choose("a"), "no complete copy"));
}

TEST_CASE("a stale disk beside other PVs damages the volumes of its array [P-DISK-13]", "[admin]") {
  const auto choose = [](const model::Array& running, const char* id) {
    TestHost host;
    host.pv("c").mirror(running).lv("data", "md0");
    host.lv("other", "c");
    if (running.find(id)->state != kInSync) host.former_members[id] = {.node = "/dev/x"};
    const Steps forced = plan_choice(host, {"array", id}, /*force=*/true).value();
    CHECK(is_refused(plan_choice(host, {"array", id}, /*force=*/false), "--force") ==
          commands(forced).contains("damaged"));
    return forced;
  };
  const model::Array outdated = after({{member("a")}, {member("b")}});
  const model::Array degraded = after({{member("a"), member("b")}, {member("a")}});
  for (const Steps& steps : {choose(outdated, "b"), choose(degraded, "b")}) {
    CHECK(commands(steps).starts_with("lvchange --addtag lvmd.v1:damaged=commit vg/data\n"));
    CHECK(steps[0].description.contains("READ THE DATA OF OTHER VOLUMES"));
    CHECK(std::get<action::RequestErasure>(steps[0].actions.at(2)).pv == "md0");
  }
  CHECK_FALSE(commands(choose(outdated, "a")).contains("damaged"));
}

TEST_CASE("a scrub needs complete mirrors [P-DISK-8]", "[admin]") {
  CHECK(outcome(plan_scrub(TestHost{}.pv("a"), {})).empty());
  CHECK(outcome(plan_scrub(TestHost{}.mirror(array({member("a"), member("b")})), {})) ==
        "scrub array, record-scrub");
  CHECK(is_refused(plan_scrub(TestHost{}.mirror(array({member("a")})), {}), "degraded"));
}

}  // namespace lvmd::admin::cases
