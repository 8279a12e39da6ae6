// Sets of physical extents, and their records on the host's disk.
#pragma once

#include <compare>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "lvmd/base/result.hpp"
#include "lvmd/model/volume_group.hpp"

namespace lvmd::volumes::worker {

// The extents of one PV from `first` up to, but without, `end`.
struct ExtentRange {
  std::string pv_id;
  std::uint64_t first = 0;
  std::uint64_t end = 0;

  friend auto operator<=>(const ExtentRange&, const ExtentRange&) = default;
};

// Sorted. No range is empty, and no two ranges overlap.
using ExtentSet = std::vector<ExtentRange>;

[[nodiscard]] ExtentSet union_of(ExtentSet a, const ExtentSet& b);
[[nodiscard]] ExtentSet difference_of(const ExtentSet& a, const ExtentSet& b);
[[nodiscard]] ExtentSet intersection_of(const ExtentSet& a, const ExtentSet& b);
[[nodiscard]] model::Extents extent_count(const ExtentSet& set);

// Both include PVs that are missing or not allocatable. This process must have read `group`.
[[nodiscard]] ExtentSet free_extents(const model::VolumeGroup& group);
[[nodiscard]] ExtentSet used_extents(const model::VolumeGroup& group);

// Absent if the file does not exist. An Error names a file that is damaged or cannot be read.
[[nodiscard]] Result<std::optional<ExtentSet>> read_extents(const std::filesystem::path& file);
// Atomic and durable. Each line has a PV's UUID, `first` and `end`.
[[nodiscard]] Status write_extents(const std::filesystem::path& file, const ExtentSet& set);

}  // namespace lvmd::volumes::worker
