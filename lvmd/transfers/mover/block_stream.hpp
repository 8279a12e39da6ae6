// The on-disk format of a block-level backup [P-XFER-7]. Numbers are little-endian.
//
//   header   8 bytes "lvmdblk1", u32 size of a block (65536), u32 0, u64 size of the device
//   runs     u64 offset, u32 length, u32 0, then the bytes: blocks that are not all zeros, in the
//            order of their offsets, at most 1 MiB at a time. Offset and length are multiples of
//            the block size, except for the last block of a device whose size is not a multiple.
//   trailer  u64 2^64 - 1, u32 32, u32 0, then SHA-256 of everything before the trailer
//
// A stream is corrupt if it ends before its trailer or if the hash does not match.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "lib/base/result.hpp"
#include "lvmd/transfers/record/sha256.hpp"

namespace lvmd::transfers::mover {

inline constexpr std::size_t kBlockSize = std::size_t{64} << 10U;
inline constexpr std::size_t kMaxRunBytes = std::size_t{1} << 20U;

[[nodiscard]] bool is_zero(std::string_view bytes);

// Encodes the content of a device as a stream, chunk by chunk. Not thread-safe.
class BlockStreamWriter {
 public:
  explicit BlockStreamWriter(std::uint64_t device_size);

  // Returns the start of the stream. Call it once, before runs().
  [[nodiscard]] std::string header();
  // Encodes a chunk of at most kMaxRunBytes bytes. The result is empty if the chunk is all zeros.
  // The offsets must ascend, and be multiples of kBlockSize.
  [[nodiscard]] std::string runs(std::uint64_t offset, std::string_view content);
  // Returns the end of the stream. Call it once, after the last chunk.
  [[nodiscard]] std::string trailer();
  // The hash of everything before the trailer. Valid after trailer().
  [[nodiscard]] const std::string& hash() const { return hash_; }

 private:
  std::uint64_t device_size_;
  transfers::Sha256 sha256_;
  std::string hash_;
};

// Receives the content of a stream.
class BlockTarget {
 public:
  BlockTarget() = default;
  BlockTarget(const BlockTarget&) = delete;
  BlockTarget& operator=(const BlockTarget&) = delete;
  virtual ~BlockTarget() = default;

  // Called first, once.
  [[nodiscard]] virtual Status begin(std::uint64_t device_size) = 0;
  // Called in ascending order of the offsets. The ranges in between are zeros.
  [[nodiscard]] virtual Status write(std::uint64_t offset, std::string_view bytes) = 0;
};

// Parses a stream. Returns OutOfRange for a corrupt stream, because lvmd has no DataLoss code.
// Every other error comes from the target. Not thread-safe.
class BlockStreamReader {
 public:
  explicit BlockStreamReader(BlockTarget& target) : target_(target) {}

  // Parses the next chunk, which may have any size.
  [[nodiscard]] Status add(std::string_view bytes);
  // Call it at the end of the input. Returns OutOfRange if the stream has no trailer.
  [[nodiscard]] Status finish() const;
  // Valid after finish() succeeded.
  [[nodiscard]] const std::string& hash() const { return hash_; }
  [[nodiscard]] std::uint64_t device_size() const { return device_size_; }

 private:
  enum class Part { kHeader, kRunHeader, kRunData, kTrailer, kEnd };

  [[nodiscard]] Status parse_header(std::string_view bytes);
  [[nodiscard]] Status parse_run_header(std::string_view bytes);
  [[nodiscard]] Status parse_trailer(std::string_view bytes);
  [[nodiscard]] std::size_t part_size() const;

  BlockTarget& target_;
  Part part_ = Part::kHeader;
  std::string pending_;
  transfers::Sha256 sha256_;
  std::string hash_;
  std::uint64_t device_size_ = 0;
  // The offset and length of the current run, and the end of the previous run.
  std::uint64_t offset_ = 0;
  std::size_t length_ = 0;
  std::uint64_t end_ = 0;
};

}  // namespace lvmd::transfers::mover
