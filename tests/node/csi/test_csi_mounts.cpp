// The mounts of CSI volumes on real volumes. This program executes the mounter's jobs itself.
#include <algorithm>
#include <filesystem>
#include <string>

#include "tests/node/support/csi_fixture.hpp"
#include "tests/node/support/shell.hpp"
#include "tests/support/catch_runner/catch.hpp"

using namespace lvmd;
using namespace lvmd::system_tests;
namespace fs = std::filesystem;

namespace {

std::string mode_of(const std::string& path) { return output_of("stat -c '%a %u %g' " + path); }

bool has(const internal::MountedVolume& mount, const std::string& option) {
  return std::ranges::contains(mount.options(), option);
}

void check_first_staging(const std::string& type) {
  CAPTURE(type);
  CsiFixture fixture;
  const std::string name = fixture.mounts.volume();
  auto job = fixture.staging_of(name, type);
  job.mutable_stage()->add_mount_flags("noatime");
  const auto mount = mount_in(fixture.run(job));
  const std::string target = fixture.path(fixture.staging);
  CHECK(mount.target() == target);
  CHECK(mount.name() == name);
  CHECK(mount.fs_type() == (type.empty() ? "ext4" : type));
  CHECK_FALSE(mount.read_only());
  CHECK(has(mount, "noatime"));
  CHECK_FALSE(has(mount, "nosuid"));
  CHECK_FALSE(has(mount, "nodev"));
  CHECK(host_sees(target, "FSTYPE") == mount.fs_type());
  CHECK(mode_of(target) == "2777 0 0");

  // A repeated call changes nothing, not even a mode that somebody has set.
  must("chmod 00700 " + target);
  CHECK(mount_in(fixture.run(job)).SerializeAsString() == mount.SerializeAsString());
  CHECK(mode_of(target) == "700 0 0");
  CHECK(output_of("findmnt -rn -o TARGET | grep -c '^" + target + "$'") == "1");
}

}  // namespace

TEST_CASE(
    "a blank volume gets a file system when it is staged, and its root directory is open to all "
    "[P-CSI-31, P-CSI-32, P-CSI-34]",
    "[system]") {
  check_first_staging(GENERATE("", "xfs"));
}

TEST_CASE("a blank volume also gets ext4 or btrfs by name [P-CSI-31, P-CSI-32, P-CSI-34]",
          "[.][long]") {
  check_first_staging(GENERATE("ext4", "btrfs"));
}

TEST_CASE("a file system that is not new keeps the mode of its root directory [P-CSI-32]",
          "[.][long]") {
  CsiFixture fixture;
  const std::string name = fixture.mounts.volume();
  const std::string target = fixture.path(fixture.staging);
  must("mkfs.ext4 -q " + device_of(name));
  SECTION("a mounter that died after mkfs did not set it yet") {
    CHECK(mount_in(fixture.run(fixture.staging_of(name))).fs_type() == "ext4");
    CHECK(mode_of(target) == "2777 0 0");
  }
  SECTION("with a file") {
    must("mount " + device_of(name) + " /mnt && touch /mnt/file && umount /mnt");
    CHECK(mount_in(fixture.run(fixture.staging_of(name))).fs_type() == "ext4");
    CHECK(mode_of(target) == "755 0 0");
  }
  SECTION("used by a pod") {
    must("mount " + device_of(name) + " /mnt");
    CHECK(mount_in(fixture.run(fixture.staging_of(name))).fs_type() == "ext4");
    CHECK(mode_of(target) == "755 0 0");
    must("umount /mnt");
  }
}

TEST_CASE("staging refuses a volume with other content than requested [P-CSI-31]", "[system]") {
  CsiFixture fixture;
  const std::string name = fixture.mounts.volume();
  must("mkfs.xfs -q " + device_of(name));
  const auto other = fixture.run(fixture.staging_of(name, "ext4"));
  CHECK(other.error().reason() == "OTHER_CONTENT");
  CHECK(mount_in(fixture.run(fixture.staging_of(name))).fs_type() == "xfs");
}

TEST_CASE("staging refuses a target that is in use or has no parent directory [P-CSI-30, P-CSI-34]",
          "[system]") {
  CsiFixture fixture;
  const std::string name = fixture.mounts.volume();
  const std::string target = fixture.path(fixture.staging);
  must("mount -t tmpfs tmpfs " + target);
  CHECK(fixture.run(fixture.staging_of(name)).error().reason() == "TARGET_TAKEN");
  must("umount " + target + " && rmdir " + target);
  CHECK(mount_in(fixture.run(fixture.staging_of(name))).target() == target);
  must("umount " + target + " && rmdir -p --ignore-fail-on-non-empty " + target);
  CHECK(fixture.run(fixture.staging_of(name)).error().reason() == "TARGET_UNUSABLE");
}

TEST_CASE("a file system that is smaller than its volume grows when it is staged [P-CSI-35]",
          "[.][long]") {
  const std::string type = GENERATE("ext4", "xfs", "btrfs");
  CAPTURE(type);
  CsiFixture fixture;
  const std::string name = fixture.mounts.volume();
  const std::string target = fixture.path(fixture.staging);
  static_cast<void>(mount_in(fixture.run(fixture.staging_of(name, type))));
  const auto size = [&target] {
    return std::stoll(output_of("df --output=size -B1 " + target + " | tail -1"));
  };
  const auto before = size();
  must("umount " + target);
  REQUIRE(fixture.mounts.client()
              .resize(contract::resize_request("thin", name, 480 * contract::kMiB))
              .ok());
  static_cast<void>(mount_in(fixture.run(fixture.staging_of(name, type))));
  CHECK(size() > before + 100 * contract::kMiB);
}

TEST_CASE("an ext4 with a recorded error is repaired when it is staged [P-CSI-33]", "[.][long]") {
  CsiFixture fixture;
  const std::string name = fixture.mounts.volume();
  must("mkfs.ext4 -q " + device_of(name) + " && debugfs -w -R 'set_super_value state 3' " +
       device_of(name));
  static_cast<void>(mount_in(fixture.run(fixture.staging_of(name))));
  CHECK_FALSE(output_of("dumpe2fs -h " + device_of(name) + " 2>/dev/null | grep state:")
                  .contains("with errors"));
}

TEST_CASE("nothing is mounted when a raw block volume is staged [P-CSI-36]", "[system]") {
  CsiFixture fixture;
  const std::string name = fixture.mounts.volume();
  auto job = fixture.staging_of(name);
  *job.mutable_stage()->mutable_target() = ipc::to_proto(
      filesystem::KubeletTarget{.kind = filesystem::TargetKind::kBlockStaging, .volume = "pv-1"});
  const auto reply = fixture.run(job);
  REQUIRE(reply.has_mounts());
  CHECK(reply.mounts().mounts().empty());
  CHECK(shell("blkid -p " + device_of(name)).exit_code != 0);
  job.mutable_stage()->mutable_device()->set_name("no-such-volume");
  CHECK(fixture.run(job).error().reason() == "VOLUME_INACTIVE");
}

TEST_CASE("the staged file system is visible for each pod, with the pod's access [P-CSI-37]",
          "[system]") {
  CsiFixture fixture;
  const std::string name = fixture.mounts.volume();
  auto job = fixture.publication_of(name, CsiFixture::mount_of("a"));
  static_cast<void>(mount_in(fixture.run(fixture.staging_of(name))));
  const auto writable = mount_in(fixture.run(job));
  CHECK(writable.target() == fixture.path(CsiFixture::mount_of("a")));
  CHECK_FALSE(writable.read_only());
  for (const char* const option : {"nosuid", "nodev", "noexec"}) CHECK_FALSE(has(writable, option));
  must("echo kept > " + writable.target() + "/file");

  auto other = fixture.publication_of(name, CsiFixture::mount_of("b"));
  other.mutable_publish()->add_mount_flags("noexec");
  SECTION("by the request") { other.mutable_publish()->set_read_only(true); }
  SECTION("by a flag") { other.mutable_publish()->add_mount_flags("ro"); }
  const auto read_only = mount_in(fixture.run(other));
  CHECK(read_only.read_only());
  CHECK(has(read_only, "noexec"));
  CHECK(output_of("cat " + read_only.target() + "/file") == "kept");
  CHECK(shell("touch " + read_only.target() + "/file").exit_code != 0);
  must("touch " + writable.target() + "/file");

  CHECK(mount_in(fixture.run(job)).SerializeAsString() == writable.SerializeAsString());
  job.mutable_publish()->set_read_only(true);
  CHECK(fixture.run(job).error().reason() == "MOUNT_DIFFERS");
}

TEST_CASE("a volume that is not staged is staged when it is published [P-CSI-31, P-CSI-37]",
          "[.][long]") {
  CsiFixture fixture;
  const std::string name = fixture.mounts.volume();
  const std::string staging = fixture.path(fixture.staging);
  const std::string target = fixture.path(CsiFixture::mount_of("b"));
  auto job = fixture.publication_of(name, CsiFixture::mount_of("b"));
  job.mutable_publish()->set_fs_type("xfs");
  SECTION("a blank volume") {
    job.mutable_publish()->set_read_only(true);
    const auto mount = mount_in(fixture.run(job));
    CHECK(mount.read_only());
    CHECK(mode_of(staging) == "2777 0 0");
  }
  SECTION("TopoLVM has mounted it for another pod") {
    const std::string other = fixture.path(CsiFixture::mount_of("a"));
    must("mkfs.xfs -q " + device_of(name) + " && mkdir " + other + " && mount " + device_of(name) +
         " " + other + " && echo kept > " + other + "/file");
    const auto mount = mount_in(fixture.run(job));
    CHECK(output_of("cat " + mount.target() + "/file") == "kept");
    CHECK(mode_of(staging) == "755 0 0");
  }
  CHECK(host_sees(staging, "FSTYPE") == "xfs");
  CHECK(output_of("findmnt -rn -o TARGET | grep -c '^" + target + "$'") == "1");
}

TEST_CASE("a volume whose staging target is taken is not published [P-CSI-37]", "[.][long]") {
  CsiFixture fixture;
  const std::string name = fixture.mounts.volume();
  must("mount -t tmpfs tmpfs " + fixture.path(fixture.staging));
  const auto job = fixture.publication_of(name, CsiFixture::mount_of("a"));
  CHECK(fixture.run(job).error().reason() == "NOT_MOUNTED");
  CHECK_FALSE(fs::exists(fixture.path(CsiFixture::mount_of("a"))));
  CHECK(shell("blkid -p " + device_of(name)).exit_code != 0);
  must("umount " + fixture.path(fixture.staging));
}

TEST_CASE("publishing accepts an existing pod mount from TopoLVM [P-CSI-38]", "[system]") {
  CsiFixture fixture;
  const std::string name = fixture.mounts.volume();
  const std::string target = fixture.path(CsiFixture::mount_of("a"));
  must("mkfs.ext4 -q " + device_of(name) + " && mkdir " + target + " && mount " + device_of(name) +
       " " + target);
  const auto mount = mount_in(fixture.run(fixture.publication_of(name, CsiFixture::mount_of("a"))));
  CHECK(mount.target() == target);
  CHECK(output_of("findmnt -rn -o TARGET | grep -c '^" + target + "$'") == "1");
  CHECK(shell("mountpoint -q " + fixture.path(fixture.staging)).exit_code != 0);
  // The new driver can stage it, too.
  static_cast<void>(mount_in(fixture.run(fixture.staging_of(name))));
}

TEST_CASE("staging mounts an xfs copy with nouuid, even if not marked as a snapshot [P-CSI-34]",
          "[.][long]") {
  CsiFixture fixture;
  const std::string name = fixture.mounts.volume();
  static_cast<void>(mount_in(fixture.run(fixture.staging_of(name, "xfs"))));
  // The jobs of this program do not say that the copy is a snapshot.
  const std::string copy = fixture.mounts.snapshot(name, "rw");
  const filesystem::KubeletTarget target{.kind = filesystem::TargetKind::kStaging,
                                         .volume = std::string(64, 'b')};
  must("mkdir -p " + fixture.path(target));
  auto job = fixture.staging_of(copy);
  *job.mutable_stage()->mutable_target() = ipc::to_proto(target);
  CHECK(has(mount_in(fixture.run(job)), "nouuid"));
}

TEST_CASE("a volume for a single writer is published for one pod [P-CSI-22]", "[.][long]") {
  CsiFixture fixture;
  const std::string name = fixture.mounts.volume();
  const bool is_block = GENERATE(false, true);
  CAPTURE(is_block);
  static_cast<void>(mount_in(fixture.run(fixture.staging_of(name))));
  const auto target_of = [is_block](const std::string& pod) {
    return is_block ? CsiFixture::device_for(pod) : CsiFixture::mount_of(pod);
  };
  auto first = fixture.publication_of(name, target_of("a"));
  first.mutable_publish()->set_single_writer(true);
  const auto mount = mount_in(fixture.run(first));
  // Repeated call.
  CHECK(mount_in(fixture.run(first)).target() == mount.target());
  auto second = fixture.publication_of(name, target_of("b"));
  second.mutable_publish()->set_single_writer(true);
  const auto refused = fixture.run(second);
  CHECK(refused.error().reason() == "PUBLISHED_ELSEWHERE");
  CHECK(refused.error().message().contains(mount.target()));
  second.mutable_publish()->set_single_writer(false);
  CHECK(mount_in(fixture.run(second)).target() == fixture.path(target_of("b")));
}

TEST_CASE("the device of a volume is published as a file of the pod [P-CSI-39]", "[system]") {
  CsiFixture fixture;
  const std::string name = fixture.mounts.volume();
  const std::string target = fixture.path(CsiFixture::device_for("a"));
  const auto job = fixture.publication_of(name, CsiFixture::device_for("a"));
  const auto mount = mount_in(fixture.run(job));
  CHECK(mount.target() == target);
  CHECK(mount.name() == name);
  CHECK(output_of("stat -c '%F %Hr:%Lr' " + target) ==
        fmt::format("block special file {}:{}", mount.major(), mount.minor()));
  must("printf data | dd of=" + target + " conv=notrunc status=none && sync");
  CHECK(output_of("head -c 4 " + device_of(name)) == "data");
  CHECK(mount_in(fixture.run(job)).SerializeAsString() == mount.SerializeAsString());
  CHECK(output_of("findmnt -rn -o TARGET | grep -c '^" + target + "$'") == "1");
  // As TopoLVM published it.
  const std::string other = fixture.path(CsiFixture::device_for("b"));
  must("touch " + other + " && mount --bind " + device_of(name) + " " + other);
  CHECK(mount_in(fixture.run(fixture.publication_of(name, CsiFixture::device_for("b")))).target() ==
        other);
}

TEST_CASE("a device is read-only while all its publications are [P-CSI-40]", "[.][long]") {
  CsiFixture fixture;
  const std::string name = fixture.mounts.volume();
  const auto is_read_only = [&name] {
    return output_of("blockdev --getro " + device_of(name)) == "1";
  };
  auto reader = fixture.publication_of(name, CsiFixture::device_for("a"));
  reader.mutable_publish()->set_read_only(true);
  const auto mount = mount_in(fixture.run(reader));
  CHECK(mount.read_only());
  CHECK(is_read_only());
  CHECK(shell("printf x | dd of=" + mount.target() + " conv=notrunc,fsync status=none").exit_code !=
        0);
  CHECK(mount_in(fixture.run(reader)).read_only());
  reader.mutable_publish()->set_read_only(false);
  CHECK(fixture.run(reader).error().reason() == "MOUNT_DIFFERS");
  CHECK(is_read_only());
  const auto writer =
      mount_in(fixture.run(fixture.publication_of(name, CsiFixture::device_for("b"))));
  CHECK_FALSE(writer.read_only());
  CHECK_FALSE(is_read_only());
  must("printf x | dd of=" + writer.target() + " conv=notrunc,fsync status=none");
}

TEST_CASE("usage and expansion work with only kubelet mounts [P-CSI-43]", "[.][long]") {
  CsiFixture fixture;
  const std::string name = fixture.mounts.volume();
  const auto pod = CsiFixture::mount_of("a");
  internal::MountJob usage;
  *usage.mutable_usage()->mutable_device() = fixture.device(name);
  *usage.mutable_usage()->mutable_kubelet_target() = ipc::to_proto(pod);
  CHECK(fixture.run(usage).error().reason() == "NOT_MOUNTED");
  static_cast<void>(mount_in(fixture.run(fixture.staging_of(name))));
  static_cast<void>(mount_in(fixture.run(fixture.publication_of(name, pod))));
  const auto before = fixture.run(usage).usage();
  CHECK(before.target() == fixture.path(pod));
  CHECK(before.fs_type() == "ext4");
  CHECK(before.volume_bytes() == 320 * contract::kMiB);
  CHECK(before.bytes().total() > 0);
  CHECK(before.inodes().total() > 0);

  REQUIRE(fixture.mounts.client()
              .resize(contract::resize_request("thin", name, 480 * contract::kMiB))
              .ok());
  internal::MountJob growth;
  *growth.mutable_grow() = fixture.device(name);
  const auto grown = fixture.run(growth);
  CHECK(grown.grown().bytes_before() == 320 * contract::kMiB);
  CHECK(grown.grown().bytes_after() == 480 * contract::kMiB);
  CHECK(fixture.run(usage).usage().bytes().total() > before.bytes().total());
}

TEST_CASE("the usage of a published device is its size [P-CSI-43]", "[system]") {
  CsiFixture fixture;
  const std::string name = fixture.mounts.volume();
  const auto pod = CsiFixture::device_for("a");
  internal::MountJob usage;
  *usage.mutable_usage()->mutable_device() = fixture.device(name);
  *usage.mutable_usage()->mutable_kubelet_target() = ipc::to_proto(pod);
  CHECK(fixture.run(usage).error().reason() == "NOT_MOUNTED");
  static_cast<void>(mount_in(fixture.run(fixture.publication_of(name, pod))));
  const auto reply = fixture.run(usage);
  CHECK(reply.usage().target() == fixture.path(pod));
  CHECK(reply.usage().volume_bytes() == 320 * contract::kMiB);
  CHECK_FALSE(reply.usage().has_bytes());
  CHECK_FALSE(reply.usage().read_only());
}
