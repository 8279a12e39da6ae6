// The parts of a volume that can hold data, so that a copy can skip the rest [P-XFER-28].
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "lib/base/result.hpp"

namespace lvmd::allocation {

// The bytes from `begin` up to, but without, `end`.
struct Range {
  std::uint64_t begin = 0;
  std::uint64_t end = 0;

  friend bool operator==(const Range&, const Range&) = default;
};

// Ascending ranges that neither overlap nor touch. None is empty.
using Map = std::vector<Range>;

// Adds a range that does not begin before the end of the map. Ignores an empty one.
void append(Map& map, Range range);
[[nodiscard]] std::uint64_t bytes_in(const Map& map);
// Returns the parts of `map` that lie within `bounds`, but not in `excluded`.
[[nodiscard]] Map select(const Map& map, Range bounds, const Map& excluded = {});

// Returns the chunks of a thin volume, which must be flushed and must not change meanwhile. They
// are multiples of 64 KiB, and can end beyond the volume. `metadata` is the pool's metadata device,
// open with O_DIRECT. Takes no lock and writes nothing. Calls `proceeds` now and then, and returns
// Unavailable if that returns false or the metadata is unreadable.
[[nodiscard]] Result<Map> read_thin(int metadata, std::uint64_t thin_id,
                                    const std::function<bool()>& proceeds);

// Where a volume differs from an earlier state, and which of those parts are unallocated now.
struct Changes {
  Map changed;
  Map holes;
};

// Like read_thin(), for the difference between two volumes of the pool.
[[nodiscard]] Result<Changes> read_thin_changes(int metadata, std::uint64_t base_id,
                                                std::uint64_t thin_id,
                                                const std::function<bool()>& proceeds);

}  // namespace lvmd::allocation
