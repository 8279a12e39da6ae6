#include <string>

#include "lvmd/model/names.hpp"
#include "tests/support/catch_runner/catch.hpp"

using namespace lvmd::model;

TEST_CASE("hyphens inside names are doubled, and parsed back [P-MOUNT-3]", "[model]") {
  const auto [group, volume, name] = GENERATE(table<std::string, std::string, std::string>({
      {"vg", "lv", "vg-lv"},
      {"vg-a", "pvc-1-2", "vg--a-pvc--1--2"},
      {"vg-", "lv", "vg---lv"},
      {"a--b", "c", "a----b-c"},
  }));
  CHECK(dm_device_name(group, volume) == name);
  const auto parsed = parse_dm_device_name(name);
  REQUIRE(parsed);
  CHECK(*parsed == VolumeName{group, volume});
}

TEST_CASE("a name that does not consist of group and volume is rejected", "[model]") {
  const std::string name =
      GENERATE("", "vg", "vg-", "-lv", "vg--lv", "vg-lv-real", "vg-pool-tpool");
  CAPTURE(name);
  CHECK_FALSE(parse_dm_device_name(name));
}

TEST_CASE("dm-crypt mapping names never collide with volume names [P-CRYPT-2]", "[model]") {
  const std::string name = mapping_name("vg-a", "pvc-1");
  CHECK(parse_mapping_name(name).value() == VolumeName{"vg-a", "pvc-1"});
  CHECK_FALSE(parse_dm_device_name(name));
  CHECK_FALSE(parse_mapping_name(dm_device_name("vg", "lvmdcrypt")));
  CHECK_FALSE(parse_mapping_name(dm_device_name("vg", "lv-lvmdcrypt")));
}

TEST_CASE("a host's LUKS device can be a PV, but lvmd's mapping cannot [P-CRYPT-2]", "[model]") {
  CHECK(is_lv_or_mapping("LVM-id", dm_device_name("vg", "lv")));
  CHECK(is_lv_or_mapping("CRYPT-LUKS2-id", mapping_name("vg", "lv")));
  CHECK_FALSE(is_lv_or_mapping("CRYPT-LUKS2-id", "luks-disk"));
  CHECK_FALSE(is_lv_or_mapping("", ""));
}
