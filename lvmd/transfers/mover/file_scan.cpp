#include <fcntl.h>
#include <fts.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <climits>
#include <memory>
#include <set>
#include <string>
#include <string_view>

#include "lib/base/utf8.hpp"
#include "lib/fs_types/fs_type.hpp"
#include "lvmd/transfers/mover/file_node.hpp"
#include "lvmd/transfers/mover/task.hpp"

namespace lvmd::transfers::mover {
namespace {

constexpr std::uint64_t kMebibyte = std::uint64_t{1} << 20U;

std::uint64_t rounded_up(std::uint64_t bytes, std::uint64_t unit) {
  return (bytes + unit - 1) / unit * unit;
}

// st_blocks counts shared and compressed extents in full, as a restore writes them.
std::uint64_t restored_bytes(const char* path, const struct stat& status) {
  const auto size = static_cast<std::uint64_t>(status.st_size);
  std::uint64_t bytes = static_cast<std::uint64_t>(status.st_blocks) * S_BLKSIZE;
  if (!S_ISREG(status.st_mode) || bytes >= size) return bytes;
  // restic writes the zeros between the data of a sparse file and the ends of its own chunks.
  const UniqueFd file{::open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC)};
  for (off_t at = ::lseek(file.get(), 0, SEEK_DATA); at >= 0 && bytes < size;
       at = ::lseek(file.get(), ::lseek(file.get(), at, SEEK_HOLE), SEEK_DATA))
    bytes += kMebibyte;
  return std::min(bytes, size);
}

// restic stores the names of extended attributes as JSON strings.
bool has_invalid_xattr_name(const char* path) {
  const ssize_t size = ::llistxattr(path, nullptr, 0);
  if (size <= 0) return false;
  std::string names(static_cast<std::size_t>(size), '\0');
  if (::llistxattr(path, names.data(), names.size()) < 0) return false;
  for (std::string_view rest = names; !rest.empty(); rest.remove_prefix(character_size(rest)))
    if (character_size(rest) == 0) return true;
  return false;
}

std::string_view obstacle_of(const FTSENT& entry) {
  if (entry.fts_pathlen >= PATH_MAX) return "a path that is too long for restic";
  if (entry.fts_info == FTS_NS || entry.fts_info == FTS_ERR) return {};
  const struct stat& status = *entry.fts_statp;
  if (!can_restore_time(status.st_mtim.tv_sec)) return "a file whose time restic cannot restore";
  if (!S_ISREG(status.st_mode) && !S_ISDIR(status.st_mode) && status.st_nlink > 1)
    return "hard links to a symbolic link or a special file";
  if (has_invalid_xattr_name(entry.fts_path))
    return "an extended attribute whose name is not UTF-8";
  return {};
}

}  // namespace

// The defaults of mke2fs.conf, less a margin. The other file systems allow more.
std::uint64_t inodes_in(std::uint64_t size) {
  if (size < 512 * kMebibyte) return size / 4400;
  return size / (size < 4 * kMebibyte * kMebibyte ? 17000 : 68000);
}

StepResult<FileScan> scan_files(const Task& task, const std::string& fs_type) {
  constexpr std::uint64_t kFileSystemBlock = 4096;
  // An inode and a directory entry.
  constexpr std::uint64_t kEntryBytes = 1024;
  task.record().step("scanning");
  std::string root{kVolumePath};
  const std::array<char*, 2> roots{root.data(), nullptr};
  const std::unique_ptr<FTS, int (*)(FTS*)> tree{
      ::fts_open(roots.data(), FTS_PHYSICAL | FTS_NOCHDIR, nullptr), &::fts_close};
  if (!tree) return failed(code::kBackup, cause::kMoverFailed, errno_error(errno, root).message);
  std::uint64_t bytes = fs_types::find(fs_type)->overhead_mib * kMebibyte;
  std::uint64_t entries = 0;
  std::set<std::pair<dev_t, ino_t>> linked;
  std::string_view obstacle;
  while (const FTSENT* const entry = ::fts_read(tree.get())) {
    if (entry->fts_info == FTS_DP) continue;
    if (obstacle.empty()) obstacle = obstacle_of(*entry);
    // restic reports what is unreadable.
    if (entry->fts_info == FTS_NS || entry->fts_info == FTS_ERR) continue;
    const struct stat& status = *entry->fts_statp;
    bytes += kEntryBytes;
    if (S_ISDIR(status.st_mode) || status.st_nlink == 1 ||
        linked.emplace(status.st_dev, status.st_ino).second)
      bytes += rounded_up(restored_bytes(entry->fts_path, status), kFileSystemBlock);
    if (++entries % 256 != 0) continue;
    task.record().reset_stall_timer();
    if (auto failure = task.supervision().check()) return std::unexpected(*std::move(failure));
  }
  std::uint64_t size = std::max(task.volume.size_bytes, rounded_up(bytes / 85 * 100, kMebibyte));
  while (inodes_in(size) < entries) size = rounded_up(size + (size / 8), kMebibyte);
  if (size > task.volume.size_bytes)
    obstacle = "files that may not fit into a new file system of its size";
  return FileScan{.size_bytes = size, .obstacle = obstacle};
}

}  // namespace lvmd::transfers::mover
