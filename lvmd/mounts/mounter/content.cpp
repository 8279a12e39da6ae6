#include "lvmd/mounts/mounter/content.hpp"

#include <fcntl.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <set>
#include <thread>

#include "lib/base/failpoint.hpp"
#include "lib/base/reason.hpp"
#include "lib/fs_types/fs_type.hpp"
#include "lvmd/filesystem/content/mkfs.hpp"
#include "lvmd/filesystem/content/signatures.hpp"
#include "lvmd/filesystem/paths/mount_rules.hpp"

namespace lvmd::mounts::mounter {
namespace {

Failure other_content(const OpenVolume& volume, const std::string& there, std::string_view wanted) {
  return fail(Code::kFailedPrecondition, "volume {} contains {}, {}", volume.name, there, wanted)
      .because(reason::kOtherContent)
      .with(key::kExisting, there);
}

Result<std::optional<filesystem::NotBlank>> wait_until_blank(const OpenVolume& volume) {
  const auto end = std::chrono::steady_clock::now() + kBusyDeviceTimeout;
  for (;;) {
    auto not_blank = filesystem::find_not_blank_reason(volume.path, volume.may_hold_old_data);
    if (!not_blank || !*not_blank || !(*not_blank)->in_use ||
        std::chrono::steady_clock::now() >= end)
      return not_blank;
    std::this_thread::sleep_for(kBusyDeviceRetryInterval);
  }
}

// The type is empty when the volume has no signature.
Result<Content> content(const OpenVolume& volume, const std::string& wanted) {
  ASSIGN_OR_RETURN(const auto found, filesystem::leading_signatures(volume.path));
  std::set<std::string> types;
  for (const filesystem::Signature& signature : found)
    types.insert(fs_types::driver_of(signature.type));
  if (types.empty()) return Content{};
  // XFS can store file data in its first MiB, and that data can resemble any signature.
  if (volume.content.mode != model::VolumeMode::kBlock && types.contains(volume.content.fs_type))
    types = {volume.content.fs_type};
  std::string there = fmt::format("{}", fmt::join(types, " and "));
  if (types.size() > 1)
    return other_content(
        volume, there, "and lvmd cannot decide which of them is valid: wipe the stale signatures");
  if (fs_types::find(there) == nullptr)
    return other_content(volume, there, fmt::format("but lvmd mounts only {}", fs_types::names()));
  if (!wanted.empty() && there != wanted)
    return other_content(volume, there, fmt::format("not {}", wanted));
  return Content{.fs_type = std::move(there)};
}

std::string how_to_format(const OpenVolume& volume, const ContentSpec& spec) {
  const fs_types::FsType* const requested = fs_types::find(spec.fs_type);
  const fs_types::FsType& type = requested != nullptr ? *requested : fs_types::default_type();
  return fmt::format("To discard its data and format it anyway, run `mkfs.{} {} {}`", type.name,
                     type.mkfs_options, volume.path);
}

// `type` is that of the lost file system, and empty for a raw block volume.
Failure used_before(const OpenVolume& volume, std::string_view type, const ContentSpec& spec) {
  const fs_types::FsType* const known = fs_types::find(type);
  const std::string_view repair =
      (known != nullptr ? *known : fs_types::default_type()).repair_command;
  const std::string to_format = how_to_format(volume, spec);
  if (type.empty())
    return fail(Code::kFailedPrecondition,
                "volume {} was used as a raw block device, so lvmd does not format it. {}",
                volume.name, to_format)
        .because(reason::kVolumeNotBlank);
  if (volume.may_hold_old_data && !volume.content.was_used())
    return fail(Code::kFailedPrecondition,
                "volume {} has the remains of a file system ({}), so lvmd does not format it. If a "
                "pod has used the volume, repair it with `{} {}`. Otherwise they come from a "
                "deleted volume. {}",
                volume.name, type, repair, volume.path, to_format)
        .because(reason::kFileSystemDamaged);
  return fail(Code::kFailedPrecondition,
              "volume {} had a file system ({}) whose superblock is gone, so lvmd does not format "
              "it. Repair it with `{} {}`, or restore a backup onto a new volume. {}",
              volume.name, type, repair, volume.path, to_format)
      .because(reason::kFileSystemDamaged);
}

bool is_held_exclusively(const OpenVolume& volume) {
  const UniqueFd exclusive{::open(volume.path.c_str(), O_RDONLY | O_EXCL | O_CLOEXEC)};
  return !exclusive && errno == EBUSY;
}

}  // namespace

Result<Content> mountable_content(const OpenVolume& volume, const ContentSpec& spec) {
  const auto there = content(volume, spec.fs_type);
  if (!there || !there->fs_type.empty()) return there;
  if (volume.content.was_used()) return used_before(volume, volume.content.fs_type, spec);
  // Only for adopted volumes: one that lvmd created on reused extents can have a stale superblock.
  if (volume.adopted) {
    ASSIGN_OR_RETURN(const auto lost,
                     filesystem::find_backup_superblock(volume.fd.get(), volume.path));
    if (!lost.empty()) return used_before(volume, lost, spec);
  }
  if (spec.format_as.empty())
    return fail(Code::kFailedPrecondition,
                "volume {} has no file system: set format and fs_type to create one", volume.name)
        .because(reason::kVolumeBlank);
  if (volume.read_only)
    return fail(Code::kFailedPrecondition,
                "volume {} is blank and read-only: lvmd cannot create a file system on it",
                volume.name)
        .because(reason::kVolumeBlank);
  ASSIGN_OR_RETURN(const auto not_blank, wait_until_blank(volume));
  if (not_blank) {
    // The mkfs process of a mounter that died may have finished in the meantime.
    if (const auto by_now = content(volume, spec.fs_type); !by_now || !by_now->fs_type.empty())
      return by_now;
    return fail(Code::kFailedPrecondition,
                "volume {} may contain data, so lvmd does not format it: {}. {}", volume.name,
                not_blank->reason,
                not_blank->in_use ? "Stop the process that uses it" : how_to_format(volume, spec))
        .because(reason::kVolumeNotBlank);
  }
  ASSIGN_OR_RETURN(const auto options,
                   spec.catalog.mkfs_arguments(volume.attributes, spec.format_as));
  failpoint("mounter.blank");
  RETURN_IF_ERROR(filesystem::make_filesystem(volume.path, spec.format_as, std::nullopt, options));
  failpoint("mounter.made");
  // An option can make mkfs a trial run, and the volume must not be recorded as formatted then.
  if (!options.empty()) {
    ASSIGN_OR_RETURN(const auto made, content(volume, spec.format_as));
    if (made.fs_type.empty())
      return fail(Code::kFailedPrecondition,
                  "mkfs has written no file system to volume {}: correct its mkfs option class in "
                  "lvmd.yaml",
                  volume.name);
  }
  return Content{.fs_type = spec.format_as, .is_new = true};
}

Status check_before_mount(const OpenVolume& volume, std::string_view fs_type) {
  const fs_types::FsType* const type = fs_types::find(fs_type);
  if (type == nullptr || type->needs_check == nullptr || volume.read_only) return {};
  const auto end = std::chrono::steady_clock::now() + kBusyDeviceTimeout;
  for (;;) {
    ASSIGN_OR_RETURN(const bool needed, type->needs_check(volume.device()));
    if (!needed) return {};
    if (!is_held_exclusively(volume)) break;
    // The holder may be the fsck of a mounter that died. If so, it updates the superblock on exit.
    if (std::chrono::steady_clock::now() >= end)
      return fail(Code::kAborted,
                  "the {} file system of volume {} must be checked, but another process or another "
                  "mount namespace uses {}: try again when the device is free",
                  fs_type, volume.name, volume.path)
          .because(reason::kMountUnderWay);
    std::this_thread::sleep_for(kBusyDeviceRetryInterval);
  }
  failpoint("mounter.check");
  return type->check(volume.device());
}

}  // namespace lvmd::mounts::mounter
