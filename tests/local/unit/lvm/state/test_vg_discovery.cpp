#include <filesystem>
#include <fstream>

#include "lvmd/lvm/state/vg_discovery.hpp"
#include "tests/local/unit/lvm/metadata/pv_image.hpp"
#include "tests/support/catch_runner/catch.hpp"

using namespace lvmd;
using namespace lvmd::state;
using namespace std::chrono_literals;

namespace {

// A replacement for LVM's program.
class AskedLvm {
 public:
  explicit AskedLvm(const std::string& script) {
    std::ofstream{path()} << "#!/bin/sh\n" << script;
    std::filesystem::permissions(path(), std::filesystem::perms::owner_all);
  }
  [[nodiscard]] VgDiscovery discovery() const {
    return {"vg0", {path()}, record(), DeviceProbe{no_devices()}};
  }
  [[nodiscard]] Result<model::VgAccess> query(std::chrono::milliseconds limit) const {
    return discovery().query(limit);
  }

  [[nodiscard]] std::string record() const { return directory_.file("groups/vg0"); }

 private:
  [[nodiscard]] std::string path() const { return directory_.file("lvm"); }
  [[nodiscard]] std::string no_devices() const {
    std::filesystem::create_directory(directory_.file("none"));
    return directory_.file("none");
  }
  metadata::test::ScratchDirectory directory_;
};

}  // namespace

TEST_CASE("one query returns devices and system id", "[state]") {
  const auto access = parse_access(
      {.out = "  /dev/vdc   id-c vg-id node-1.example \n  /dev/vdb   id-b vg-id node-1.example \n"
              "  [unknown]  id-a vg-id node-1.example \n",
       .errors = "  WARNING: something"},
      "vg0");
  REQUIRE(access);
  CHECK(access->devices == std::vector<std::string>{"/dev/vdb", "/dev/vdc"});
  CHECK(access->system_id == "node-1.example");
}

TEST_CASE("a group without a system id has none", "[state]") {
  const auto access = parse_access({.out = "  /dev/vdb   id-b vg-id   \n", .errors = {}}, "vg0");
  REQUIRE(access);
  CHECK(access->devices == std::vector<std::string>{"/dev/vdb"});
  CHECK(access->system_id.empty());
}

TEST_CASE("a group whose devices are all missing is unavailable", "[state]") {
  CHECK_FALSE(parse_access({.out = "  [unknown]  id-a \n", .errors = {}}, "vg0"));
  CHECK_FALSE(parse_access({}, "vg0"));
}

TEST_CASE("a group with two devices of the same PV id is refused [P-STATE-1]", "[state]") {
  const std::string out = "  /dev/vdb   id-b \n";
  const auto access =
      parse_access({.out = out,
                    .errors = "  WARNING: Not using device /dev/vdd for PV id-b.\n"
                              "  WARNING: PV id-b prefers device /dev/vdb because of previous "
                              "preference."},
                   "vg0");
  REQUIRE_FALSE(access);
  CHECK(access.error().code == Code::kFailedPrecondition);
  CHECK_THAT(access.error().message, Catch::Contains("/dev/vdb and /dev/vdd have the same PV id"));
  // A PV of another group.
  CHECK(parse_access({.out = out, .errors = "  WARNING: Not using device /dev/vde for PV id-e."},
                     "vg0"));
}

TEST_CASE("the query is for one group, without a lock [P-RUN-10]", "[state]") {
  const auto access = AskedLvm{"echo \"  /dev/$(echo \"$*\" | tr ' ' ,)\""}.query(10s);
  REQUIRE(access);
  CHECK_THAT(access->devices.front(), Catch::StartsWith("/dev/vgs,"));
  CHECK_THAT(access->devices.front(), Catch::Contains(R"(devices{hints="none"})"));
  CHECK_THAT(access->devices.front(), Catch::Contains(R"(devices{filter=["r|.*|"]})") &&
                                          Catch::EndsWith(",--nolocking,vg0"));
}

TEST_CASE("a group with another UUID is refused while the record exists [P-STATE-11]", "[state]") {
  const AskedLvm asked{"echo /dev/none pv vg-$$"};
  REQUIRE(asked.query(10s));
  const auto other = asked.query(10s);
  REQUIRE_FALSE(other);
  CHECK_THAT(other.error().message, Catch::Contains("lvmd accept-volume-group vg0"));
  std::filesystem::remove(asked.record());
  CHECK(asked.query(10s));
}

TEST_CASE("a group is found although its UUID cannot be recorded [P-STATE-11]", "[state]") {
  const AskedLvm asked{"echo /dev/none pv vg-id"};
  std::filesystem::create_symlink("/proc", std::filesystem::path{asked.record()}.parent_path());
  CHECK(asked.query(10s));
}

TEST_CASE("a group that LVM rejects is unavailable with LVM's reason [P-STATE-1]", "[state]") {
  const auto access =
      AskedLvm{"echo 'Cannot access VG vg0 with system ID a with local system ID b.' >&2; exit 5"}
          .query(10s);
  REQUIRE_FALSE(access);
  CHECK(access.error().code == Code::kUnavailable);
  CHECK_THAT(access.error().message, Catch::Contains("system ID a with local system ID b"));
}

TEST_CASE("a query that does not end is stopped at the time limit [P-STATE-7]", "[state]") {
  const auto access = AskedLvm{"exec sleep 600"}.query(50ms);
  REQUIRE_FALSE(access);
  CHECK(access.error().code == Code::kDeadlineExceeded);
  CHECK_THAT(access.error().message, Catch::Contains("volume group vg0"));
}

TEST_CASE("the time limit doubles until a query ends [P-STATE-7]", "[state]") {
  const AskedLvm asked{"echo /dev/none pv vg-id"};
  VgDiscovery discovery = asked.discovery();
  for (const auto limit : {20s, 40s, 80s, 80s}) {
    REQUIRE_FALSE(discovery.query(0s));
    CHECK(discovery.next_limit() == limit);
  }
  REQUIRE(discovery.query(80s));
  CHECK(discovery.next_limit() == 10s);
}
