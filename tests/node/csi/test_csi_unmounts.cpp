// The end of mounts of CSI volumes. This program executes the mounter's jobs itself.
#include <filesystem>
#include <string>

#include "tests/node/support/csi_fixture.hpp"
#include "tests/node/support/shell.hpp"
#include "tests/support/catch_runner/catch.hpp"

using namespace lvmd;
using namespace lvmd::system_tests;
namespace fs = std::filesystem;

namespace {

bool is_mounted(const std::string& target) {
  return shell("findmnt -rn -M " + target).exit_code == 0;
}

}  // namespace

TEST_CASE(
    "an unpublished and unstaged volume is mounted nowhere, and its device may be gone "
    "[P-CSI-41]",
    "[system]") {
  CsiFixture fixture;
  const std::string name = fixture.mounts.volume();
  const auto pod = CsiFixture::mount_of("a");
  static_cast<void>(mount_in(fixture.run(fixture.staging_of(name))));
  static_cast<void>(mount_in(fixture.run(fixture.publication_of(name, pod))));
  // A second layer, as of a driver that mounts again.
  must("mount --bind " + fixture.path(fixture.staging) + " " + fixture.path(pod));
  CHECK(fixture.run(CsiFixture::unmount_of(pod)).mounts().mounts_size() == 2);
  CHECK_FALSE(fs::exists(fixture.path(pod)));
  CHECK(is_mounted(fixture.path(fixture.staging)));
  CHECK(fixture.run(CsiFixture::unmount_of(fixture.staging)).mounts().mounts_size() == 1);
  CHECK_FALSE(is_mounted(fixture.path(fixture.staging)));
  // kubelet made this directory.
  CHECK(fs::is_directory(fixture.path(fixture.staging)));
  must("udevadm settle && lvchange -an vg_thick/" + name);
  for (const auto& target : {pod, fixture.staging}) {
    const auto reply = fixture.run(CsiFixture::unmount_of(target));
    REQUIRE(reply.has_mounts());
    CHECK(reply.mounts().mounts().empty());
  }
  must("lvchange -ay vg_thick/" + name);
}

TEST_CASE("unmounting keeps a directory that is not empty [P-CSI-41]", "[system]") {
  const CsiFixture fixture;
  const auto pod = CsiFixture::mount_of("a");
  must("mkdir " + fixture.path(pod) + " && touch " + fixture.path(pod) + "/data");
  CHECK(fixture.run(CsiFixture::unmount_of(pod)).has_mounts());
  CHECK(fs::exists(fixture.path(pod) + "/data"));
}

TEST_CASE("a busy mount of a pod stays, and the error names the process [P-CSI-42]", "[.][long]") {
  CsiFixture fixture;
  const std::string name = fixture.mounts.volume();
  const auto pod = CsiFixture::mount_of("a");
  static_cast<void>(mount_in(fixture.run(fixture.staging_of(name))));
  static_cast<void>(mount_in(fixture.run(fixture.publication_of(name, pod))));
  const std::string pid = start_sleep("cd " + fixture.path(pod));
  const auto busy = fixture.run(CsiFixture::unmount_of(pod));
  CHECK(busy.error().reason() == "MOUNT_BUSY");
  CHECK(busy.error().message().contains("sleep (pid " + pid + ")"));
  CHECK(is_mounted(fixture.path(pod)));
  must("kill " + pid);
  CHECK(eventually([&] { return fixture.run(CsiFixture::unmount_of(pod)).has_mounts(); }));
  CHECK_FALSE(fs::exists(fixture.path(pod)));
}

TEST_CASE(
    "a published device is removed with its file, unless a process uses it [P-CSI-41, "
    "P-CSI-42]",
    "[system]") {
  CsiFixture fixture;
  const std::string name = fixture.mounts.volume();
  const auto pod = CsiFixture::device_for("a");
  static_cast<void>(mount_in(fixture.run(fixture.publication_of(name, pod))));
  const std::string pid = start_sleep("exec 3<" + fixture.path(pod));
  const auto busy = fixture.run(CsiFixture::unmount_of(pod));
  CHECK(busy.error().reason() == "MOUNT_BUSY");
  CHECK(busy.error().message().contains("sleep (pid " + pid + ")"));
  must("kill " + pid);
  CHECK(eventually([&] { return fixture.run(CsiFixture::unmount_of(pod)).has_mounts(); }));
  CHECK_FALSE(fs::exists(fixture.path(pod)));
  CHECK(fixture.run(CsiFixture::unmount_of(pod)).has_mounts());
}

TEST_CASE("a device is writable again after its last read-only publication [P-CSI-40]",
          "[.][long]") {
  CsiFixture fixture;
  const std::string name = fixture.mounts.volume();
  const auto is_read_only = [&name] {
    return output_of("blockdev --getro " + device_of(name)) == "1";
  };
  auto reader = fixture.publication_of(name, CsiFixture::device_for("a"));
  reader.mutable_publish()->set_read_only(true);
  static_cast<void>(mount_in(fixture.run(reader)));
  static_cast<void>(
      mount_in(fixture.run(fixture.publication_of(name, CsiFixture::device_for("b")))));
  CHECK_FALSE(is_read_only());
  CHECK(fixture.run(CsiFixture::unmount_of(CsiFixture::device_for("b"))).has_mounts());
  CHECK(is_read_only());
  CHECK(fixture.run(CsiFixture::unmount_of(CsiFixture::device_for("a"))).has_mounts());
  CHECK_FALSE(is_read_only());
}

TEST_CASE("release-staging unmounts staging paths and keeps pod mounts [P-CLI-11]", "[.][long]") {
  CsiFixture fixture;
  const std::string name = fixture.mounts.volume();
  const auto pod = CsiFixture::mount_of("a");
  static_cast<void>(mount_in(fixture.run(fixture.staging_of(name))));
  static_cast<void>(mount_in(fixture.run(fixture.publication_of(name, pod))));
  const std::string config = "/run/release.yaml";
  must("{ cat /etc/topolvm/lvmd.yaml; echo 'csi: {driver-name: " + fixture.root.driver +
       ", kubelet-root: " + fixture.root.path + "}'; } >" + config);
  const auto release = [&config] { return shell("lvmd csi release-staging --config " + config); };

  // A process that serves the driver's socket.
  const std::string socket = fixture.root.path + "/plugins/" + fixture.root.driver + "/csi.sock";
  must("mkdir -p $(dirname " + socket +
       ") && systemd-run -q --unit=driver --socket-property=ListenStream=" + socket + " true");
  const Done refused = release();
  must("systemctl stop driver.socket driver.service; rm -f " + socket);
  CHECK(refused.exit_code == 1);
  CHECK(refused.output.contains("systemctl stop lvmd.service"));
  CHECK(is_mounted(fixture.path(fixture.staging)));

  // A process that uses the staging mount.
  const std::string pid = start_sleep("cd " + fixture.path(fixture.staging));
  const Done busy = release();
  CHECK(busy.exit_code == 1);
  CHECK(busy.output.contains("sleep (pid " + pid + ")"));
  CHECK(busy.output.contains("0 staging mounts"));
  must("kill " + pid);

  // The process of the pod does not count.
  const std::string user = start_sleep("cd " + fixture.path(pod));
  Done released;
  CHECK(eventually([&] { return (released = release()).exit_code == 0; }));
  INFO(released.output);
  CHECK(released.output.contains("of volume vg_thick/" + name));
  CHECK_FALSE(is_mounted(fixture.path(fixture.staging)));
  CHECK(fs::is_directory(fixture.path(fixture.staging)));
  CHECK(is_mounted(fixture.path(pod)));
  CHECK(shell("kill -0 " + user).exit_code == 0);
  CHECK(release().exit_code == 0);

  // What kubelet asks for next: the same publication again, and both ends.
  static_cast<void>(mount_in(fixture.run(fixture.publication_of(name, pod))));
  must("kill " + user);
  CHECK(eventually([&] { return fixture.run(CsiFixture::unmount_of(pod)).has_mounts(); }));
  CHECK(fixture.run(CsiFixture::unmount_of(fixture.staging)).has_mounts());
}
