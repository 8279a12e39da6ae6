#include "lvmd/lvm/allocation/allocation_map.hpp"

#include <algorithm>

#include "lvmd/lvm/metadata/thin_metadata.hpp"

namespace lvmd::allocation {

constexpr std::uint64_t kChunksBetweenCalls = 4096;

void append(Map& map, Range range) {
  if (range.begin >= range.end) return;
  if (!map.empty() && map.back().end == range.begin)
    map.back().end = range.end;
  else
    map.push_back(range);
}

std::uint64_t bytes_in(const Map& map) {
  std::uint64_t bytes = 0;
  for (const Range& range : map) bytes += range.end - range.begin;
  return bytes;
}

Map select(const Map& map, Range bounds, const Map& excluded) {
  Map rest;
  for (const Range& range : map) {
    std::uint64_t begin = std::max(range.begin, bounds.begin);
    const std::uint64_t end = std::min(range.end, bounds.end);
    for (auto cut = std::ranges::upper_bound(excluded, begin, {}, &Range::end);
         cut != excluded.end() && cut->begin < end; ++cut) {
      append(rest, {.begin = begin, .end = cut->begin});
      begin = cut->end;
    }
    append(rest, {.begin = begin, .end = end});
  }
  return rest;
}

Result<Map> read_thin(int metadata, std::uint64_t thin_id, const std::function<bool()>& proceeds) {
  Map map;
  std::uint64_t count = 0;
  const auto add = [&](std::uint64_t offset, std::uint64_t length) {
    append(map, {.begin = offset, .end = offset + length});
    ++count;
    return count % kChunksBetweenCalls != 0 || proceeds();
  };
  RETURN_IF_ERROR(metadata::visit_thin_chunks(metadata, thin_id, add));
  return map;
}

Result<Changes> read_thin_changes(int metadata, std::uint64_t base_id, std::uint64_t thin_id,
                                  const std::function<bool()>& proceeds) {
  Changes changes;
  std::uint64_t count = 0;
  const auto add = [&](std::uint64_t offset, std::uint64_t length, bool is_allocated) {
    append(changes.changed, {.begin = offset, .end = offset + length});
    if (!is_allocated) append(changes.holes, {.begin = offset, .end = offset + length});
    ++count;
    return count % kChunksBetweenCalls != 0 || proceeds();
  };
  RETURN_IF_ERROR(metadata::visit_thin_changes(metadata, base_id, thin_id, add));
  return changes;
}

}  // namespace lvmd::allocation
