#include "lvmd/volumes/worker/extent_set.hpp"

#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <sstream>
#include <utility>

#include "lvmd/base/files.hpp"
#include "lvmd/base/unique_fd.hpp"
#include "lvmd/volumes/worker/intent_log.hpp"

namespace lvmd::volumes::worker {

ExtentSet union_of(ExtentSet a, const ExtentSet& b) {
  a.insert(a.end(), b.begin(), b.end());
  std::ranges::sort(a);
  ExtentSet joined;
  for (const ExtentRange& range : a) {
    if (!joined.empty() && joined.back().pv_id == range.pv_id && range.first <= joined.back().end)
      joined.back().end = std::max(joined.back().end, range.end);
    else if (range.first < range.end)
      joined.push_back(range);
  }
  return joined;
}

ExtentSet difference_of(const ExtentSet& a, const ExtentSet& b) {
  ExtentSet rest;
  for (ExtentRange range : a) {
    for (const ExtentRange& cut : b) {
      if (cut.end <= range.first || cut.first >= range.end || cut.pv_id != range.pv_id) continue;
      if (cut.first > range.first)
        rest.push_back({.pv_id = range.pv_id, .first = range.first, .end = cut.first});
      range.first = cut.end;
    }
    if (range.first < range.end) rest.push_back(std::move(range));
  }
  return rest;
}

ExtentSet intersection_of(const ExtentSet& a, const ExtentSet& b) {
  return difference_of(a, difference_of(a, b));
}

model::Extents extent_count(const ExtentSet& set) {
  model::Extents count;
  for (const ExtentRange& range : set) count.value += range.end - range.first;
  return count;
}

ExtentSet free_extents(const model::VolumeGroup& group) {
  ExtentSet areas;
  for (const model::PhysicalVolume& pv : group.physical_volumes)
    for (std::size_t i = 0; i < pv.free_starts.size(); ++i)
      areas.push_back({.pv_id = pv.id,
                       .first = pv.free_starts[i],
                       .end = pv.free_starts[i] + pv.free_areas[i].value});
  return union_of(std::move(areas), {});
}

ExtentSet used_extents(const model::VolumeGroup& group) {
  ExtentSet all;
  for (const model::PhysicalVolume& pv : group.physical_volumes)
    all.push_back({.pv_id = pv.id, .first = 0, .end = pv.size.value});
  return difference_of(union_of(std::move(all), {}), free_extents(group));
}

Result<std::optional<ExtentSet>> read_extents(const std::filesystem::path& file) {
  const UniqueFd fd{::open(file.c_str(), O_RDONLY | O_CLOEXEC)};
  if (!fd && errno == ENOENT) return std::optional<ExtentSet>{};
  if (!fd) return fail_errno(errno, file.string());
  ASSIGN_OR_RETURN(const auto text, read_all(fd.get(), file.string()));
  std::istringstream words{text};
  ExtentSet set;
  for (ExtentRange range; words >> range.pv_id; set.push_back(range))
    if (!(words >> range.first >> range.end))
      return fail(Code::kInternal, "{} is damaged: delete it, and run `lvmd erase-free-space`",
                  file.string());
  return std::optional<ExtentSet>{union_of(std::move(set), {})};
}

Status write_extents(const std::filesystem::path& file, const ExtentSet& set) {
  std::string text;
  for (const ExtentRange& range : set)
    text += fmt::format("{} {} {}\n", range.pv_id, range.first, range.end);
  return write_record(file, text);
}

}  // namespace lvmd::volumes::worker
