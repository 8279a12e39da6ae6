#include "lvmd/model/tags.hpp"
#include "sample_group.hpp"
#include "tests/support/catch_runner/catch.hpp"

using lvmd::Code;
using lvmd::volumes::worker::plan_snapshot;
using lvmd::volumes::worker::SnapshotRequest;
using namespace lvmd::volumes::worker::test;
namespace model = lvmd::model;

namespace {

using Lines = std::vector<std::string>;

SnapshotRequest sample_request() {
  return {.name = "snap",
          .device_class = "thin",
          .source = "thin1",
          .access_type = "ro",
          .tags = {},
          .size = {0}};
}

auto plan(const SnapshotRequest& request, const model::VolumeGroup& group = sample_group()) {
  return plan_snapshot(group, classes_of_vg0(), request);
}

constexpr const char* kTags =
    "--addtag=lvmd.v1:class=thin --addtag=lvmd.v1:size=41943040 --addtag=lvmd.v1:src=thin1 ";

}  // namespace

TEST_CASE("one command creates a snapshot and makes it read-only [P-SNAP-8, P-SNAP-9]",
          "[worker]") {
  const auto planned = plan(sample_request());
  REQUIRE(planned);
  CHECK(lines(*planned) == Lines{std::string{"lvcreate -y -s -k n -a y -p r -n snap "} + kTags +
                                 "--addtag=lvmd.v1:access=ro vg0/thin1"});
  CHECK(planned->intent.kind == lvmd::volumes::worker::Intent::Kind::kSnapshot);
  CHECK(planned->intent.lv_id.empty());
}

TEST_CASE("a snapshot can be writable, and larger than its source [P-SNAP-10]", "[worker]") {
  auto request = sample_request();
  request.access_type = "rw";
  CHECK(lines(*plan(request)) == Lines{std::string{"lvcreate -y -s -k n -a y -n snap "} + kTags +
                                       "--addtag=lvmd.v1:access=rw vg0/thin1"});
  request.size = {11 * kExtent - 1};
  const auto larger = lines(*plan(request));
  REQUIRE(larger.size() == 2);
  CHECK(larger[1] == "lvresize -y -l 11 vg0/snap");
}

TEST_CASE("each invalid snapshot request has its code", "[worker]") {
  auto request = sample_request();
  Code code = Code::kOk;
  SECTION("of a thick class, before any argument [P-SNAP-1]") {
    request.device_class = "ssd";
    request.name = "";
    code = Code::kUnimplemented;
  }
  SECTION("with another access type [P-SNAP-2]") {
    request.access_type = GENERATE("", "RO", "r", "readonly");
    code = Code::kInvalidArgument;
  }
  SECTION("of a source that is missing or hidden [P-SNAP-3]") {
    request.source = GENERATE("nowhere", "lvol0_pmspare");
    code = Code::kNotFound;
  }
  SECTION("of a source that isn't thin [P-SNAP-4]") {
    request.source = GENERATE("plain", "pool0");
    code = Code::kUnimplemented;
  }
  SECTION("smaller than its source [P-SNAP-6]") {
    request.size = {10 * kExtent - 1};
    code = Code::kOutOfRange;
  }
  SECTION("larger than the provisionable space of the pool [P-SNAP-7]") {
    request.size = {91 * kExtent};
    code = Code::kResourceExhausted;
  }
  const auto refused = plan(request);
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == code);
}

TEST_CASE("a source in another pool is refused with the names of both pools [P-SNAP-5]",
          "[worker]") {
  auto other = volume("other", model::LvRole::kThin, 1);
  other.pool = "pool9";
  auto request = sample_request();
  request.source = "other";
  const auto refused = plan(request, with(sample_group(), other));
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == Code::kFailedPrecondition);
  CHECK(refused.error().message ==
        "source_volume other is in pool pool9, device class thin uses pool pool0");
}

TEST_CASE(
    "a repeated request returns the snapshot, even if its source was removed [P-IDEM-1, P-IDEM-5]",
    "[worker]") {
  auto snap = volume("snap", model::LvRole::kThin, 10);
  snap.origin = "thin1";
  snap.writable = false;
  snap.tags = {"lvmd.v1:class=thin", "lvmd.v1:size=41943040", "lvmd.v1:src=thin1",
               "lvmd.v1:access=ro"};
  auto group = with(sample_group(), snap);
  CHECK(plan(sample_request(), group)->commands.empty());
  std::erase_if(group.logical_volumes, [](const auto& lv) { return lv.name == "thin1"; });
  CHECK(plan(sample_request(), group)->commands.empty());
  auto writable = sample_request();
  writable.access_type = "rw";
  const auto refused = plan(writable, group);
  REQUIRE_FALSE(refused);
  CHECK_THAT(refused.error().message, Catch::Contains("differs in access_type:"));
}

TEST_CASE("a copy inherits the format of its source, but not its IO limits [P-CRYPT-1, P-MKFS-2]",
          "[worker]") {
  auto group = sample_group();
  group.logical_volumes[3].tags = {"lvmd.v1:encryption=luks2", "lvmd.v1:mkfs=big",
                                   "lvmd.v1:io=wiops=100"};
  auto request = sample_request();
  // The source has 10 extents, of which its header takes 4.
  request.size = {GENERATE(as<std::uint64_t>{}, 0U, 6 * kExtent)};
  CHECK(lines(plan(request, group).value()) ==
        Lines{std::string{"lvcreate -y -s -k n -a y -p r -n snap "} + kTags +
              "--addtag=lvmd.v1:access=ro --addtag=lvmd.v1:encryption=luks2 "
              "--addtag=lvmd.v1:mkfs=big vg0/thin1"});
  request.size = {7 * kExtent};
  CHECK(lines(plan(request, group).value()).back() == "lvresize -y -l 11 vg0/snap");
  request.size = {6 * kExtent - 1};
  const auto refused = plan(request, group);
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == Code::kOutOfRange);
  CHECK_THAT(refused.error().message, Catch::Contains("25165824 bytes"));
}

TEST_CASE("a repeated request finds an encrypted copy whose source is gone [P-CRYPT-1, P-IDEM-5]",
          "[worker]") {
  auto snap = volume("snap", model::LvRole::kThin, 10);
  snap.writable = false;
  snap.tags = {"lvmd.v1:class=thin", "lvmd.v1:size=41943040", "lvmd.v1:src=gone",
               "lvmd.v1:access=ro", "lvmd.v1:encryption=luks2"};
  auto request = sample_request();
  request.source = "gone";
  request.size = {6 * kExtent};
  CHECK(plan(request, with(sample_group(), snap)).value().commands.empty());
}

TEST_CASE("the reserve of a thick snapshot follows its source and the free space [P-SNAP-16]",
          "[worker]") {
  // In extents of 4 MiB.
  const auto [size, free, reserve] = GENERATE(table<std::uint64_t, std::uint64_t, std::uint64_t>(
      {{4, 100, 5}, {512, 9000, 256}, {25600, 90000, 5126}, {25600, 300, 150}, {4, 1, 1}}));
  auto source = volume("thick", model::LvRole::kPlain, size);
  source.device.emplace().live_table = true;
  auto group = with(sample_group(), source);
  group.physical_volumes = {{.id = "a", .device = "/dev/vdb", .size = {200000}, .free = {free}}};
  const SnapshotRequest request{.name = "snap",
                                .device_class = "spared",
                                .source = "thick",
                                .access_type = "ro",
                                .mutable_tags = {model::backup_tag("b1")}};
  const auto planned = plan(request, group);
  REQUIRE(planned);
  CHECK(lines(*planned).at(0).contains(" -l " + std::to_string(reserve) + " "));
  group.physical_volumes.front().free = {0};
  CHECK(plan(request, group).error().code == Code::kResourceExhausted);
}

TEST_CASE("a thick volume waits for its backup before it grows or is removed [P-SNAP-17]",
          "[worker]") {
  auto snapshot = volume("snap", model::LvRole::kCowSnapshot, 4);
  snapshot.origin = "plain";
  snapshot.tags = {model::backup_tag("b1")};
  const auto group = with(sample_group(), snapshot);
  namespace worker = lvmd::volumes::worker;
  for (const auto& planned :
       {worker::plan_resize(group, classes_of_vg0(), {"plain", "ssd", {5 * kExtent}}),
        worker::plan_remove(group, classes_of_vg0(), {"plain", "ssd"})}) {
    REQUIRE_FALSE(planned);
    CHECK(planned.error().code == Code::kUnavailable);
    CHECK(planned.error().reason == "BACKUP_UNDER_WAY");
  }
}

TEST_CASE("only its own move takes a snapshot of an incomplete target [P-MOVE-8]", "[worker]") {
  auto target = volume("target", model::LvRole::kThin, 4);
  target.tags = {model::restore_begun_tag("m1")};
  const auto group = with(sample_group(), target);
  auto request = sample_request();
  request.source = "target";
  CHECK_FALSE(plan(request, group));
  request.mutable_tags = {"lvmd.v1:round=m2"};
  CHECK_FALSE(plan(request, group));
  request.mutable_tags = {"lvmd.v1:round=m1"};
  CHECK(plan(request, group));
}

TEST_CASE("a sealed volume gets a snapshot only if it is thin and not retired [P-MOVE-2]",
          "[worker]") {
  const bool is_thin = GENERATE(true, false);
  const bool is_retired = GENERATE(true, false);
  CAPTURE(is_thin, is_retired);
  auto source = volume("source", is_thin ? model::LvRole::kThin : model::LvRole::kPlain, 4);
  source.device.emplace().live_table = true;
  source.writable = false;
  source.tags = {"lvmd.v1:sealed=m1"};
  if (is_retired) source.tags.emplace_back("lvmd.v1:retired=m1");
  const auto planned = plan({.name = "snap",
                             .device_class = is_thin ? "thin" : "ssd",
                             .source = "source",
                             .access_type = "ro",
                             .mutable_tags = {model::backup_tag("b1")}},
                            with(sample_group(), source));
  REQUIRE(planned.has_value() == (is_thin && !is_retired));
  if (!planned) CHECK(planned.error().reason == "VOLUME_SEALED");
}
