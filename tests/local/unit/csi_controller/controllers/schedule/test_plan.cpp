#include <array>
#include <functional>
#include <random>

#include "tests/local/unit/csi_controller/controllers/schedule/backup_world.hpp"
#include "tests/support/catch_runner/catch.hpp"

namespace lvmd::controller::backups::test {
namespace {

using Phase = Volume::Phase;

BackupWorld with_two_backups() {
  BackupWorld world;
  for (int day = 0; day < 3; ++day) REQUIRE(world.run_next_day().empty());
  REQUIRE(world.store.size() == 2);
  return world;
}

TEST_CASE("scheduled backups outlive their namespace [C-SCHED-5]", "[schedule]") {
  BackupWorld world = with_two_backups();
  const auto before = world.store;
  world.delete_namespace();
  for (int day = 0; day < 400; ++day) CHECK(world.run_next_day().empty());
  SECTION("and a claim of the same name begins another series") {
    world.create_claim();
    for (int day = 0; day < 5; ++day) CHECK(world.run_next_day().empty());
    CHECK(world.store.size() == 4);
    world.store.resize(2);
  }
  CHECK(world.store == before);
}

TEST_CASE("a backup without its VolumeSnapshot still counts and expires [C-SCHED-2]",
          "[schedule]") {
  BackupWorld world = with_two_backups();
  const std::string newest = world.store.back();
  world.delete_snapshot(newest);
  CHECK(world.health().newest == world.objects.now);
  world.run_next_day();
  CHECK(world.has(newest));
  world.run_next_day();
  CHECK_FALSE(world.has(newest));
}

TEST_CASE("the backups of a deleted claim stay for keepDeleted [C-SCHED-7]", "[schedule]") {
  BackupWorld world = with_two_backups();
  world.schedule.keep_deleted = std::chrono::hours{10 * 24};
  SECTION("but not those of a claim that has lost its labels") {
    world.objects.claims.front().is_selected = false;
    for (int day = 0; day < 20; ++day) world.run_next_day();
    CHECK(world.store.size() == 2);
  }
  world.delete_namespace();
  for (int day = 0; day < 10; ++day) {
    if (day == 3) world.objects.now += 1000 * kDay;
    world.run_next_day();
    CHECK(world.store.size() == 2);
  }
  world.run_next_day();
  CHECK(world.store.empty());
  CHECK(world.objects.contents.empty());
}

TEST_CASE("only stored backups count [C-SCHED-2, C-SCHED-3]", "[schedule]") {
  BackupWorld world = with_two_backups();
  const auto before = world.store;
  const std::int64_t newest = world.objects.now;
  world.objects.now += kHour;
  const std::string snapshot_class = GENERATE("local", "of-another-storage");
  for (const char* const name : {"data-nightly-98", "data-nightly-99"})
    world.create_snapshot(name, snapshot_class);
  world.let_node_work();
  world.outcome = Phase::kFailed;
  CHECK(world.run().contains("has failed"));
  CHECK(world.store == before);
  CHECK(world.health().newest == newest);
  CHECK(world.objects.snapshots.size() == 5);
}

TEST_CASE("a schedule never undoes the Retain of a user [C-SCHED-5]", "[schedule]") {
  BackupWorld world;
  SECTION("in the class") { world.class_retains = true; }
  world.run_next_day();
  const std::string first = world.store.front();
  if (!world.class_retains) world.objects.snapshots.front().has_label = false;
  world.run_next_day();
  if (!world.class_retains) world.delete_snapshot(first);
  for (int day = 0; day < 5; ++day) CHECK(world.run_next_day().empty());
  CHECK(world.has(first));
  CHECK(world.objects.snapshots.size() == 2);
}

TEST_CASE("a backup with a second content does not expire [C-SCHED-2]", "[schedule]") {
  BackupWorld world = with_two_backups();
  const std::string first = world.store.front();
  world.objects.contents.push_back({.name = "imported", .handle = first, .retains = true});
  world.run_next_day();
  CHECK(world.has(first));
  std::erase_if(world.objects.contents, [](const Content& one) { return one.name == "imported"; });
  world.run_next_day();
  CHECK_FALSE(world.has(first));
}

TEST_CASE("a run reports backups that the repository lacks [C-SCHED-6]", "[schedule]") {
  BackupWorld world = with_two_backups();
  const auto before = std::exchange(world.store, {});
  CHECK(world.run_next_day().contains("does not have it"));
  CHECK(world.health().lost == 2);
  CHECK(world.objects.snapshots.size() == 1);
  SECTION("until they return") {
    world.store.insert(world.store.begin(), before.begin(), before.end());
    CHECK(world.run_next_day().empty());
    CHECK(world.store.size() == 2);
  }
  SECTION("and they displace nothing") {
    for (int day = 0; day < 3; ++day) CHECK_FALSE(world.run_next_day().empty());
    CHECK(world.store.size() == 2);
    CHECK(world.health().lost == 2);
  }
}

TEST_CASE("a store is compared at its new address [C-SCHED-6]", "[schedule]") {
  BackupWorld world = with_two_backups();
  world.repository = GENERATE("s3:https://other/bucket/shop/data", "rest:https://other/shop_data");
  SECTION("if it has all backups") { CHECK(world.run_next_day().empty()); }
  SECTION("if it lacks them") {
    world.store.clear();
    CHECK(world.run_next_day().contains("does not have it"));
  }
}

TEST_CASE("a run says which backups it cannot compare [C-SCHED-6]", "[schedule]") {
  BackupWorld world = with_two_backups();
  world.repository = "s3:https://store/bucket/shop_data";
  world.store.clear();
  CHECK(world.run_next_day().empty());
  const auto notices = plan_pass(world.schedule, world.objects, {}).notices;
  REQUIRE(notices.size() == 1);
  CHECK(notices.front().text.starts_with("1 of its 2 backups were not compared"));
}

TEST_CASE("nothing expires after a listing has failed [C-SCHED-2]", "[schedule]") {
  BackupWorld world = with_two_backups();
  world.listing_error = "the store is slow";
  CHECK(world.run_next_day().empty());
  CHECK(world.store.size() == 3);
  CHECK(world.health().is_unindexed);
  world.listing_error.clear();
  CHECK(world.run_next_day().empty());
  CHECK(world.store.size() == 2);
}

TEST_CASE("a run reports a backup without an object, and keeps it [C-SCHED-6]", "[schedule]") {
  BackupWorld world = with_two_backups();
  Observed saved = world.objects;
  world.run_next_day();
  const std::string unknown = world.store.back();
  saved.now = world.objects.now;
  world.objects = saved;
  for (int day = 0; day < 4; ++day)
    CHECK(world.run_next_day().contains(api::short_backup_id(unknown)));
  CHECK(world.has(unknown));
  CHECK(world.health().unknown == 1);
  world.objects.volumes.push_back({.name = "imported", .id = unknown, .phase = Phase::kStored});
  CHECK(world.health().unknown == 0);
}

TEST_CASE("a backup that expires just after a listing is not unknown [C-SCHED-6]", "[schedule]") {
  BackupWorld world = with_two_backups();
  const std::string first = world.store.front();
  world.objects.now += kDay;
  world.create_snapshot("data-nightly-4", "stored");
  world.let_node_work();
  std::erase_if(world.objects.volumes, [&](const Volume& one) { return one.id == first; });
  std::erase_if(world.objects.contents, [&](const Content& one) { return one.name == first; });
  world.delete_snapshot(first);
  world.objects.claims.front().is_being_deleted = true;
  CHECK(world.run().empty());
  // In this store it has stayed, which the next listing shows.
  world.objects.claims.front().is_being_deleted = false;
  CHECK(world.run_next_day().contains(api::short_backup_id(first)));
}

TEST_CASE("the backups of version 0.2.0 are protected in any class [C-SCHED-5]", "[schedule]") {
  BackupWorld world;
  world.create_snapshot("data-nightly-1", "former");
  world.objects.volumes.front().claim_uid.clear();
  world.let_node_work();
  CHECK(world.run_next_day().empty());
  CHECK(world.objects.contents.front().retains);
}

TEST_CASE("a backup fails if its node dies, and releases its claim [C-SCHED-8]", "[schedule]") {
  BackupWorld world = with_two_backups();
  world.outcome = Phase::kUnderWay;
  CHECK(world.run_next_day().empty());
  SECTION("a node that is known to be dead") { world.is_node_dead = true; }
  SECTION("a node that only seems to work") {
    world.objects.claims.front().is_being_deleted = true;
  }
  world.let_node_work();
  world.objects.now += kDay;
  CHECK_FALSE(world.run_next_day().empty());
  CHECK(std::ranges::all_of(world.objects.snapshots, &Snapshot::is_ready));
  CHECK_FALSE(world.run_next_day().empty());
  CHECK(world.objects.volumes.size() == 3);
  CHECK(world.store.size() == 2);
}

TEST_CASE("the backup of a dead node also fails if its claim is gone [C-SCHED-8]", "[schedule]") {
  BackupWorld world = with_two_backups();
  world.outcome = Phase::kUnderWay;
  CHECK(world.run_next_day().empty());
  world.is_node_dead = true;
  world.let_node_work();
  world.objects.claims.clear();
  CHECK(world.run().contains("is down"));
  CHECK(world.run().empty());
}

TEST_CASE("a backup whose object has lost its status is not deleted [C-SCHED-6]", "[schedule]") {
  BackupWorld world = with_two_backups();
  const auto before = world.store;
  for (Volume& volume : world.objects.volumes) volume.phase = Phase::kUnderWay;
  SECTION("while its node is dead") { world.is_node_dead = true; }
  SECTION("if its lookup fails") { world.outcome = Phase::kFailed; }
  for (int day = 0; day < 3; ++day) CHECK(world.run_next_day().contains("no LogicalVolume"));
  CHECK(world.store == before);
  CHECK_FALSE(world.health().newest);
}

// One year of daily runs with random faults. The checks use only what has really happened.
class Year {
 public:
  explicit Year(unsigned seed) : random_(seed) {
    world_.schedule.keep = {.last = 2, .daily = 3, .weekly = 2};
  }

  void live() {
    for (int day = 0; day < 365; ++day) {
      world_.objects.now += kDay;
      if (chance(3)) disturb();
      run(chance(8) ? pick(6) : std::numeric_limits<int>::max());
    }
    world_.is_node_dead = false;
    world_.outcome = Phase::kStored;
    if (world_.objects.claims.empty()) world_.create_claim();
    for (int day = 0; day < 100; ++day) {
      world_.objects.now += kDay;
      run(std::numeric_limits<int>::max());
    }
    check_end();
  }

 private:
  int pick(int count) { return static_cast<int>(random_() % static_cast<unsigned>(count)); }
  bool chance(int one_in) { return pick(one_in) == 0; }

  void disturb() {
    Observed& objects = world_.objects;
    world_.outcome =
        std::array{Phase::kFailed, Phase::kUnderWay, Phase::kStored, Phase::kStored}.at(random_() %
                                                                                        4);
    world_.is_node_dead = chance(10);
    world_.class_retains = chance(30);
    if (chance(10)) objects.now += (pick(81) - 40) * kDay;
    if (chance(40)) world_.store.clear();
    if (chance(10)) saved_ = objects;
    if (chance(40) && saved_) {
      saved_->now = objects.now;
      objects = *saved_;
    }
    if (objects.claims.empty()) return world_.create_claim();
    if (chance(4))
      foreign_.insert(
          world_.create_snapshot(fmt::format("data-nightly-{}", 1000 + world_.serial), "local"));
    if (chance(5) && !objects.snapshots.empty())
      tenant_deletes([&] {
        world_.delete_snapshot(objects.snapshots[random_() % objects.snapshots.size()].uid);
      });
    if (chance(25)) tenant_deletes([&] { world_.delete_namespace(); });
  }

  void tenant_deletes(const std::function<void()>& action) {
    std::set<std::string> recorded;
    for (const Content& content : world_.objects.contents)
      if (content.record) recorded.insert(content.handle);
    world_.destroyed.clear();
    action();
    for (const std::string& id : world_.destroyed) REQUIRE_FALSE(recorded.contains(id));
  }

  void run(int steps) {
    const Observed before = world_.objects;
    const std::size_t foreign = count_foreign();
    world_.destroyed.clear();
    world_.run(steps);
    REQUIRE(count_foreign() == foreign);
    for (const std::string& id : world_.destroyed) check_destruction(before, id);
  }

  [[nodiscard]] std::size_t count_foreign() const {
    return static_cast<std::size_t>(
        std::ranges::count_if(world_.objects.snapshots,
                              [this](const Snapshot& one) { return foreign_.contains(one.uid); }));
  }

  void check_destruction(const Observed& before, const std::string& id) {
    const auto content = std::ranges::find(before.contents, id, &Content::handle);
    const auto volume = std::ranges::find(before.volumes, id, &Volume::id);
    // With a clock that has gone back, a new backup can be older than the ones that are kept.
    if (content == before.contents.end()) {
      REQUIRE(count_stored(before.claims.front().uid) >= 2);
      return;
    }
    REQUIRE((!content->retains || content->is_retained_by_schedule));
    // After a restore of etcd, a second attempt of a stored backup can fail.
    if (volume->phase != Phase::kStored) return;
    REQUIRE(volume->claim_uid == before.claims.at(0).uid);
    REQUIRE(count_stored(volume->claim_uid) >= 2);
  }

  // The backups of the claim that have an object, and that the repository really has.
  [[nodiscard]] std::ptrdiff_t count_stored(const std::string& claim_uid) const {
    return std::ranges::count_if(world_.objects.volumes, [&](const Volume& one) {
      return one.claim_uid == claim_uid && world_.has(one.id);
    });
  }

  void check_end() {
    const Observed& objects = world_.objects;
    const Health health = world_.health();
    CHECK(health.newest == objects.now);
    const auto has_object = [&](const std::string& id) {
      return std::ranges::contains(objects.volumes, id, &Volume::id);
    };
    CHECK(health.unknown ==
          static_cast<std::size_t>(std::ranges::count_if(world_.store, std::not_fn(has_object))));
    std::size_t lost = 0;
    std::size_t kept = 0;
    for (const Content& content : objects.contents) {
      if (!content.has_label) continue;
      if (!world_.has(content.handle))
        ++lost;
      else if (content.record->claim_uid == objects.claims.front().uid &&
               content.record->time <= objects.now)
        ++kept;
    }
    CHECK(health.lost == lost);
    CHECK((kept == 3 || kept == 4));
  }

  std::mt19937 random_;
  BackupWorld world_;
  std::optional<Observed> saved_;
  std::set<std::string> foreign_;
};

TEST_CASE("a year with failures, clock jumps and forged objects [C-SCHED-2]", "[schedule]") {
  for (unsigned seed = 0; seed < 40; ++seed) {
    CAPTURE(seed);
    Year{seed}.live();
  }
}

}  // namespace
}  // namespace lvmd::controller::backups::test
