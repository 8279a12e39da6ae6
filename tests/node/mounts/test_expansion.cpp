// GrowFileSystem on real volumes.
#include <chrono>
#include <cstdint>
#include <string>

#include "tests/node/support/mount_fixture.hpp"
#include "tests/node/support/shell.hpp"
#include "tests/support/catch_runner/catch.hpp"
#include "tests/support/contract/scratch.hpp"

using namespace lvmd::contract;
using namespace lvmd::system_tests;
using lvmd::Code;
namespace v1 = lvmd::v1;

namespace {

constexpr std::int64_t kOld = 320 * kMiB;
constexpr std::int64_t kNew = 480 * kMiB;

v1::GrowFileSystemRequest growth_of(const std::string& name) {
  v1::GrowFileSystemRequest request;
  request.set_device_class("thin");
  request.set_name(name);
  return request;
}

void resize(MountFixture& fixture, const std::string& name) {
  const auto resized = fixture.client().resize(resize_request("thin", name, kNew));
  INFO(resized.message);
  REQUIRE(resized.ok());
}

std::int64_t free_in(const std::string& target) {
  return std::stoll(output_of("df --output=avail -B1 " + target + " | tail -1"));
}

void check_growth(const std::string& type) {
  CAPTURE(type);
  MountFixture fixture;
  const std::string name = fixture.volume();
  const auto mount = mounted(fixture.client(), request_for(name, type));
  must("echo kept > " + mount.target() + "/file");
  const auto full = fixture.client().grow_file_system(growth_of(name));
  INFO(full.message);
  REQUIRE(full.ok());
  CHECK(full.response.fs_type() == type);
  CHECK(full.response.bytes_before() == kOld);
  CHECK(full.response.bytes_after() == kOld);

  resize(fixture, name);
  const std::int64_t before = free_in(mount.target());
  // A program that uses the mount does not prevent the growth.
  const std::string pid = start_sleep("cd " + mount.target());
  const auto grown = fixture.client().grow_file_system(growth_of(name));
  INFO(grown.message);
  CHECK(grown.ok());
  CHECK(grown.response.bytes_before() == kOld);
  CHECK(grown.response.bytes_after() == kNew);
  CHECK(free_in(mount.target()) > before + (kNew - kOld) / 2);
  const auto again = fixture.client().grow_file_system(growth_of(name));
  CHECK(again.ok());
  CHECK(again.response.bytes_before() == kNew);
  CHECK(again.response.bytes_after() == kNew);
  must("kill " + pid);

  CHECK(output_of("cat " + mount.target() + "/file") == "kept");
  // The size is on the disk: another mount shows it.
  CHECK(eventually([&] { return fixture.client().unmount(unmount_of(mount.target())).ok(); }));
  static_cast<void>(mounted(fixture.client(), request_for(name)));
  CHECK(fixture.client().grow_file_system(growth_of(name)).response.bytes_before() == kNew);
}

}  // namespace

TEST_CASE("a mounted file system grows to the size of its volume, once [P-MOUNT-16]", "[system]") {
  check_growth("ext4");
}

TEST_CASE("xfs and btrfs grow to the size of their volume, once [P-MOUNT-16]", "[.][long]") {
  check_growth(GENERATE("xfs", "btrfs"));
}

TEST_CASE("a read-only or unmounted file system does not grow [P-MOUNT-17]", "[.][long]") {
  const std::string type = GENERATE("ext4", "xfs", "btrfs");
  CAPTURE(type);
  MountFixture fixture;
  const std::string name = fixture.volume();
  must("mkfs." + type + " -q " + device_of(name));
  resize(fixture, name);
  const auto unmounted = fixture.client().grow_file_system(growth_of(name));
  CHECK(unmounted.code == Code::kFailedPrecondition);
  CHECK(unmounted.reason == "NOT_MOUNTED");
  CHECK(unmounted.says("mount it"));

  auto request = request_for(name);
  request.set_read_only(true);
  static_cast<void>(mounted(fixture.client(), request));
  const auto read_only = fixture.client().grow_file_system(growth_of(name));
  CHECK(read_only.code == Code::kFailedPrecondition);
  CHECK(read_only.reason == "MOUNT_READ_ONLY");
  CHECK(read_only.metadata.at("target") == at(name));

  REQUIRE(fixture.client().unmount(unmount_of(at(name))).ok());
  static_cast<void>(mounted(fixture.client(), request_for(name)));
  const auto grown = fixture.client().grow_file_system(growth_of(name));
  CHECK(grown.response.bytes_before() == kOld);
  CHECK(grown.response.bytes_after() == kNew);
}

TEST_CASE(
    "a volume grows through its writable mount, also with ext2; a read-only volume does not "
    "grow [P-MOUNT-16, P-MOUNT-17]",
    "[.][long]") {
  MountFixture fixture;
  const std::string name = fixture.volume();
  const auto mount = mounted(fixture.client(), request_for(name, "ext4"));
  auto bound = request_for(name);
  bound.set_target(at("0-bound"));
  bound.set_bind_from(mount.target());
  bound.set_read_only(true);
  static_cast<void>(mounted(fixture.client(), bound));
  resize(fixture, name);
  const auto grown = fixture.client().grow_file_system(growth_of(name));
  INFO(grown.message);
  CHECK(grown.response.bytes_after() == kNew);

  const std::string frozen = fixture.snapshot(name, "ro");
  static_cast<void>(mounted(fixture.client(), request_for(frozen)));
  const auto read_only = fixture.client().grow_file_system(growth_of(frozen));
  CHECK(read_only.code == Code::kFailedPrecondition);
  CHECK(read_only.reason == "VOLUME_READ_ONLY");

  const std::string other = fixture.volume();
  must("mkfs.ext2 -q " + device_of(other) + " && mkdir -p " + at(other) + " && mount " +
       device_of(other) + " " + at(other));
  resize(fixture, other);
  CHECK(fixture.client().grow_file_system(growth_of(other)).response.bytes_after() == kNew);
}

TEST_CASE("a hanging expansion delays only its volume, and continues [P-MOUNT-14, P-MOUNT-16]",
          "[.][long]") {
  MountFixture fixture;
  const std::string stuck = fixture.volume();
  const std::string other = fixture.volume();
  static_cast<void>(mounted(fixture.client(), request_for(stuck, "ext4")));
  static_cast<void>(mounted(fixture.client(), request_for(other, "ext4")));
  resize(fixture, stuck);
  resize(fixture, other);
  must("dmsetup suspend " + device_of(stuck));
  CHECK(fixture.client().grow_file_system(growth_of(stuck), std::chrono::seconds{3}).code ==
        Code::kDeadlineExceeded);
  CHECK(fixture.client().grow_file_system(growth_of(other)).response.bytes_after() == kNew);
  must("dmsetup resume " + device_of(stuck));
  const auto grown = fixture.client().grow_file_system(growth_of(stuck));
  INFO(grown.message);
  CHECK(grown.response.bytes_before() == kNew);
  CHECK(grown.response.bytes_after() == kNew);
}
