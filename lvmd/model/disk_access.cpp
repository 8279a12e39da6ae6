#include "lvmd/model/disk_access.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

#include "lvmd/model/layout.hpp"

namespace lvmd::model {
namespace {

bool share_a_disk(const std::vector<const LogicalVolume*>& legs) {
  std::set<std::uint32_t> seen;
  for (const LogicalVolume* const leg : legs)
    for (const std::uint32_t disk : leg->disks)
      if (!seen.insert(disk).second) return true;
  return false;
}

DiskAccess access_through(const LogicalVolume& lv, const std::vector<const LogicalVolume*>& legs) {
  const auto is_in_sync = [](const LogicalVolume* leg) { return leg->flags().is_image_in_sync(); };
  // During the first synchronization no leg is in sync, but each has all data that was written.
  const bool knows_source = std::ranges::any_of(legs, is_in_sync);
  const Layout layout = layout_of(lv);
  const bool is_redundant = layout.copies > 1 || layout.parity > 0;
  // The legs form sets of `width` neighbours. Each set can lose `dispensable` legs and keep its
  // data.
  const std::size_t width = layout.copies > 1 ? layout.copies : legs.size();
  const std::size_t dispensable = layout.copies - 1 + layout.parity;
  DiskAccess needed = DiskAccess::kComplete;
  DiskAccess worst = DiskAccess::kComplete;
  std::vector<DiskAccess> neighbours;
  for (const LogicalVolume* const leg : legs) {
    worst = std::max(worst, leg->disk_access);
    neighbours.push_back(knows_source && !is_in_sync(leg) ? DiskAccess::kMissing
                                                          : leg->disk_access);
    if (neighbours.size() < width) continue;
    std::ranges::sort(neighbours, std::greater{});
    needed = std::max(needed, neighbours[std::min(dispensable, width - 1)]);
    neighbours.clear();
  }
  if (worst >= DiskAccess::kStale) return std::clamp(needed, DiskAccess::kDegraded, worst);
  if (lv.redundancy == Redundancy::kDegraded) return DiskAccess::kDegraded;
  const bool is_intended = layout.policy == "anywhere" || !is_redundant;
  return !is_intended && share_a_disk(legs) ? DiskAccess::kSharedDisk : worst;
}

class AccessVisitor {
 public:
  explicit AccessVisitor(VolumeGroup& group)
      : group_(group), visited_(group.logical_volumes.size()) {}

  void visit(std::size_t index) {
    if (visited_[index]) return;
    visited_[index] = true;
    LogicalVolume& lv = group_.logical_volumes[index];
    examine_segments(lv);
    for (const std::string& name : lv.needs) {
      const LogicalVolume* const part = group_.find(name);
      // An origin does not depend on its snapshots.
      if (part == nullptr || part->role == LvRole::kCowSnapshot) continue;
      visit(static_cast<std::size_t>(part - group_.logical_volumes.data()));
      lv.disks.insert(lv.disks.end(), part->disks.begin(), part->disks.end());
      lv.disk_access = std::max(lv.disk_access, part->disk_access);
      if (part->role == LvRole::kThinPool) continue;
      if (part->part_of == lv.name)
        for (const auto& [disk, count] : part->extents) lv.extents[disk] += count;
      lv.has_stale_table = lv.has_stale_table || part->has_stale_table;
      lv.is_moving = lv.is_moving || part->is_moving;
    }
    std::ranges::sort(lv.disks);
    lv.disks.erase(std::ranges::unique(lv.disks).begin(), lv.disks.end());
    if (const auto legs = legs_of(group_, lv); !legs.empty())
      lv.disk_access = access_through(lv, legs);
  }

 private:
  void examine_segments(LogicalVolume& lv) {
    lv.is_moving = lv.flags().is_locked();
    // A move does not need its destination, and reports the errors of its source.
    if (lv.is_pvmove()) lv.has_stale_table = false;
    if (lv.has_stale_table) lv.disk_access = DiskAccess::kStale;
    // Until the end of a move, its source has all data. The source is the PV that is not
    // allocatable.
    const bool has_source = lv.is_pvmove() && std::ranges::any_of(lv.disks, [this](auto disk) {
                              const PhysicalVolume& pv = group_.physical_volumes[disk];
                              return !pv.missing && !pv.allocatable;
                            });
    for (const std::uint32_t disk : lv.disks) {
      PhysicalVolume& pv = group_.physical_volumes[disk];
      if (pv.missing) lv.disk_access = has_source ? DiskAccess::kComplete : DiskAccess::kMissing;
      const LogicalVolume* const whole = group_.find(lv.part_of);
      if (lv.flags().needs_refresh() && whole != nullptr &&
          whole->redundancy == Redundancy::kDegraded)
        pv.has_failed_leg = true;
    }
  }

  VolumeGroup& group_;
  std::vector<bool> visited_;
};

struct FreeRange {
  std::uint32_t disk = 0;
  std::uint64_t first = 0;
  std::uint64_t count = 0;
};

std::vector<FreeRange> allocatable_ranges(const VolumeGroup& group) {
  std::vector<FreeRange> ranges;
  for (std::uint32_t disk = 0; disk < group.physical_volumes.size(); ++disk) {
    const PhysicalVolume& pv = group.physical_volumes[disk];
    for (std::size_t i = 0; pv.allocatable && !pv.missing && i < pv.free_starts.size(); ++i)
      ranges.push_back({.disk = disk, .first = pv.free_starts[i], .count = pv.free_areas[i].value});
  }
  return ranges;
}

// Returns the longest range of more than `margin` extents on a disk of the leg, or else on a disk
// without a leg, or null. `owners` maps disks to legs.
FreeRange* choose_range(std::vector<FreeRange>& ranges,
                        std::map<std::uint32_t, std::size_t>& owners, std::size_t leg,
                        std::uint64_t margin) {
  const auto rank = [&owners](const FreeRange& range) {
    return std::pair{owners.contains(range.disk), range.count};
  };
  FreeRange* best = nullptr;
  for (FreeRange& range : ranges) {
    const auto owner = owners.find(range.disk);
    if (range.count <= margin || (owner != owners.end() && owner->second != leg)) continue;
    if (best == nullptr || rank(range) > rank(*best)) best = &range;
  }
  if (best != nullptr) owners[best->disk] = leg;
  return best;
}

}  // namespace

void derive_disk_access(VolumeGroup& group) {
  AccessVisitor visitor{group};
  for (std::size_t index = 0; index < group.logical_volumes.size(); ++index) visitor.visit(index);
}

bool needs_partial_activation(const LogicalVolume& lv) {
  return lv.partial && lv.disk_access == DiskAccess::kDegraded;
}

const LogicalVolume* lost_snapshot_of(const VolumeGroup& group, const LogicalVolume& lv) {
  if (!lv.flags().is_origin_of_thick_snapshot()) return nullptr;
  for (const LogicalVolume& other : group.logical_volumes)
    if (other.origin == lv.name && other.disk_access == DiskAccess::kMissing) return &other;
  return nullptr;
}

std::vector<const LogicalVolume*> legs_of(const VolumeGroup& group, const LogicalVolume& lv) {
  std::vector<const LogicalVolume*> legs;
  for (const std::string& name : lv.needs)
    if (const LogicalVolume* const part = group.find(name); part != nullptr && part->is_leg())
      legs.push_back(part);
  return legs;
}

std::string range_on(const PhysicalVolume& pv, std::uint64_t first, std::uint64_t count) {
  // LVM reads a colon as the beginning of a range, also in a link below /dev/disk/by-path.
  const bool is_ambiguous = pv.device.contains(':') && !pv.paths.empty();
  return fmt::format("{}:{}-{}", is_ambiguous ? pv.paths.front() : pv.device, first,
                     first + count - 1);
}

std::vector<Allocation> allocate_expansion(const VolumeGroup& group, const LogicalVolume& lv,
                                           Extents increase) {
  const auto legs = legs_of(group, lv);
  // LVM keeps the legs on their disks only if that is possible for all of them.
  const bool stays = std::ranges::all_of(legs, [&](const LogicalVolume* leg) {
    if (leg->disks.size() != 1) return false;
    const PhysicalVolume& pv = group.physical_volumes[leg->disks.front()];
    return pv.allocatable && pv.free.value >= increase.value;
  });
  if (lv.segment_type != "raid1" || stays || share_a_disk(legs)) return {{.extents = increase}};

  std::map<std::uint32_t, std::size_t> owners;
  for (std::size_t leg = 0; leg < legs.size(); ++leg)
    for (const std::uint32_t disk : legs[leg]->disks) owners[disk] = leg;
  // When the legs cannot stay, LVM gives the longest range to the first leg. So the range offered
  // for each leg is one extent longer than that for the next leg.
  const auto margin = [&legs](std::size_t leg) { return legs.size() - 1 - leg; };
  std::vector<FreeRange> ranges = allocatable_ranges(group);
  std::vector<Allocation> steps;
  while (increase.value != 0) {
    Allocation step{.extents = increase};
    std::vector<FreeRange*> chosen;
    for (std::size_t leg = 0; leg < legs.size(); ++leg) {
      chosen.push_back(choose_range(ranges, owners, leg, margin(leg)));
      if (chosen.back() == nullptr) return steps;
      step.extents.value = std::min(step.extents.value, chosen.back()->count - margin(leg));
    }
    for (std::size_t leg = 0; leg < legs.size(); ++leg) {
      FreeRange& range = *chosen[leg];
      step.ranges.push_back(range_on(group.physical_volumes[range.disk], range.first,
                                     step.extents.value + margin(leg)));
      range.first += step.extents.value;
      range.count -= step.extents.value;
    }
    increase.value -= step.extents.value;
    steps.push_back(std::move(step));
  }
  return steps;
}

}  // namespace lvmd::model
