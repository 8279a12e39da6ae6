#include "lvmd/volumes/worker/plan/revert.hpp"
#include "sample_group.hpp"
#include "tests/support/catch_runner/catch.hpp"

namespace lvmd::volumes::worker::test {
namespace {

struct RevertCase {
  model::LogicalVolume lv = volume("data", model::LvRole::kThin, 6);
  model::LogicalVolume snapshot = volume("monday", model::LvRole::kThin, 4);
  RevertRequest request{.name = "data",
                        .device_class = "thin",
                        .snapshot = "monday",
                        .request_time = "2026-01-05T00:00:00Z",
                        .now = 1767571200};

  RevertCase() {
    lv.id = "first";
    snapshot.id = "other";
    snapshot.origin = "data";
    snapshot.writable = false;
  }
  [[nodiscard]] model::VolumeGroup group() const {
    return with(with(sample_group(), lv), snapshot);
  }
  [[nodiscard]] Result<Plan> revert() const {
    return plan_revert(group(), classes_of_vg0(), request);
  }
  [[nodiscard]] Result<Plan> attempt() const {
    return plan_revert_attempt(group(), classes_of_vg0(), request);
  }
};

}  // namespace

TEST_CASE("a revert removes the volume only when its replacement is complete [P-REVERT-3]",
          "[worker]") {
  RevertCase given;
  given.lv.tags = {"mine", "lvmd.v1:owner=cluster"};
  const auto planned = given.revert();
  REQUIRE(planned);
  const auto commands = lines(*planned);
  std::vector<std::string> programs;
  programs.reserve(commands.size());
  for (const std::string& line : commands) programs.push_back(line.substr(0, line.find(' ')));
  REQUIRE(programs == std::vector<std::string>{"lvchange", "lvcreate", "lvresize", "lvchange",
                                               "lvchange", "lvremove", "lvrename", "lvchange"});
  CHECK(commands[2].contains(" -l 6 "));
  for (const char* const tag : {"=mine", "owner=cluster", "lineage=first"})
    CHECK(commands[3].contains(tag));
  CHECK(commands[4].ends_with("lineage=first vg0/monday"));
}

TEST_CASE("the damage of a repair follows the content in a revert [P-DISK-11]", "[worker]") {
  RevertCase given;
  given.lv.tags = {"lvmd.v1:damaged=mappings"};
  CHECK_FALSE(lines(given.revert().value()).at(3).contains("damaged"));
  given.snapshot.tags = std::exchange(given.lv.tags, {});
  CHECK_FALSE(given.revert());
}

TEST_CASE("the target of a move is reverted only after its acceptance [P-MOVE-8]", "[worker]") {
  RevertCase given;
  given.lv.tags = {"lvmd.v1:restore=m1"};
  CHECK_FALSE(given.revert());
  given.lv.tags.emplace_back("lvmd.v1:accepted=unknown");
  const auto commands = lines(given.revert().value());
  // The replacement is still incomplete, and no move may remove it.
  for (const std::string& tag : given.lv.tags) CHECK(commands.at(3).contains(tag));
}

TEST_CASE("only the volume's own read-only snapshot can revert it [P-REVERT-1]", "[worker]") {
  RevertCase given;
  SECTION("the snapshot of an earlier volume with that name") {
    given.snapshot.origin.clear();
    CHECK(given.revert().error().reason == "NOT_OWN_SNAPSHOT");
  }
  SECTION("a clone") {
    given.snapshot.writable = true;
    CHECK(given.revert().error().reason == "NOT_OWN_SNAPSHOT");
  }
  SECTION("a snapshot from before an earlier revert") {
    given.snapshot.origin.clear();
    given.snapshot.tags = given.lv.tags = {"lvmd.v1:lineage=older"};
    CHECK(given.revert());
  }
  SECTION("none") {
    given.request.snapshot = "tuesday";
    CHECK(given.revert().error().code == Code::kNotFound);
  }
}

TEST_CASE("a request for a revert is attempted once, and only while it is new [P-REVERT-2]",
          "[worker]") {
  RevertCase given;
  REQUIRE(lines(given.attempt().value()).size() == 1);
  SECTION("too early or too late") {
    given.request.now += GENERATE(-121, 121);
    CHECK(given.attempt().error().reason == "REQUEST_EXPIRED");
  }
  SECTION("attempted before") {
    given.lv.tags = {"lvmd.v1:revert=2026-01-05T00:00:00Z"};
    CHECK(given.attempt().error().reason == "REQUEST_EXPIRED");
  }
  SECTION("carried out long ago") {
    given.lv.tags = {"lvmd.v1:reverted=2026-01-05T00:00:00Z/monday"};
    given.request.now += 86400;
    CHECK(given.attempt().value().commands.empty());
  }
}

}  // namespace lvmd::volumes::worker::test
