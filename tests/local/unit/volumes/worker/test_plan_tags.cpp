#include "lib/base/reason.hpp"
#include "lvmd/model/tags.hpp"
#include "sample_group.hpp"
#include "tests/support/catch_runner/catch.hpp"

using lvmd::Code;
using lvmd::volumes::worker::plan_create;
using lvmd::volumes::worker::plan_tags;
using namespace lvmd::volumes::worker::test;
namespace model = lvmd::model;
namespace reason = lvmd::reason;

namespace {

using Tags = std::vector<std::string>;

const std::string kBegun = "lvmd.v1:restore=tuesday";
const std::string kCompleted = "lvmd.v1:restored=tuesday";

// "plain" with its creation tags and these tags.
model::VolumeGroup group_with(Tags tags) {
  auto group = sample_group();
  auto lv = std::ranges::find(group.logical_volumes, "plain", &model::LogicalVolume::name);
  lv->tags = {"lvmd.v1:class=ssd", "lvmd.v1:size=16777216", "mine"};
  lv->tags.insert(lv->tags.end(), tags.begin(), tags.end());
  return group;
}

auto tags_plan(Tags present, Tags add, Tags remove, bool only_if_blank = false) {
  return plan_tags(group_with(std::move(present)), classes_of_vg0(),
                   {.name = "plain",
                    .device_class = "ssd",
                    .add = std::move(add),
                    .remove = std::move(remove),
                    .only_if_blank = only_if_blank});
}

const std::string kSealed = "lvmd.v1:sealed=m1";
const std::string kRetired = "lvmd.v1:retired=m1";

// As `group_with`, but "plain" is read-only and has the seal of the move "m1".
model::VolumeGroup sealed_group(Tags tags) {
  tags.push_back(kSealed);
  auto group = group_with(std::move(tags));
  std::ranges::find(group.logical_volumes, "plain", &model::LogicalVolume::name)->writable = false;
  return group;
}

auto rename_plan(const model::VolumeGroup& group, std::string name, bool validate_only = false) {
  return plan_tags(group, classes_of_vg0(),
                   {.name = "plain",
                    .device_class = "ssd",
                    .rename = std::move(name),
                    .validate_only = validate_only});
}

}  // namespace

TEST_CASE("one command adds and deletes mutable tags [P-TAG-6]", "[worker]") {
  CHECK(lines(*tags_plan({}, {kBegun}, {})) ==
        Tags{"lvchange --addtag=lvmd.v1:restore=tuesday vg0/plain"});
  CHECK(lines(*tags_plan({kBegun}, {kCompleted}, {kBegun})) ==
        Tags{"lvchange --addtag=lvmd.v1:restored=tuesday --deltag=lvmd.v1:restore=tuesday "
             "vg0/plain"});
  CHECK(tags_plan({}, {kBegun}, {})->single_commit);
}

TEST_CASE("tags that already match the request need no command [P-TAG-6]", "[worker]") {
  CHECK(lines(*tags_plan({kBegun}, {kBegun}, {})).empty());
  CHECK(lines(*tags_plan({}, {}, {kBegun})).empty());
  CHECK(lines(*tags_plan({kCompleted}, {kCompleted}, {kBegun})).empty());
  CHECK(lines(*tags_plan({kBegun}, {kCompleted, kBegun}, {})) ==
        Tags{"lvchange --addtag=lvmd.v1:restored=tuesday vg0/plain"});
}

TEST_CASE("the volume is checked to be blank only if a tag is added [P-XFER-21]", "[worker]") {
  CHECK(tags_plan({}, {kBegun}, {}, true)->only_if_blank);
  CHECK_FALSE(tags_plan({}, {kBegun}, {})->only_if_blank);
  CHECK_FALSE(tags_plan({kBegun}, {kBegun}, {}, true)->only_if_blank);
  CHECK_FALSE(tags_plan({kBegun}, {}, {kBegun}, true)->only_if_blank);
}

TEST_CASE("a tag key has at most one value [P-TAG-6]", "[worker]") {
  const auto refused = tags_plan({"lvmd.v1:restore=monday"}, {kBegun}, {});
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == Code::kFailedPrecondition);
  CHECK(refused.error().reason == reason::kMarkDiffers);
  CHECK(refused.error().message ==
        "volume plain has the tag restore=monday and cannot have restore=tuesday too");
  CHECK(lines(*tags_plan({"lvmd.v1:restore=monday"}, {kBegun}, {"lvmd.v1:restore=monday"})) ==
        Tags{"lvchange --addtag=lvmd.v1:restore=tuesday --deltag=lvmd.v1:restore=monday "
             "vg0/plain"});
  CHECK_FALSE(tags_plan({}, {kBegun, "lvmd.v1:restore=monday"}, {}));
  // A longer key with the same prefix is a different key.
  CHECK(tags_plan({"lvmd.v1:restored=monday"}, {kBegun}, {}));
}

TEST_CASE("the tag with a given key is replaced, whatever its value [P-OWNER-1]", "[worker]") {
  const auto replace = [](Tags present, Tags add) {
    return plan_tags(
        group_with(std::move(present)), classes_of_vg0(),
        {.name = "plain", .device_class = "ssd", .add = std::move(add), .replace = {"owner"}});
  };
  const std::string one = model::owner_tag("one");
  const std::string two = model::owner_tag("two");
  CHECK(lines(*replace({one}, {})) == Tags{"lvchange --deltag=" + one + " vg0/plain"});
  CHECK(lines(*replace({one}, {two})) ==
        Tags{"lvchange --addtag=" + two + " --deltag=" + one + " vg0/plain"});
  CHECK(lines(*replace({two}, {two})).empty());
  CHECK(lines(*replace({kBegun}, {})).empty());
  const auto refused = plan_tags(group_with({}), classes_of_vg0(),
                                 {.name = "plain", .device_class = "ssd", .replace = {"class"}});
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == Code::kInvalidArgument);
}

TEST_CASE("creation tags and callers' tags are not changed [P-TAG-6]", "[worker]") {
  const std::string tag =
      GENERATE("mine", "lvmd.v1:class=other", "lvmd.v1:size=1", "lvmd.v1:opt=a", "lvmd.v1:src=a",
               "lvmd.v1:access=ro", "lvmd.v1:restore", "lvmd.v1:restore=", "lvmd.v1:=a",
               "lvmd.v1:restore=a b", "lvmd.v1:Restore=a", "restore=a");
  CAPTURE(tag);
  for (const auto& refused : {tags_plan({}, {tag}, {}), tags_plan({}, {}, {tag})}) {
    REQUIRE_FALSE(refused);
    CHECK(refused.error().code == Code::kInvalidArgument);
  }
}

TEST_CASE("only a volume of the class can be tagged [P-TAG-6]", "[worker]") {
  const auto refusal = [](std::string name, std::string device_class) {
    const auto refused = plan_tags(
        sample_group(), classes_of_vg0(),
        {.name = std::move(name), .device_class = std::move(device_class), .add = {kBegun}});
    REQUIRE_FALSE(refused);
    return std::pair{refused.error().code, refused.error().reason};
  };
  CHECK(refusal("nowhere", "ssd") == std::pair{Code::kNotFound, std::string{"VOLUME_NOT_FOUND"}});
  CHECK(refusal("pool0", "ssd") ==
        std::pair{Code::kFailedPrecondition, std::string{"NOT_OF_CLASS"}});
  CHECK(refusal("thin1", "ssd") ==
        std::pair{Code::kFailedPrecondition, std::string{"NOT_OF_CLASS"}});
  CHECK(refusal("plain", "gold") == std::pair{Code::kUnavailable, std::string{"RELOADED"}});
}

TEST_CASE("a group with a missing PV is not changed [P-STATE-5]", "[worker]") {
  auto group = group_with({kBegun});
  group.physical_volumes.back().missing = true;
  const auto with_tags = [&group](const Tags& add, const Tags& remove) {
    return plan_tags(group, classes_of_vg0(),
                     {.name = "plain", .device_class = "ssd", .add = add, .remove = remove});
  };
  REQUIRE_FALSE(with_tags({}, {kBegun}));
  CHECK(with_tags({}, {kBegun}).error().code == Code::kUnavailable);
  CHECK(with_tags({kBegun}, {}));
}

TEST_CASE("a volume with mutable tags still matches its create request [P-IDEM-3, P-TAG-6]",
          "[worker]") {
  const auto repeated = plan_create(group_with({kBegun}), classes_of_vg0(),
                                    {.name = "plain",
                                     .device_class = "ssd",
                                     .option_class = "",
                                     .tags = {"mine"},
                                     .size = {4 * kExtent}});
  REQUIRE(repeated);
  CHECK(repeated->commands.empty());
}

TEST_CASE("one commit replaces the IO limits, and equal limits need none [P-IO-1]", "[worker]") {
  const auto commands = [](Tags present, Tags add) {
    return lines(plan_tags(group_with(std::move(present)), classes_of_vg0(),
                           {.name = "plain",
                            .device_class = "ssd",
                            .add = std::move(add),
                            .replace = {std::string{model::kIoLimitsKey}}})
                     .value());
  };
  const std::string before = "lvmd.v1:io=riops=5";
  const std::string after = model::io_limits_tag({.write_bytes = 8192, .writes = 100});
  CHECK(commands({before}, {after}) ==
        Tags{"lvchange --addtag=lvmd.v1:io=wbps=8192/wiops=100 --deltag=lvmd.v1:io=riops=5 "
             "vg0/plain"});
  CHECK(commands({after}, {after}).empty());
  CHECK(commands({before}, {}) == Tags{"lvchange --deltag=lvmd.v1:io=riops=5 vg0/plain"});
  CHECK(model::io_limits_of(*group_with({after}).find("plain")) ==
        lvmd::IoLimits{.write_bytes = 8192, .writes = 100});
}

TEST_CASE("a thick volume with a backup or a snapshot is not sealed [P-MOVE-2]", "[worker]") {
  const auto seal = [](const model::VolumeGroup& group) {
    return plan_tags(group, classes_of_vg0(),
                     {.name = "plain", .device_class = "ssd", .add = {kSealed}});
  };
  CHECK(seal(group_with({})).value().only_if_unused);
  auto snapshot = volume("snap", model::LvRole::kCowSnapshot, 4);
  snapshot.origin = "plain";
  const auto refusal = [&] {
    const auto refused = seal(with(group_with({}), snapshot));
    REQUIRE_FALSE(refused);
    return refused.error().reason;
  };
  CHECK(refusal() == reason::kVolumeNeeded);
  snapshot.tags = {model::backup_tag("b1")};
  CHECK(refusal() == reason::kBackupUnderWay);
}

TEST_CASE("a source is not retired if its seal has just ended [P-MOVE-2]", "[worker]") {
  const auto retire = [](const model::VolumeGroup& group) {
    return plan_tags(group, classes_of_vg0(),
                     {.name = "plain",
                      .device_class = "ssd",
                      .add = {kSealed, kRetired},
                      .expected = {{"sealed", "m1"}, {"accepted", ""}}});
  };
  CHECK(lines(retire(sealed_group({})).value()) ==
        Tags{"lvchange --addtag=" + kRetired + " vg0/plain"});
  for (const auto& group : {group_with({}), sealed_group({"lvmd.v1:accepted=unknown"})}) {
    const auto refused = retire(group);
    REQUIRE_FALSE(refused);
    CHECK(refused.error().code == Code::kUnavailable);
  }
}

TEST_CASE("a renamed source stays inactive until its seal ends [P-MOVE-6]", "[worker]") {
  const auto group = sealed_group({kRetired});
  CHECK(lines(rename_plan(group, "old").value()) ==
        Tags{"lvchange -k y vg0/plain", "lvchange -a n vg0/plain", "lvrename vg0/plain vg0/old"});
  CHECK(lines(rename_plan(group, "plain").value()).empty());
  const auto unsealed =
      plan_tags(group, classes_of_vg0(),
                {.name = "plain", .device_class = "ssd", .remove = {kSealed, kRetired}});
  CHECK(lines(unsealed.value()) ==
        Tags{"lvchange -y -a y vg0/plain -K",
             "lvchange --deltag=" + kRetired + " --deltag=" + kSealed + " vg0/plain -p rw -k n"});
}

TEST_CASE("a renamed target is activated, also by a repeated rename [P-MOVE-6]", "[worker]") {
  const auto group = group_with({kCompleted});
  CHECK(lines(rename_plan(group, "data").value()).back() == "lvchange -y -a y vg0/data");
  CHECK(lines(rename_plan(group, "plain").value()) == Tags{"lvchange -y -a y vg0/plain"});
}

TEST_CASE("a rename can be checked without a change [P-MOVE-6]", "[worker]") {
  auto group = sealed_group({});
  const auto checked = rename_plan(group, "old", true).value();
  CHECK(checked.commands.empty());
  CHECK(checked.only_if_unused);
  // The source is in use until its seal.
  CHECK_FALSE(rename_plan(group_with({}), "old", true).value().only_if_unused);
  const auto taken = rename_plan(group, "thin1", true);
  REQUIRE_FALSE(taken);
  CHECK(taken.error().reason == reason::kNameTaken);
  group.physical_volumes.back().missing = true;
  CHECK_FALSE(rename_plan(group, "old", true));
}
