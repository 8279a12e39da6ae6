#include "lvmd/model/allocation.hpp"

#include <algorithm>
#include <functional>
#include <numeric>
#include <span>

namespace lvmd::model {
namespace {

constexpr std::uint64_t divide_up(std::uint64_t a, std::uint64_t b) { return (a + b - 1) / b; }
constexpr std::uint64_t minus(std::uint64_t a, std::uint64_t b) { return a - std::min(a, b); }

std::uint64_t sum(std::span<const std::uint64_t> values) {
  return std::accumulate(values.begin(), values.end(), std::uint64_t{0});
}

// The free extents and the longest free area of each PV. Each list is in descending order.
struct Space {
  std::vector<std::uint64_t> free;
  std::vector<std::uint64_t> longest;
};

// Leaves out PVs that have no area of more than `too_short` extents.
Space space_of(const std::vector<FreeAreas>& pvs, std::uint64_t too_short) {
  Space space;
  for (const FreeAreas& areas : pvs) {
    if (areas.empty() || std::ranges::max(areas).value <= too_short) continue;
    space.longest.push_back(std::ranges::max(areas).value);
    space.free.push_back(0);
    for (const Extents area : areas) space.free.back() += area.value;
  }
  std::ranges::sort(space.free, std::greater{});
  std::ranges::sort(space.longest, std::greater{});
  return space;
}

// Enough extents for a mirror log or for the metadata of a RAID image: 8 KiB of superblocks, and
// one bit per region. With LVM's defaults, this is one extent up to almost 64 TiB.
std::uint64_t bitmap_extents(const Layout& layout, std::uint64_t rows, Bytes extent_size) {
  const std::uint64_t regions =
      divide_up(rows * layout.stripes * extent_size.value, layout.region_size.value);
  return divide_up(8192 + divide_up(regions, 8), extent_size.value);
}

}  // namespace

std::uint64_t certain_rows(const std::vector<FreeAreas>& pvs, const Layout& layout,
                           Bytes extent_size) {
  const std::uint64_t possible = possible_rows(pvs, layout, extent_size);
  const std::uint64_t bitmap = bitmap_extents(layout, possible, extent_size);
  const std::uint64_t metadata = layout.raid_metadata ? bitmap : 0;
  const std::uint64_t log = layout.logs * bitmap;
  const auto [free, longest] = space_of(pvs, metadata);
  const std::size_t width = layout.areas();
  if (possible == 0 || free.size() < width) return 0;

  // Under a strict policy, only one area for each stripe and image is certain, and the log needs
  // a PV of its own.
  const bool strict = layout.policy == "contiguous" || layout.policy.starts_with("cling");
  const bool has_pv_for_log = free.size() > width && longest[width] >= log;
  if (strict && log > 0 && !has_pv_for_log) return 0;
  std::uint64_t rows = longest[width - 1];
  if (free.front() == longest.back()) {
    // Each PV has one area of the same length. LVM allocates "as much space as possible" at a
    // time, so it uses up whole sets of PVs. A PV that remains holds the log.
    if (!strict) rows *= free.size() / width;
    if (has_pv_for_log && (strict || free.size() % width != 0)) rows += log;
  } else if (!strict && log <= 1) {
    // LVM continues until fewer than `width` PVs have free extents. At worst, these are the
    // largest PVs. All others are then full, and a row has at most one extent of each. A log of
    // several extents might not fit into the pieces that remain.
    rows = std::max(free[width - 1], divide_up(sum(std::span{free}.subspan(width - 1)), width));
  }
  return std::min(minus(rows, metadata + log), possible);
}

std::uint64_t possible_rows(const std::vector<FreeAreas>& pvs, const Layout& layout,
                            Bytes extent_size) {
  const std::vector<std::uint64_t> free = space_of(pvs, 0).free;
  const std::size_t width = layout.areas();
  if (width == 0) return 0;
  std::uint64_t left = sum(free);
  // If only the log lacks space, lvcreate does not fail, but makes the volume too small.
  const std::uint64_t log = layout.logs * bitmap_extents(layout, left / width, extent_size);
  std::uint64_t rows = minus(left, log) / width;
  // Even if the i largest PVs take part in every row, the others must fill the remaining places.
  if (layout.policy != "anywhere")
    for (std::size_t i = 1; i < width && i <= free.size(); ++i) {
      left -= free[i - 1];
      rows = std::min(rows, left / (width - i));
    }
  return minus(rows, layout.raid_metadata ? 1 : 0);
}

}  // namespace lvmd::model
