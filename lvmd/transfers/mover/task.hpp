// The operations of lvmd-mover, the process that runs one backup, restore, backup deletion or
// repository check with restic. They run in its sandbox and leave no mount behind.
#pragma once

#include "internal/transfer.pb.h"
#include "lvmd/transfers/mover/record_writer.hpp"
#include "lvmd/transfers/mover/restic.hpp"
#include "lvmd/transfers/mover/step_result.hpp"
#include "lvmd/transfers/mover/volume.hpp"

namespace lvmd::transfers::mover {

// The inputs of an operation.
struct Task {
  const internal::MoverJob& job;
  Restic& restic;
  // Set for a backup or a restore.
  const Volume& volume;
  const Contents& contents;

  [[nodiscard]] Supervision& supervision() const { return restic.supervision(); }
  [[nodiscard]] RecordWriter& record() const { return restic.supervision().record(); }
  [[nodiscard]] v1::Transfer& transfer() const { return record().transfer(); }
};

// Backs up the volume [P-XFER-7, P-XFER-8].
[[nodiscard]] StepResult<void> back_up(const Task& task);
// Fails if the volume is a thick snapshot that the kernel has invalidated [P-SNAP-17].
[[nodiscard]] StepResult<void> check_snapshot(const internal::MoverJob& job, const Volume& volume);
// Restores a backup onto the volume [P-XFER-9].
[[nodiscard]] StepResult<void> restore(const Task& task);
// Deletes a backup [P-XFER-11].
[[nodiscard]] StepResult<void> delete_backup(const Task& task);
// Checks access to the storage backend and the repository [P-XFER-20].
[[nodiscard]] StepResult<void> check_repository_access(const Task& task, const SecretFiles& files);

// Lists the repository after a backup, and adds it to the index. Fails only if it is cancelled,
// because the backup is complete [P-XFER-33].
[[nodiscard]] StepResult<void> index_backup(const Task& task);
// Returns the location of that index.
[[nodiscard]] std::string index_location(const internal::MoverJob& job);

// True if the job is a check that lists or verifies backups, and so needs the repository.
[[nodiscard]] inline bool inspects_backups(const internal::MoverJob& job) {
  return job.operation() == v1::OPERATION_CHECK && (job.list_backups() || !job.backup_id().empty());
}

// Lists or verifies backups [P-XFER-27].
[[nodiscard]] StepResult<void> inspect_backups(const Task& task);

// Returns the snapshot that the job names by its backup id or its snapshot id.
[[nodiscard]] StepResult<Snapshot> find_snapshot(const Task& task);

// The failure of a job that needs an existing repository.
[[nodiscard]] std::unexpected<TransferFailure> no_repository(const internal::MoverJob& job,
                                                             const Supervision& supervision);

// Copies restic's progress into the transfer record. Never returns a failure.
[[nodiscard]] std::optional<TransferFailure> update_progress(const Task& task,
                                                             const StatusMessage& status);

// Reads all data of a snapshot from the repository, so that restic verifies it [P-XFER-10].
[[nodiscard]] StepResult<void> verify_backup(const Task& task, const Snapshot& snapshot);

struct FileScan {
  // A size at which a new file system holds the files, and at least that of the volume. Reflinks,
  // compression and mkfs options can make it larger.
  std::uint64_t size_bytes = 0;
  // What restic would not restore as it is, to follow "volume X has"; "" if there is nothing.
  std::string_view obstacle{};
};

// Returns how many files a new file system of `size` bytes holds at least. A larger one can hold
// fewer, because mke2fs changes its ratio.
[[nodiscard]] std::uint64_t inodes_in(std::uint64_t size);

// Examines every file of the mounted volume [P-XFER-29].
[[nodiscard]] StepResult<FileScan> scan_files(const Task& task, const std::string& fs_type);

// Block-level backup and restore. The restore also verifies the data that it wrote.
[[nodiscard]] StepResult<Snapshot> create_block_backup(const Task& task, SnapshotTags tags);
[[nodiscard]] StepResult<void> restore_blocks(const Task& task, const std::string& snapshot_id);

}  // namespace lvmd::transfers::mover
