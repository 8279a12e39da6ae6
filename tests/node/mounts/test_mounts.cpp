// MountService on real volumes, seen by the whole host.
#include <algorithm>
#include <filesystem>
#include <string>

#include "tests/node/support/fixture.hpp"
#include "tests/node/support/mount_fixture.hpp"
#include "tests/node/support/shell.hpp"
#include "tests/support/catch_runner/catch.hpp"
#include "tests/support/contract/scratch.hpp"

using namespace lvmd::contract;
using namespace lvmd::system_tests;
using lvmd::Code;
namespace fs = std::filesystem;
namespace v1 = lvmd::v1;

namespace {

bool has(const v1::MountEntry& mount, const std::string& option) {
  return std::ranges::contains(mount.options(), option);
}

}  // namespace

TEST_CASE(
    "a blank volume gets its file system when it is asked for, and the whole host sees the mount "
    "[P-MOUNT-1, P-MOUNT-4, P-MOUNT-5, P-MOUNT-7, P-MOUNT-8]",
    "[system]") {
  const std::string type = GENERATE("ext4", "xfs", "btrfs");
  CAPTURE(type);
  MountFixture fixture;
  const std::string name = fixture.volume();
  const auto blank = fixture.client().mount(request_for(name));
  CHECK(blank.code == Code::kFailedPrecondition);
  CHECK(blank.reason == "VOLUME_BLANK");
  CHECK_FALSE(fs::exists(at(name)));

  auto request = request_for(name, type);
  request.add_options("noatime");
  const auto mount = mounted(fixture.client(), request);
  CHECK(mount.target() == at(name));
  CHECK(mount.name() == name);
  CHECK(mount.volume_group() == "vg_thick");
  CHECK(mount.fs_type() == type);
  CHECK_FALSE(mount.read_only());
  CHECK(mount.dev_minor() == listed(fixture.client(), "thin", name).dev_minor());
  for (const char* const option : {"nosuid", "nodev", "noatime"}) CHECK(has(mount, option));
  CHECK(host_sees(mount.target(), "FSTYPE") == type);
  // Btrfs has a name of its own for it.
  CHECK(output_of("readlink -f " + host_sees(mount.target(), "SOURCE")) ==
        output_of("readlink -f " + device_of(name)));

  must("echo kept > " + mount.target() + "/file");
  // Formatted it is not again.
  CHECK(mounted(fixture.client(), request).SerializeAsString() == mount.SerializeAsString());
  const auto gone = fixture.client().unmount(unmount_of(mount.target()));
  REQUIRE(gone.ok());
  CHECK(gone.response.targets_size() == 1);
  CHECK_FALSE(fs::exists(mount.target()));
  CHECK(fixture.client().unmount(unmount_of(mount.target())).response.targets().empty());
  CHECK(mounted(fixture.client(), request).fs_type() == type);
  CHECK(output_of("cat " + mount.target() + "/file") == "kept");
}

TEST_CASE("Mount formats only a blank volume [P-MOUNT-4, P-MOUNT-7]", "[system]") {
  MountFixture fixture;
  const std::string name = fixture.volume();
  must("mkswap -q " + device_of(name));
  const auto swap = fixture.client().mount(request_for(name, "ext4"));
  CHECK(swap.code == Code::kFailedPrecondition);
  CHECK(swap.reason == "OTHER_CONTENT");
  CHECK(swap.says("swap"));
  must("wipefs -q -a " + device_of(name) + " && printf x | dd of=" + device_of(name) +
       " bs=1 seek=5000 conv=notrunc status=none && sync");
  const auto data = fixture.client().mount(request_for(name, "ext4"));
  CHECK(data.reason == "VOLUME_NOT_BLANK");
  CHECK(data.says("first MiB"));
  must("mkfs.xfs -q -f " + device_of(name));
  const auto other = fixture.client().mount(request_for(name, "ext4"));
  CHECK(other.reason == "OTHER_CONTENT");
  CHECK(other.says("xfs"));
  CHECK(output_of("blkid -p -o value -s TYPE " + device_of(name)) == "xfs");
}

TEST_CASE("a new volume is blank whatever its extents held, also after it has grown [P-MOUNT-7]",
          "[.][long]") {
  Scratch scratch;
  const std::string before = scratch.name("thick");
  REQUIRE(scratch.client.create(create_request("thick", before, 128 * kMiB)).ok());
  must("tr '\\0' x < /dev/zero | dd of=" + device_of(before) +
       " bs=1M iflag=fullblock oflag=direct status=none count=128");
  REQUIRE(scratch.client.remove(remove_request("thick", before)).ok());
  const std::string name = scratch.name("thick");
  REQUIRE(scratch.client.create(create_request("thick", name, 64 * kMiB)).ok());
  REQUIRE(scratch.client.resize(resize_request("thick", name, 96 * kMiB)).ok());
  CHECK(output_of("tail -c 5 " + device_of(name)) == "xxxxx");
  auto request = request_for(name, "ext4");
  request.set_device_class("thick");
  CHECK(mounted(scratch.client, request).fs_type() == "ext4");
  CHECK(scratch.client.unmount(unmount_of(at(name))).ok());
}

TEST_CASE("a snapshot of a mounted xfs is mounted beside it, read-only when it is [P-MOUNT-6]",
          "[.][long]") {
  MountFixture fixture;
  const std::string source = fixture.volume();
  const auto origin = mounted(fixture.client(), request_for(source, "xfs"));
  must("echo before > " + origin.target() + "/file && sync -f " + origin.target());
  const std::string frozen = fixture.snapshot(source, "ro");
  const std::string copy = fixture.snapshot(source, "rw");
  must("echo after > " + origin.target() + "/file");
  const auto read_only = mounted(fixture.client(), request_for(frozen));
  CHECK(read_only.read_only());
  CHECK(has(read_only, "norecovery"));
  CHECK(has(read_only, "nouuid"));
  CHECK(output_of("cat " + read_only.target() + "/file") == "before");
  CHECK(shell("touch " + read_only.target() + "/x").exit_code != 0);
  const auto writable = mounted(fixture.client(), request_for(copy));
  CHECK_FALSE(writable.read_only());
  CHECK(has(writable, "nouuid"));
  must("touch " + writable.target() + "/x");
}

TEST_CASE("a read-only mount does not write to the volume [P-MOUNT-6]", "[.][long]") {
  const std::string type = GENERATE("ext4", "btrfs");
  CAPTURE(type);
  MountFixture fixture;
  const std::string name = fixture.volume();
  must("mkfs." + type + " -q " + device_of(name));
  const std::string before = output_of("head -c 16M " + device_of(name) + " | sha256sum");
  auto request = request_for(name);
  request.set_read_only(true);
  const auto mount = mounted(fixture.client(), request);
  CHECK(mount.read_only());
  // The kernel calls ext4's noload so.
  CHECK(has(mount, type == "ext4" ? "norecovery" : "rescue=nologreplay"));
  must("ls " + mount.target());
  REQUIRE(fixture.client().unmount(unmount_of(mount.target())).ok());
  CHECK(output_of("head -c 16M " + device_of(name) + " | sha256sum") == before);
}

TEST_CASE("a target is not reached through symbolic links [P-MOUNT-2]", "[system]") {
  MountFixture fixture;
  const std::string name = fixture.volume();
  must("mkfs.ext4 -q " + device_of(name) + " && mkdir -p /run/lvmd/mounts && ln -sfn /etc " +
       at("link"));
  for (const char* const below : {"link", "link/x", "link/x/y"}) {
    CAPTURE(below);
    auto request = request_for(name);
    request.set_target(at(below));
    const auto refused = fixture.client().mount(request);
    CHECK(refused.code == Code::kFailedPrecondition);
    CHECK(refused.reason == "TARGET_UNUSABLE");
    CHECK(fixture.client().unmount(unmount_of(at(below))).code == Code::kFailedPrecondition);
  }
  CHECK_FALSE(fs::exists("/etc/x"));
  must("rm " + at("link"));
  auto request = request_for(name);
  request.set_target(at("a/b c/d"));
  CHECK(mounted(fixture.client(), request).target() == at("a/b c/d"));
  REQUIRE(fixture.client().unmount(unmount_of(at("a/b c/d"))).ok());
  CHECK(fs::is_empty(at("a/b c")));
  must("rm -r '" + at("a") + "'");
}

TEST_CASE("Mount refuses a target directory that is not empty [P-MOUNT-15]", "[.][long]") {
  MountFixture fixture;
  const std::string name = fixture.volume();
  const std::string directory = at("not-empty");
  must("mkdir -p " + directory + " && echo kept > " + directory + "/.file");
  auto request = request_for(name, "ext4");
  request.set_target(directory);
  const auto refused = [&] {
    const auto answer = fixture.client().mount(request);
    INFO(answer.message);
    CHECK(answer.code == Code::kFailedPrecondition);
    CHECK(answer.reason == "TARGET_NOT_EMPTY");
    CHECK(answer.metadata.at("target") == directory);
    CHECK(answer.says("would hide \".file\" in it"));
    CHECK(host_sees(directory, "FSTYPE").empty());
    CHECK(output_of("cat " + directory + "/.file") == "kept");
  };
  refused();
  // Nothing was made on the volume either.
  CHECK(shell("blkid -p " + device_of(name)).exit_code == 2);

  // As a bind mount.
  const auto mount = mounted(fixture.client(), request_for(name, "ext4"));
  request.clear_format();
  request.set_bind_from(mount.target());
  refused();

  // A directory in which another volume is mounted.
  must("rm " + directory + "/.file");
  auto below = request_for(fixture.volume(), "ext4");
  below.set_target(directory + "/.file");
  static_cast<void>(mounted(fixture.client(), below));
  const auto covering = fixture.client().mount(request);
  CHECK(covering.reason == "TARGET_NOT_EMPTY");
  REQUIRE(fixture.client().unmount(unmount_of(directory + "/.file")).ok());

  // Empty it is mounted on, and the same again is the same mount.
  CHECK(mounted(fixture.client(), request).target() == directory);
  must("touch " + directory + "/new");
  CHECK(mounted(fixture.client(), request).target() == directory);
  REQUIRE(fixture.client().unmount(unmount_of(directory)).ok());
}

TEST_CASE("Mount refuses a target that has a different mount [P-MOUNT-8]", "[.][long]") {
  MountFixture fixture;
  const std::string first = fixture.volume();
  const std::string second = fixture.volume();
  must("mkfs.ext4 -q " + device_of(first) + " && mkfs.ext4 -q " + device_of(second));
  const auto mount = mounted(fixture.client(), request_for(first));
  auto request = request_for(second);
  request.set_target(mount.target());
  const auto taken = fixture.client().mount(request);
  CHECK(taken.code == Code::kAlreadyExists);
  CHECK(taken.reason == "TARGET_TAKEN");
  CHECK(taken.says("vg_thick/" + first));
  auto read_only = request_for(first);
  read_only.set_read_only(true);
  const auto differs = fixture.client().mount(read_only);
  CHECK(differs.code == Code::kAlreadyExists);
  CHECK(differs.reason == "MOUNT_DIFFERS");
  CHECK(differs.metadata.at("field") == "read_only");
  CHECK_FALSE(mounted(fixture.client(), request_for(first)).read_only());
}

TEST_CASE(
    "unmounting a busy mount fails and names the process; a mounted volume can't be removed "
    "[P-MOUNT-11, P-MOUNT-13]",
    "[.][long]") {
  MountFixture fixture;
  const std::string name = fixture.volume();
  const std::string type = GENERATE("ext4", "btrfs");
  CAPTURE(type);
  const auto mount = mounted(fixture.client(), request_for(name, type));
  const auto removed = fixture.client().remove(remove_request("thin", name));
  CHECK(removed.code == Code::kFailedPrecondition);
  CHECK(removed.says(mount.target()));
  const std::string pid = start_sleep("cd " + mount.target());
  const auto busy = fixture.client().unmount(unmount_of(mount.target()));
  CHECK(busy.code == Code::kFailedPrecondition);
  CHECK(busy.reason == "MOUNT_BUSY");
  INFO(busy.message);
  CHECK(busy.says("sleep (pid " + pid + ")"));
  CHECK(host_sees(mount.target(), "FSTYPE") == type);
  must("kill " + pid);
  CHECK(eventually([&] { return fixture.client().unmount(unmount_of(mount.target())).ok(); }));
  CHECK(host_sees(mount.target(), "FSTYPE").empty());
}

TEST_CASE(
    "a bind mount shows the same files, and is unmounted with its volume [P-MOUNT-9, P-MOUNT-10]",
    "[system]") {
  MountFixture fixture;
  const std::string name = fixture.volume();
  auto request = request_for(name, "ext4");
  const auto mount = mounted(fixture.client(), request);
  must("echo shared > " + mount.target() + "/file");
  request = request_for(name);
  request.set_target(at("bound"));
  request.set_bind_from(at("nowhere"));
  const auto missing = fixture.client().mount(request);
  CHECK(missing.code == Code::kFailedPrecondition);
  CHECK(missing.reason == "NOT_MOUNTED");
  CHECK_FALSE(fs::exists(at("bound")));

  request.set_bind_from(mount.target());
  request.set_read_only(true);
  const auto bound = mounted(fixture.client(), request);
  CHECK(bound.read_only());
  CHECK(has(bound, "nosuid"));
  CHECK(output_of("cat " + bound.target() + "/file") == "shared");
  CHECK(shell("touch " + bound.target() + "/x").exit_code != 0);
  must("touch " + mount.target() + "/x");
  CHECK(mounted(fixture.client(), request).target() == bound.target());

  v1::UnmountRequest all;
  all.set_device_class("thin");
  all.set_name(name);
  const auto gone = fixture.client().unmount(all);
  REQUIRE(gone.ok());
  CHECK(gone.response.targets_size() == 2);
  CHECK(host_sees(bound.target(), "FSTYPE").empty());
  CHECK(host_sees(mount.target(), "FSTYPE").empty());
}

TEST_CASE("a list has every mount below the roots, whoever made it [P-MOUNT-12]", "[.][long]") {
  MountFixture fixture;
  const std::string name = fixture.volume();
  const auto mount = mounted(fixture.client(), request_for(name, "ext4"));
  must("mkdir -p /run/lvmd/mounts/0-by-hand && mount -t tmpfs none /run/lvmd/mounts/0-by-hand");
  const auto list = fixture.client().list_mounts();
  REQUIRE(list.ok());
  INFO(list.response.DebugString());
  REQUIRE(list.response.mounts_size() == 2);
  CHECK(list.response.mounts(0).target() == "/run/lvmd/mounts/0-by-hand");
  CHECK(list.response.mounts(0).fs_type() == "tmpfs");
  CHECK(list.response.mounts(0).name().empty());
  CHECK(list.response.mounts(1).SerializeAsString() == mount.SerializeAsString());
  CHECK(fixture.client().unmount(unmount_of("/run/lvmd/mounts/0-by-hand")).ok());
  CHECK(fixture.client().list_mounts().response.mounts_size() == 1);
}

TEST_CASE(
    "a volume that was mounted when lvmd started is free once the host unmounts it [P-REMOVE-3]",
    "[.][long]") {
  MountFixture fixture;
  const std::string name = fixture.volume();
  static_cast<void>(mounted(fixture.client(), request_for(name, "ext4")));
  must("systemctl restart lvmd.service");
  must("umount " + at(name));
  Client after{kSocket};
  // In use for a moment, at most, while lvmd starts.
  const auto removed = [&] { return after.remove(remove_request("thin", name)).ok(); };
  CHECK(eventually(removed));
}
