#include "lvmd/lvm/metadata/thin_block.hpp"

#include <unistd.h>

#include <cerrno>
#include <span>
#include <string_view>

namespace lvmd::metadata {
namespace {

// After their headers, a bitmap has a reference count of two bits for each block, and the index of
// the metadata space map has an entry for each bitmap: its block, and its number of free blocks.
constexpr std::size_t kHeaderBytes = 16;
constexpr std::size_t kIndexEntryBytes = 16;
constexpr std::uint64_t kBlocksPerBitmap = (kNodeBytes - kHeaderBytes) * 4;

std::uint32_t crc32c(std::string_view bytes) {
  static constexpr auto kCrc32c = [] {
    std::array<std::uint32_t, 256> table{};
    for (std::uint32_t i = 0; i < table.size(); ++i) {
      table[i] = i;
      for (int bit = 0; bit < 8; ++bit)
        table[i] = (table[i] >> 1U) ^ ((table[i] & 1U) * 0x82f63b78U);
    }
    return table;
  }();
  std::uint32_t sum = ~0U;
  for (const char c : bytes)
    sum = kCrc32c[(sum ^ static_cast<unsigned char>(c)) & 0xffU] ^ (sum >> 8U);
  return sum;
}

std::uint32_t checksum(const ThinBlock& block, std::uint32_t kind) {
  return crc32c({block.page->begin() + 4, block.page->end()}) ^ kind;
}

void store(ThinBlock::Page& page, std::size_t at, std::uint32_t value) {
  for (std::size_t i = 0; i < sizeof value; ++i)
    page.at(at + i) = static_cast<char>(value >> (8 * i));
}

Failure unreadable_space_map() { return fail(Code::kInternal, "cannot read the new space map"); }

// Recounts the bitmap of the index entry at the offset `entry` of `index`, and writes that block.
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
  store(*index.page, 0, checksum(index, kind));
  const auto offset = static_cast<off_t>(index(8, kWordBytes) * kNodeBytes);
  if (::pwrite(fd, index.page->data(), kNodeBytes, offset) != std::ssize(*index.page) ||
      ::fdatasync(fd) != 0)
    return fail_errno(errno, "write the space map");
  return {};
}

// The index of the data space map is a B-tree.
Status correct_data_space_map(int fd, std::uint64_t block) {
  for (int depth = 0; depth < kDeepestTree; ++depth) {
    ThinBlock node;
    if (!node.read(fd, block) || !node.is_intact(ThinBlock::kNode)) break;
    const bool is_leaf = node(4, 4) == 2;
    const std::size_t value_bytes = is_leaf ? kIndexEntryBytes : kWordBytes;
    const std::uint64_t count = node(16, 4);
    const std::uint64_t end = kNodeHeaderBytes + (node(20, 4) * kWordBytes) + (count * value_bytes);
    if (count == 0 || node(24, 4) != value_bytes || end > kNodeBytes) break;
    if (is_leaf) return recount(fd, node, ThinBlock::kNode, end - value_bytes);
    block = node(end - value_bytes, kWordBytes);
  }
  return unreadable_space_map();
}

}  // namespace

bool ThinBlock::read(int fd, std::uint64_t block) {  // NOLINT(*-const): it changes the page
  return ::pread(fd, page->data(), kNodeBytes, static_cast<off_t>(block * kNodeBytes)) ==
             std::ssize(*page) &&
         (*this)(8, 8) == block;
}

bool ThinBlock::is_intact(std::uint32_t kind) const {
  return (*this)(0, 4) == checksum(*this, kind);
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
