// Builds restic command lines. Arguments and environment never contain a secret [P-XFER-5].
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "internal/transfer.pb.h"
#include "lib/restic/tags.hpp"
#include "lvmd/transfers/mover/credentials.hpp"

namespace lvmd::transfers::mover {

// Returns the size in bytes of the tmpfs for restic's temporary files [P-XFER-19]: a quarter of the
// mover's memory limit. Returns 0 if restic may need more than that or if there is no limit; restic
// then uses its cache directory on disk. This is a pure function.
[[nodiscard]] std::uint64_t tmpfs_size_bytes(const internal::MoverJob& job);

struct CommandLine {
  std::vector<std::string> arguments;
  // The complete environment, as "NAME=value".
  std::vector<std::string> environment;
};

using restic::parse_tags;
using restic::SnapshotTags;
using restic::to_tags;

// Paths in the mover's mount namespace. The volume always has the same path, so that restic
// recognises unchanged files.
inline constexpr std::string_view kVolumePath = "/volume";
inline constexpr std::string_view kRepositoryPath = "/repository";
inline constexpr std::string_view kIndexMountPath = "/index";
inline constexpr std::string_view kCachePath = "/cache";
inline constexpr std::string_view kTemporaryPath = "/tmp";
inline constexpr std::string_view kResticPath = "/restic";
// The name of the only file in a block-level backup.
inline constexpr std::string_view kBlocksFile = "blocks";

// Builds the restic command lines of one transfer. Immutable after construction.
class ResticCommands {
 public:
  // `files` holds the job's secrets and must outlive the commands.
  ResticCommands(const internal::MoverJob& job, const SecretFiles& files);

  // These commands take no lock, so they work while another process holds an exclusive lock.
  [[nodiscard]] CommandLine list_locks() const;
  [[nodiscard]] CommandLine list_snapshots() const;
  [[nodiscard]] CommandLine list_locks_without_region() const;
  [[nodiscard]] CommandLine read_lock(std::string_view id) const;
  [[nodiscard]] CommandLine snapshots_of(std::string_view backup_id,
                                         std::string_view origin_id = {}) const;
  [[nodiscard]] CommandLine snapshot(std::string_view snapshot_id) const;
  [[nodiscard]] CommandLine index_entries(std::string_view path) const;

  [[nodiscard]] CommandLine init() const;
  // Stores the standard input in a snapshot whose tags have the arguments.
  [[nodiscard]] CommandLine add_index_entry(std::string_view path, std::string_view entry) const;
  [[nodiscard]] CommandLine unlock() const;
  // Skips the files whose inode, size and times are as in the snapshot `parent_id`, which must be
  // of the same volume. Without one, reads all files [P-XFER-8].
  [[nodiscard]] CommandLine back_up_files(const SnapshotTags& tags,
                                          std::string_view parent_id = {}) const;
  // Backs up the stream of blocks that restic reads from standard input.
  [[nodiscard]] CommandLine back_up_blocks(const SnapshotTags& tags) const;
  // Restores to the volume, including the owner, mode and times of its root directory. Omits
  // trusted.* xattrs if restic supports that [P-XFER-4]: a backup of btrfs contains them, but
  // restic lacks the capability to set them.
  [[nodiscard]] CommandLine restore_files(std::string_view snapshot_id) const;
  // Does not modify the volume. Compares the content of each file with the hashes in the
  // repository, and reports matching files as skipped.
  [[nodiscard]] CommandLine compare_files(std::string_view snapshot_id) const;
  [[nodiscard]] CommandLine list_files(std::string_view snapshot_id) const;
  // Writes all files as an archive, or the stream of blocks, to standard output.
  [[nodiscard]] CommandLine dump_files(std::string_view snapshot_id) const;
  [[nodiscard]] CommandLine dump_blocks(std::string_view snapshot_id) const;
  // Removes the snapshots but not their data.
  [[nodiscard]] CommandLine forget(const std::vector<std::string>& snapshot_ids) const;
  // Removes data that no snapshot references.
  [[nodiscard]] CommandLine prune() const;

 private:
  [[nodiscard]] CommandLine command(std::vector<std::string> arguments) const;

  std::vector<std::string> common_;
  std::vector<std::string> environment_;
  bool excludes_xattrs_;
};

}  // namespace lvmd::transfers::mover
