#include <linux/ioctl.h>
#include <sys/ioctl.h>

#include <algorithm>
#include <cerrno>

#include "lib/fs_types/fs_type.hpp"
#include "lib/fs_types/repair.hpp"
#include "lib/fs_types/sector.hpp"

namespace lvmd::fs_types {
namespace xfs {
namespace {

// The requests and their arguments are in the kernel's fs/xfs/libxfs/xfs_fs.h, which is part of
// xfsprogs' headers. ioctl_xfs_fsgeometry(2) describes the geometry.
struct Geometry {
  std::uint32_t block_size;
  std::array<std::uint32_t, 6> sections;
  // The maximum percentage of the space that inodes may occupy.
  std::uint32_t inode_percent;
  std::uint64_t data_blocks;
  std::array<std::uint64_t, 3> other_sections;
  std::array<std::uint8_t, 16> uuid;
  std::array<std::uint32_t, 8> layout;
  // The kinds of metadata that the kernel has found damaged, and those that it has checked.
  std::uint32_t sick;
  std::uint32_t checked;
  std::array<std::uint64_t, 17> reserved;
};
static_assert(sizeof(Geometry) == 256);

struct GrowData {
  std::uint64_t blocks;
  std::uint32_t inode_percent;
};
static_assert(sizeof(GrowData) == 16);

constexpr unsigned long kGeometryRequest = _IOR('X', 126, Geometry);
constexpr unsigned long kGrowDataRequest = _IOW('X', 110, GrowData);

Result<Geometry> geometry_of(const MountedFileSystem& mounted) {
  Geometry geometry{};
  if (::ioctl(mounted.directory, kGeometryRequest, &geometry) != 0)
    return fail_errno(errno, "cannot read the xfs geometry of volume " + mounted.volume.name);
  return geometry;
}

Result<FileSystemSize> measure(const MountedFileSystem& mounted) {
  ASSIGN_OR_RETURN(const auto geometry, geometry_of(mounted));
  return FileSystemSize{.bytes = geometry.data_blocks * geometry.block_size,
                        .block = geometry.block_size};
}

int resize(const MountedFileSystem& mounted, std::uint64_t blocks) {
  // The ioctl also sets the inode percentage, so pass the current one.
  const auto geometry = geometry_of(mounted);
  if (!geometry) return EIO;
  GrowData grow{.blocks = blocks, .inode_percent = geometry->inode_percent};
  return ::ioctl(mounted.directory, kGrowDataRequest, &grow) == 0 ? 0 : errno;
}

// Counts the kinds of metadata that the kernel has found damaged since the mount.
Result<std::vector<ErrorCount>> errors(const MountedFileSystem& mounted) {
  ASSIGN_OR_RETURN(const auto geometry, geometry_of(mounted));
  return std::vector<ErrorCount>{
      {"sick", static_cast<std::uint64_t>(std::popcount(geometry.sick))}};
}

// "XFS Algorithms & Data Structures", chapters "Superblocks" and "Journaling Log". The log is a
// ring of records, and each sector begins with the number of the cycle in which it was written.
//
// A freeze writes no unmount record, so the kernel and xfsprogs call the log of every snapshot of a
// mounted XFS dirty. It applies all changes and then logs only the superblock.
class XfsLog {
 public:
  XfsLog(int fd, const Sector& superblock) : fd_(fd) {
    const std::uint64_t start = kLogStart.in(superblock);
    const std::uint64_t bits = kGroupBits.in(superblock);
    // A start of 0 means an external log.
    if (start == 0 || bits > 32) return;
    const std::uint64_t group = start >> bits;
    const std::uint64_t per_block = kBlockSize.in(superblock) / kSectorSize;
    first_ = ((group * kGroupBlocks.in(superblock)) + start - (group << bits)) * per_block;
    count_ = kLogBlocks.in(superblock)*per_block;
  }

  // Examines the records from the newest back to the tail. Older ones are already applied.
  [[nodiscard]] bool is_clean() const {
    const auto head = count_ < kMaxSectors ? std::nullopt : find_head();
    if (!head) return false;
    std::optional<std::uint64_t> tail;
    for (std::uint64_t back = 1; back <= kMaxSectors; ++back) {
      const std::uint64_t at = *head + count_ - back;
      const auto header = read(at);
      if (!header) return false;
      if (kFirstWord.in(*header) != kRecordMagic) continue;
      const auto body =
          read(at + std::max<std::uint64_t>(kBufferSize.in(*header) / kBytesPerHeader, 1));
      if (!body) return false;
      const std::uint64_t operations = kOperations.in(*header);
      if (operations == 1 && (kOperationFlags.in(*body) & kUnmount) != 0) return true;
      if (!logs_only_superblock(*body, operations)) return false;
      if (!tail) tail = kTailSequence.in(*header);
      if (kSequence.in(*header) <= *tail) return true;
    }
    return false;
  }

 private:
  // The superblock.
  static constexpr Field<std::uint32_t> kBlockSize{4};
  static constexpr Field<std::uint64_t> kLogStart{48};
  static constexpr Field<std::uint32_t> kGroupBlocks{84};
  static constexpr Field<std::uint32_t> kLogBlocks{96};
  static constexpr Field<std::uint8_t> kGroupBits{124};
  // The header of a record.
  static constexpr Field<std::uint32_t> kFirstWord{0};
  static constexpr Field<std::uint32_t> kCycle{4};
  static constexpr Field<std::uint64_t> kSequence{16};
  static constexpr Field<std::uint64_t> kTailSequence{24};
  static constexpr Field<std::uint32_t> kOperations{40};
  static constexpr Field<std::uint32_t> kBufferSize{320};
  static constexpr std::uint64_t kRecordMagic = 0xfeedbabe;
  static constexpr std::uint64_t kBytesPerHeader = 32768;
  // An operation, and the item after its header.
  static constexpr Field<std::uint32_t> kOperationLength{4};
  static constexpr Field<std::uint8_t> kOperationFlags{9};
  static constexpr std::size_t kOperationHeader = 12;
  static constexpr Field<std::uint16_t, std::endian::native> kItemType{12};
  static constexpr Field<std::uint64_t, std::endian::native> kItemSector{20};
  static constexpr std::uint64_t kStart = 0x1;
  static constexpr std::uint64_t kUnmount = 0x20;
  static constexpr std::uint64_t kBufferItem = 0x123c;
  // Four records, each padded to the largest stripe unit.
  static constexpr std::uint64_t kMaxSectors = 2048;

  // Such a transaction has five operations: start, header, buffer item, data, commit.
  static bool logs_only_superblock(const Sector& body, std::uint64_t operations) {
    if (operations != 5 || kOperationFlags.in(body) != kStart) return false;
    const std::size_t item = (2 * kOperationHeader) + kOperationLength.in(body, kOperationHeader);
    return kItemType.in(body, item) == kBufferItem && kItemSector.in(body, item) == 0;
  }

  [[nodiscard]] std::optional<Sector> read(std::uint64_t sector) const {
    return read_sector(fd_, first_ + (sector % count_));
  }

  [[nodiscard]] std::optional<std::uint64_t> cycle_of(std::uint64_t number) const {
    const auto sector = read(number);
    if (!sector) return std::nullopt;
    return (kFirstWord.in(*sector) == kRecordMagic ? kCycle : kFirstWord).in(*sector);
  }

  // The first sector that the current cycle has not written.
  [[nodiscard]] std::optional<std::uint64_t> find_head() const {
    const auto current = cycle_of(0);
    std::uint64_t written = 0;
    std::uint64_t head = count_;
    while (head - written > 1) {
      const std::uint64_t middle = written + ((head - written) / 2);
      const auto cycle = cycle_of(middle);
      if (!current || !cycle) return std::nullopt;
      (cycle == current ? written : head) = middle;
    }
    return head;
  }

  int fd_;
  // In sectors.
  std::uint64_t first_ = 0;
  std::uint64_t count_ = 0;
};

bool is_journal_clean(int fd) {
  const auto superblock = read_sector(fd, 0);
  return superblock && XfsLog{fd, *superblock}.is_clean();
}

Status repair(const Device& volume, bool may_discard) {
  // xfs_repair(8) exits with this code while the log has changes, which only the kernel can apply.
  constexpr int kDirtyLog = 2;
  for (const bool is_first : {true, false}) {
    ASSIGN_OR_RETURN(const int code, run_tool(volume, {"xfs_repair"}));
    if (code == 0) return {};
    if (code != kDirtyLog) return repair_with(volume, {"xfs_repair"});
    if (is_first) RETURN_IF_ERROR(replay_in_kernel(volume, "xfs", "nouuid"));
  }
  return last_resort(volume, {"xfs_repair", "-L"}, may_discard);
}

// mkfs creates 4, 8, 16 or 32 allocation groups, so one starts at a quarter of the device.
std::vector<Magic> backup_superblocks(std::uint64_t size) { return {{size / 4, "XFSB"}}; }

// After an expansion, or with alignment to stripes, the backup superblocks are elsewhere. The free
// space trees and the inode trees remain near the start.
constexpr std::array<std::string_view, 7> kBlockMagics{"AB3B", "AB3C", "IAB3", "ABTB",
                                                       "ABTC", "IABT", "XAGF"};

}  // namespace
}  // namespace xfs

extern constexpr FsType kXfs{
    .name = "xfs",
    .min_mkfs_mib = 300,
    .min_pvc_mib = 300,
    .overhead_mib = 64,
    .largest_sector = [](std::string_view head) -> std::uint64_t {
      constexpr Field<std::uint16_t> kSectorBytes{102};
      return head.starts_with("XFSB") ? kSectorBytes.in(sector_in(head, 0)) : 0;
    },
    // The extents that an expansion has added can hold an old signature.
    .mkfs_options = "-f",
    .mkfs_uuid_option = "-m uuid=",
    .repair_command = "xfs_repair",
    .backup_superblocks = xfs::backup_superblocks,
    .block_magics = xfs::kBlockMagics,
    // From xfs(5), without logdev and rtdev.
    .mount_options =
        "allocsize=4k..1g attr2 noattr2 dax dax=always|never|inode grpid bsdgroups nogrpid "
        "sysvgroups filestreams ikeep noikeep inode32 inode64 largeio nolargeio logbufs=2..8 "
        "logbsize=16k..256k noalign norecovery nouuid noquota quota uquota usrquota uqnoenforce "
        "qnoenforce gquota grpquota gqnoenforce pquota prjquota pqnoenforce sunit=0..4g "
        "swidth=0..4g swalloc wsync discard nodiscard",
    .read_only_mount_options = "norecovery",
    .no_recovery_option = "norecovery",
    .duplicate_uuid_option = "nouuid",
    .is_journal_clean = xfs::is_journal_clean,
    .repair = xfs::repair,
    .measure = xfs::measure,
    .resize = xfs::resize,
    .errors = xfs::errors,
};

}  // namespace lvmd::fs_types
