// The blocks of a thin pool's metadata, as Linux defines them in drivers/md/persistent-data.
#pragma once

#include <array>
#include <cstdint>
#include <memory>

#include "lib/base/result.hpp"

namespace lvmd::metadata {

inline constexpr std::size_t kNodeBytes = 4096;
inline constexpr std::size_t kNodeHeaderBytes = 32;
// The size of a key, and of the number of a block.
inline constexpr std::size_t kWordBytes = 8;
// The size of a 32-bit field, such as a checksum or a count.
inline constexpr std::size_t kHalfWordBytes = 4;
// Readers treat a deeper tree as damaged, so that a cycle of nodes cannot keep them busy forever.
inline constexpr int kDeepestTree = 8;

// The superblock, a node of a B-tree, or a bitmap or the index of a space map.
struct ThinBlock {
  // The kernel combines the checksum of each kind of block with one of these values by XOR.
  static constexpr std::uint32_t kNode = 121107;
  static constexpr std::uint32_t kSuperblock = 160774;
  static constexpr std::uint32_t kBitmap = 240779;
  static constexpr std::uint32_t kIndex = 160478;

  // Direct IO needs an aligned buffer. The page is on the heap, because the address sanitizer of
  // g++ does not preserve this alignment on the stack.
  struct alignas(kNodeBytes) Page : std::array<char, kNodeBytes> {};
  std::unique_ptr<Page> page = std::make_unique<Page>();

  // Returns the little-endian number of `size` bytes at the offset `at`.
  [[nodiscard]] std::uint64_t operator()(std::size_t at, std::size_t size) const {
    std::uint64_t value = 0;
    while (size-- > 0) value = (value << 8U) | static_cast<unsigned char>((*page)[at + size]);
    return value;
  }

  // The fields of struct node_header in dm-btree-internal.h. Only a node of a B-tree has them.
  [[nodiscard]] bool is_leaf() const {
    constexpr std::size_t kFlagsOffset = 4;
    constexpr std::uint64_t kLeafNodeFlag = 2;
    return (*this)(kFlagsOffset, kHalfWordBytes) == kLeafNodeFlag;
  }
  [[nodiscard]] std::uint64_t entry_count() const {
    constexpr std::size_t kEntryCountOffset = 16;
    return (*this)(kEntryCountOffset, kHalfWordBytes);
  }
  [[nodiscard]] std::uint64_t max_entries() const {
    constexpr std::size_t kMaxEntriesOffset = 20;
    return (*this)(kMaxEntriesOffset, kHalfWordBytes);
  }
  [[nodiscard]] std::uint64_t bytes_per_value() const {
    constexpr std::size_t kValueSizeOffset = 24;
    return (*this)(kValueSizeOffset, kHalfWordBytes);
  }

  // Returns false after an IO error, or if the content belongs to another block.
  [[nodiscard]] bool read(int fd, std::uint64_t block);
  [[nodiscard]] bool is_intact(std::uint32_t kind) const;
};

// Corrects the number of free blocks in the last bitmap of both space maps, in metadata that
// thin_repair or thin_restore has just written to `fd` [P-DISK-7]. Their version 0.9 counts only
// the blocks that exist, but the kernel expects the count to include those that an extension will
// add. Otherwise it reports these blocks as free and never allocates them, so writes wait forever
// or fail. Idempotent. The metadata must not be in use.
[[nodiscard]] Status correct_space_maps(int fd);

}  // namespace lvmd::metadata
