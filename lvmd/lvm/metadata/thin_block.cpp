#include "lvmd/lvm/metadata/thin_block.hpp"

#include <unistd.h>

#include <cerrno>
#include <span>
#include <string_view>

namespace lvmd::metadata {
namespace {

// Every kind of block has its checksum and its own block number at these byte offsets.
constexpr std::size_t kBlockChecksumOffset = 0;
constexpr std::size_t kBlockNumberOffset = 8;

// After their headers, a bitmap has a reference count of two bits for each block, and the index of
// the metadata space map has an entry for each bitmap: its block, and its number of free blocks.
constexpr std::size_t kHeaderBytes = 16;
constexpr std::size_t kIndexEntryBytes = 16;
constexpr std::uint64_t kReferenceCountsPerByte = 4;
constexpr std::uint64_t kBlocksPerBitmap = (kNodeBytes - kHeaderBytes) * kReferenceCountsPerByte;

// The polynomial of CRC-32C (RFC 3720), with its bits reversed.
constexpr std::uint32_t kCastagnoliPolynomial = 0x82f63b78U;

std::uint32_t crc32c(std::string_view bytes) {
  static constexpr auto kCrc32c = [] {
    std::array<std::uint32_t, 256> table{};
    for (std::uint32_t i = 0; i < table.size(); ++i) {
      table[i] = i;
      for (int bit = 0; bit < 8; ++bit)
        table[i] = (table[i] >> 1U) ^ ((table[i] & 1U) * kCastagnoliPolynomial);
    }
    return table;
  }();
  std::uint32_t sum = ~0U;
  for (const char c : bytes)
    sum = kCrc32c[(sum ^ static_cast<unsigned char>(c)) & 0xffU] ^ (sum >> 8U);
  return sum;
}

std::uint32_t checksum(const ThinBlock& block, std::uint32_t kind) {
  // The checksum covers everything after its own field.
  return crc32c({block.page->begin() + kHalfWordBytes, block.page->end()}) ^ kind;
}

void store(ThinBlock::Page& page, std::size_t at, std::uint32_t value) {
  for (std::size_t i = 0; i < sizeof value; ++i)
    page.at(at + i) = static_cast<char>(value >> (8 * i));
}

Failure unreadable_space_map() { return fail(Code::kInternal, "cannot read the new space map"); }

// Counts the free blocks in the bitmap that the entry at the byte offset `entry` of `index` refers
// to. Stores the count in that entry, and writes `index` back to the disk.
Status recount(int fd, ThinBlock& index, std::uint32_t kind, std::size_t entry) {
  ThinBlock bitmap;
  if (entry + kIndexEntryBytes > kNodeBytes || !bitmap.read(fd, index(entry, kWordBytes)) ||
      !bitmap.is_intact(ThinBlock::kBitmap))
    return unreadable_space_map();
  std::uint32_t count = 0;
  for (const char byte : std::span<const char>{*bitmap.page}.subspan(kHeaderBytes))
    for (unsigned shift = 0; shift < 8; shift += 2)
      if ((static_cast<unsigned char>(byte) & (3U << shift)) == 0) ++count;
  store(*index.page, entry + kWordBytes, count);
  store(*index.page, kBlockChecksumOffset, checksum(index, kind));
  const auto offset = static_cast<off_t>(index(kBlockNumberOffset, kWordBytes) * kNodeBytes);
  if (::pwrite(fd, index.page->data(), kNodeBytes, offset) != std::ssize(*index.page) ||
      ::fdatasync(fd) != 0)
    return fail_errno(errno, "write the space map");
  return {};
}

// The index of the data space map is a B-tree, so its rightmost entry refers to the last bitmap.
Status correct_data_space_map(int fd, std::uint64_t block) {
  for (int depth = 0; depth < kDeepestTree; ++depth) {
    ThinBlock node;
    if (!node.read(fd, block) || !node.is_intact(ThinBlock::kNode)) break;
    const bool is_leaf = node.is_leaf();
    const std::size_t value_bytes = is_leaf ? kIndexEntryBytes : kWordBytes;
    const std::uint64_t count = node.entry_count();
    const std::uint64_t end =
        kNodeHeaderBytes + (node.max_entries() * kWordBytes) + (count * value_bytes);
    if (count == 0 || node.bytes_per_value() != value_bytes || end > kNodeBytes) break;
    if (is_leaf) return recount(fd, node, ThinBlock::kNode, end - value_bytes);
    block = node(end - value_bytes, kWordBytes);
  }
  return unreadable_space_map();
}

}  // namespace

bool ThinBlock::read(int fd, std::uint64_t block) {  // NOLINT(*-const): it changes the page
  return ::pread(fd, page->data(), kNodeBytes, static_cast<off_t>(block * kNodeBytes)) ==
             std::ssize(*page) &&
         (*this)(kBlockNumberOffset, kWordBytes) == block;
}

bool ThinBlock::is_intact(std::uint32_t kind) const {
  return (*this)(kBlockChecksumOffset, kHalfWordBytes) == checksum(*this, kind);
}

Status correct_space_maps(int fd) {
  // The offsets of fields of the two struct disk_sm_root in the superblock.
  constexpr std::size_t kDataIndex = 80;
  constexpr std::size_t kMetadataBlocks = 192;
  constexpr std::size_t kMetadataIndex = 208;
  ThinBlock superblock;
  ThinBlock index;
  if (!superblock.read(fd, 0) || !superblock.is_intact(ThinBlock::kSuperblock) ||
      !index.read(fd, superblock(kMetadataIndex, kWordBytes)) ||
      !index.is_intact(ThinBlock::kIndex))
    return unreadable_space_map();
  RETURN_IF_ERROR(correct_data_space_map(fd, superblock(kDataIndex, kWordBytes)));
  const std::uint64_t last = (superblock(kMetadataBlocks, kWordBytes) - 1) / kBlocksPerBitmap;
  return recount(fd, index, ThinBlock::kIndex, kHeaderBytes + (last * kIndexEntryBytes));
}

}  // namespace lvmd::metadata
