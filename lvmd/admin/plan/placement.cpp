#include "lvmd/admin/plan/placement.hpp"

#include <algorithm>
#include <set>
#include <tuple>

namespace lvmd::admin {

std::optional<Leg> leg_of(const std::string& lv) {
  for (const std::string_view infix : {"_rimage_", "_rmeta_", "_mimage_"}) {
    const std::size_t at = lv.find(infix);
    if (at == std::string::npos) continue;
    // The parts of an image with checksums have a further suffix.
    const std::string rest = lv.substr(at + infix.size());
    return Leg{.volume = lv.substr(0, at), .number = rest.substr(0, rest.find('_'))};
  }
  return std::nullopt;
}

std::vector<Segment> Placement::take(const std::string& lv, std::uint64_t count) {
  std::set<std::string> excluded;
  if (const auto leg = leg_of(lv))
    for (const Segment& segment : segments_)
      if (const auto other = leg_of(segment.lv);
          other && other->volume == leg->volume && other != leg)
        excluded.insert(segment.pv);
  std::vector<Segment> after = segments_;
  std::vector<Segment> taken;
  for (const std::string& pv : destinations_)
    for (Segment& free : after) {
      const std::uint64_t part = std::min(count, free.count);
      if (part == 0 || !free.lv.empty() || free.pv != pv || excluded.contains(pv)) continue;
      taken.push_back({.pv = pv, .first = free.first, .count = part, .lv = lv});
      free.first += part;
      free.count -= part;
      count -= part;
    }
  if (count != 0) return {};
  segments_ = std::move(after);
  segments_.insert(segments_.end(), taken.begin(), taken.end());
  return taken;
}

std::vector<Segment> segments_to_move(std::vector<Segment> segments, const std::string& pv) {
  std::erase_if(segments, [&pv](const Segment& each) { return each.pv != pv || each.lv.empty(); });
  // RAID legs move first, because they need separate disks and so have the fewest destinations. The
  // order of the names moves an image (_rimage_) before its superblock (_rmeta_). That matters if
  // the disk dies in between, because LVM rebuilds a leg only on disks that have no complete part
  // of that leg.
  std::ranges::stable_sort(segments, {}, [](const Segment& each) {
    return std::tuple{!leg_of(each.lv), std::string_view{each.lv}};
  });
  return segments;
}

}  // namespace lvmd::admin
