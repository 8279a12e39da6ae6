#include "csi_controller/service/capabilities.hpp"

#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include "lib/api/persistent_volume_record.hpp"
#include "lib/base/reason.hpp"
#include "lib/fs_types/fs_type.hpp"
#include "lib/fs_types/mount_options.hpp"

namespace lvmd::controller {
namespace {

using Mode = csi_v1::VolumeCapability::AccessMode;

constexpr std::array kModes{Mode::SINGLE_NODE_WRITER, Mode::SINGLE_NODE_READER_ONLY,
                            Mode::SINGLE_NODE_SINGLE_WRITER, Mode::SINGLE_NODE_MULTI_WRITER};

Status check_mode(const csi_v1::VolumeCapability& capability) {
  if (std::ranges::contains(kModes, capability.access_mode().mode())) return {};
  const std::string& name = Mode::Mode_Name(capability.access_mode().mode());
  return fail(Code::kInvalidArgument,
              "volume_capability.access_mode {} is not supported, because a volume can be used on "
              "one node only: use SINGLE_NODE_WRITER (ReadWriteOnce), SINGLE_NODE_SINGLE_WRITER "
              "(ReadWriteOncePod), SINGLE_NODE_MULTI_WRITER or SINGLE_NODE_READER_ONLY",
              name)
      .about("volume_capability.access_mode", name);
}

Status check_mount(const csi_v1::VolumeCapability::MountVolume& mount, const Driver& driver) {
  const std::string type = fs_types::driver_of(mount.fs_type());
  const fs_types::FsType* const known =
      type.empty() ? &fs_types::default_type() : fs_types::find(type);
  if (known == nullptr)
    return fail(Code::kInvalidArgument,
                "volume_capability.mount.fs_type \"{}\" is not supported: use {}", type,
                fs_types::names())
        .because(reason::kInvalidFileSystem)
        .about("volume_capability.mount.fs_type", type);
  const std::vector<std::string> flags{mount.mount_flags().begin(), mount.mount_flags().end()};
  ASSIGN_OR_RETURN(const auto options,
                   fs_types::parse_csi_options(flags, known->name, driver.extra_mount_options));
  return fs_types::check_read_only_options(options, *known);
}

}  // namespace

Status check_capability(const csi_v1::VolumeCapability& capability, const Driver& driver) {
  RETURN_IF_ERROR(check_mode(capability));
  if (capability.has_block()) return {};
  if (capability.has_mount()) return check_mount(capability.mount(), driver);
  return fail(Code::kInvalidArgument, "volume_capability has neither block nor mount: set one");
}

Status check_capabilities(const Capabilities& capabilities, const Driver& driver) {
  if (capabilities.empty())
    return fail(Code::kInvalidArgument, "volume_capabilities is empty: at least one is required");
  const csi_v1::VolumeCapability* typed = nullptr;
  for (const csi_v1::VolumeCapability& capability : capabilities) {
    RETURN_IF_ERROR(check_capability(capability, driver));
    if (capability.has_block() != capabilities[0].has_block())
      return fail(Code::kInvalidArgument,
                  "volume_capabilities has both block and mount: set only one of them");
    if (capability.mount().fs_type().empty()) continue;
    if (typed != nullptr && typed->mount().fs_type() != capability.mount().fs_type())
      return fail(Code::kInvalidArgument,
                  "volume_capabilities has the fs_types {} and {}: a volume has one file system",
                  typed->mount().fs_type(), capability.mount().fs_type())
          .because(reason::kInvalidFileSystem);
    typed = &capability;
  }
  return {};
}

std::string requested_content(const Capabilities& capabilities) {
  for (const csi_v1::VolumeCapability& capability : capabilities) {
    if (capability.has_block()) return std::string{api::kBlockContent};
    if (!capability.mount().fs_type().empty())
      return fs_types::driver_of(capability.mount().fs_type());
  }
  return {};
}

std::int64_t minimum_size(const Capabilities& capabilities) {
  std::int64_t mebibytes = 0;
  for (const csi_v1::VolumeCapability& capability : capabilities) {
    if (!capability.has_mount()) continue;
    const fs_types::FsType* const type = fs_types::find(capability.mount().fs_type());
    mebibytes =
        std::max(mebibytes, (type != nullptr ? *type : fs_types::default_type()).min_pvc_mib);
  }
  return mebibytes * 1024 * 1024;
}

}  // namespace lvmd::controller
