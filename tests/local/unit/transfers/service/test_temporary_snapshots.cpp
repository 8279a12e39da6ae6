#include <chrono>

#include "lvmd/model/erasure.hpp"
#include "lvmd/model/tags.hpp"
#include "lvmd/transfers/service/temporary_snapshots.hpp"
#include "tests/local/unit/volumes/worker/sample_group.hpp"
#include "tests/support/catch_runner/catch.hpp"

TEST_CASE("lvmd removes only the snapshots that no backup needs [P-SNAP-18]", "[transfers]") {
  namespace sample = lvmd::volumes::worker::test;
  using lvmd::model::LvRole;
  using std::chrono::seconds;
  auto group = sample::sample_group();
  auto lv = sample::volume("snap", LvRole::kCowSnapshot, 4);
  lv.origin = "plain";
  lv.writable = false;
  lv.attr = "sri-a-s---";
  lv.tags = {lvmd::model::backup_tag("b1")};
  std::optional<lvmd::v1::Transfer> backup;
  const auto limit = [&] { return lvmd::transfers::idle_limit(group, lv, backup); };
  CHECK(limit() == seconds{30});
  SECTION("an administrator's snapshot stays") {
    lv.tags.clear();
    CHECK_FALSE(limit());
  }
  SECTION("a missing disk postpones the removal, unless the snapshot blocks its origin") {
    group.physical_volumes.back().missing = true;
    CHECK_FALSE(limit());
    lv.disk_access = lvmd::model::DiskAccess::kMissing;
    CHECK(limit() == seconds{30});
  }
  SECTION("an owner has time to retry") {
    lv.tags.push_back(lvmd::model::owner_tag("cluster"));
    backup.emplace().set_phase(lvmd::v1::PHASE_FAILED);
    backup->mutable_error()->set_transient(true);
    CHECK(limit() == seconds{600});
    backup->mutable_error()->set_transient(false);
    CHECK(limit() == seconds{2});
    lv.role = LvRole::kThin;
    CHECK_FALSE(limit());
  }
}

TEST_CASE("the snapshot of a target stays until the target is complete [P-MOVE-1, P-MOVE-8]",
          "[transfers]") {
  namespace sample = lvmd::volumes::worker::test;
  namespace model = lvmd::model;
  auto group = sample::sample_group();
  auto origin = sample::volume("copy", model::LvRole::kThin, 4);
  auto lv = sample::volume("snap", model::LvRole::kThin, 4);
  lv.origin = "copy";
  lv.writable = false;
  lv.tags = {"lvmd.v1:src=copy", "lvmd.v1:round=m1"};
  const auto is_removed = [&] {
    return lvmd::transfers::idle_limit(sample::with(group, origin), lv, std::nullopt).has_value();
  };
  CHECK_FALSE(is_removed());
  SECTION("in a full pool") {
    auto& pool = *std::ranges::find(group.logical_volumes, "pool0", &model::LogicalVolume::name);
    pool.usage.emplace().data_percent = 99;
    CHECK(is_removed());
  }
  SECTION("after a revert") {
    lv.origin.clear();
    CHECK(is_removed());
  }
  SECTION("during a revert that a crash has interrupted") {
    origin.name = model::replacement_name(7);
    lv.origin.clear();
    CHECK(is_removed());
  }
  SECTION("in a healthy pool") {}
  origin.tags = {model::restore_begun_tag("m1")};
  CHECK_FALSE(is_removed());
  CHECK(lvmd::transfers::idle_limit(group, lv, std::nullopt));
  origin.tags = {model::restore_completed_tag("m1")};
  CHECK(is_removed());
}

TEST_CASE("an unfinished copy needs its active source [P-MOVE-10]", "[transfers]") {
  namespace sample = lvmd::volumes::worker::test;
  namespace model = lvmd::model;
  auto source = sample::volume("data", model::LvRole::kThin, 4);
  source.device.emplace();
  auto copy = sample::volume("m1", model::LvRole::kThin, 4);
  copy.device.emplace();
  copy.tags = {model::restore_begun_tag("m1"), "lvmd.v1:copyof=" + source.id,
               "lvmd.v1:copyofname=data"};
  const auto stands_in = [&] {
    return lvmd::transfers::stands_in_for_source(
        copy, {std::make_shared<model::VolumeGroup>(sample::with(sample::sample_group(), source))});
  };
  CHECK_FALSE(stands_in());
  SECTION("an inactive source") { source.device.reset(); }
  SECTION("another volume of its name") { source.id += "2"; }
  CHECK(stands_in());
  for (const std::string& tag :
       {model::owner_tag("cluster"), model::private_tag("accepted", "unknown")}) {
    copy.tags.push_back(tag);
    CHECK_FALSE(stands_in());
    copy.tags.pop_back();
  }
}
