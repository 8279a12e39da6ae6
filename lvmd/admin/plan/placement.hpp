// Decides where the extents of a disk go, so that a plan fails before LVM would [P-DISK-2]. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace lvmd::admin {

// Consecutive extents of a PV.
struct Segment {
  // The id of the PV.
  std::string pv;
  std::uint64_t first = 0;
  std::uint64_t count = 0;
  // The LV that has them. Empty if they are free.
  std::string lv{};

  friend bool operator==(const Segment&, const Segment&) = default;
};

// The image and the superblock of one copy in a RAID volume or a mirror.
struct Leg {
  std::string volume;
  std::string number;

  friend auto operator<=>(const Leg&, const Leg&) = default;
};

// Returns nullopt unless LVM reserves this name for a part of a leg.
[[nodiscard]] std::optional<Leg> leg_of(const std::string& lv);

class Placement {
 public:
  // `destinations` are the PVs that may get extents, the preferred one first.
  Placement(std::vector<Segment> segments, std::vector<std::string> destinations)
      : segments_(std::move(segments)), destinations_(std::move(destinations)) {}

  // Takes `count` free extents for `lv`, on disks that no other leg of its mirror uses. Returns
  // nothing, and takes nothing, if there are too few.
  [[nodiscard]] std::vector<Segment> take(const std::string& lv, std::uint64_t count);

 private:
  std::vector<Segment> segments_;
  std::vector<std::string> destinations_;
};

// Returns the used segments of a PV in the order in which they should move.
[[nodiscard]] std::vector<Segment> segments_to_move(std::vector<Segment> segments,
                                                    const std::string& pv);

}  // namespace lvmd::admin
