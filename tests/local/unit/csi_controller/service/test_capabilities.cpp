#include <string>

#include "csi_controller/service/capabilities.hpp"
#include "tests/local/unit/csi_controller/service/sample_objects.hpp"
#include "tests/support/catch_runner/catch.hpp"

using namespace lvmd;
using namespace lvmd::controller;
using namespace lvmd::controller::test;
using Mode = csi_v1::VolumeCapability::AccessMode;

namespace {

std::string refusal(const Status& checked) {
  if (checked) return "";
  CHECK(checked.error().code == Code::kInvalidArgument);
  return checked.error().message;
}

Capabilities both(const csi_v1::VolumeCapability& one, const csi_v1::VolumeCapability& other) {
  Capabilities capabilities;
  *capabilities.Add() = one;
  *capabilities.Add() = other;
  return capabilities;
}

}  // namespace

TEST_CASE("the controller accepts the mount options that the nodes permit [C-CLI-12]",
          "[csi][controller]") {
  csi_v1::VolumeCapability capability;
  capability.mutable_access_mode()->set_mode(
      csi_v1::VolumeCapability::AccessMode::SINGLE_NODE_WRITER);
  capability.mutable_mount()->add_mount_flags("journal_path=/dev/journal");
  CHECK_FALSE(check_capability(capability));
  CHECK(check_capability(capability, {.extra_mount_options = {"journal_path"}}));
}

TEST_CASE("only single-node access modes are supported [C-CAP-1]", "[csi][controller]") {
  for (const auto mode : {Mode::SINGLE_NODE_WRITER, Mode::SINGLE_NODE_READER_ONLY,
                          Mode::SINGLE_NODE_SINGLE_WRITER, Mode::SINGLE_NODE_MULTI_WRITER})
    CHECK(refusal(check_capability(mount_capability("", mode))).empty());
  for (const auto mode : {Mode::UNKNOWN, Mode::MULTI_NODE_READER_ONLY,
                          Mode::MULTI_NODE_SINGLE_WRITER, Mode::MULTI_NODE_MULTI_WRITER})
    CHECK(refusal(check_capability(mount_capability("", mode))).contains(Mode::Mode_Name(mode)));
}

TEST_CASE("a volume has ext4, xfs, btrfs or no file system [C-CAP-2]", "[csi][controller]") {
  for (const char* const type : {"", "ext4", "xfs", "btrfs"})
    CHECK(refusal(check_capability(mount_capability(type))).empty());
  CHECK(refusal(check_capability(block_capability())).empty());
  CHECK(refusal(check_capability(mount_capability("ntfs"))).contains("\"ntfs\""));
}

TEST_CASE("mount flags are checked before the volume is created [C-CAP-2]", "[csi][controller]") {
  csi_v1::VolumeCapability capability = mount_capability("xfs");
  capability.mutable_mount()->add_mount_flags("noatime");
  CHECK(refusal(check_capability(capability)).empty());
  capability.mutable_mount()->add_mount_flags("data=journal");
  CHECK(refusal(check_capability(capability)).contains("data=journal"));
  capability.mutable_mount()->clear_fs_type();
  CHECK(refusal(check_capability(capability)).empty());
}

TEST_CASE("an option that needs a read-only mount is refused without ro [C-CAP-2]",
          "[csi][controller]") {
  for (const auto& [type, option] :
       {std::pair{"xfs", "norecovery"}, std::pair{"btrfs", "rescue=nologreplay"}}) {
    csi_v1::VolumeCapability capability = mount_capability(type);
    capability.mutable_mount()->add_mount_flags(option);
    CHECK(refusal(check_capability(capability)).contains("add \"ro\""));
    capability.mutable_mount()->add_mount_flags("ro");
    CHECK(refusal(check_capability(capability)).empty());
  }
}

TEST_CASE("a volume is used in one way: as a block device, or with one file system [C-CAP-3]",
          "[csi][controller]") {
  CHECK(refusal(check_capabilities({})).contains("volume_capabilities is empty"));
  CHECK(refusal(check_capabilities(both(mount_capability("xfs"), mount_capability()))).empty());
  CHECK(refusal(check_capabilities(both(block_capability(), block_capability()))).empty());
  CHECK(refusal(check_capabilities(both(mount_capability(), block_capability())))
            .contains("both block and mount"));
  CHECK(refusal(check_capabilities(both(mount_capability("xfs"), mount_capability("ext4"))))
            .contains("xfs and ext4"));
  csi_v1::VolumeCapability neither;
  neither.mutable_access_mode()->set_mode(Mode::SINGLE_NODE_WRITER);
  CHECK(refusal(check_capability(neither)).contains("neither block nor mount"));
}
