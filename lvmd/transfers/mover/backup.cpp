#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <array>
#include <utility>
#include <variant>

#include "lib/base/log.hpp"
#include "lib/fs_types/fs_type.hpp"
#include "lvmd/transfers/mover/block_stream.hpp"
#include "lvmd/transfers/mover/restic_errors.hpp"
#include "lvmd/transfers/mover/task.hpp"
#include "lvmd/transfers/mover/volume.hpp"
#include "lvmd/transfers/record/location.hpp"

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
  return {.error = transfer_error(code::kBackup, cause::kMoverFailed,
                                  fmt::format("cannot read every file on volume {}: check its file "
                                              "system, or back up its blocks ({})",
                                              task.volume.name, what))};
}

StepResult<Snapshot> create_file_backup(const Task& task, SnapshotTags tags,
                                        std::string_view parent_id) {
  auto mounted = VolumeMount::make(read_only_spec(tags.fs_type));
  if (!mounted)
    return failed(code::kVolumeMount, cause::kMoverFailed,
                  fmt::format("volume {}: {}", task.volume.name, mounted.error().message));
  ASSIGN_OR_RETURN(const auto scan, scan_files(task, tags.fs_type));
  if (!scan.obstacle.empty() && task.job.mode() == v1::MODE_AUTO) {
    log::notice(fmt::format("volume {} has {}: making a block-level backup", task.volume.name,
                            scan.obstacle));
    if (auto unmounted = mounted->unmount(); !unmounted)
      return failed(code::kVolumeMount, cause::kMoverFailed, unmounted.error().message);
    tags.mode = v1::MODE_BLOCKS;
    return create_block_backup(task, tags);
  }
  tags.size_bytes = scan.size_bytes;
  tags.origin_id = task.job.device().origin_id();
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
  const auto ended =
      task.restic.call({.name = "backup",
                        .command = task.restic.commands().back_up_files(tags, parent_id),
                        .reads_are_progress = false,
                        .with_capabilities = true,
                        .expected_exit_codes = {0, kIncomplete},
                        .on_output = lines,
                        .on_error = on_error});
  if (ended && *ended == kIncomplete && !summary.snapshot_id.empty())
    RETURN_IF_ERROR(task.restic.forget({summary.snapshot_id}));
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

StepResult<Snapshot> create_snapshot(const Task& task, std::string_view parent_id) {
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
  const SnapshotTags tags{
      .backup_id = task.job.id(),
      .mode = files ? v1::MODE_FILES : v1::MODE_BLOCKS,
      .fs_type = task.contents.fs_type.value_or(device.recorded_fs_type()),
      .size_bytes = task.volume.size_bytes,
      .block_volume = device.mode() == internal::VolumeDevice::BLOCK,
      .encrypted = device.encrypted(),
      .schedule = task.job.schedule(),
      .source = task.job.source().empty()
                    ? ""
                    : fmt::format("{}/{}", task.job.source(), device.origin_id()),
      .data_time = task.job.data_time()};
  ASSIGN_OR_RETURN(auto stored, files ? create_file_backup(task, tags, parent_id)
                                      : create_block_backup(task, tags));
  // A read that is under way when the snapshot overflows can return newer data without an error.
  if (const auto valid = check_snapshot(task.job, task.volume); !valid) {
    RETURN_IF_ERROR(task.restic.forget({stored.id}));
    return std::unexpected(valid.error());
  }
  return stored;
}

StepResult<Snapshot> find_or_create_snapshot(const Task& task) {
  ASSIGN_OR_RETURN(const auto known,
                   task.restic.snapshots_of(task.job.id(), task.job.device().origin_id()));
  for (const Snapshot& snapshot : known)
    if (parse_tags(snapshot.tags).backup_id == task.job.id()) return snapshot;
  if (!known.empty()) {
    const std::string& parent_id = known.front().id;
    auto created = create_snapshot(task, parent_id);
    // The parent may be deleted before restic reads it.
    if (created || !is_about_snapshot(created.error().error, parent_id)) return created;
  }
  return create_snapshot(task, {});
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

StepResult<void> check_snapshot(const internal::MoverJob& job, const Volume& volume) {
  if (!job.device().thick_snapshot() || !volume.fd) return {};
  // The kernel fails every read of an invalid snapshot, but the page cache would hide that.
  constexpr std::size_t kPageBytes = 4096;
  alignas(kPageBytes) std::array<char, kPageBytes> page{};
  static_cast<void>(::fcntl(volume.fd.get(), F_SETFL, O_DIRECT));
  const bool is_valid = ::pread(volume.fd.get(), page.data(), page.size(), 0) > 0;
  static_cast<void>(::fcntl(volume.fd.get(), F_SETFL, 0));
  if (is_valid) return {};
  return failed(code::kBackup, cause::kSnapshotInvalid,
                "the temporary snapshot has overflowed, or its disk has failed; an overflow does "
                "not harm the volume. Make a new backup when there are fewer writes, or raise "
                "backup-reserve-percent in lvmd.yaml and keep twice that space free");
}

StepResult<void> back_up(const Task& task) {
  ASSIGN_OR_RETURN(const auto there, task.restic.open());
  if (!there) RETURN_IF_ERROR(task.restic.create_repository());
  RETURN_IF_ERROR(task.restic.remove_stale_locks());
  ASSIGN_OR_RETURN(const auto stored, find_or_create_snapshot(task));

  // A host that ignores the lock may have created the repository again, with another master key.
  if (!there && !is_local(task.job.repository().location())) {
    ASSIGN_OR_RETURN(const auto listed, task.restic.snapshots_of(task.job.id()));
    if (listed.empty())
      return failed(
          code::kBackup, cause::kDamaged,
          fmt::format(
              "the new repository {} does not list the backup: check it with `restic check`",
              task.job.repository().location()));
  }
  const SnapshotTags tags = parse_tags(stored.tags);
  task.transfer().set_snapshot_id(stored.id);
  task.transfer().set_mode(tags.mode);
  task.transfer().set_fs_type(tags.fs_type);
  task.transfer().set_block_volume(tags.block_volume);
  if (tags.size_bytes > task.volume.size_bytes)
    task.transfer().set_restore_size_bytes(tags.size_bytes);
  if (!task.job.verify()) return {};
  auto verified = verify_backup(task, stored);
  // A damaged backup must not displace an intact one in a schedule or in the catalog [P-XFER-32].
  if ((!tags.schedule.empty() || !task.job.index_path().empty()) &&
      task.transfer().verification().result() == v1::Verification::RESULT_DIFFERS &&
      !task.restic.forget({stored.id}))
    log::warning(fmt::format("cannot remove the damaged backup {}: delete it", task.job.id()));
  return verified;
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
