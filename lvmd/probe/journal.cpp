#include "lvmd/probe/journal.hpp"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cstdint>
#include <cstring>
#include <optional>

namespace lvmd::probe {
namespace {

constexpr std::uint64_t kSectorSize = 512;
using Sector = std::array<char, kSectorSize>;

std::optional<Sector> read_sector(int fd, std::uint64_t number) {
  Sector sector{};
  const auto offset = static_cast<off_t>(number * kSectorSize);
  if (::pread(fd, sector.data(), sector.size(), offset) != std::ssize(sector)) return std::nullopt;
  return sector;
}

template <typename Number, std::endian kOrder = std::endian::big>
struct Field {
  std::size_t offset;

  // The value in a structure that begins at `base`; all ones if it lies beyond the sector.
  [[nodiscard]] std::uint64_t in(const Sector& sector, std::size_t base = 0) const {
    Number number{};
    if (base + offset + sizeof number > sector.size()) return static_cast<Number>(-1);
    std::memcpy(&number, &sector.at(base + offset), sizeof number);
    return kOrder == std::endian::native ? number : std::byteswap(number);
  }
};

// Documentation/filesystems/ext4/super.rst of the kernel. A freeze clears the flag.
bool is_ext4_clean(int fd) {
  constexpr Field<std::uint32_t, std::endian::little> kIncompatibleFeatures{0x60};
  constexpr std::uint64_t kNeedsRecovery = 0x4;
  const auto superblock = read_sector(fd, 2);
  return superblock && (kIncompatibleFeatures.in(*superblock) & kNeedsRecovery) == 0;
}

// "On-disk Format" of the btrfs documentation. fsync(2) writes a log tree, and a commit drops it.
bool is_btrfs_clean(int fd) {
  constexpr Field<std::uint64_t, std::endian::little> kLogRoot{0x60};
  const auto superblock = read_sector(fd, 128);
  return superblock && kLogRoot.in(*superblock) == 0;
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

  // Examines the records from the newest back to the tail, before which all is applied.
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

}  // namespace

bool is_journal_clean(int fd, std::string_view fs_type) {
  if (fs_type == "ext4") return is_ext4_clean(fd);
  if (fs_type == "btrfs") return is_btrfs_clean(fd);
  const auto superblock = read_sector(fd, 0);
  return superblock && XfsLog{fd, *superblock}.is_clean();
}

}  // namespace lvmd::probe
