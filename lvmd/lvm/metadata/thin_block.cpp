#include "lvmd/lvm/metadata/thin_block.hpp"

#include <unistd.h>

#include <cerrno>
#include <span>
#include <string_view>

namespace lvmd::metadata {
namespace {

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

// A bitmap has a header, and then a reference count of two bits for each chunk.
std::uint32_t count_free_chunks(const ThinBlock& bitmap) {
  constexpr std::size_t kHeaderBytes = 16;
  std::uint32_t count = 0;
  for (const char byte : std::span<const char>{*bitmap.page}.subspan(kHeaderBytes))
    for (unsigned shift = 0; shift < 8; shift += 2)
      if ((static_cast<unsigned char>(byte) & (3U << shift)) == 0) ++count;
  return count;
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

Status correct_free_chunks(int fd) {
  // The offset in the superblock of the tree with a struct disk_index_entry for each bitmap.
  constexpr std::size_t kBitmapRoot = 80;
  constexpr std::size_t kIndexEntryBytes = 16;
  const auto damaged = [] { return fail(Code::kInternal, "cannot read the new space map"); };
  ThinBlock node;
  if (!node.read(fd, 0) || !node.is_intact(ThinBlock::kSuperblock)) return damaged();
  std::uint64_t block = node(kBitmapRoot, kWordBytes);
  for (int depth = 0; depth < kDeepestTree; ++depth) {
    if (!node.read(fd, block) || !node.is_intact(ThinBlock::kNode)) break;
    const bool is_leaf = node(4, 4) == 2;
    const std::size_t value_bytes = is_leaf ? kIndexEntryBytes : kWordBytes;
    const std::uint64_t count = node(16, 4);
    const std::uint64_t end = kNodeHeaderBytes + (node(20, 4) * kWordBytes) + (count * value_bytes);
    if (count == 0 || node(24, 4) != value_bytes || end > kNodeBytes) break;
    const std::size_t last = end - value_bytes;
    if (!is_leaf) {
      block = node(last, kWordBytes);
      continue;
    }
    ThinBlock bitmap;
    if (!bitmap.read(fd, node(last, kWordBytes)) || !bitmap.is_intact(ThinBlock::kBitmap)) break;
    store(*node.page, last + kWordBytes, count_free_chunks(bitmap));
    store(*node.page, 0, checksum(node, ThinBlock::kNode));
    if (::pwrite(fd, node.page->data(), kNodeBytes, static_cast<off_t>(block * kNodeBytes)) !=
            std::ssize(*node.page) ||
        ::fdatasync(fd) != 0)
      return fail_errno(errno, "write the space map");
    return {};
  }
  return damaged();
}

}  // namespace lvmd::metadata
