#include "lvmctl/volumes/volumes.hpp"

#include <fmt/format.h>
#include <google/protobuf/util/time_util.h>
#include <sys/sysmacros.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <thread>
#include <utility>

#include "lib/api/names.hpp"
#include "lib/api/reason.hpp"
#include "lib/base/fault_record.hpp"
#include "lib/base/files.hpp"
#include "lib/base/reason.hpp"
#include "lib/cli/host.hpp"
#include "lib/cli/terminal.hpp"
#include "lib/fs_types/fs_type.hpp"
#include "lvmctl/volumes/features.hpp"
#include "lvmctl/volumes/removed.hpp"
#include "lvmctl/volumes/usage.hpp"
#include "lvmd.grpc.pb.h"
#include "lvmd/v1/mount.grpc.pb.h"
#include "lvmd/v1/volume.grpc.pb.h"

namespace lvmd::cli {
namespace {

using client::make_volume_request;
using LvStub = proto::LVService::Stub;
using MountStub = v1::MountService::Stub;

// Returns whether the file system has become larger.
Result<bool> expand_file_system(Daemon& daemon, const client::VolumeName& volume) {
  ASSIGN_OR_RETURN(const auto grown, daemon.call<v1::MountService>(
                                         &MountStub::GrowFileSystem,
                                         make_volume_request<v1::GrowFileSystemRequest>(volume)));
  return grown.bytes_after() > grown.bytes_before();
}

Result<proto::ResizeLVResponse> expand_after_backups(Daemon& daemon,
                                                     const proto::ResizeLVRequest& request) {
  for (std::string shown;;) {
    auto resized = daemon.call<proto::LVService>(&LvStub::ResizeLV, request);
    if (resized || resized.error().reason != reason::kBackupUnderWay) return resized;
    if (shown != resized.error().message) {
      shown = resized.error().message;
      note("waiting: " + shown);
    }
    std::this_thread::sleep_for(std::chrono::seconds{2});
  }
}

bool is_interrupted(const Error& error) {
  return error.reason == reason::kWorkerGone || error.reason == reason::kStopping ||
         error.reason == reconciler_reason::kLvmdUnreachable;
}

std::string expansion_command(const Volume& volume, const Mount& mount) {
  if (mount.fs_type == "btrfs") return "btrfs filesystem resize max " + mount.target;
  return mount.fs_type == "xfs" ? "xfs_growfs " + mount.target : "resize2fs " + volume.path();
}

Status copy_volume(const GlobalOptions& global, const CopyOptions& options,
                   const client::AccessType& access_type, std::string_view what) {
  std::uint64_t size = 0;
  if (!options.size.empty()) {
    ASSIGN_OR_RETURN(size, parse_size("--size", options.size));
  }
  ASSIGN_OR_RETURN(auto daemon, connect(global, Daemon::Access::kWrite));
  ASSIGN_OR_RETURN(const auto node, daemon.status(/*with_volumes=*/true));
  ASSIGN_OR_RETURN(const auto source, find_volume(node, options.volume, ""));
  // A volume of TopoLVM may be a raw block volume without a tag that says so.
  if (source.status.raw_block() || (is_uuid(source.name()) && source.status.fs_type().empty()))
    RETURN_IF_ERROR(check_name_for_raw_block(options.name));
  if (size != 0 && size < source.status.size_bytes())
    return fail(Code::kInvalidArgument, "--size {} is less than the source: pass at least {}",
                options.size, source.status.size_bytes());
  // lvmd would take an older copy for the result of this call.
  if (find_volume(node, options.name, source.status.device_class()))
    return fail(Code::kAlreadyExists, "volume {} exists already: choose another name",
                options.name);
  RETURN_IF_ERROR(copy(daemon, source, options.name, access_type, size));
  return report(daemon, global, {options.name, source.status.device_class()},
                fmt::format("Created {} {} of volume {}.", what, options.name, source.name()));
}

std::string absolute(const std::string& target) {
  std::error_code ignored;
  std::string path = std::filesystem::absolute(target, ignored).lexically_normal();
  if (path.size() > 1 && path.ends_with('/')) path.pop_back();
  return target.empty() ? "" : path;
}

}  // namespace

// TopoLVM's volumes have no tags, but their names are UUIDs.
Status check_is_ours(const Volume& volume, bool force, std::string_view instead) {
  const v1::VolumeStatus& status = volume.status;
  if (force || is_temporary(status)) return {};
  if (!status.claim().empty())
    return fail(Code::kFailedPrecondition,
                "volume {} belongs to the claim {}: {} the claim instead, or pass --force",
                volume.name(), status.claim(), instead);
  if (!status.owner().empty() || is_uuid(volume.name()))
    return fail(Code::kFailedPrecondition,
                "volume {} seems to belong to a claim or a LogicalVolume object: {} that instead, "
                "or pass --force",
                volume.name(), instead);
  if (!status.managed())
    return fail(Code::kFailedPrecondition,
                "lvmd did not create {}, so the host may need it: pass --force if it does not",
                volume.path());
  return {};
}

bool is_temporary(const v1::VolumeStatus& volume) {
  return !volume.snapshot_for().empty() ||
         std::ranges::any_of(volume.tags(),
                             [](const std::string& tag) { return tag.starts_with(kTemporaryTag); });
}

Status check_name_for_raw_block(std::string_view name) {
  if (is_uuid(name)) return {};
  return fail(Code::kInvalidArgument,
              "udev must not read what a pod may have written to a raw block volume, so the new "
              "volume needs "
              "a UUID as its name, such as {}",
              new_uuid());
}

Status copy(Daemon& daemon, const Volume& source, const std::string& name,
            const client::AccessType& access_type, std::uint64_t size_bytes,
            const client::LvmTag& tag, const client::BackupId& backup) {
  if (source.status.thin_pool().empty() && backup.value.empty())
    return fail(Code::kFailedPrecondition,
                "volume {} is thick, and snapshots and clones need a volume of a thin "
                "class: `lvmctl status` shows the classes",
                source.name());
  auto request =
      make_volume_request<proto::CreateLVSnapshotRequest>({name, source.status.device_class()});
  request.set_source_volume(source.name());
  request.set_access_type(access_type.value);
  request.set_size_bytes(static_cast<std::int64_t>(size_bytes));
  if (!tag.value.empty()) request.add_tags(tag.value);
  if (!backup.value.empty()) request.add_tags(std::string{kTemporaryTag} + backup.value);
  // lvmd waits longer for the flush of the source than one call does. A repeated call joins the
  // first.
  constexpr int kAttempts = 6;
  for (int attempt = 1;; ++attempt) {
    const auto copied = daemon.call<proto::LVService>(&LvStub::CreateLVSnapshot, request,
                                                      {{client::kBackupKey, backup.value}});
    if (copied) return {};
    if (copied.error().code != Code::kDeadlineExceeded || attempt == kAttempts)
      return std::unexpected(copied.error());
  }
}

Status remove(Daemon& daemon, const client::VolumeName& volume) {
  RETURN_IF_ERROR(daemon.call<proto::LVService>(
      &LvStub::RemoveLV, make_volume_request<proto::RemoveLVRequest>(volume)));
  return {};
}

Status create_volume(const GlobalOptions& global, const CreateOptions& options) {
  ASSIGN_OR_RETURN(const auto wanted, parse_size("SIZE", options.size));
  ASSIGN_OR_RETURN(auto daemon, connect(global, Daemon::Access::kWrite));
  ASSIGN_OR_RETURN(const auto node, daemon.status(/*with_volumes=*/true));
  ASSIGN_OR_RETURN(const auto device_class, find_class(node, options.device_class));
  const client::VolumeName volume{options.name, device_class.name()};
  const auto existed = find_volume(node, volume.name, volume.device_class);
  ASSIGN_OR_RETURN(const auto limits, requested_limits(options.io_limits, {}));
  RETURN_IF_ERROR(check_features(node, options.attributes, options.io_limits));
  const auto created = daemon.create({.volume = volume,
                                      .size = {static_cast<std::int64_t>(wanted)},
                                      .attributes = options.attributes});
  if (!created && existed && created.error().code == Code::kAlreadyExists)
    return fail(Code::kAlreadyExists,
                "volume {} exists with {} in class {}: choose another name, or use `lvmctl resize`",
                volume.name, format_size(existed->status.size_bytes()),
                existed->status.device_class());
  RETURN_IF_ERROR(created);
  if (!limits.is_unlimited()) RETURN_IF_ERROR(set_limits(daemon, volume, limits));
  return report(daemon, global, volume,
                fmt::format("{} {} with {} in class {}.",
                            existed ? "There already is a volume" : "Created volume", volume.name,
                            format_size(*created), volume.device_class));
}

Status resize_volume(const GlobalOptions& global, const ResizeOptions& options) {
  ASSIGN_OR_RETURN(const auto wanted, parse_size("SIZE", options.size));
  ASSIGN_OR_RETURN(auto daemon, connect(global, Daemon::Access::kWrite));
  ASSIGN_OR_RETURN(const auto volume, daemon.volume(options.volume, ""));
  RETURN_IF_ERROR(check_is_ours(volume, options.force, "expand"));
  if (volume.status.read_only() && volume.status.sealed_by().empty())
    return fail(Code::kFailedPrecondition,
                "volume {} is read-only: make a larger copy with `lvmctl clone --size`",
                volume.name());
  // lvmd rounds up to extents, so the same command again may name a slightly smaller size.
  constexpr std::uint64_t kUsualExtentBytes = 4U << 20U;
  if (wanted + kUsualExtentBytes <= volume.status.size_bytes())
    return fail(Code::kInvalidArgument, "volume {} has {} and cannot shrink: pass a larger size",
                volume.name(), format_size(volume.status.size_bytes()));
  ASSIGN_OR_RETURN(const auto mounts, mounts_of(volume.status));
  auto request = make_volume_request<proto::ResizeLVRequest>(volume.key());
  request.set_size_bytes(static_cast<std::int64_t>(wanted));
  ASSIGN_OR_RETURN(const auto resized, expand_after_backups(daemon, request));
  std::string sentence = fmt::format("Volume {} has {}.", volume.name(),
                                     format_size(static_cast<std::uint64_t>(resized.size_bytes())));
  if (!mounts.empty() && (!volume.status.raw_block() || volume.status.encrypted())) {
    const auto grown = expand_file_system(daemon, volume.key());
    if (!grown && grown.error().reason == reason::kNotMounted && volume.status.encrypted())
      return fail(Code::kFailedPrecondition,
                  "volume {} was expanded, but lvmd has not mounted it: run `cryptsetup resize` on "
                  "the device of {}, and then expand the file system on that device",
                  volume.name(), mounts.front().target);
    if (!grown && grown.error().reason == reason::kNotMounted)
      return fail(Code::kFailedPrecondition,
                  "volume {} was expanded, but its mount is not below lvmd's mount-roots: expand "
                  "the file system with `{}`",
                  volume.name(), expansion_command(volume, mounts.front()));
    if (!grown)
      return fail(grown.error().code, "volume {} was expanded, but its file system was not: {}",
                  volume.name(), grown.error().message);
    if (*grown) sentence += " Its file system was expanded.";
  } else if (!volume.status.fs_type().empty()) {
    sentence += " The next `lvmctl mount` expands its file system.";
  }
  return report(daemon, global, volume.key(), sentence);
}

Status snapshot_volume(const GlobalOptions& global, const CopyOptions& options) {
  return copy_volume(global, options, client::AccessType{"ro"}, "snapshot");
}

Status clone_volume(const GlobalOptions& global, const CopyOptions& options) {
  return copy_volume(global, options, client::AccessType{"rw"}, "clone");
}

Status revert_volume(const GlobalOptions& global, const RevertOptions& options) {
  ASSIGN_OR_RETURN(auto daemon, connect(global, Daemon::Access::kWrite));
  ASSIGN_OR_RETURN(const auto node, daemon.status(/*with_volumes=*/true));
  ASSIGN_OR_RETURN(const auto volume, find_volume(node, options.volume, ""));
  ASSIGN_OR_RETURN(const auto snapshot,
                   find_volume(node, options.snapshot, volume.status.device_class()));
  RETURN_IF_ERROR(check_is_ours(volume, options.force, "revert"));
  ASSIGN_OR_RETURN(const auto mounts, mounts_of(volume.status));
  if (!mounts.empty())
    return fail(Code::kFailedPrecondition, "volume {} is mounted at {}: unmount it first",
                volume.name(), mounts.front().target);
  const std::string passphrase =
      volume.status.encrypted()
          ? " The passphrase that applies is the one that it had when the snapshot was taken."
          : "";
  RETURN_IF_ERROR(
      confirm(options.yes,
              fmt::format("Volume {} loses all that was written since snapshot {}.{} Revert it?",
                          volume.name(), snapshot.name(), passphrase)));

  auto request = make_volume_request<v1::RevertVolumeRequest>(volume.key());
  request.set_snapshot(snapshot.name());
  // The time identifies the request, and TimeUtil::GetCurrentTime() has only whole seconds.
  using google::protobuf::util::TimeUtil;
  const std::chrono::nanoseconds now = std::chrono::system_clock::now().time_since_epoch();
  request.set_request_time(TimeUtil::ToString(TimeUtil::NanosecondsToTimestamp(now.count())));
  const auto call = [&] {
    return daemon.call<v1::VolumeService>(&v1::VolumeService::Stub::RevertVolume, request);
  };
  // lvmd never attempts a request twice, so after a crash, a repetition only reports the outcome.
  constexpr int kAttempts = 60;
  auto reverted = call();
  for (int attempt = 1; attempt < kAttempts && !reverted && is_interrupted(reverted.error());
       ++attempt) {
    std::this_thread::sleep_for(std::chrono::seconds{1});
    reverted = call();
  }
  if (!reverted && reverted.error().reason == reason::kRequestExpired)
    return fail(
        Code::kUnavailable,
        "the revert was interrupted or overtaken, and has not changed volume {}: repeat the "
        "command",
        volume.name());
  RETURN_IF_ERROR(reverted);
  return report(daemon, global, volume.key(),
                fmt::format("Reverted volume {} to snapshot {}.{}", volume.name(), snapshot.name(),
                            passphrase));
}

Status remove_volume(const GlobalOptions& global, const RemoveOptions& options) {
  ASSIGN_OR_RETURN(auto daemon, connect(global, Daemon::Access::kWrite));
  ASSIGN_OR_RETURN(const auto volume, daemon.volume(options.volume, ""));
  RETURN_IF_ERROR(check_is_ours(volume, options.force, "delete"));
  ASSIGN_OR_RETURN(const auto mounts, mounts_of(volume.status));
  if (!mounts.empty())
    return fail(Code::kFailedPrecondition, "volume {} is mounted at {}: unmount it first",
                volume.name(), mounts.front().target);
  RETURN_IF_ERROR(
      confirm(options.yes, fmt::format("Remove volume {} ({}) and destroy its data?", volume.path(),
                                       format_size(volume.status.size_bytes()))));
  Status removed = remove(daemon, volume.key());
  // Unlike root, lvmd's worker cannot see the open files of other processes.
  if (!removed && removed.error().reason == reason::kVolumeInUse) {
    const auto users = query({private_program(kAdminProgram), "query-users", volume.path()});
    if (users && !users->empty())
      removed.error().message =
          fmt::format("logical volume {} is in use: it is {}", volume.name(), *users);
  }
  RETURN_IF_ERROR(removed);
  if (is_structured(global.format))
    print(serialize({{"name", volume.name()}}, global.format));
  else
    print(global.format == Format::kName
              ? volume.name() + "\n"
              : fmt::format(
                    "Removed volume {}.{}\n", volume.name(),
                    how_to_undo(daemon.status(/*with_volumes=*/true).value_or(v1::NodeStatus{}),
                                volume)));
  return {};
}

Status mount_volume(const GlobalOptions& global, const MountOptions& options) {
  ASSIGN_OR_RETURN(auto daemon, connect(global, Daemon::Access::kWrite));
  ASSIGN_OR_RETURN(const auto volume, daemon.volume(options.volume, ""));
  RETURN_IF_ERROR(check_is_ours(volume, options.force, "start a pod with"));
  auto request = make_volume_request<v1::MountRequest>(volume.key());
  request.set_target(absolute(options.target));
  request.set_read_only(options.read_only || volume.status.read_only());
  request.set_fs_type(options.fs_type);
  request.set_format(!options.fs_type.empty() && !request.read_only());
  for (const std::string& option : options.mount_options) request.add_options(option);
  // An older lvmd would ignore the passphrase, and store plaintext.
  if (!volume.status.encrypted() && !options.key_file.empty())
    return fail(Code::kFailedPrecondition,
                "volume {} is not encrypted: omit --key-file, or create a volume with --encrypted",
                volume.name());
  if (volume.status.encrypted()) {
    const bool is_new = request.format() && volume.status.fs_type().empty();
    ASSIGN_OR_RETURN(
        *request.mutable_passphrase(),
        read_passphrase("--key-file", options.key_file, "Passphrase of " + volume.name(), is_new));
  }
  const auto mounted = daemon.call<v1::MountService>(&MountStub::Mount, request);
  if (!mounted && mounted.error().reason == reason::kVolumeBlank && !request.read_only())
    return fail(Code::kFailedPrecondition,
                "volume {} has no file system yet: pass --format with one of {}", volume.name(),
                fs_types::names());
  RETURN_IF_ERROR(mounted);
  if (!request.read_only())
    if (const auto grown = expand_file_system(daemon, volume.key()); !grown)
      note("warning: the file system was not expanded: " + grown.error().message);
  return report(
      daemon, global, volume.key(),
      fmt::format("Mounted volume {} at {} ({}{}).", volume.name(), mounted->mount().target(),
                  mounted->mount().fs_type(), request.read_only() ? ", read-only" : ""));
}

Status unmount_volume(const GlobalOptions& global, const std::string& name) {
  ASSIGN_OR_RETURN(auto daemon, connect(global, Daemon::Access::kWrite));
  ASSIGN_OR_RETURN(const auto volume, daemon.volume(name, ""));
  ASSIGN_OR_RETURN(const auto unmounted,
                   daemon.call<v1::MountService>(
                       &MountStub::Unmount, make_volume_request<v1::UnmountRequest>(volume.key())));
  ASSIGN_OR_RETURN(const auto mounts, mounts_of(volume.status));
  if (!mounts.empty())
    return fail(Code::kFailedPrecondition,
                "volume {} is still mounted at {}, which is not below lvmd's mount-roots: stop the "
                "pod that uses it, or run umount",
                volume.name(), mounts.front().target);
  if (!unmounted.targets().empty() &&
      has_fault(Fault::kLostWrites,
                dm_uuid_of(makedev(volume.status.dev_major(), volume.status.dev_minor()))))
    return fail(Code::kFailedPrecondition,
                "volume {} is unmounted, but it has lost writes: make space in the pool or repair "
                "the disk, and check its file system and its data",
                volume.name());
  return report(daemon, global, volume.key(),
                unmounted.targets().empty()
                    ? fmt::format("Volume {} is not mounted.", volume.name())
                    : fmt::format("Unmounted {}.", fmt::join(unmounted.targets(), ", ")));
}

}  // namespace lvmd::cli
