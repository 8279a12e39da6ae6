#include "lib/base/reason.hpp"
#include "lvmd/volumes/worker/erasure/reclaim.hpp"
#include "sample_group.hpp"
#include "tests/support/catch_runner/catch.hpp"

using lvmd::Code;
using lvmd::volumes::worker::plan_remove;
using namespace lvmd::volumes::worker::test;
namespace model = lvmd::model;

namespace {

auto plan(std::string name, std::string device_class,
          const model::VolumeGroup& group = sample_group()) {
  return plan_remove(group, classes_of_vg0(),
                     {.name = std::move(name), .device_class = std::move(device_class)});
}

}  // namespace

TEST_CASE("a volume of the class is removed with or without lvmd's tags [P-REMOVE-6]", "[worker]") {
  // With this selection LVM removes no volume that other volumes need [P-REMOVE-21].
  const std::string command =
      "lvremove -f -y "
      "--select=lv_role!={thickorigin}&&lv_role!={extthinorigin}&&lv_layout!={pool} ";
  CHECK(lines(*plan("plain", "ssd")) == std::vector<std::string>{command + "vg0/plain"});
  CHECK(lines(*plan("thin1", "thin")) == std::vector<std::string>{command + "vg0/thin1"});
}

TEST_CASE("the removal of a missing volume is NOT_FOUND [P-REMOVE-1]", "[worker]") {
  const auto refused = plan("nowhere", "ssd");
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == Code::kNotFound);
}

TEST_CASE("pools, internal volumes and volumes of other classes are not removed [P-REMOVE-2, H7]",
          "[worker]") {
  struct Row {
    const char* name;
    const char* device_class;
    const char* kind;
  };
  const auto row = GENERATE(Row{"pool0", "thin", "a thin pool"}, Row{"pool0", "ssd", "a thin pool"},
                            Row{"lvol0_pmspare", "ssd", "an internal volume of LVM"},
                            Row{"thin1", "ssd", "a thin volume of pool pool0"},
                            Row{"plain", "thin", "a linear volume"});
  const auto refused = plan(row.name, row.device_class);
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == Code::kFailedPrecondition);
  CHECK_THAT(refused.error().message,
             Catch::StartsWith(std::string{row.name} + " is " + row.kind + ","));
}

TEST_CASE("if the pool of the class is missing, a removal is not NOT_FOUND [P-STATE-2]",
          "[worker]") {
  auto group = sample_group();
  std::erase_if(group.logical_volumes, [](const auto& lv) { return lv.name == "pool0"; });
  for (const char* const name : {"thin1", "nowhere"}) {
    const auto refused = plan(name, "thin", group);
    REQUIRE_FALSE(refused);
    CHECK(refused.error().code == Code::kUnavailable);
  }
}

TEST_CASE("if a reload removed the class, a removal is not NOT_FOUND [P-CLASS-2, P-RELOAD-4]",
          "[worker]") {
  const auto refused = plan("plain", "gold");
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == Code::kUnavailable);
}

TEST_CASE("the origin of a thick snapshot is not removed [P-REMOVE-4]", "[worker]") {
  auto snapshot = volume("old", model::LvRole::kCowSnapshot, 4);
  snapshot.origin = "plain";
  const auto group = with(sample_group(), snapshot);
  const auto refused = plan("plain", "ssd", group);
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == Code::kFailedPrecondition);
  CHECK(refused.error().message == "plain is the origin of the snapshots old: remove them first");
  CHECK(plan("old", "ssd", group));
}

TEST_CASE(
    "the external origin of thin volumes is not removed, and the error names them [P-REMOVE-4]",
    "[worker]") {
  auto clone = volume("clone", model::LvRole::kThin, 4);
  clone.origin = "plain";
  const auto group = with(sample_group(), clone);
  const auto refused = plan("plain", "ssd", group);
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == Code::kFailedPrecondition);
  CHECK(refused.error().reason == lvmd::reason::kVolumeNeeded);
  CHECK(refused.error().message ==
        "plain is the external origin of the thin volumes clone: remove them first");
  CHECK(plan("clone", "thin", group));
}

TEST_CASE("only a thin volume in another pool blocks the removal of its thin origin [P-REMOVE-4]",
          "[worker]") {
  auto snapshot = volume("snapshot", model::LvRole::kThin, 4);
  snapshot.origin = "thin1";
  auto elsewhere = snapshot;
  elsewhere.name = "elsewhere";
  elsewhere.pool = "pool1";
  CHECK(plan("thin1", "thin", with(sample_group(), snapshot)));
  CHECK_FALSE(plan("thin1", "thin", with(sample_group(), elsewhere)));
}

TEST_CASE(
    "removal renames a volume for erasure only if all its data can be erased [P-ERASE-1, "
    "P-ERASE-5]",
    "[worker]") {
  auto classes = classes_of_vg0();
  for (auto& device_class : classes.device_classes) device_class.erase = model::Erase::kZero;
  auto state = sample_group();
  const auto last_command = [&](const char* name, const char* device_class) {
    const auto planned = plan_remove(state, classes, {.name = name, .device_class = device_class});
    REQUIRE(planned);
    const auto recorded = lvmd::volumes::worker::intent_from_text(to_text(planned->intent));
    REQUIRE(recorded);
    CHECK(recorded->erase == model::Erase::kZero);
    return planned->commands.back().line().value();
  };
  CHECK(last_command("plain", "ssd") ==
        "lvrename vg0/plain vg0/e7a5ed00-0000-8000-8000-000000000010");
  state.logical_volumes[2].attr = "twi-aotz--";
  CHECK(lines(*plan_remove(state, classes, {.name = "thin1", .device_class = "thin"}))
            .front()
            .starts_with("lvremove "));
  state.logical_volumes[2].attr = "twi-aot---";
  CHECK(last_command("thin1", "thin").ends_with("1d"));
  SECTION("a cache") { state.logical_volumes[1].segment_type = "cache"; }
  SECTION("a thick snapshot") { state.logical_volumes[1].role = model::LvRole::kCowSnapshot; }
  SECTION("a missing PV") { state.physical_volumes[0].missing = true; }
  SECTION("a full metadata area") { state.copies.max_text_size = {4096}; }
  CHECK(last_command("plain", "ssd").starts_with("lvremove "));
}

TEST_CASE("freed extents are computed from the states before and after [P-ERASE-5]", "[worker]") {
  namespace w = lvmd::volumes::worker;
  auto state = sample_group();
  auto& pv = state.physical_volumes[1];
  pv.free_starts = {10, 100};
  pv.free_areas = {{5}, {50}};
  const w::ExtentSet used = w::used_extents(state);
  CHECK(w::extent_count(used).value == 345U);
  pv.free_starts = {0, 100};
  pv.free_areas = {{20}, {100}};
  const w::ExtentSet freed{{pv.id, 0, 10}, {pv.id, 15, 20}, {pv.id, 150, 200}};
  CHECK(w::intersection_of(used, w::free_extents(state)) == freed);
  CHECK(w::union_of(used, freed) == used);
}

TEST_CASE("a move removes only its spare copies [P-MOVE-9]", "[worker]") {
  using Tags = std::vector<std::string>;
  const auto [tags, is_spare] =
      GENERATE(table<Tags, bool>({{Tags{"lvmd.v1:restore=m1"}, true},
                                  {Tags{"lvmd.v1:sealed=m1", "lvmd.v1:retired=m1"}, true},
                                  {Tags{}, false},
                                  {Tags{"lvmd.v1:restored=m1"}, false},
                                  {Tags{"lvmd.v1:restore=m1", "lvmd.v1:accepted=unknown"}, false},
                                  {Tags{"lvmd.v1:sealed=m1"}, false},
                                  {Tags{"lvmd.v1:restore=m2"}, false},
                                  {Tags{"lvmd.v1:sealed=m2", "lvmd.v1:retired=m2"}, false}}));
  CAPTURE(tags);
  auto copy = volume("copy", model::LvRole::kPlain, 4);
  copy.tags = tags;
  const auto group = with(sample_group(), copy);
  const auto planned = plan_remove(group, classes_of_vg0(),
                                   {.name = "copy", .device_class = "ssd", .spare_of = "m1"});
  REQUIRE(planned.has_value() == is_spare);
  if (!is_spare) CHECK(planned.error().reason == lvmd::reason::kMarkDiffers);
  CHECK(plan("copy", "ssd", group));
}
