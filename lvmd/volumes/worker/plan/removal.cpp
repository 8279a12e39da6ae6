#include "lvmd/volumes/worker/plan/removal.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

#include "lib/base/log.hpp"
#include "lib/base/reason.hpp"
#include "lvmd/model/capacity/available.hpp"
#include "lvmd/model/capacity/metadata_space.hpp"
#include "lvmd/model/disk_access.hpp"
#include "lvmd/model/erasure.hpp"
#include "lvmd/volumes/worker/plan/commands.hpp"

namespace lvmd::volumes::worker {
namespace {

// A thin snapshot does not need its origin, which is in the same pool. A thin volume needs an
// origin outside its pool.
bool is_external_origin_of(const model::LogicalVolume& lv, const model::LogicalVolume& thin) {
  return thin.role == model::LvRole::kThin && thin.origin == lv.name &&
         (lv.role != model::LvRole::kThin || lv.pool != thin.pool);
}

Status refuse(const model::LogicalVolume& lv, std::string_view what,
              const std::vector<std::string>& names) {
  if (names.empty()) return {};
  return fail(Code::kFailedPrecondition, "{} is the {} {}: remove them first", lv.name, what,
              fmt::join(names, ", "))
      .because(reason::kVolumeNeeded)
      .with(key::kHolder, names.front());
}

// Returns the top-level volume of the sub-LV `lv`, or `lv` itself, or nullptr if it is unknown.
const model::LogicalVolume* owner_of(const model::VolumeGroup& group,
                                     const model::LogicalVolume& lv) {
  const model::LogicalVolume* at = &lv;
  // The limit ends the loop if the metadata has a cycle.
  for (std::size_t i = 0; at != nullptr && i <= group.logical_volumes.size(); ++i) {
    // The sub-LVs of a new RAID volume are visible until LVM has wiped them.
    if (at->part_of.empty()) return at->is_visible() ? at : nullptr;
    at = group.find(at->part_of);
  }
  return nullptr;
}

}  // namespace

bool can_erase_in_place(const model::VolumeGroup& group, const model::LogicalVolume& lv) {
  const bool is_simple = lv.role == model::LvRole::kPlain &&
                         (lv.segment_type == "linear" || lv.segment_type == "striped");
  if (!is_simple && lv.role != model::LvRole::kThin) return false;
  // The metadata of each snapshot has the name of its origin, which may become longer.
  constexpr std::uint64_t kUuidLength = 36;
  model::Bytes increase = model::max_metadata_bytes({}, 1);
  for (const model::LogicalVolume& other : group.logical_volumes)
    if (other.origin == lv.name) increase.value += kUuidLength;
  return model::check_complete(group) && model::check_metadata_space(group, increase);
}

model::Erase erase_for(const model::VolumeGroup& group, const model::DeviceClass& device_class,
                       const model::LogicalVolume& lv) {
  // The pool itself zeroes each chunk before another volume gets it [P-ERASE-1].
  if (const auto* const pool = group.find(lv.pool);
      device_class.erase == model::Erase::kZero && pool != nullptr && !model::skips_zeroing(*pool))
    return model::Erase::kNone;
  return device_class.erase;
}

std::vector<lvm::LvmCommand> removal_commands(const model::VolumeGroup& group,
                                              const model::LogicalVolume& lv, model::Erase erase) {
  const bool udev_sync = needs_udev_sync(group, lv);
  // LVM loads a new table for the origin. That needs no flush, for which the worker must not wait.
  if (lv.role == model::LvRole::kCowSnapshot) {
    lvm::LvmCommand command = remove_command(group.name, lv.name, udev_sync).flushed_by_caller();
    if (lv.partial || model::needs_partial_activation(lv)) command.in_partial_mode();
    return {std::move(command)};
  }
  // The removal needs the partial mode too, because LVM may have to activate the volume's pool.
  if (model::needs_partial_activation(lv))
    return {remove_command(group.name, lv.name, udev_sync).in_partial_mode()};
  if (erase == model::Erase::kNone || !can_erase_in_place(group, lv))
    return {remove_command(group.name, lv.name, udev_sync)};
  const auto kind = erase == model::Erase::kZero && lv.role != model::LvRole::kThin
                        ? model::ErasureKind::kZero
                        : model::ErasureKind::kDiscard;
  return rename_for_erasure_commands(group.name, lv.name, model::new_erasure_name(group, kind),
                                     udev_sync);
}

Status check_no_dependents(const model::VolumeGroup& group, const model::LogicalVolume& lv) {
  std::vector<std::string> snapshots;
  std::vector<std::string> thin_volumes;
  for (const model::LogicalVolume& other : group.logical_volumes) {
    if (other.role == model::LvRole::kCowSnapshot && other.origin == lv.name)
      snapshots.push_back(other.name);
    if (is_external_origin_of(lv, other)) thin_volumes.push_back(other.name);
  }
  RETURN_IF_ERROR(refuse(lv, "origin of the snapshots", snapshots));
  return refuse(lv, "external origin of the thin volumes", thin_volumes);
}

std::vector<std::string> lost_volumes(const model::VolumeGroup& before,
                                      const model::VolumeGroup& after,
                                      const model::LogicalVolume& removed) {
  if (before.id != after.id) return {};
  std::set<std::string_view> still_there;
  for (const model::LogicalVolume& lv : after.logical_volumes) still_there.insert(lv.id);
  std::vector<std::string> lost;
  for (const model::LogicalVolume& lv : before.logical_volumes) {
    if (still_there.contains(lv.id)) continue;
    const model::LogicalVolume* const owner = owner_of(before, lv);
    if (owner == nullptr || owner->id == removed.id) continue;
    // LVM shows a VDO pool as a volume and removes it with its only volume.
    if (owner->segment_type == "vdo-pool" && removed.segment_type == "vdo") continue;
    lost.push_back(lv.name);
  }
  return lost;
}

Status check_no_volume_lost(const model::VolumeGroup& before, const model::VolumeGroup& after,
                            const model::LogicalVolume& removed) {
  const std::vector<std::string> lost = lost_volumes(before, after, removed);
  if (lost.empty()) return {};
  Error error = make_error(
      Code::kInternal,
      "other volumes disappeared while {}/{} was removed: {}. If no other process removed them, "
      "stop writing to volume group {} and run `vgcfgrestore --list {}`",
      before.name, removed.name, fmt::join(lost, ", "), before.name, before.name);
  log::error(error.message, {{log::kVg, before.name}, {log::kLv, removed.name}});
  return std::unexpected(std::move(error));
}

}  // namespace lvmd::volumes::worker
