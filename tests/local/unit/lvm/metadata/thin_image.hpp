// Builds the metadata of a thin pool, for the unit tests and for a fuzzer.
#pragma once

#include <sys/mman.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstdlib>
#include <map>
#include <string>

#include "lib/base/files.hpp"
#include "lib/base/unique_fd.hpp"
#include "lvmd/lvm/metadata/thin_block.hpp"
#include "lvmd/lvm/metadata/thin_metadata.hpp"

namespace lvmd::metadata {

// Block 0 is the superblock, and each other block gets the next number.
class ThinImage {
 public:
  using Entries = std::map<std::uint64_t, std::uint64_t>;

  static constexpr std::uint64_t kBranch = 1;
  static constexpr std::uint64_t kLeaf = 2;

  // Each node gets room for `spare_entries` more entries, as far as they fit. That moves its
  // values.
  explicit ThinImage(std::size_t spare_entries = 0) : spare_entries_(spare_entries) {}

  // These return the number of the new block.
  std::uint64_t node(std::uint64_t flags, std::size_t value_bytes, const Entries& entries) {
    const std::uint64_t block = bytes_.size() / 4096;
    const std::size_t capacity =
        std::min(entries.size() + spare_entries_, 4064 / (8 + value_bytes));
    std::string body;
    put(body, flags, 4);
    put(body, block, 8);
    put(body, entries.size(), 4);
    put(body, capacity, 4);
    put(body, value_bytes, 8);
    for (const auto& [key, value] : entries) put(body, key, 8);
    body.append((capacity - entries.size()) * 8, '\0');
    for (const auto& [key, value] : entries) put(body, value, value_bytes);
    bytes_ += with_checksum(body, 121107U);
    return block;
  }
  std::uint64_t branch(const Entries& children) { return node(kBranch, 8, children); }
  std::uint64_t mappings(Entries chunks, std::uint64_t time = 0) {
    for (auto& [offset, chunk] : chunks) chunk = (chunk << 24U) | time;
    return node(kLeaf, 8, chunks);
  }

  void commit(std::uint64_t root, std::uint64_t chunks, std::uint64_t volume = 7) {
    node(kLeaf, 8, {{volume, root}});
    node(kLeaf, 24, {{volume, chunks}});
  }

  void commit_with_reserved_chunk(std::uint64_t root, std::uint64_t chunks) {
    node(kLeaf, 8, {{7, root}, {kFirstReservedThinId, mappings({{0, 99}})}});
    node(kLeaf, 24, {{7, chunks}, {kFirstReservedThinId, 1}});
  }

  // Returns a leaf of the data space map with one bitmap, which claims to have no free chunk.
  std::uint64_t space_map(std::uint64_t key, const std::string& reference_counts) {
    return node(kLeaf, 16, {{key, add(reference_counts, ThinBlock::kBitmap)}});
  }

  // Like space_map(), for the index of the metadata space map, with two bitmaps.
  std::uint64_t index(const std::string& last_reference_counts) {
    std::string entries;
    put(entries, add("", ThinBlock::kBitmap), 16);
    put(entries, add(last_reference_counts, ThinBlock::kBitmap), 16);
    return add(entries, ThinBlock::kIndex);
  }

  // Writes a superblock with a number at each offset.
  void superblock(const Entries& fields) {
    std::string body;
    for (const auto& [offset, value] : fields) {
      body.resize(offset - 4);
      put(body, value, 8);
    }
    bytes_.replace(0, 4096, with_checksum(body, ThinBlock::kSuperblock));
  }

  // Writes a superblock that names the two trees whose keys are the thin ids.
  void publish(std::uint64_t roots, std::uint64_t details, std::uint64_t chunk_sectors) {
    superblock({{40, 2}, {320, roots}, {328, details}, {336, chunk_sectors}});
  }

  // Makes a commit without details the last one. It also has a device that LVM has removed.
  void last_commit(std::uint64_t root) {
    superblock({{320, node(kLeaf, 8, {{3, root}, {7, root}})}});
  }

  [[nodiscard]] UniqueFd open() const {
    UniqueFd fd{::memfd_create("metadata", MFD_CLOEXEC)};
    if (!write_all(fd.get(), bytes_, "the metadata")) std::abort();
    return fd;
  }

  void damage(std::uint64_t block) { bytes_.at((block * 4096) + 4000) ^= 1; }

  // Changes a byte of the superblock or of a node, and corrects the checksum.
  void forge(std::uint64_t block, std::size_t offset, char value) {
    bytes_.at((block * 4096) + offset) = value;
    bytes_.replace(block * 4096, 4096,
                   with_checksum(bytes_.substr((block * 4096) + 4, 4092),
                                 block == 0 ? ThinBlock::kSuperblock : ThinBlock::kNode));
  }

 private:
  static void put(std::string& to, std::uint64_t value, std::size_t size) {
    for (; size > 0; --size, value >>= 8U) to += static_cast<char>(value & 0xffU);
  }

  std::uint64_t add(const std::string& content, std::uint32_t kind) {
    const std::uint64_t block = bytes_.size() / 4096;
    std::string header(4, '\0');
    put(header, block, 8);
    bytes_ += with_checksum(header + content, kind);
    return block;
  }

  static std::string with_checksum(std::string body, std::uint32_t kind) {
    static constexpr auto kRemainders = [] {
      std::array<std::uint32_t, 256> all{};
      for (std::uint32_t byte = 0; std::uint32_t& crc : all) {
        crc = byte++;
        for (int bit = 0; bit < 8; ++bit) crc = (crc >> 1U) ^ ((crc & 1U) * 0x82f63b78U);
      }
      return all;
    }();
    body.resize(4092);
    std::uint32_t crc = ~0U;
    for (const char c : body)
      crc = (crc >> 8U) ^ kRemainders[(crc ^ static_cast<unsigned char>(c)) & 0xffU];
    std::string block;
    put(block, crc ^ kind, 4);
    return block + body;
  }

  std::size_t spare_entries_;
  std::string bytes_ = std::string(4096, '\0');
};

}  // namespace lvmd::metadata
