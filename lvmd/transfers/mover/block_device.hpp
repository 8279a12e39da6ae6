// Restores a block-level backup (see block_stream.hpp) to a volume.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "lib/base/result.hpp"
#include "lib/base/unique_fd.hpp"
#include "lvmd/lvm/allocation/allocation_map.hpp"
#include "lvmd/transfers/mover/block_stream.hpp"

namespace lvmd::transfers::mover {

// Zeroes the ranges that the stream omits, but only where the device has other data, so that unused
// thin blocks stay unallocated. Holds back the first and the last MiB until finish(). Until then
// lvmd considers the volume blank, so an interrupted restore can be retried. Not thread-safe.
class BlockDevice : public BlockTarget {
 public:
  // Opens the device exclusively. Calls `on_progress` with the number of bytes that it has written
  // or checked at least once per MiB, and stops writing if it returns an Error.
  [[nodiscard]] static Result<std::unique_ptr<BlockDevice>> open(
      const std::string& path, std::function<Status(std::uint64_t)> on_progress);

  // Makes write() return InvalidArgument, before it writes anything, for a file system or a LUKS2
  // header that needs smaller sectors.
  void set_sector_bytes(std::uint64_t bytes) { sector_bytes_ = bytes; }

  // Returns OutOfRange if this device is smaller than the one that was backed up.
  [[nodiscard]] Status begin(std::uint64_t device_size) override;
  [[nodiscard]] Status write(std::uint64_t offset, std::string_view bytes) override;
  // Writes the remaining data and flushes the device. Call it after the end of the stream.
  // `allocated` returns the parts of the flushed device that may not be zeros; the default is all.
  [[nodiscard]] Status finish(const std::function<allocation::Map()>& allocated = {});

 private:
  BlockDevice(UniqueFd fd, std::string path, std::uint64_t size,
              std::function<Status(std::uint64_t)> on_progress);

  [[nodiscard]] Status zero(allocation::Range range);
  // Writes to the device, except for the first and the last MiB, which it buffers.
  [[nodiscard]] Status put(std::uint64_t offset, std::string_view bytes);
  [[nodiscard]] Status write_unbuffered(std::uint64_t offset, std::string_view bytes);

  UniqueFd fd_;
  std::string path_;
  std::uint64_t size_;
  std::function<Status(std::uint64_t)> on_progress_;
  std::uint64_t stream_size_ = 0;
  std::uint64_t sector_bytes_ = 0;
  std::uint64_t done_ = 0;
  allocation::Map written_;
  // Buffers for the first MiB and for the range from tail_offset_ to the end of the device.
  std::string head_;
  std::string tail_;
  std::uint64_t tail_offset_;
};

}  // namespace lvmd::transfers::mover
