#include "lvmd/lvm/state/hidden_devices.hpp"
#include "tests/support/catch_runner/catch.hpp"

using namespace lvmd::state;

TEST_CASE("the host's filter decides as in LVM [P-STATE-7]", "[state]") {
  const std::vector<std::string> names{"/dev/sdb", "/dev/disk/by-id/a.b"};
  CHECK(filter_accepts("[]", names));
  CHECK(filter_accepts(R"(["r|loop|"])", names));
  CHECK_FALSE(filter_accepts(R"("r/sdb$/")", names));
  CHECK(filter_accepts(R"(["r|sdb|","a|.*|"])", names));
  CHECK(filter_accepts(R"(["a|by-id/a\\.b|","r|.*|"])", names));
  CHECK_FALSE(filter_accepts(R"(["r|.*|","a|sdb|"])", names));
  CHECK(setting_in("devices {\n\tglobal_filter=1\n\tfilter=2\n}\n", "filter") == "2");
}

TEST_CASE("the restricted devices file drops entries that may match virtual devices [P-STATE-10]",
          "[state]") {
  const std::string disk = "IDTYPE=sys_wwid IDNAME=naa.5000 DEVNAME=/dev/sda PVID=a\n";
  const std::string others =
      "IDTYPE=devname IDNAME=/dev/loop0 DEVNAME=/dev/loop0 PVID=b\n"
      "IDTYPE=loop_file IDNAME=/dev/dm-3 DEVNAME=/dev/loop1 PVID=c\n";
  CHECK(restrict_devices_file(disk + others, {}, true) == disk);
}

TEST_CASE("only the entries of hidden devices are removed from a devices file [P-STATE-7]",
          "[state]") {
  const std::string text =
      "# LVM uses devices listed in this file.\nVERSION=1.1.3\n"
      "IDTYPE=sys_wwid IDNAME=naa.5000 DEVNAME=/dev/sda PVID=aaa\n"
      "IDTYPE=sys_serial IDNAME=data1 DEVNAME=/dev/vdc PVID=bbb\n"
      "IDTYPE=devname IDNAME=/dev/vdd DEVNAME=/dev/vdd PVID=ccc\n";
  const std::string kept = devices_file_without(text, {"/dev/vdd"}, {"data1"});
  CHECK_THAT(kept, Catch::Contains("naa.5000"));
  CHECK_THAT(kept, Catch::Contains("VERSION=1.1.3"));
  CHECK_THAT(kept, !Catch::Contains("data1"));
  CHECK_THAT(kept, !Catch::Contains("/dev/vdd"));
  CHECK_THAT(devices_file_without(text, {"/dev/sda"}, {}), !Catch::Contains("naa.5000"));
}
