// The stream that carries one round of a move [P-MOVE-5]. It is a sequence of records:
//
//   header   five little-endian u64: kind, offset, length, and the bytes that the sender has read
//            and will have read at the end
//   kind 1   data: `length` bytes follow, at most 1 MiB
//   kind 2   zeros
//   kind 3   check: the SHA-256 of the offsets and the contents of the range's blocks that are not
//            all zeros follows
//   kind 4   the end
//
// All data and zeros come before the first check. Within each of the two passes the ranges ascend,
// and consist of blocks of 64 KiB, except at the end of the volume. A position is the offset in the
// first pass, or the size of the volume plus the offset in the second.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "lib/base/result.hpp"
#include "lvmd/lvm/allocation/allocation_map.hpp"
#include "lvmd/v1/transfer.pb.h"

namespace lvmd::transfers::mover {

// The volume and the connection at one end of a stream. The buffers of read() and write() permit
// direct IO.
class StreamEnd {
 public:
  StreamEnd() = default;
  StreamEnd(const StreamEnd&) = delete;
  StreamEnd& operator=(const StreamEnd&) = delete;
  virtual ~StreamEnd() = default;

  [[nodiscard]] virtual Status read(std::uint64_t offset, std::span<char> bytes) = 0;
  [[nodiscard]] virtual Status write(std::uint64_t offset, std::span<const char> bytes) = 0;
  [[nodiscard]] virtual Status zero(allocation::Range range) = 0;
  // Returns the parts of the volume that may not be zeros, after all earlier writes.
  [[nodiscard]] virtual allocation::Map allocated() = 0;

  // Both transfer all the bytes, or fail.
  [[nodiscard]] virtual Status input(std::span<char> bytes) = 0;
  [[nodiscard]] virtual Status output(std::span<const char> bytes) = 0;

  // Called after each record. `position` is where the stream can resume once the volume is flushed.
  [[nodiscard]] virtual Status advance(std::uint64_t position, std::uint64_t done_bytes,
                                       std::uint64_t total_bytes) = 0;
};

// For both functions, `stream` must pass check_job().

// Sends `changes` in whole multiples of the alignment, because a pool that skips zeroing would show
// old data in the rest of a new chunk. Without a base, `changes` must cover the whole volume.
[[nodiscard]] Status send_stream(const v1::Stream& stream, const allocation::Changes& changes,
                                 StreamEnd& end);

// Accepts any input, and writes only within the size of the stream. Returns InvalidArgument if the
// input breaks the format or leaves out a part that it must cover, and OutOfRange if a check finds
// a difference.
[[nodiscard]] Status receive_stream(const v1::Stream& stream, StreamEnd& end);

}  // namespace lvmd::transfers::mover
