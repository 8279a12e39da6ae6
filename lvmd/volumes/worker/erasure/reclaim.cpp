#include "lvmd/volumes/worker/erasure/reclaim.hpp"

#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <sstream>
#include <system_error>
#include <utility>

#include "lib/base/disks.hpp"
#include "lib/base/files.hpp"
#include "lib/base/log.hpp"
#include "lib/base/reason.hpp"
#include "lib/base/state_directory.hpp"
#include "lib/base/unique_fd.hpp"
#include "lvmd/model/capacity/available.hpp"
#include "lvmd/model/disk_access.hpp"
#include "lvmd/volumes/worker/plan/commands.hpp"
#include "lvmd/volumes/worker/plan/removal.hpp"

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

namespace {

// Each range is an argument of lvcreate.
constexpr std::size_t kMaxRanges = 32;

std::filesystem::path record_of_removals(const IntentLog& intents, model::Erase erase) {
  return intents.erasures() / model::name_of(erase);
}

Status add_used_extents(const std::filesystem::path& file, const model::VolumeGroup& group) {
  ASSIGN_OR_RETURN(const auto earlier, read_extents(file));
  return write_extents(file, union_of(used_extents(group), earlier.value_or(ExtentSet{})));
}

bool has_thick_erasure(const model::VolumeGroup& group, model::ErasureKind kind) {
  return std::ranges::any_of(group.logical_volumes, [kind](const model::LogicalVolume& lv) {
    return lv.pool.empty() && model::erasure_of(lv) == kind;
  });
}

}  // namespace

Status prepare_removal(const IntentLog& intents, const model::VolumeGroup& group,
                       const model::LogicalVolume& lv, model::Erase erase) {
  if (erase == model::Erase::kNone || can_erase_in_place(group, lv)) return {};
  if (lv.role == model::LvRole::kThin) {
    log::warning(fmt::format("{} is removed without a discard, because its volume group lacks a PV "
                             "or metadata space",
                             lv.path),
                 {{log::kVg, group.name}, {log::kLv, lv.name}});
    return {};
  }
  const Status written = add_used_extents(record_of_removals(intents, erase), group);
  if (written) return {};
  return fail(Code::kUnavailable,
              "nothing was changed: cannot save the list of extents to erase: {}",
              written.error().message)
      .because(reason::kHostDiskUnusable);
}

Status record_release(const std::filesystem::path& directory, const model::VolumeGroup& group) {
  return add_used_extents(directory / kReleasedExtents, group);
}

bool Reclaimer::has_pending_work() const {
  for (const auto& file :
       {record_of_removals(intents_, model::Erase::kZero),
        record_of_removals(intents_, model::Erase::kDiscard),
        intents_.erasures() / kReleasedExtents, intents_.erasures() / kFreeSpaceJob})
    if (std::error_code error; std::filesystem::exists(file, error) || error) return true;
  return false;
}

Result<ExtentSet> Reclaimer::allocate(const ExtentSet& wanted, model::Extents limit,
                                      model::ErasureKind kind, model::VgState& state) {
  const auto& pvs = state.group->physical_volumes;
  ExtentSet taken;
  std::vector<std::string> pv_ranges;
  for (ExtentRange range : wanted) {
    if (limit.value == 0 || taken.size() == kMaxRanges) break;
    const auto pv = std::ranges::find(pvs, range.pv_id, &model::PhysicalVolume::id);
    if (!pv->allocatable) continue;
    range.end = std::min(range.end, range.first + limit.value);
    limit.value -= range.end - range.first;
    pv_ranges.push_back(model::range_on(*pv, range.first, range.end - range.first));
    taken.push_back(range);
  }
  if (taken.empty()) return taken;
  const std::string name = model::new_erasure_name(*state.group, kind);
  const Status done =
      executor_.run(reserve_command(state.name, name, extent_count(taken), pv_ranges));
  state = group_.read();
  RETURN_IF_ERROR(done);
  if (!state.group) return std::unexpected(state.group.error());
  if (!intersection_of(taken, free_extents(*state.group)).empty())
    return fail(Code::kInternal, "lvcreate did not allocate the requested extents to {}", name);
  return taken;
}

Status Reclaimer::reclaim(const std::filesystem::path& file, model::ErasureKind kind,
                          model::VgState& state) {
  ASSIGN_OR_RETURN(const auto recorded, read_extents(file));
  if (!recorded) return {};

  ExtentSet left = *recorded;
  for (;;) {
    RETURN_IF_ERROR(model::check_complete(*state.group));
    const ExtentSet freed = intersection_of(left, free_extents(*state.group));
    ASSIGN_OR_RETURN(const auto taken, allocate(freed, extent_count(freed), kind, state));
    if (taken.empty()) break;
    left = difference_of(left, taken);
  }
  // Only an unfinished removal or move can free more extents. Those on non-allocatable PVs stay
  // listed.
  if (intents_.empty() &&
      std::ranges::none_of(state.group->logical_volumes, &model::LogicalVolume::is_pvmove))
    left = intersection_of(left, free_extents(*state.group));
  if (!left.empty()) return left == *recorded ? Status{} : write_extents(file, left);
  std::error_code error;
  std::filesystem::remove(file, error);
  if (error) return fail_errno(error.value(), file.string());
  return {};
}

Status Reclaimer::reclaim_removed(model::VgState& state) {
  // In this order, an extent that is in both records is zeroed.
  for (const auto& [file, kind] :
       {std::pair{intents_.erasures() / kReleasedExtents, model::ErasureKind::kZero},
        std::pair{record_of_removals(intents_, model::Erase::kZero), model::ErasureKind::kZero},
        std::pair{record_of_removals(intents_, model::Erase::kDiscard),
                  model::ErasureKind::kDiscard}})
    if (const auto done = reclaim(file, kind, state); !done)
      return fail(
          Code::kUnavailable,
          "cannot reserve the extents of removed volumes in volume group {} for erasure: {}",
          state.name, done.error().message);
  return {};
}

Status Reclaimer::advance_free_space(model::VgState& state) {
  const auto file = intents_.erasures() / kFreeSpaceJob;
  ASSIGN_OR_RETURN(const auto covered, read_extents(file));
  if (!covered || has_thick_erasure(*state.group, model::ErasureKind::kFreeSpace)) return {};
  const ExtentSet wanted = difference_of(free_extents(*state.group), *covered);
  if (wanted.empty()) {
    // A pending discard or an open intent can still free extents without zeroing them.
    if (has_thick_erasure(*state.group, model::ErasureKind::kDiscard) || !intents_.empty())
      return {};
    std::error_code error;
    std::filesystem::rename(file, intents_.erasures() / kFreeSpaceDone, error);
    if (error) return fail_errno(error.value(), file.string());
    log::notice(fmt::format("the free space of volume group {} is zeroed", state.name),
                {{log::kVg, state.name}});
    return {};
  }
  const std::uint64_t share =
      std::min(model::kGiB, state.group->free().value / 4) / state.group->extent_size.value;
  ASSIGN_OR_RETURN(const auto taken, allocate(wanted, {std::max<std::uint64_t>(share, 1)},
                                              model::ErasureKind::kFreeSpace, state));
  if (taken.empty())
    return fail(
        Code::kFailedPrecondition,
        "the remaining extents are on non-allocatable PVs: run `pvchange -xy` or `vgreduce`");
  // An administrator may have cancelled the job during lvcreate.
  if (std::error_code error; !std::filesystem::exists(file, error)) return {};
  return write_extents(file, union_of(*covered, taken));
}

std::optional<model::Bytes> Reclaimer::free_space_to_erase(const model::VolumeGroup& group) const {
  const auto covered = read_extents(intents_.erasures() / kFreeSpaceJob);
  if (!covered) return group.free();
  if (!*covered) return std::nullopt;
  return model::to_bytes(extent_count(difference_of(free_extents(group), **covered)),
                         group.extent_size);
}

}  // namespace lvmd::volumes::worker
