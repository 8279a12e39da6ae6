#include <fmt/format.h>

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "lib/fs_types/mount_options.hpp"
#include "lvmd/filesystem/paths/mount_rules.hpp"
#include "tests/support/catch_runner/catch.hpp"

using namespace lvmd;
using namespace lvmd::fs_types;
using namespace lvmd::filesystem;

namespace {

using Flags = std::vector<std::string>;

// Why the option is refused, without the field. Or "accepted".
std::string why_option_is_refused(const Flags& flags, const std::string& option,
                                  std::string_view fs_type) {
  const auto options = parse_csi_options(flags, fs_type);
  if (options) return "accepted";
  CHECK(options.error().code == Code::kInvalidArgument);
  CHECK(options.error().reason == "INVALID_MOUNT_OPTION");
  CHECK(options.error().metadata ==
        std::vector<std::pair<std::string, std::string>>{
            {"field", "volume_capability.mount.mount_flags"}, {"value", option}});
  const std::string field = "volume_capability.mount.mount_flags: ";
  CHECK(options.error().message.find(field + "\"" + option + "\" ") == 0);
  return options.error().message.substr(field.size());
}

std::string why_flag_is_refused(const Flags& flags, std::string_view fs_type) {
  return why_option_is_refused(flags, flags.back(), fs_type);
}

bool is_of_file_system(const std::string& option, std::string_view fs_type) {
  return parse_csi_options(Flags{option}, fs_type) == CsiOptions{.file_system = {option}};
}

}  // namespace

TEST_CASE("an empty list of CSI mount options is valid", "[model]") {
  for (const char* const fs_type : {"ext4", "xfs", "btrfs", ""})
    CHECK(parse_csi_options({}, fs_type) == CsiOptions{});
}

TEST_CASE("CSI mount options split into per-mount and file system options", "[model]") {
  CHECK(parse_csi_options(Flags{"noatime", "data=journal", "nosuid", "commit=30", "lazytime"},
                          "ext4") ==
        CsiOptions{.per_mount = {"noatime", "nosuid"},
                   .file_system = {"data=journal", "commit=30", "lazytime"}});
  const std::string fs_type = GENERATE("ext4", "xfs", "btrfs", "");
  CAPTURE(fs_type);
  for (const char* const option :
       {"noatime", "nodiratime", "relatime", "strictatime", "noexec", "nosuid", "nodev"})
    CHECK(parse_csi_options(Flags{option}, fs_type) == CsiOptions{.per_mount = {option}});
  for (const char* const option : {"lazytime", "sync", "dirsync", "discard", "nodiscard"})
    CHECK(is_of_file_system(option, fs_type));
  CHECK(parse_csi_options(Flags{"ro"}, fs_type) == CsiOptions{.read_only = true});
  CHECK(parse_csi_options(Flags{"rw"}, fs_type) == CsiOptions{});
}

TEST_CASE("a CSI volume may have every option of MountService", "[model]") {
  for (const std::string_view option : kPerMountOptions)
    CHECK(parse_csi_options(Flags{std::string{option}}, "ext4"));
  for (const std::string_view option : kFileSystemOptions)
    CHECK(parse_csi_options(Flags{std::string{option}}, "ext4"));
}

TEST_CASE("each type of file system has options of its own", "[model]") {
  for (const char* const option :
       {"data=ordered", "data=journal", "data=writeback", "commit=1", "commit=2147483", "debug",
        "prjquota", "barrier=0", "commit=0", "usrjquota=aquota.user", "stripe=128",
        "errors=remount-ro", "errors=continue", "barrier", "nobarrier", "journal_checksum"})
    CHECK(is_of_file_system(option, "ext4"));
  for (const char* const option :
       {"allocsize=4k",   "allocsize=4096",  "allocsize=64K", "allocsize=1m",
        "allocsize=512M", "allocsize=1g",    "allocsize=1G",  "allocsize=1073741824",
        "logbufs=2",      "logbufs=8",       "logbsize=16k",  "logbsize=16384",
        "logbsize=256K",  "logbsize=262144", "largeio",       "swalloc",
        "nouuid",         "prjquota",        "wsync",         "inode64"})
    CHECK(is_of_file_system(option, "xfs"));
  for (const char* const option : {"compress=zlib",
                                   "compress=zlib:1",
                                   "compress=zlib:9",
                                   "compress=lzo",
                                   "compress=zstd",
                                   "compress=zstd:1",
                                   "compress=zstd:15",
                                   "compress-force=zlib:3",
                                   "compress-force=lzo",
                                   "compress-force=zstd",
                                   "ssd",
                                   "nossd",
                                   "autodefrag",
                                   "commit=30",
                                   "space_cache=v2",
                                   "discard=async",
                                   "compress",
                                   "compress=no",
                                   "subvol=/@data",
                                   "nodatacow"})
    CHECK(is_of_file_system(option, "btrfs"));
}

TEST_CASE("an option with a wrong value is refused with the values [P-CSI-44]", "[model]") {
  const auto [fs_type, form, values] = GENERATE(table<std::string, std::string, Flags>({
      {"ext4",
       "data=ordered|journal|writeback",
       {"data", "data=", "data=Ordered", "data=ordered "}},
      {"ext4",
       "commit=0..2147483",
       {"commit", "commit=", "commit=-1", "commit=+1", "commit=05", "commit=1s", "commit=2147484",
        "commit=99999999999999999999", "commit=0x10", "commit=1=1"}},
      {"ext4", "errors=remount-ro|continue", {"errors", "errors=", "errors=PANIC"}},
      {"ext4", "barrier or barrier=0|1", {"barrier=", "barrier=2"}},
      {"ext4", "nobarrier", {"nobarrier=1"}},
      {"ext4", "usrjquota=*", {"usrjquota=\"a,errors=continue\"", "usrjquota=a=b"}},
      {"xfs",
       "allocsize=4k..1g",
       {"allocsize", "allocsize=", "allocsize=k", "allocsize=0", "allocsize=2k", "allocsize=4095",
        "allocsize=2g", "allocsize=1t", "allocsize=4kk", "allocsize=04k", "allocsize=-4k",
        "allocsize=17179869184g", "allocsize=99999999999999999999"}},
      {"xfs", "logbufs=2..8", {"logbufs", "logbufs=", "logbufs=0", "logbufs=1", "logbufs=9"}},
      {"btrfs",
       "compress or compress=no|lzo|zlib|zlib:0..9|zstd|zstd:0..15",
       {"compress=", "compress=zlib:", "compress=zlib:10", "compress=lzo:1", "compress=zstd:16",
        "compress=zstd:-1", "compress=zstd3", "compress=ZSTD"}},
  }));
  for (const std::string& option : values)
    CHECK(why_flag_is_refused({option}, fs_type) == fmt::format("\"{}\" must be {}", option, form));
}

TEST_CASE("mount options that can cause a kernel panic are refused [P-CSI-44]", "[model]") {
  for (const char* const fs_type : {"ext4", "btrfs", ""})
    for (const char* const option : {"errors=panic", "fatal_errors=panic"})
      CHECK(why_flag_is_refused({option}, fs_type).contains("would stop the whole node"));
}

TEST_CASE("an option of another type of file system is refused with its types", "[model]") {
  CHECK(why_flag_is_refused({"logbufs=4"}, "ext4") ==
        "\"logbufs=4\" is only for xfs, but fs_type is \"ext4\"");
  CHECK(why_flag_is_refused({"commit=5"}, "xfs") ==
        "\"commit=5\" is only for ext4 and btrfs, but fs_type is \"xfs\"");
  // The volume may have any file system.
  for (const char* const option : {"data=ordered", "nouuid", "ssd"})
    CHECK(is_of_file_system(option, ""));
}

TEST_CASE("an option that is unknown or reaches outside the volume is refused [P-CSI-44]",
          "[model]") {
  const std::string fs_type = GENERATE("ext4", "xfs", "btrfs", "");
  for (const std::string& option : Flags{" ",
                                         "=",
                                         "=1",
                                         "remount",
                                         "bind",
                                         "rbind",
                                         "move",
                                         "shared",
                                         "loop",
                                         "device=/dev/sda",
                                         "logdev=/dev/sda",
                                         "rtdev=/dev/sda",
                                         "journal_path=/dev/sda",
                                         "journal_dev=2048",
                                         "X-mount.subdir=a",
                                         "check_int",
                                         "NOATIME",
                                         "noatime ",
                                         " noatime",
                                         "noatime=1",
                                         "ro=1",
                                         "noatime\n",
                                         "\"noatime\"",
                                         "--bind",
                                         std::string("noatime\0", 8),
                                         std::string("\0", 1)}) {
    CAPTURE(option, fs_type);
    CHECK(why_flag_is_refused({option}, fs_type).contains("csi.extra-mount-options"));
  }
}

TEST_CASE("an administrator can permit further options [P-CFG-65]", "[model]") {
  const Flags extra{"logdev", "max_open_zones=8"};
  CHECK(parse_csi_options(Flags{"logdev=/dev/log,max_open_zones=8"}, "xfs", extra) ==
        CsiOptions{.file_system = {"logdev=/dev/log", "max_open_zones=8"}});
  for (const char* const option : {"max_open_zones=9", "rtdev=/dev/a", "logdev=\"a,rtdev=b\""})
    CHECK_FALSE(parse_csi_options(Flags{option}, "xfs", extra));
}

TEST_CASE("options are read as by mount(8): the later one wins [P-CSI-44]", "[model]") {
  const auto [flag, expected] = GENERATE(table<std::string, CsiOptions>({
      {"defaults,nofail,_netdev,auto,x-systemd.automount,X-team,X-mount.mkdir=0700,,", {}},
      {"ro,rw", {}},
      {"rw,ro,ro", {.read_only = true}},
      {"noatime,noatime", {.per_mount = {"noatime"}}},
      {"noatime,strictatime", {.per_mount = {"strictatime"}}},
      {"noatime,norelatime", {.per_mount = {"noatime"}}},
      {"noatime,atime,nosuid,suid,sync,async,lazytime,nolazytime", {}},
      {"user,exec", {.per_mount = {"nosuid", "nodev"}}},
      {"discard,nodiscard,discard", {.file_system = {"nodiscard", "discard"}}},
      {"context=a:b:c,context=d:e:f", {.context = "d:e:f"}},
      {"defcontext=a:b:c", {.file_system = {"defcontext=\"a:b:c\""}}},
  }));
  CAPTURE(flag);
  CHECK(parse_csi_options(Flags{flag}, "ext4") == expected);
}

TEST_CASE("the options of a file system must fit the page that the kernel takes", "[model]") {
  CHECK(why_flag_is_refused({"subvol=" + std::string(3000, 'a')}, "btrfs").contains("longer than"));
}

TEST_CASE("options of CSI volumes that go together are accepted", "[model]") {
  CHECK(
      parse_csi_options(Flags{"ro", "noatime", "nodiratime", "nosuid", "nodev", "noexec"}, "xfs") ==
      CsiOptions{.read_only = true,
                 .per_mount = {"noatime", "nodiratime", "nosuid", "nodev", "noexec"}});
  CHECK(parse_csi_options(Flags{"strictatime", "nodiratime", "sync", "dirsync", "lazytime"},
                          "btrfs"));
}

TEST_CASE("kubelet's SELinux context may have commas between its quotes", "[model]") {
  const std::string label = "system_u:object_r:container_file_t:s0:c1,c25";
  CHECK(parse_csi_options(Flags{"noatime", "context=\"" + label + "\""}, "ext4") ==
        CsiOptions{.per_mount = {"noatime"}, .context = label});
  CHECK(parse_csi_options(Flags{"context=system_u:object_r:nfs_t:s0"}, "xfs") ==
        CsiOptions{.context = "system_u:object_r:nfs_t:s0"});
  CHECK(parse_csi_options(Flags{"context=\"a:b:c:s0-s15:c0.c1023\""}, "btrfs")->context ==
        "a:b:c:s0-s15:c0.c1023");
  const std::string longest(1000, 'x');
  CHECK(parse_csi_options(Flags{"context=\"" + longest + "\""}, "ext4")->context == longest);
  for (const std::string& option :
       Flags{"context", "context=", "context=\"\"", "context=\"", "context=\"a:b:c",
             "context=a:b:c\"", "context=\"a:b\"c\"", "context=\"a\\b\"", "context=\"a b\"",
             "context=\"a\nb\"", "context='a:b:c'", "context=\"\xc3\xa4\"", "context=\"a=b\"",
             std::string("context=\"a\0b\"", 13), "context=\"" + longest + "x\""}) {
    CAPTURE(option);
    CHECK(why_flag_is_refused({option}, "ext4") ==
          "\"" + option +
              "\" must be context=\"LABEL\" with a label of 1 to 1000 letters, digits, and "
              "characters of _.:,-");
  }
}

TEST_CASE("a flag may have several options, separated by commas", "[model]") {
  const CsiOptions expected{.read_only = true,
                            .per_mount = {"noatime", "nodiratime", "nosuid"},
                            .file_system = {"data=journal", "commit=30"}};
  CHECK(parse_csi_options(
            Flags{"noatime", "data=journal", "nodiratime", "ro", "commit=30", "nosuid"}, "ext4") ==
        expected);
  CHECK(parse_csi_options(Flags{"noatime,data=journal,nodiratime,ro,commit=30,nosuid"}, "ext4") ==
        expected);
  CHECK(parse_csi_options(Flags{"noatime", "data=journal,nodiratime", "ro,commit=30,nosuid"},
                          "ext4") == expected);
}

TEST_CASE("only a comma outside quotes separates options", "[model]") {
  const CsiOptions expected{.per_mount = {"noatime", "nosuid"}, .context = "a:b:c:s0:c1,c25"};
  CHECK(parse_csi_options(Flags{"noatime,context=\"a:b:c:s0:c1,c25\",nosuid"}, "xfs") == expected);
  CHECK(parse_csi_options(Flags{"context=\"a:b:c:s0:c1,c25\",noatime,nosuid"}, "xfs") == expected);
  CHECK(parse_csi_options(Flags{"noatime,nosuid,context=\"a:b:c:s0:c1,c25\""}, "xfs") == expected);
  // Without quotes the label ends at the comma.
  CHECK(parse_csi_options(Flags{"context=a:b:c,noatime,nosuid"}, "xfs")->context == "a:b:c");
  CHECK(why_option_is_refused({"context=a:b:c:s0:c1,c2"}, "c2", "xfs").contains("is unknown"));
  // The quotes are not closed.
  for (const std::string& option : Flags{"context=\"a:b:c,noatime", "context=\"a\"\",noatime"})
    CHECK(why_option_is_refused({"nosuid," + option}, option, "xfs").contains("must be context="));
}

TEST_CASE("each option of a flag is checked as if it was alone", "[model]") {
  const auto [flag, option, why] = GENERATE(table<std::string, std::string, std::string>({
      {"noatime,bind", "bind", "is unknown"},
      {"bind,noatime", "bind", "is unknown"},
      {"context=\"a:b:c\",bind", "bind", "is unknown"},
      {"noatime, nosuid", " nosuid", "is unknown"},
      {"noatime,\"nosuid,nodev\"", "\"nosuid,nodev\"", "is unknown"},
      {"data=\"ordered,journal\"", "data=\"ordered,journal\"", "must be data="},
      {"noatime,logbufs=4", "logbufs=4", "is only for xfs"},
  }));
  CAPTURE(flag);
  CHECK(why_option_is_refused({"nodev", flag}, option, "ext4").contains(why));
}
