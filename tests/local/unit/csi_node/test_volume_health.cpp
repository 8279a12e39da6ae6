#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "lvmd/csi_node/volume_health.hpp"
#include "tests/local/unit/filesystem/mount_table/scratch_tree.hpp"
#include "tests/local/unit/volumes/service/sample_node.hpp"
#include "tests/support/catch_runner/catch.hpp"

using namespace lvmd;
using namespace lvmd::csi_node;
using ::csi::v1::VolumeHealthErrorType;

namespace {

// A thin volume with the device 253:7, in a group with its pool.
struct Sample {
  model::LogicalVolume volume = volumes::sample_volume("pvc-1", model::LvRole::kThin, "pool0");
  model::LogicalVolume pool = volumes::sample_volume("pool0", model::LvRole::kThinPool);

  v1::GetUsageResponse usage;
  filesystem::ScratchTree block_devices;
  std::vector<std::string> io_cgroups;

  Sample() {
    pool.pool_condition.emplace();
    volume.device = model::DeviceState{.major = 253, .minor = 7};
  }

  void add_error(const std::string& kind, std::uint64_t count) {
    auto& error = *usage.add_errors();
    error.set_kind(kind);
    error.set_count(count);
  }

  [[nodiscard]] ::csi::v1::VolumeHealth health() const {
    auto state = volumes::sample_state("vg0", 1, 10, {pool, volume});
    const auto group = std::make_shared<const model::VolumeGroup>(std::move(*state.group));
    volumes::ResolvedVolume handled{.group = group, .volume = group->find("pvc-1"), .device = {}};
    handled.device.set_major(253);
    handled.device.set_minor(7);
    return health_of(handled, usage, io_cgroups, block_devices.path);
  }
};

struct Problem {
  VolumeHealthErrorType status;
  std::string reason;
  std::string message;
};

}  // namespace

TEST_CASE("the health of a volume names the problem [P-CSI-27, P-CSI-28]", "[csi]") {
  Sample sample;
  static_cast<void>(sample.block_devices.write("253:7/dm/suspended", "0\n"));
  std::optional<Problem> problem;
  SECTION("none") {}
  SECTION("a disk that has returned") {
    sample.volume.disk_access = model::DiskAccess::kStale;
    problem = {::csi::v1::INACCESSIBLE, "DiskReconnected", "restart its pods"};
  }
  SECTION("a failed leg") {
    sample.volume.disk_access = model::DiskAccess::kDegraded;
    problem = {::csi::v1::DEGRADED, "LegFailed", "a mirror lacks a leg"};
  }
  SECTION("legs that are being synchronised are no problem") {
    sample.volume.redundancy = model::Redundancy::kOutOfSync;
  }
  SECTION("a failed pool") {
    sample.pool.pool_condition->kernel = model::PoolHealth::kFailed;
    problem = {::csi::v1::INACCESSIBLE, "ThinPoolFailed", "lvmctl repair vg0/pool0"};
  }
  SECTION("a full pool") {
    sample.pool.pool_condition->kernel = model::PoolHealth::kOutOfDataSpace;
    problem = {::csi::v1::DEGRADED, "ThinPoolDegraded", "thin pool vg0/pool0 is out of data space"};
  }
  SECTION("an inactive volume") {
    sample.volume.device.reset();
    problem = {::csi::v1::INACCESSIBLE, "VolumeInactive", "lvchange -ay"};
  }
  SECTION("a suspended device") {
    static_cast<void>(sample.block_devices.write("253:7/dm/suspended", "1\n"));
    problem = {::csi::v1::INACCESSIBLE, "DeviceSuspended", "the device of the volume is suspended"};
  }

  SECTION("errors of the file system") {
    sample.add_error("write_io_errs", 3);
    sample.add_error("corruption_errs", 1);
    problem = {::csi::v1::DEGRADED, "FileSystemErrors",
               "write_io_errs is 3, "
               "corruption_errs is 1"};
  }
  const auto health = sample.health();
  CHECK(health.volume_id() == "pvc-1");
  REQUIRE(health.health_statuses_size() == (problem ? 1 : 0));
  CHECK(condition_of(health).abnormal() == problem.has_value());
  if (problem) {
    CHECK(health.health_statuses(0).status() == problem->status);
    CHECK(health.health_statuses(0).reason() == problem->reason);
    CHECK(health.health_statuses(0).message().contains(problem->message));
    CHECK(condition_of(health).message().contains(problem->message));
  } else {
    CHECK(condition_of(health).message() == "no problem is known");
  }
}

TEST_CASE("the health of a volume lists all problems [P-CSI-27, P-CSI-28]", "[csi]") {
  Sample sample;
  sample.add_error("sick", 1);
  sample.pool.pool_condition->kernel = model::PoolHealth::kOutOfDataSpace;
  const auto health = sample.health();
  CHECK(health.health_statuses_size() == 2);
  CHECK_THAT(condition_of(health).message(),
             Catch::Contains("out of data space") && Catch::Contains("sick is 1"));
}

TEST_CASE("the condition of a volume says that its IO limits are not in force [P-IO-4]", "[csi]") {
  const filesystem::ScratchTree cgroups;
  Sample sample;
  sample.volume.tags = {"lvmd.v1:io=wbps=8192/wiops=100"};
  sample.volume.device = model::DeviceState{.major = 253, .minor = 7};
  sample.io_cgroups = {(cgroups.path / "a").string(), (cgroups.path / "b").string()};
  const auto write = [&cgroups](const std::string& name, const std::string& lines) {
    static_cast<void>(cgroups.write(name + "/io.max", lines));
  };
  const std::string other = "253:70 rbps=max wbps=8192 riops=max wiops=100\n";
  const std::string own = "253:7 rbps=max wbps=8192 riops=max wiops=100\n";
  std::string problem = "not in force";
  SECTION("no limits, and no io controller") {
    sample.volume.tags.clear();
    problem.clear();
  }
  SECTION("the only cgroup that exists has them") {
    write("b", other + own);
    problem.clear();
  }
  SECTION("no io controller") { problem = "use cgroup v2"; }
  SECTION("only another device has them") { write("a", other); }
  SECTION("a value differs") { write("a", "253:7 rbps=max wbps=8192 riops=max wiops=max\n"); }
  SECTION("one cgroup lacks them") {
    write("a", own);
    write("b", "");
  }
  const auto health = sample.health();
  REQUIRE(health.health_statuses_size() == (problem.empty() ? 0 : 1));
  CHECK(condition_of(health).abnormal() == !problem.empty());
  if (problem.empty()) return;
  CHECK(health.health_statuses(0).status() == ::csi::v1::DEGRADED);
  CHECK(health.health_statuses(0).reason() == "IoLimitsNotEnforced");
  CHECK(condition_of(health).message().contains(problem));
}
