#include <vector>

#include "lvmd/model/lvm_messages.hpp"
#include "tests/support/catch_runner/catch.hpp"

TEST_CASE("LVM's warning about a duplicate PV names the device and the PV", "[model]") {
  const auto found =
      lvmd::model::reported_duplicate("  WARNING: Not using device /dev/sdb for PV b3G7-x.");
  REQUIRE(found);
  CHECK(found->device == "/dev/sdb");
  CHECK(found->pv_id == "b3G7-x");
  CHECK_FALSE(lvmd::model::reported_duplicate("WARNING: Not using device /dev/sdb."));
}

TEST_CASE("a lock that cannot be opened is not a held lock [P-RUN-5]", "[model]") {
  std::vector<std::string> errors{"Can't get lock for vg0."};
  CHECK(lvmd::model::reports_held_lock(errors));
  errors.emplace_back("/run/lock/lvm/V_vg0:aux: open failed: Read-only file system");
  CHECK_FALSE(lvmd::model::reports_held_lock(errors));
}
