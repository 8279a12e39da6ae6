#include "lvmd/volumes/worker/reclaim.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <system_error>
#include <vector>

#include "lvmd/base/log.hpp"
#include "lvmd/base/reason.hpp"
#include "lvmd/base/state_directory.hpp"
#include "lvmd/model/available.hpp"
#include "lvmd/volumes/worker/commands.hpp"
#include "lvmd/volumes/worker/removal.hpp"

namespace lvmd::volumes::worker {
namespace {

// Each range is an argument of lvcreate.
constexpr std::size_t kMostRanges = 32;

std::filesystem::path record_of_removals(const IntentLog& intents, model::Erase erase) {
  return intents.erasures() / model::name_of(erase);
}

// LVM reads a colon as the beginning of a range, also in a link below /dev/disk/by-path.
std::string without_colons(const std::string& device) {
  std::error_code error;
  return device.contains(':') ? std::filesystem::canonical(device, error).string() : device;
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
  const auto file = record_of_removals(intents, erase);
  const auto earlier = read_extents(file);
  const Status written =
      earlier ? write_extents(file, union_of(used_extents(group), earlier->value_or(ExtentSet{})))
              : Status{std::unexpected(earlier.error())};
  if (written) return {};
  return fail(Code::kUnavailable, "nothing was changed: cannot write the record of the erasure: {}",
              written.error().message)
      .because(reason::kHostDiskUnusable);
}

bool Reclaimer::has_records() const {
  for (const auto& file :
       {record_of_removals(intents_, model::Erase::kZero),
        record_of_removals(intents_, model::Erase::kDiscard), intents_.erasures() / kFreeSpaceJob})
    if (std::error_code error; std::filesystem::exists(file, error) || error) return true;
  return false;
}

Result<ExtentSet> Reclaimer::allocate(const ExtentSet& wanted, model::Extents limit,
                                      model::ErasureKind kind, model::VgState& state) {
  const auto& pvs = state.group->physical_volumes;
  ExtentSet taken;
  std::vector<std::string> places;
  for (ExtentRange range : wanted) {
    if (limit.value == 0 || taken.size() == kMostRanges) break;
    const auto pv = std::ranges::find(pvs, range.pv_id, &model::PhysicalVolume::id);
    if (!pv->allocatable) continue;
    range.end = std::min(range.end, range.first + limit.value);
    limit.value -= range.end - range.first;
    places.push_back(
        fmt::format("{}:{}-{}", without_colons(pv->device), range.first, range.end - 1));
    taken.push_back(range);
  }
  if (taken.empty()) return taken;
  const std::string name = model::new_erasure_name(*state.group, kind);
  const Status done = executor_.run(reserve_command(state.name, name, extent_count(taken), places));
  state = group_.read();
  RETURN_IF_ERROR(done);
  if (!state.group) return std::unexpected(state.group.error());
  if (!intersection_of(taken, free_extents(*state.group)).empty())
    return fail(Code::kInternal, "lvcreate did not give {} the requested extents", name);
  return taken;
}

Status Reclaimer::reclaim(model::Erase erase, model::VgState& state) {
  const auto file = record_of_removals(intents_, erase);
  ASSIGN_OR_RETURN(const auto recorded, read_extents(file));
  if (!recorded) return {};
  const auto kind =
      erase == model::Erase::kZero ? model::ErasureKind::kZero : model::ErasureKind::kDiscard;
  ExtentSet left = *recorded;
  for (;;) {
    RETURN_IF_ERROR(model::check_complete(*state.group));
    const ExtentSet freed = intersection_of(left, free_extents(*state.group));
    ASSIGN_OR_RETURN(const auto taken, allocate(freed, extent_count(freed), kind, state));
    if (taken.empty()) break;
    left = difference_of(left, taken);
  }
  // Only an unfinished removal can free more. Extents of a PV that is not allocatable stay.
  if (intents_.empty()) left = intersection_of(left, free_extents(*state.group));
  if (!left.empty()) return left == *recorded ? Status{} : write_extents(file, left);
  std::error_code error;
  std::filesystem::remove(file, error);
  if (error) return fail_errno(error.value(), file.string());
  return {};
}

Status Reclaimer::reclaim_removed(model::VgState& state) {
  // In this order, an extent that is in both records is zeroed.
  for (const model::Erase erase : {model::Erase::kZero, model::Erase::kDiscard})
    if (const auto done = reclaim(erase, state); !done)
      return fail(Code::kUnavailable,
                  "volume group {} has free extents of removed volumes that lvmd cannot reserve "
                  "for their erasure: {}",
                  state.name, done.error().message);
  return {};
}

Status Reclaimer::advance_free_space(model::VgState& state) {
  const auto file = intents_.erasures() / kFreeSpaceJob;
  ASSIGN_OR_RETURN(const auto covered, read_extents(file));
  if (!covered || has_thick_erasure(*state.group, model::ErasureKind::kFreeSpace)) return {};
  const ExtentSet wanted = difference_of(free_extents(*state.group), *covered);
  if (wanted.empty()) {
    // Both can still free extents without zeroing them.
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
    return fail(Code::kFailedPrecondition,
                "the rest is on PVs that are not allocatable: run `pvchange -xy` or `vgreduce`");
  // An administrator may have cancelled the job during lvcreate.
  if (std::error_code error; !std::filesystem::exists(file, error)) return {};
  return write_extents(file, union_of(*covered, taken));
}

std::optional<model::Bytes> Reclaimer::free_space_left(const model::VolumeGroup& group) const {
  const auto covered = read_extents(intents_.erasures() / kFreeSpaceJob);
  if (!covered) return group.free();
  if (!*covered) return std::nullopt;
  return model::to_bytes(extent_count(difference_of(free_extents(group), **covered)),
                         group.extent_size);
}

}  // namespace lvmd::volumes::worker
