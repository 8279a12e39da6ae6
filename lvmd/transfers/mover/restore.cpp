#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "lib/fs_types/fs_type.hpp"
#include "lvmd/filesystem/content/mkfs.hpp"
#include "lvmd/filesystem/paths/mount_rules.hpp"
#include "lvmd/ipc/convert.hpp"
#include "lvmd/transfers/mover/file_node.hpp"
#include "lvmd/transfers/mover/sandbox.hpp"
#include "lvmd/transfers/mover/task.hpp"
#include "lvmd/transfers/mover/volume.hpp"

namespace lvmd::transfers::mover {
namespace {

std::unexpected<TransferFailure> volume_failed(const Task& task, const Error& error) {
  return failed(code::kVolumeMount, cause::kMoverFailed,
                fmt::format("volume {}: {}", task.volume.name, describe(error)));
}

// [P-CRYPT-6]
StepResult<void> check_encryption(const Task& task, const SnapshotTags& tags) {
  if (tags.encrypted == task.job.device().encrypted() &&
      (!tags.encrypted || tags.mode == v1::MODE_BLOCKS))
    return {};
  const auto kind = [](bool encrypted) { return encrypted ? "encrypted" : "not encrypted"; };
  return failed(code::kRestore, cause::kMoverFailed,
                fmt::format("the volume in the backup was {0}, but volume {1} is {2}: restore onto "
                            "a volume that is {0}",
                            kind(tags.encrypted), task.volume.name, kind(!tags.encrypted)));
}

StepResult<void> check_size(const Task& task, const SnapshotTags& tags) {
  if (tags.size_bytes <= task.volume.size_bytes) return {};
  return failed(
      code::kRestore, cause::kNoSpace,
      fmt::format("volume {} has {} bytes, but the backup needs {}: restore onto a volume "
                  "of at least that size",
                  task.volume.name, task.volume.size_bytes, tags.size_bytes));
}

std::unexpected<TransferFailure> not_blank(const Task& task) {
  return failed(code::kRestore, cause::kNotBlank,
                fmt::format("volume {} is not blank: {}: restore onto a new volume",
                            task.volume.name, *task.contents.not_blank_reason));
}

bool has_own_file_system(const Task& task) {
  return task.contents.uuid && task.contents.uuid == uuid_of_restore(task.job.id());
}

// Erases what an earlier attempt of this restore wrote [P-XFER-21]. The restore tag permits this,
// but the content is also checked: a file system must have this restore's UUID or, if incomplete,
// no signature. The content of a block-level restore cannot be checked.
StepResult<void> erase_earlier_attempt(const Task& task, v1::Mode mode) {
  const Contents& contents = task.contents;
  if (!contents.not_blank_reason) return {};
  const bool own = mode == v1::MODE_BLOCKS || !contents.has_signature || has_own_file_system(task);
  if (contents.in_use || !own) return not_blank(task);
  if (auto erased = erase_restored_content(std::string{kDevicePath}, contents.fs_type.value_or(""));
      !erased)
    return volume_failed(task, erased.error());
  return {};
}

StepResult<void> make_file_system(const Task& task, const SnapshotTags& tags) {
  const std::string& type = tags.fs_type;
  const std::string device{kDevicePath};
  const std::string uuid = uuid_of_restore(task.job.id());
  const auto catalog = ipc::from_proto(task.job.settings().catalog());
  if (!catalog) return volume_failed(task, catalog.error());
  auto options =
      catalog->mkfs_arguments(ipc::attributes_from(task.job.device().attribute_tags()), type);
  if (!options) return volume_failed(task, options.error());
  if (const std::string_view option = fs_types::find(type)->mkfs_inodes_option;
      !option.empty() && inodes_in(task.volume.size_bytes) < inodes_in(tags.size_bytes)) {
    constexpr std::uint64_t kReservedInodes = 16;
    options->emplace_back(option);
    options->push_back(std::to_string(inodes_in(tags.size_bytes) + kReservedInodes));
  }
  if (auto made = filesystem::make_filesystem(device, type, uuid, *options); !made)
    return volume_failed(task, made.error());
  return {};
}

// A run of `restic restore`, which stores its summary in `summary`.
ResticCall restore_call(const Task& task, std::string_view name, CommandLine command,
                        std::optional<RestoreSummary>& summary) {
  const auto lines =
      by_lines([&task, &summary](std::string_view line) -> std::optional<TransferFailure> {
        const OutputMessage message = parse_output(line);
        if (const auto* status = std::get_if<StatusMessage>(&message))
          return update_progress(task, *status);
        if (const auto* end = std::get_if<RestoreSummary>(&message)) summary = *end;
        return std::nullopt;
      });
  return {.name = name,
          .command = std::move(command),
          .reads_are_progress = false,
          .with_capabilities = true,
          .on_output = lines};
}

std::unexpected<TransferFailure> no_summary(const Task& task, std::string_view name) {
  return failed(task.supervision().code(), cause::kMoverFailed,
                fmt::format("restic {} ended without a summary", name));
}

// A run of `restic ls`. Fails at the first file on the volume whose type, owner, mode, size or time
// differs from that in the snapshot.
ResticCall metadata_call(const Task& task, const std::string& snapshot_id) {
  const auto lines = by_lines([&task](std::string_view line) -> std::optional<TransferFailure> {
    const auto node = parse_node(line);
    task.record().reset_stall_timer();
    if (!node || node->type == 0 || had_invalid_utf8(node->path)) return std::nullopt;
    struct stat found{};
    const bool there = ::lstat(node->path.c_str(), &found) == 0;
    const auto differs = there ? difference(*node, found)
                               : std::optional{errno_error(errno, "cannot stat it").message};
    if (!differs) return std::nullopt;
    task.transfer().mutable_verification()->set_result(v1::Verification::RESULT_DIFFERS);
    return failed(code::kVerification, cause::kMoverFailed,
                  fmt::format("{} on volume {} differs from the backup: {}",
                              Redactor{task.job.credentials()}(node->path), task.volume.name,
                              *differs))
        .error();
  });
  return {
      .name = "ls", .command = task.restic.commands().list_files(snapshot_id), .on_output = lines};
}

StepResult<void> write_files(const Task& task, const Snapshot& snapshot, const std::string& type) {
  auto mounted = VolumeMount::make({.fs_type = type});
  if (!mounted) return volume_failed(task, mounted.error());
  // mkfs has created it. restic restores it if the source had one.
  static_cast<void>(::rmdir(fmt::format("{}/lost+found", kVolumePath).c_str()));
  task.record().step("copying");
  std::optional<RestoreSummary> summary;
  const auto restored = task.restic.run(
      restore_call(task, "restore", task.restic.commands().restore_files(snapshot.id), summary));
  if (!restored) return restored;
  if (!summary) return no_summary(task, "restore");
  if (auto flushed = mounted->flush(); !flushed) return volume_failed(task, flushed.error());
  if (auto unmounted = mounted->unmount(); !unmounted)
    return volume_failed(task, unmounted.error());
  // The verification must read from the volume, not from the page cache.
  if (auto dropped = drop_cache(std::string{kDevicePath}); !dropped)
    return volume_failed(task, dropped.error());
  return {};
}

StepResult<void> verify_files(const Task& task, const Snapshot& snapshot, const std::string& type) {
  task.supervision().set_code(code::kVerification);
  auto mounted = VolumeMount::make(read_only_spec(type));
  if (!mounted) return volume_failed(task, mounted.error());
  task.record().step("verifying");
  task.record().reset_progress();
  // restic compares files sequentially, which leaves disk and CPU capacity for a second process.
  constexpr std::string_view kCompare = "restore --dry-run";
  std::optional<RestoreSummary> compared;
  std::vector<ResticCall> calls;
  calls.push_back(
      restore_call(task, kCompare, task.restic.commands().compare_files(snapshot.id), compared));
  calls.push_back(metadata_call(task, snapshot.id));
  RETURN_IF_ERROR(task.restic.run_together(calls));
  if (!compared) return no_summary(task, kCompare);
  v1::Verification& verification = *task.transfer().mutable_verification();
  verification.set_checked_bytes(compared->skipped_bytes);
  verification.set_checked_files(compared->skipped_files);
  if (compared->restored_bytes != 0) {
    verification.set_result(v1::Verification::RESULT_DIFFERS);
    return failed(code::kVerification, cause::kMoverFailed,
                  fmt::format("{} bytes on volume {} differ from the repository: check the "
                              "underlying disks",
                              compared->restored_bytes, task.volume.name));
  }
  if (auto unmounted = mounted->unmount(); !unmounted)
    return volume_failed(task, unmounted.error());
  verification.set_result(v1::Verification::RESULT_MATCHES);
  return {};
}

// Handles a volume without this restore's tag, and never writes to it [P-XFER-22]. If it has this
// restore's file system, an older lvmd without restore tags restored it. That version did not
// record completion, so the content is compared with the backup.
StepResult<void> verify_untagged_volume(const Task& task, const Snapshot& snapshot,
                                        const SnapshotTags& tags) {
  if (!task.contents.not_blank_reason)
    return failed(code::kRestore, cause::kNotBlank,
                  fmt::format("volume {} was in use when this restore was started: start it again",
                              task.volume.name),
                  /*transient=*/true);
  if (tags.mode != v1::MODE_FILES || !has_own_file_system(task) ||
      task.contents.fs_type != tags.fs_type)
    return not_blank(task);
  auto same = verify_files(task, snapshot, tags.fs_type);
  if (same || same.error().cancelled) return same;
  const v1::TransferError& error = same.error().error;
  const bool differs = task.transfer().verification().result() == v1::Verification::RESULT_DIFFERS;
  if (!differs && error.code() != code::kVolumeMount) return same;
  task.transfer().clear_verification();
  return failed(
      code::kRestore, cause::kNotBlank,
      fmt::format(
          "volume {} has the file system of this restore, but no restore tag, and its "
          "content differs from the backup ({}): it has been used since, or an older lvmd left "
          "it unfinished. Nothing was written to it: restore onto a new volume",
          task.volume.name, error.message()));
}

}  // namespace

StepResult<void> restore(const Task& task) {
  ASSIGN_OR_RETURN(const auto there, task.restic.open());
  if (!there) return no_repository(task.job, task.supervision());
  RETURN_IF_ERROR(task.restic.remove_stale_locks());
  ASSIGN_OR_RETURN(const auto snapshot, find_snapshot(task));
  const SnapshotTags tags = parse_tags(snapshot.tags);
  const bool known_type = fs_types::find(tags.fs_type) != nullptr;
  if (tags.mode == v1::MODE_AUTO || (tags.mode == v1::MODE_FILES && !known_type))
    return failed(code::kRestore, cause::kSnapshotNotFound,
                  fmt::format("snapshot {} in repository {} was not created by lvmd", snapshot.id,
                              task.job.repository().location()));
  if (tags.mode == v1::MODE_BLOCKS && task.job.only_files())
    return failed(
        code::kRestore, cause::kAccessDenied,
        fmt::format(
            "refusing to restore a block-level backup onto volume {}, because udev would probe "
            "the untrusted content: send the request as root, or restore onto a volume "
            "whose name is a UUID in lower case",
            task.volume.name));
  task.transfer().set_snapshot_id(snapshot.id);
  task.transfer().set_mode(tags.mode);
  if (known_type) task.transfer().set_fs_type(tags.fs_type);
  task.transfer().set_block_volume(tags.block_volume);
  RETURN_IF_ERROR(check_encryption(task, tags));
  RETURN_IF_ERROR(check_size(task, tags));
  if (task.job.restore_state() != internal::RESTORE_STATE_BEGUN)
    return verify_untagged_volume(task, snapshot, tags);
  RETURN_IF_ERROR(erase_earlier_attempt(task, tags.mode));
  if (tags.mode == v1::MODE_BLOCKS) {
    const bool is_sparse = task.job.settings().has_thin() && tags.allocated_bytes != 0;
    task.transfer().mutable_progress()->set_total_bytes(is_sparse ? tags.allocated_bytes
                                                                  : tags.size_bytes);
    return restore_blocks(task, snapshot.id);
  }
  task.record().step("mounting");
  RETURN_IF_ERROR(make_file_system(task, tags));
  RETURN_IF_ERROR(write_files(task, snapshot, tags.fs_type));
  return verify_files(task, snapshot, tags.fs_type);
}

}  // namespace lvmd::transfers::mover
