#include "lvmd/transfers/mover/block_device.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "lib/base/files.hpp"
#include "lib/base/parse_number.hpp"
#include "lib/fs_types/fs_type.hpp"

namespace lvmd::transfers::mover {
namespace {

constexpr std::uint64_t kEdgeSize = std::uint64_t{1} << 20U;

// Returns the sector size in the JSON of a LUKS2 header, or 0.
std::uint64_t luks_sector_bytes(std::string_view head) {
  constexpr std::string_view kKey = R"("sector_size":)";
  const std::size_t key = head.find(kKey);
  if (!head.starts_with("LUKS\xba\xbe") || key == std::string_view::npos) return 0;
  head.remove_prefix(key + kKey.size());
  return parse_number<std::uint64_t>(head.substr(0, head.find_first_of(",}"))).value_or(0);
}

Status check_sectors(std::string_view head, std::uint64_t sector_bytes) {
  const auto check = [sector_bytes](std::string_view content, std::uint64_t largest) -> Status {
    if (largest == 0 || largest >= sector_bytes) return {};
    return fail(Code::kInvalidArgument,
                "its disk has sectors of {} bytes, but the {} in the backup needs sectors of at "
                "most {} bytes: restore onto a class with such disks",
                sector_bytes, content, largest);
  };
  for (const fs_types::FsType* const type : fs_types::all())
    if (type->largest_sector != nullptr)
      RETURN_IF_ERROR(check(type->name, type->largest_sector(head)));
  return check("LUKS2 volume", luks_sector_bytes(head));
}

}  // namespace

BlockDevice::BlockDevice(UniqueFd fd, std::string path, std::uint64_t size,
                         std::function<Status(std::uint64_t)> on_progress)
    : fd_(std::move(fd)),
      path_(std::move(path)),
      size_(size),
      on_progress_(std::move(on_progress)),
      head_(std::min(size, kEdgeSize), '\0'),
      tail_offset_(std::max<std::uint64_t>(size - std::min(size, kEdgeSize), head_.size())) {
  tail_.resize(size_ - tail_offset_, '\0');
}

Result<std::unique_ptr<BlockDevice>> BlockDevice::open(
    const std::string& path, std::function<Status(std::uint64_t)> on_progress) {
  UniqueFd fd{::open(path.c_str(), O_RDWR | O_EXCL | O_CLOEXEC)};
  if (!fd) return fail_errno(errno, fmt::format("open {} for writing", path));
  const off_t size = ::lseek(fd.get(), 0, SEEK_END);
  if (size < 0) return fail_errno(errno, fmt::format("get the size of {}", path));
  return std::unique_ptr<BlockDevice>{new BlockDevice{
      std::move(fd), path, static_cast<std::uint64_t>(size), std::move(on_progress)}};
}

Status BlockDevice::begin(std::uint64_t device_size) {
  if (device_size > size_)
    return fail(Code::kOutOfRange, "{} has {} bytes, but the backed-up device had {} bytes", path_,
                size_, device_size);
  stream_size_ = device_size;
  return {};
}

Status BlockDevice::write(std::uint64_t offset, std::string_view bytes) {
  if (offset == 0) RETURN_IF_ERROR(check_sectors(bytes, sector_bytes_));
  RETURN_IF_ERROR(put(offset, bytes));
  allocation::append(written_, {.begin = offset, .end = offset + bytes.size()});
  done_ += bytes.size();
  return on_progress_(done_);
}

Status BlockDevice::zero(allocation::Range range) {
  while (range.begin < range.end) {
    const auto count =
        static_cast<std::size_t>(std::min<std::uint64_t>(range.end - range.begin, kMaxRunBytes));
    ASSIGN_OR_RETURN(const auto there,
                     read_at(fd_.get(), range.begin, count, fmt::format("read {}", path_)));
    if (there.size() != count)
      return fail(Code::kInternal, "{} is shorter than its reported size", path_);
    for (std::size_t at = 0; at < count; at += kBlockSize) {
      const std::string_view block = std::string_view{there}.substr(at, kBlockSize);
      if (is_zero(block)) continue;
      RETURN_IF_ERROR(write_unbuffered(range.begin + at, std::string(block.size(), '\0')));
    }
    range.begin += count;
    done_ += count;
    RETURN_IF_ERROR(on_progress_(done_));
  }
  return {};
}

Status BlockDevice::put(std::uint64_t offset, std::string_view bytes) {
  while (!bytes.empty()) {
    std::size_t count = bytes.size();
    if (offset < head_.size()) {
      count = std::min<std::size_t>(count, head_.size() - offset);
      head_.replace(offset, count, bytes.substr(0, count));
    } else if (offset >= tail_offset_) {
      tail_.replace(offset - tail_offset_, count, bytes);
    } else {
      count = static_cast<std::size_t>(std::min<std::uint64_t>(count, tail_offset_ - offset));
      RETURN_IF_ERROR(write_unbuffered(offset, bytes.substr(0, count)));
    }
    offset += count;
    bytes.remove_prefix(count);
  }
  return {};
}

Status BlockDevice::write_unbuffered(std::uint64_t offset, std::string_view bytes) {
  return write_all_at(fd_.get(), bytes, static_cast<off_t>(offset),
                      fmt::format("write to {}", path_));
}

Status BlockDevice::finish(const std::function<allocation::Map()>& allocated) {
  // In a pool that skips zeroing, a write exposes old data in the rest of its chunk. So the gaps
  // are zeroed only after all chunks have been allocated.
  if (!is_zero(head_)) RETURN_IF_ERROR(write_unbuffered(0, std::string(head_.size(), '\0')));
  if (!is_zero(tail_))
    RETURN_IF_ERROR(write_unbuffered(tail_offset_, std::string(tail_.size(), '\0')));
  if (::fsync(fd_.get()) != 0) return fail_errno(errno, fmt::format("flush {}", path_));
  static_cast<void>(::posix_fadvise(fd_.get(), 0, 0, POSIX_FADV_DONTNEED));
  const allocation::Range all{.begin = 0, .end = std::min(stream_size_, tail_offset_)};
  for (const allocation::Range& gap :
       allocation::select(allocated ? allocated() : allocation::Map{all}, all, written_))
    RETURN_IF_ERROR(zero(gap));
  if (::fsync(fd_.get()) != 0) return fail_errno(errno, fmt::format("flush {}", path_));
  // Only the first MiB of a new thick volume is zeros.
  ASSIGN_OR_RETURN(const auto old_tail,
                   read_at(fd_.get(), tail_offset_, tail_.size(), fmt::format("read {}", path_)));
  // Writes the head last, because its signature identifies the content.
  if (tail_ != old_tail) RETURN_IF_ERROR(write_unbuffered(tail_offset_, tail_));
  if (!is_zero(head_)) RETURN_IF_ERROR(write_unbuffered(0, head_));
  if (::fsync(fd_.get()) != 0) return fail_errno(errno, fmt::format("flush {}", path_));
  return {};
}

}  // namespace lvmd::transfers::mover
