// The receiver of a move stays within its volume, and a full copy keeps none of the old data.
#include <cstddef>
#include <cstdint>
#include <cstdlib>

#include "tests/local/unit/transfers/mover/memory_stream.hpp"

using namespace lvmd;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  constexpr std::size_t kBlock = 64U << 10U;
  if (size == 0) return 0;
  // The first byte has the options of the stream.
  const unsigned options = data[0];
  v1::Stream stream;
  stream.set_size_bytes((options & 3U) * kBlock + 512);
  stream.set_alignment((options & 4U) == 0 ? kBlock : 2 * kBlock);
  if ((options & 8U) != 0) stream.set_base("base");
  stream.set_check(static_cast<v1::Stream::Check>((options >> 4U) % 3));
  transfers::mover::MemoryStream end;
  end.wire.assign(data + 1, data + size);
  // The old data is a byte that the stream does not have.
  unsigned char byte = 1;
  while (byte != 0 && end.wire.contains(static_cast<char>(byte))) ++byte;
  const auto old = static_cast<char>(byte);
  end.volume.assign(stream.size_bytes(), old);
  const Status received = receive_stream(stream, end);
  if (!received && received.error().message.empty()) std::abort();
  if (received && stream.base().empty() && old != 0 && end.volume.contains(old)) std::abort();
  return 0;
}
