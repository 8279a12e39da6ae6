#include "lib/fs_types/ext4.hpp"

#include <linux/ioctl.h>
#include <sys/ioctl.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <fstream>

#include "lib/base/run_program.hpp"
#include "lib/base/unique_fd.hpp"
#include "lib/fs_types/fs_type.hpp"
#include "lib/fs_types/repair.hpp"
#include "lib/fs_types/sector.hpp"

namespace lvmd::fs_types {
namespace ext4 {
namespace {

// EXT4_IOC_RESIZE_FS of the kernel's fs/ext4/ext4.h: Debian 12 installs no header that has it.
constexpr unsigned long kResizeRequest = _IOW('f', 16, std::uint64_t);

// Documentation/filesystems/ext4/super.rst of the kernel. Numbers are little-endian.
constexpr off_t kSuperblockOffset = 1024;
constexpr std::size_t kBlocksLow = 0x4;
constexpr std::size_t kLogBlockSize = 0x18;
constexpr std::size_t kMagic = 0x38;
constexpr std::size_t kState = 0x3a;
constexpr std::size_t kCompatible = 0x5c;
constexpr std::size_t kIncompatible = 0x60;
constexpr std::size_t kReadOnlyCompatible = 0x64;
constexpr std::size_t kBlocksHigh = 0x150;
constexpr std::uint32_t kMagicNumber = 0xef53;
constexpr std::uint32_t k64Bit = 0x80;
constexpr std::uint32_t kCleanlyUnmounted = 0x1;
constexpr std::uint32_t kErrorsRecorded = 0x2;
constexpr std::uint32_t kHasJournal = 0x4;
constexpr std::uint32_t kNeedsRecovery = 0x4;
constexpr std::uint32_t kProject = 0x2000;
constexpr std::uint32_t kMaxLogBlockSize = 6;

std::uint32_t number_at(const Superblock& superblock, std::size_t offset, std::size_t size = 4) {
  std::uint32_t number = 0;
  for (std::size_t i = size; i > 0; --i) number = number << 8U | superblock.at(offset + i - 1);
  return number;
}

Result<Superblock> read_superblock(const Device& volume) {
  // A mounted file system keeps its superblock in the cache of the device, so this read returns the
  // current one.
  Superblock superblock{};
  if (::pread(volume.fd, superblock.data(), superblock.size(), kSuperblockOffset) < 0)
    return fail_errno(errno, "cannot read the superblock of " + volume.path);
  return superblock;
}

Result<FileSystemSize> measure(const MountedFileSystem& mounted) {
  // statfs(2) leaves out what metadata occupies.
  ASSIGN_OR_RETURN(const auto superblock, read_superblock(mounted.volume));
  return size_in(superblock);
}

int resize(const MountedFileSystem& mounted, std::uint64_t blocks) {
  return ::ioctl(mounted.directory, kResizeRequest, &blocks) == 0 ? 0 : errno;
}

// A freeze clears the flag "needs recovery". After an error, the flag can be clear although the
// journal is not empty: see keep_journal().
bool is_journal_clean(int fd) {
  constexpr Field<std::uint32_t, std::endian::little> kIncompatibleFeatures{kIncompatible};
  constexpr Field<std::uint16_t, std::endian::little> kStateFlags{kState};
  const auto superblock = read_sector(fd, 2);
  return superblock && (kIncompatibleFeatures.in(*superblock) & kNeedsRecovery) == 0 &&
         (kStateFlags.in(*superblock) & kErrorsRecorded) == 0;
}

Result<bool> needs_check(const Device& volume) {
  ASSIGN_OR_RETURN(const auto superblock, read_superblock(volume));
  return requires_fsck(superblock);
}

bool needs_recovery(const Superblock& superblock) {
  return (number_at(superblock, kIncompatible) & kNeedsRecovery) != 0;
}

bool is_journal_empty(const Device& volume) {
  const std::array<std::string, 2> arguments{"-h", volume.path};
  const auto dump = run_program("/sbin/dumpe2fs", arguments, std::chrono::minutes{1});
  if (!dump) return false;
  const std::string& text = dump->out;
  constexpr std::string_view kFirstBlockField = "\nJournal start:";
  const std::size_t start = text.find_first_of("0123456789", text.rfind(kFirstBlockField));
  return start == std::string::npos || text[start] == '0';
}

// If an unmount cannot empty the journal, Linux can record an error, but still clear
// needs_recovery. The next mount would then discard the journal, with changes that fsync(2) has
// confirmed.
Status keep_journal(const Device& volume) {
  ASSIGN_OR_RETURN(auto superblock, read_superblock(volume));
  if (!requires_fsck(superblock) || needs_recovery(superblock) ||
      (number_at(superblock, kCompatible) & kHasJournal) == 0 || is_journal_empty(volume))
    return {};
  ASSIGN_OR_RETURN(const auto done, run_to_completion({"debugfs", "-w", "-n", "-R",
                                                       "feature needs_recovery", volume.path}));
  // debugfs exits with 0 after an error too.
  ASSIGN_OR_RETURN(superblock, read_superblock(volume));
  if (needs_recovery(superblock)) return {};
  return fail(Code::kFailedPrecondition,
              "a mount would discard the journal of volume {}, and debugfs cannot prevent that: {}",
              volume.name, done.output)
      .because(reason::kFileSystemDamaged);
}

// e2fsck discards a journal that it cannot replay, as in a full pool. The kernel keeps it.
Status replay_journal(const Device& volume) {
  ASSIGN_OR_RETURN(const auto superblock, read_superblock(volume));
  if (!needs_recovery(superblock)) return {};
  ASSIGN_OR_RETURN(const bool replayed, replay_in_kernel(volume, "ext4", "errors=remount-ro"));
  if (replayed) return {};
  return fail(
             Code::kFailedPrecondition,
             "the kernel cannot replay the journal of volume {}, because the journal is damaged or "
             "a disk fails",
             volume.name)
      .because(reason::kFileSystemDamaged);
}

Status check(const Device& volume) {
  RETURN_IF_ERROR(keep_journal(volume));
  RETURN_IF_ERROR(replay_journal(volume));
  // The exit code of e2fsck after it has repaired everything (e2fsck(8)).
  constexpr int kRepaired = 1;
  ASSIGN_OR_RETURN(const auto done, run_to_completion({"e2fsck", "-p", volume.path}));
  const ExitStatus& status = done.status;
  if (status.succeeded() || (status.signal == 0 && status.code == kRepaired)) return {};
  return fail(Code::kFailedPrecondition,
              "the ext4 file system on volume {} is damaged, and e2fsck -p {}: {}. "
              "Run e2fsck {} by hand, or restore the volume from a backup",
              volume.name, describe(status), done.output, volume.path)
      .because(reason::kFileSystemDamaged);
}

Status repair(const Device& volume, bool /*may_discard*/) {
  // A failure of these two steps does not stop the repair, because e2fsck then handles the journal.
  if (keep_journal(volume)) static_cast<void>(replay_journal(volume));
  // The exit codes up to 3 mean that all errors were corrected (e2fsck(8)).
  constexpr int kLastCorrectedExitCode = 3;
  return repair_with(volume, {"e2fsck", "-f", "-y"}, kLastCorrectedExitCode);
}

Status enable_features(const Device& volume, std::span<const std::string> options) {
  RETURN_IF_ERROR(keep_journal(volume));
  // Without the feature `project`, the kernel refuses the mount option `prjquota`.
  if (!std::ranges::contains(options, "prjquota")) return {};
  ASSIGN_OR_RETURN(const auto superblock, read_superblock(volume));
  if ((number_at(superblock, kReadOnlyCompatible) & kProject) != 0) return {};
  ASSIGN_OR_RETURN(const auto done, run_to_completion({"tune2fs", "-O", "project,quota", "-Q",
                                                       "prjquota", volume.path}));
  if (done.status.succeeded()) return {};
  return fail(Code::kFailedPrecondition,
              "cannot enable ext4 project quotas (prjquota) on volume {}: tune2fs {}: {}",
              volume.name, describe(done.status), done.output)
      .because(reason::kMountRefused);
}

Result<std::vector<ErrorCount>> errors(const MountedFileSystem& mounted) {
  return std::vector<ErrorCount>{{"errors_count", error_count(mounted.volume.number).value_or(0)}};
}

// The first backup superblock is at the start of block group 1, whose offset depends on the block
// size. The bytes are the field s_max_mnt_count (-1) and the magic number that follows it.
std::vector<Magic> backup_superblocks(std::uint64_t /*size*/) {
  constexpr std::string_view kBytes = "\xff\xff\x53\xef";
  constexpr unsigned kMaxMountCount = 0x36;
  constexpr unsigned kGroupWith1KibBlocks = (8U << 20U) + 1024;
  constexpr unsigned kGroupWith2KibBlocks = 32U << 20U;
  constexpr unsigned kGroupWith4KibBlocks = 128U << 20U;
  return {{kGroupWith1KibBlocks + kMaxMountCount, kBytes},
          {kGroupWith2KibBlocks + kMaxMountCount, kBytes},
          {kGroupWith4KibBlocks + kMaxMountCount, kBytes}};
}

// A small ext4 has no backup superblock, but it has a root directory: inode 2, named ".".
constexpr std::array kBlockMagics{
    std::string_view{"\x02\0\0\0\x0c\0\x01\x02.\0\0\0\x02\0\0\0", 16}};
constexpr std::array<std::string_view, 2> kAliases{"ext2", "ext3"};

}  // namespace

Result<FileSystemSize> size_in(const Superblock& superblock) {
  const std::uint32_t log_block_size = number_at(superblock, kLogBlockSize);
  if (number_at(superblock, kMagic, 2) != kMagicNumber || log_block_size > kMaxLogBlockSize)
    return fail(Code::kInternal, "the volume has no ext4 superblock");
  std::uint64_t blocks = number_at(superblock, kBlocksLow);
  if ((number_at(superblock, kIncompatible) & k64Bit) != 0)
    blocks |= std::uint64_t{number_at(superblock, kBlocksHigh)} << 32U;
  const std::uint64_t block = std::uint64_t{1024} << log_block_size;
  return FileSystemSize{.bytes = blocks * block, .block = block};
}

bool requires_fsck(const Superblock& superblock) {
  if (number_at(superblock, kMagic, 2) != kMagicNumber) return false;
  const std::uint32_t state = number_at(superblock, kState, 2);
  const bool has_journal = (number_at(superblock, kCompatible) & kHasJournal) != 0;
  return (state & kErrorsRecorded) != 0 || (!has_journal && (state & kCleanlyUnmounted) == 0);
}

std::optional<std::uint64_t> error_count(dev_t device, const std::string& sysfs) {
  std::error_code error;
  // The directory of an ext4 has the kernel's name of the device, such as dm-3.
  const auto block_device = std::filesystem::canonical(
      fmt::format("{}/dev/block/{}:{}", sysfs, major(device), minor(device)), error);
  std::ifstream file{sysfs + "/fs/ext4/" + block_device.filename().string() + "/errors_count"};
  std::uint64_t count = 0;
  if (error || !(file >> count)) return std::nullopt;
  return count;
}

}  // namespace ext4

extern constexpr FsType kExt4{
    .name = "ext4",
    .aliases = ext4::kAliases,
    .min_mkfs_mib = 1,
    .min_pvc_mib = 32,
    .overhead_mib = 3,
    .mkfs_inodes_option = "-N",
    .largest_sector = [](std::string_view head) -> std::uint64_t {
      const Sector superblock = sector_in(head, 2);
      const std::uint64_t magic =
          Field<std::uint16_t, std::endian::little>{ext4::kMagic}.in(superblock);
      const std::uint64_t log_block_size =
          Field<std::uint32_t, std::endian::little>{ext4::kLogBlockSize}.in(superblock);
      if (magic != ext4::kMagicNumber || log_block_size > ext4::kMaxLogBlockSize) return 0;
      return 1024U << log_block_size;
    },
    // -F does not ask before it formats a whole device. Data volumes need no blocks reserved for
    // root.
    .mkfs_options = "-F -m 0",
    .mkfs_uuid_option = "-U ",
    .repair_command = "e2fsck",
    .backup_superblocks = ext4::backup_superblocks,
    .block_magics = ext4::kBlockMagics,
    // From ext4(5), without journal_dev, journal_path and errors=panic.
    .mount_options =
        "acl noacl bsddf minixdf check=none nocheck debug errors=remount-ro|continue grpid "
        "bsdgroups nogrpid sysvgroups quota noquota usrquota grpquota prjquota nouid32 oldalloc "
        "orlov resgid=0..4g resuid=0..4g sb=0..4g user_xattr nouser_xattr noload norecovery "
        "data=ordered|journal|writeback data_err=ignore|abort barrier barrier=0|1 nobarrier "
        "commit=0..2147483 jqfmt=vfsold|vfsv0|vfsv1 usrjquota=* grpjquota=* journal_checksum "
        "nojournal_checksum journal_async_commit journal_ioprio=0..7 inode_readahead_blks=0..64k "
        "stripe=0..4g delalloc nodelalloc max_batch_time=0..4g min_batch_time=0..4g abort "
        "auto_da_alloc auto_da_alloc=0|1 noauto_da_alloc init_itable init_itable=0..4g "
        "noinit_itable block_validity noblock_validity dioread_lock dioread_nolock "
        "nodioread_nolock max_dir_size_kb=0..4g i_version nombcache bh nobh dax "
        "dax=always|never|inode inlinecrypt prefetch_block_bitmaps no_prefetch_block_bitmaps "
        "mb_optimize_scan=0|1 discard nodiscard",
    .no_recovery_option = "noload",
    .options_need_recovery = true,
    .default_errors_option = "errors=remount-ro",
    .is_journal_clean = ext4::is_journal_clean,
    .needs_check = ext4::needs_check,
    .check = ext4::check,
    .repair = ext4::repair,
    .enable_features = ext4::enable_features,
    .measure = ext4::measure,
    .resize = ext4::resize,
    .errors = ext4::errors,
};

}  // namespace lvmd::fs_types
