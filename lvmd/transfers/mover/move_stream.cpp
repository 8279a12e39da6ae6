#include "lvmd/transfers/mover/move_stream.hpp"

#include <endian.h>

#include <algorithm>
#include <array>
#include <bit>
#include <memory>
#include <optional>
#include <utility>

#include "lib/base/reason.hpp"
#include "lvmd/transfers/mover/block_stream.hpp"
#include "lvmd/transfers/record/sha256.hpp"

namespace lvmd::transfers::mover {
namespace {

using allocation::Map;
using allocation::Range;

// The sender sends a record after it has read about this many bytes, so that the receiver can
// report progress.
constexpr std::uint64_t kLargestStep = std::uint64_t{64} << 20U;

enum class RecordKind : std::uint8_t { kData = 1, kZeros = 2, kCheck = 3, kEnd = 4 };
using RecordHeader = std::array<std::uint64_t, 5>;
using HeaderBytes = std::array<char, sizeof(RecordHeader)>;

// The alignment permits direct IO.
struct alignas(4096) RunBuffer : std::array<char, kMaxRunBytes> {};

// Unlike allocation::select(), this does not pass over the whole map.
Map overlapping(const Map& map, Range bounds) {
  Map parts;
  for (auto part = std::ranges::upper_bound(map, bounds.begin, {}, &Range::end);
       part != map.end() && part->begin < bounds.end; ++part)
    allocation::append(parts,
                       {std::max(part->begin, bounds.begin), std::min(part->end, bounds.end)});
  return parts;
}

// Calls `visit` for the pieces of the ranges that have at most `limit` bytes.
template <typename Visit>
Status for_each_piece(const Map& map, std::uint64_t limit, const Visit& visit) {
  for (const Range& range : map)
    for (std::uint64_t at = range.begin; at < range.end; at += limit)
      RETURN_IF_ERROR(visit(Range{at, std::min(at + limit, range.end)}));
  return {};
}

Result<std::string> digest_of(StreamEnd& end, const Map& map, RunBuffer& buffer) {
  Sha256 hash;
  RETURN_IF_ERROR(for_each_piece(map, buffer.size(), [&](Range piece) -> Status {
    const std::span bytes{buffer.data(), piece.end - piece.begin};
    RETURN_IF_ERROR(end.read(piece.begin, bytes));
    for (std::size_t at = 0; at < bytes.size(); at += kBlockSize) {
      const auto block = std::string_view{bytes.data(), bytes.size()}.substr(at, kBlockSize);
      if (is_zero(block)) continue;
      const auto offset = std::bit_cast<std::array<char, 8>>(htole64(piece.begin + at));
      hash.add({offset.data(), offset.size()});
      hash.add(block);
    }
    return {};
  }));
  return hash.finish();
}

class StreamSender {
 public:
  StreamSender(const v1::Stream& stream, StreamEnd& end)
      : stream_(stream), end_(end), size_(stream.size_bytes()) {}

  Status run(const allocation::Changes& changes) {
    const Range to_copy{std::min(stream_.position(), size_), size_};
    const Range to_check{std::max(stream_.position(), size_) - size_, size_};
    const Map changed = aligned(changes.changed, /*outward=*/true);
    const Map holes = aligned(changes.holes, /*outward=*/false);
    const Map data = allocation::select(changed, {0, size_}, holes);
    const bool checks_all = stream_.check() == v1::Stream::CHECK_ALL;
    Map checked = checks_all ? end_.allocated() : data;
    if (stream_.check() == v1::Stream::CHECK_NONE) checked.clear();
    total_ = allocation::bytes_in(data) + allocation::bytes_in(overlapping(checked, {0, size_}));
    checked = overlapping(checked, to_check);
    done_ =
        total_ - allocation::bytes_in(overlapping(data, to_copy)) - allocation::bytes_in(checked);

    for (const Range& range : overlapping(changed, to_copy))
      RETURN_IF_ERROR(copy(range, overlapping(data, range)));
    if (checks_all)
      RETURN_IF_ERROR(check_all(to_check, checked));
    else
      RETURN_IF_ERROR(for_each_piece(checked, kLargestStep,
                                     [this](Range piece) { return check(piece, {piece}); }));
    return send(RecordKind::kEnd, {});
  }

 private:
  // Grows (`outward`) or shrinks each range to multiples of the alignment, within the volume.
  [[nodiscard]] Map aligned(const Map& map, bool outward) const {
    const std::uint64_t unit = stream_.alignment();
    Map result;
    for (const Range& range : overlapping(map, {0, size_})) {
      const std::uint64_t begin = (range.begin + (outward ? 0 : unit - 1)) / unit * unit;
      const bool rounds_end_up = outward || range.end == size_;
      const std::uint64_t end = (range.end + (rounds_end_up ? unit - 1 : 0)) / unit * unit;
      allocation::append(
          result, {std::max(begin, result.empty() ? 0 : result.back().end), std::min(end, size_)});
    }
    return result;
  }

  Status send(RecordKind kind, Range range, std::span<const char> body = {}) {
    RecordHeader header{std::to_underlying(kind), range.begin, range.end - range.begin, done_,
                        total_};
    for (std::uint64_t& number : header) number = htole64(number);
    RETURN_IF_ERROR(end_.output(std::bit_cast<HeaderBytes>(header)));
    RETURN_IF_ERROR(end_.output(body));
    return end_.advance(0, done_, total_);
  }

  // All of `range` that is not in `data` is zeros.
  Status copy(Range range, const Map& data) {
    std::uint64_t sent = range.begin;
    const auto send_zeros = [&](std::uint64_t until) -> Status {
      if (until <= sent) return {};
      const Range zeros{sent, until};
      sent = until;
      return send(RecordKind::kZeros, zeros);
    };
    RETURN_IF_ERROR(for_each_piece(data, buffer_->size(), [&](Range piece) -> Status {
      const std::string_view bytes{buffer_->data(), piece.end - piece.begin};
      RETURN_IF_ERROR(end_.read(piece.begin, {buffer_->data(), bytes.size()}));
      done_ += bytes.size();
      for (std::size_t at = 0; at < bytes.size(); at += kBlockSize) {
        const std::size_t first = at;
        while (at < bytes.size() && !is_zero(bytes.substr(at, kBlockSize)))
          at = std::min(at + kBlockSize, bytes.size());
        if (at == first) continue;
        RETURN_IF_ERROR(send_zeros(piece.begin + first));
        sent = piece.begin + at;
        RETURN_IF_ERROR(
            send(RecordKind::kData, {piece.begin + first, sent}, bytes.substr(first, at - first)));
      }
      return piece.end - sent >= kLargestStep ? send_zeros(piece.end) : Status{};
    }));
    return send_zeros(range.end);
  }

  Status check(Range range, const Map& data) {
    ASSIGN_OR_RETURN(const auto digest, digest_of(end_, data, *buffer_));
    done_ += allocation::bytes_in(data);
    return send(RecordKind::kCheck, range, digest);
  }

  // The checks cover all of `rest`, including its holes, so they also find data that only the copy
  // has.
  Status check_all(Range rest, const Map& allocated) {
    std::uint64_t bytes = 0;
    const auto check_until = [&](std::uint64_t until) {
      const Range range{std::exchange(rest.begin, until), until};
      bytes = 0;
      return range.begin < range.end ? check(range, overlapping(allocated, range)) : Status{};
    };
    RETURN_IF_ERROR(for_each_piece(allocated, kLargestStep, [&](Range piece) {
      bytes += piece.end - piece.begin;
      return bytes >= kLargestStep ? check_until(piece.end) : Status{};
    }));
    return check_until(rest.end);
  }

  const v1::Stream& stream_;
  StreamEnd& end_;
  const std::uint64_t size_;
  std::unique_ptr<RunBuffer> buffer_ = std::make_unique<RunBuffer>();
  std::uint64_t done_ = 0;
  std::uint64_t total_ = 0;
};

class StreamReceiver {
 public:
  StreamReceiver(const v1::Stream& stream, StreamEnd& end)
      : stream_(stream), end_(end), size_(stream.size_bytes()), position_(stream.position()) {}

  Status run() {
    for (;;) {
      HeaderBytes bytes{};
      RETURN_IF_ERROR(end_.input(bytes));
      auto header = std::bit_cast<RecordHeader>(bytes);
      for (std::uint64_t& number : header) number = le64toh(number);
      const auto [number, offset, length, done, total] = header;
      if (number < std::to_underlying(RecordKind::kData) ||
          number > std::to_underlying(RecordKind::kEnd))
        return invalid("a record of an unknown kind");
      const auto kind = static_cast<RecordKind>(number);
      if (kind == RecordKind::kEnd) return skip_to(2 * size_);
      if (!is_valid_range(offset, length)) return invalid("an invalid range");
      if (position_ == 0) RETURN_IF_ERROR(check_room(total));
      RETURN_IF_ERROR(skip_to(kind == RecordKind::kCheck ? size_ + offset : offset));
      RETURN_IF_ERROR(apply(kind, {offset, offset + length}));
      position_ += length;
      RETURN_IF_ERROR(end_.advance(position_, done, total));
    }
  }

 private:
  static Failure invalid(std::string_view what) {
    return fail(Code::kInvalidArgument, "the stream has {}", what);
  }

  [[nodiscard]] bool is_full() const { return stream_.base().empty(); }
  [[nodiscard]] bool checks_all() const { return stream_.check() == v1::Stream::CHECK_ALL; }

  [[nodiscard]] bool is_valid_range(std::uint64_t offset, std::uint64_t length) const {
    if (offset >= size_ || length == 0 || length > size_ - offset) return false;
    if (offset % kBlockSize != 0) return false;
    // Only the last block of the volume can be incomplete.
    return length % kBlockSize == 0 || offset + length == size_;
  }

  // `total` includes the check, which reads the same data again.
  [[nodiscard]] Status check_room(std::uint64_t total) const {
    const std::uint64_t data = stream_.check() == v1::Stream::CHECK_NONE ? total : total / 2;
    if (stream_.max_data_bytes() == 0 || data <= stream_.max_data_bytes()) return {};
    return fail(Code::kFailedPrecondition,
                "the source has {} bytes of data, but the thin pool of the target has room for {}: "
                "extend that pool",
                data, stream_.max_data_bytes())
        .because(reason::kNotEnoughSpace);
  }

  // A gap in a full copy would keep the data of the volume's previous tenant.
  Status skip_to(std::uint64_t position) {
    if (position < position_) return invalid("ranges that do not ascend");
    if (position > position_) {
      const bool skips_data = is_full() && position_ < size_;
      const bool skips_check = checks_all() && position > size_;
      if (skips_data || skips_check) return invalid("a gap");
    }
    position_ = position;
    return {};
  }

  Status apply(RecordKind kind, Range range) {
    if (kind == RecordKind::kCheck) return check(range);
    if (kind == RecordKind::kZeros) return zero(range);
    if (range.end - range.begin > buffer_->size()) return invalid("a record that is too long");
    const std::span bytes{buffer_->data(), range.end - range.begin};
    RETURN_IF_ERROR(end_.input(bytes));
    return end_.write(range.begin, bytes);
  }

  // A full copy skips the chunks that are not allocated, because they already read as zeros. An
  // incremental stream zeroes the whole range, because reading the allocation takes time.
  Status zero(Range range) {
    if (!is_full()) return end_.zero(range);
    if (!before_) before_ = end_.allocated();
    // The partial chunks at both ends are always zeroed, because writing the adjacent data can
    // allocate them.
    const std::uint64_t unit = stream_.alignment();
    const std::uint64_t begin = std::min((range.begin + unit - 1) / unit * unit, range.end);
    const std::uint64_t end = std::max(range.end / unit * unit, begin);
    Map parts;
    allocation::append(parts, {range.begin, begin});
    for (const Range& part : overlapping(*before_, {begin, end})) allocation::append(parts, part);
    allocation::append(parts, {end, range.end});
    for (const Range& part : parts) RETURN_IF_ERROR(end_.zero(part));
    return {};
  }

  Status check(Range range) {
    std::string expected(Sha256::kSize, '\0');
    RETURN_IF_ERROR(end_.input(expected));
    if (checks_all() && !after_) after_ = end_.allocated();
    ASSIGN_OR_RETURN(const auto digest,
                     digest_of(end_, after_ ? overlapping(*after_, range) : Map{range}, *buffer_));
    if (digest == expected) return {};
    return fail(Code::kOutOfRange, "the copy differs from its source between the offsets {} and {}",
                range.begin, range.end);
  }

  const v1::Stream& stream_;
  StreamEnd& end_;
  const std::uint64_t size_;
  std::uint64_t position_;
  std::unique_ptr<RunBuffer> buffer_ = std::make_unique<RunBuffer>();
  // The allocation before this stream has zeroed anything, and after its last write.
  std::optional<Map> before_;
  std::optional<Map> after_;
};

}  // namespace

Status send_stream(const v1::Stream& stream, const allocation::Changes& changes, StreamEnd& end) {
  return StreamSender{stream, end}.run(changes);
}

Status receive_stream(const v1::Stream& stream, StreamEnd& end) {
  return StreamReceiver{stream, end}.run();
}

}  // namespace lvmd::transfers::mover
