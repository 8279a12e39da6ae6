#include "lvmd/mounts/mounter/content.hpp"

#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <set>
#include <thread>

#include "lvmd/base/failpoint.hpp"
#include "lvmd/base/reason.hpp"
#include "lvmd/model/mount_rules.hpp"
#include "lvmd/probe/blankness.hpp"
#include "lvmd/probe/make_filesystem.hpp"
#include "lvmd/probe/signatures.hpp"

namespace lvmd::mounts::mounter {
namespace {

Failure other_content(const OpenVolume& volume, const std::string& there, std::string_view wanted) {
  return fail(Code::kFailedPrecondition, "volume {} contains {}, {}", volume.name, there, wanted)
      .because(reason::kOtherContent)
      .with(key::kExisting, there);
}

Result<std::optional<probe::NotBlank>> patiently_why_not_blank(const OpenVolume& volume) {
  const auto end = std::chrono::steady_clock::now() + kFormatPatience;
  for (;;) {
    auto why = probe::why_not_blank(volume.path, volume.may_hold_old_data);
    if (!why || !*why || !(*why)->in_use || std::chrono::steady_clock::now() >= end) return why;
    std::this_thread::sleep_for(kFormatInterval);
  }
}

// The type is empty when the volume has no signature.
Result<Content> content(const OpenVolume& volume, const std::string& wanted) {
  ASSIGN_OR_RETURN(const auto found, probe::leading_signatures(volume.path));
  std::set<std::string> types;
  for (const probe::Signature& signature : found) types.insert(model::driver_of(signature.type));
  if (types.empty()) return Content{};
  // The files of an XFS can lie in its first MiB, and look like anything.
  if (volume.content.mode != model::VolumeMode::kBlock && types.contains(volume.content.fs_type))
    types = {volume.content.fs_type};
  std::string there = fmt::format("{}", fmt::join(types, " and "));
  if (types.size() > 1)
    return other_content(volume, there,
                         "and lvmd cannot decide which of them is valid: wipe the others");
  if (std::ranges::find(model::kFileSystems, there) == model::kFileSystems.end())
    return other_content(
        volume, there,
        fmt::format("but lvmd mounts only {}", fmt::join(model::kFileSystems, ", ")));
  if (!wanted.empty() && there != wanted)
    return other_content(volume, there, fmt::format("not {}", wanted));
  return Content{.fs_type = std::move(there)};
}

// The command that repairs a file system from a copy of its superblock.
std::string_view repair_command(std::string_view fs_type) {
  if (fs_type == "xfs") return "xfs_repair";
  return fs_type == "btrfs" ? "btrfs rescue super-recover" : "e2fsck";
}

std::string how_to_format(const OpenVolume& volume, const ContentSpec& spec) {
  const std::string new_type = spec.fs_type.empty() ? "ext4" : spec.fs_type;
  return fmt::format("To discard its data and format it on purpose, run `mkfs.{} {} {}`", new_type,
                     new_type == "ext4" ? "-F -m 0" : "-f", volume.path);
}

// `type` is that of the lost file system, and empty for a raw block volume.
Failure used_before(const OpenVolume& volume, std::string_view type, const ContentSpec& spec) {
  const std::string to_format = how_to_format(volume, spec);
  if (type.empty())
    return fail(Code::kFailedPrecondition,
                "volume {} was used as a raw block device, so lvmd does not format it. {}",
                volume.name, to_format)
        .because(reason::kVolumeNotBlank);
  if (volume.may_hold_old_data && !volume.content.was_used())
    return fail(Code::kFailedPrecondition,
                "volume {} has the remains of a file system ({}), so lvmd does not format it. If a "
                "pod has used the volume, repair it with `{} {}`. If none has, they are from an "
                "earlier volume. {}",
                volume.name, type, repair_command(type), volume.path, to_format)
        .because(reason::kFileSystemDamaged);
  return fail(Code::kFailedPrecondition,
              "volume {} had a file system ({}) whose superblock is gone, so lvmd does not format "
              "it. "
              "Repair it with `{} {}`, or restore a backup onto a new volume. {}",
              volume.name, type, repair_command(type), volume.path, to_format)
      .because(reason::kFileSystemDamaged);
}

}  // namespace

Result<Content> mountable_content(const OpenVolume& volume, const ContentSpec& spec) {
  const auto there = content(volume, spec.fs_type);
  if (!there || !there->fs_type.empty()) return there;
  if (volume.content.was_used()) return used_before(volume, volume.content.fs_type, spec);
  // A volume that lvmd has created on used extents can have such a copy too.
  if (volume.adopted) {
    ASSIGN_OR_RETURN(const auto lost, probe::find_backup_superblock(volume.fd.get(), volume.path));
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
  ASSIGN_OR_RETURN(const auto why, patiently_why_not_blank(volume));
  if (why) {
    // A program of a mounter that has died may have finished in the meantime.
    if (const auto by_now = content(volume, spec.fs_type); !by_now || !by_now->fs_type.empty())
      return by_now;
    return fail(Code::kFailedPrecondition,
                "volume {} is not provably blank, so lvmd does not format it: {}. {}", volume.name,
                why->why,
                why->in_use ? "End the program that uses it" : how_to_format(volume, spec))
        .because(reason::kVolumeNotBlank);
  }
  failpoint("mounter.blank");
  RETURN_IF_ERROR(probe::make_filesystem(volume.path, spec.format_as));
  failpoint("mounter.made");
  return Content{.fs_type = spec.format_as, .is_new = true};
}

}  // namespace lvmd::mounts::mounter
