#include <fmt/format.h>

#include <utility>
#include <variant>

#include "lib/base/log.hpp"
#include "lib/fs_types/fs_type.hpp"
#include "lvmd/transfers/mover/block_stream.hpp"
#include "lvmd/transfers/mover/task.hpp"
#include "lvmd/transfers/mover/volume.hpp"

namespace lvmd::transfers::mover {
namespace {

// restic's exit code when it made a snapshot without some files that it could not read.
constexpr int kIncomplete = 3;

// Discards the content of a stream.
class NoTarget : public BlockTarget {
 public:
  [[nodiscard]] Status begin(std::uint64_t /*size*/) override { return {}; }
  [[nodiscard]] Status write(std::uint64_t /*offset*/, std::string_view /*bytes*/) override {
    return {};
  }
};

TransferFailure unreadable(const Task& task, std::string_view what) {
  return {.error = transfer_error(
              code::kBackup, cause::kMoverFailed,
              fmt::format("cannot read every file on volume {} ({}): check its file system",
                          task.volume.name, what))};
}

StepResult<Snapshot> create_file_backup(const Task& task, const SnapshotTags& tags) {
  auto mounted = VolumeMount::make(read_only_spec(tags.fs_type));
  if (!mounted)
    return failed(code::kVolumeMount, cause::kMoverFailed,
                  fmt::format("volume {}: {}", task.volume.name, mounted.error().message));
  task.record().step("copying");
  BackupSummary summary;
  const auto lines = by_lines([&](std::string_view line) -> std::optional<TransferFailure> {
    const OutputMessage message = parse_output(line);
    if (const auto* status = std::get_if<StatusMessage>(&message))
      return update_progress(task, *status);
    if (const auto* end = std::get_if<BackupSummary>(&message)) summary = *end;
    return std::nullopt;
  });
  // Stops restic before it makes an incomplete snapshot.
  const auto on_error = [&task](const ErrorLine& error) -> std::optional<TransferFailure> {
    if (!error.about_file) return std::nullopt;
    return unreadable(task, error.text);
  };
  const auto ended = task.restic.call({.name = "backup",
                                       .command = task.restic.commands().back_up_files(tags),
                                       .reads_are_progress = false,
                                       .with_capabilities = true,
                                       .expected_exit_codes = {0, kIncomplete},
                                       .on_output = lines,
                                       .on_error = on_error});
  if (ended && *ended == kIncomplete && !summary.snapshot_id.empty()) {
    const auto forgotten = task.restic.run(
        {.name = "forget", .command = task.restic.commands().forget_only(summary.snapshot_id)});
    RETURN_IF_ERROR(forgotten);
  }
  RETURN_IF_ERROR(ended);
  if (*ended == kIncomplete) return std::unexpected(unreadable(task, "restic skipped some files"));
  if (summary.snapshot_id.empty())
    return failed(code::kBackup, cause::kMoverFailed, "restic exited without creating a snapshot");
  if (auto unmounted = mounted->unmount(); !unmounted)
    return failed(code::kVolumeMount, cause::kMoverFailed, unmounted.error().message);
  v1::Progress& progress = *task.transfer().mutable_progress();
  progress.set_total_bytes(summary.bytes);
  progress.set_done_bytes(summary.bytes);
  progress.set_total_files(summary.files);
  progress.set_done_files(summary.files);
  return Snapshot{.id = summary.snapshot_id, .time = {}, .tags = to_tags(tags)};
}

// Returns why a file-level backup is impossible, to follow "volume X", or "" if it is possible.
std::string_view file_backup_obstacle(const Task& task) {
  if (task.job.device().encrypted()) return "is encrypted, and a backup has no passphrase";
  if (task.job.device().mode() == internal::VolumeDevice::BLOCK)
    return "is a raw block volume, which lvmd never mounts for a backup";
  if (task.job.device().mode() != internal::VolumeDevice::FILESYSTEM)
    return "may be a raw block volume, because lvmd has never mounted it or its source volume";
  const fs_types::FsType* const type = fs_types::find(task.contents.fs_type.value_or(""));
  if (type == nullptr) return "has no file system that lvmd can mount";
  if (!type->is_journal_clean(task.volume.fd.get()))
    return "has unapplied changes in its journal, which a file-level backup would lose";
  // Before Linux 6.7 the kernel refuses a second device with the fsid of a mounted btrfs.
  if (task.job.mode() == v1::MODE_AUTO && type->set_fsid != nullptr &&
      !VolumeMount::make(read_only_spec(std::string{type->name})))
    return "has a file system that the kernel cannot mount while its source is mounted";
  return {};
}

StepResult<Snapshot> create_snapshot(const Task& task) {
  const std::string_view obstacle = file_backup_obstacle(task);
  if (task.job.mode() == v1::MODE_FILES && !obstacle.empty())
    return failed(
        code::kVolumeMount, cause::kMoverFailed,
        fmt::format("volume {} {}: back it up in mode BLOCKS", task.volume.name, obstacle));
  if (task.job.mode() == v1::MODE_AUTO && !obstacle.empty())
    log::notice(fmt::format("volume {} {}: making a block-level backup instead of a file-level one",
                            task.volume.name, obstacle));
  const bool files = obstacle.empty() && task.job.mode() != v1::MODE_BLOCKS;
  const internal::VolumeDevice& device = task.job.device();
  const SnapshotTags tags{.backup_id = task.job.id(),
                          .mode = files ? v1::MODE_FILES : v1::MODE_BLOCKS,
                          .fs_type = task.contents.fs_type.value_or(device.recorded_fs_type()),
                          .size_bytes = task.volume.size_bytes,
                          .block_volume = device.mode() == internal::VolumeDevice::BLOCK,
                          .encrypted = device.encrypted()};
  return files ? create_file_backup(task, tags) : create_block_backup(task, tags);
}

}  // namespace

std::optional<TransferFailure> update_progress(const Task& task, const StatusMessage& status) {
  v1::Progress& progress = *task.transfer().mutable_progress();
  progress.set_total_bytes(status.total_bytes);
  progress.set_done_bytes(status.done_bytes);
  progress.set_total_files(status.total_files);
  progress.set_done_files(status.done_files);
  return std::nullopt;
}

StepResult<void> back_up(const Task& task) {
  ASSIGN_OR_RETURN(const auto there, task.restic.open());
  if (!there) RETURN_IF_ERROR(task.restic.create_repository());
  RETURN_IF_ERROR(task.restic.remove_stale_locks());
  ASSIGN_OR_RETURN(const auto known, task.restic.snapshots_of(task.job.id()));
  ASSIGN_OR_RETURN(const auto stored,
                   known.empty() ? create_snapshot(task) : StepResult<Snapshot>{known.front()});

  const SnapshotTags tags = parse_tags(stored.tags);
  task.transfer().set_snapshot_id(stored.id);
  task.transfer().set_mode(tags.mode);
  task.transfer().set_fs_type(tags.fs_type);
  task.transfer().set_block_volume(tags.block_volume);
  return task.job.verify() ? verify_backup(task, stored) : StepResult<void>{};
}

StepResult<void> verify_backup(const Task& task, const Snapshot& snapshot) {
  task.supervision().set_code(code::kVerification);
  task.record().step("verifying");
  const std::uint64_t total = task.transfer().progress().total_bytes();
  const std::uint64_t files = task.transfer().progress().total_files();
  task.record().reset_progress();
  task.transfer().mutable_progress()->set_total_bytes(total);
  const bool blocks = parse_tags(snapshot.tags).mode == v1::MODE_BLOCKS;
  NoTarget nowhere;
  BlockStreamReader stream{nowhere};
  v1::Verification& verification = *task.transfer().mutable_verification();
  const auto differs = [&](std::string message) {
    verification.set_result(v1::Verification::RESULT_DIFFERS);
    return failed(code::kVerification, cause::kDamaged, std::move(message)).error();
  };
  const auto on_output = [&](std::string_view bytes) -> std::optional<TransferFailure> {
    verification.set_checked_bytes(verification.checked_bytes() + bytes.size());
    task.transfer().mutable_progress()->set_done_bytes(verification.checked_bytes());
    if (!blocks) return std::nullopt;
    if (auto taken = stream.add(bytes); !taken) return differs(taken.error().message);
    return std::nullopt;
  };
  const ResticCommands& commands = task.restic.commands();
  const auto ended = task.restic.call(
      {.name = "dump",
       .command = blocks ? commands.dump_blocks(snapshot.id) : commands.dump_files(snapshot.id),
       .reads_are_progress = false,
       .on_output = on_output});
  if (!ended) {
    if (ended.error().error.reason() == cause::kDamaged)
      verification.set_result(v1::Verification::RESULT_DIFFERS);
    return std::unexpected(ended.error());
  }
  if (blocks)
    if (auto whole = stream.finish(); !whole)
      return std::unexpected(differs(whole.error().message));
  verification.set_result(v1::Verification::RESULT_MATCHES);
  verification.set_checked_files(blocks ? 1 : files);
  return {};
}

}  // namespace lvmd::transfers::mover
