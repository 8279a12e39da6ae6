#include "lvmd/admin/plan/state.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "lib/cli/output.hpp"
#include "lvmd/model/tags.hpp"

namespace lvmd::admin {
namespace {

constexpr const char* kPvSignature = "LVM2_member";

Failure refuse_disk(const std::string& path, const std::string& finding,
                    const std::string& remedy = "") {
  return fail(Code::kFailedPrecondition, "{} {}: choose an empty disk{}", path, finding, remedy);
}

Status check_unused(const GroupState& state, const std::string& path, const Disk& disk) {
  if (!disk.group.empty())
    return refuse_disk(path, "belongs to volume group " + disk.group,
                       state.exists ? "" : ", or use that group with --volume-group " + disk.group);
  for (const auto& [pv, members] : state.stopped_arrays)
    if (std::ranges::contains(members, disk.node))
      return refuse_disk(
          path,
          fmt::format("has data of volume group {}, in an md array that does not run", state.name),
          ", and reboot the host, so that md starts the array");
  if (!disk.users.empty())
    return refuse_disk(path, fmt::format("has {}", fmt::join(disk.users, " and ")));
  std::set<std::string> signatures = disk.signatures;
  if (disk.is_orphan_pv) signatures.erase(kPvSignature);
  const std::string found = fmt::format("has a signature ({})", fmt::join(signatures, ", "));
  if (disk.is_busy)
    return refuse_disk(
        path, (signatures.empty() ? "" : found + " and ") + "is mounted or otherwise in use");
  if (disk.is_outdated_pv)
    return refuse_disk(
        path, "was removed from its volume group while it was missing, and still has its old data",
        fmt::format(", or give that data up with `wipefs --all {}`, which does not erase it",
                    path));
  if (signatures.contains(kPvSignature))
    return refuse_disk(path, "is a PV that LVM's devices file or filter hides",
                       ", or import its volume group with `lvm vgimportdevices --yes NAME`");
  if (!signatures.empty())
    return refuse_disk(path, found,
                       fmt::format(", or destroy its data with `wipefs --all {}`", path));
  return {};
}

// LVM refuses disks with different sector sizes in one group. md accepts them, but would change the
// sector size of the existing volumes.
Status check_same_sectors(const GroupState& state, const std::string& path, const Disk& disk) {
  int other = state.sector_bytes;
  for (const auto& [name, each] : state.disks)
    if (other == 0) other = each.sector_bytes;
  if (disk.sector_bytes == other) return {};
  return fail(Code::kFailedPrecondition,
              "{} has sectors of {} bytes, and the other disks have sectors of {} bytes: choose a "
              "disk with the same size of sectors",
              path, disk.sector_bytes, other);
}

}  // namespace

const model::PhysicalVolume* GroupState::find_pv(const std::string& id) const {
  const auto found = std::ranges::find(group.physical_volumes, id, &model::PhysicalVolume::id);
  return found == group.physical_volumes.end() ? nullptr : &*found;
}

const model::Array* GroupState::find_array(const std::string& id) const {
  for (const model::Array* const array : arrays())
    if (array->id == id) return array;
  return nullptr;
}

std::vector<const model::Array*> GroupState::arrays() const {
  std::vector<const model::Array*> all;
  for (const model::PhysicalVolume& pv : group.physical_volumes)
    for (const model::Array& array : pv.arrays)
      // Several PVs can be partitions of one array.
      if (!std::ranges::contains(all, array.device, &model::Array::device)) all.push_back(&array);
  return all;
}

bool GroupState::contains(const Disk& disk) const {
  for (const model::Array* const array : arrays())
    for (const model::ArrayMember& member : array->members)
      if (member.is_in_array() && disk.has(member.paths)) return true;
  return std::ranges::any_of(group.physical_volumes, [&disk](const model::PhysicalVolume& pv) {
    return !pv.missing && disk.has(pv.paths);
  });
}

const model::LogicalVolume* GroupState::owner_of(const std::string& lv) const {
  const model::LogicalVolume* found = group.find(lv);
  while (found != nullptr && !found->part_of.empty()) found = group.find(found->part_of);
  return found;
}

std::set<std::string> GroupState::pools() const {
  std::set<std::string> names;
  for (const model::DeviceClass& each : classes)
    if (each.thin_pool) names.insert(each.thin_pool->name);
  return names;
}

model::Erase GroupState::erasure() const {
  model::Erase most = model::Erase::kNone;
  for (const model::DeviceClass& each : classes) most = std::max(most, each.erase);
  return most;
}

Result<const Disk*> find_empty_disk(const GroupState& state, const std::string& path) {
  if (path.empty())
    return fail(Code::kInvalidArgument, "the path of the disk is empty: `lsblk` lists the disks");
  const Disk& disk = state.disks.at(path);
  if (disk.kind == Disk::Kind::kNoBlockDevice)
    return fail(Code::kInvalidArgument, "{} is not a block device: `lsblk` lists the disks", path);
  if (disk.kind == Disk::Kind::kLogicalVolume) return refuse_disk(path, "is a logical volume");
  if (disk.size.value == 0) return refuse_disk(path, "has the size 0");
  if (disk.kind == Disk::Kind::kInaccessible)
    return refuse_disk(path, "lies on a volume that lvmd manages, or does not respond");
  if (state.contains(disk)) return refuse_disk(path, "is in use in volume group " + state.name);
  RETURN_IF_ERROR(check_unused(state, path, disk));
  if (disk.is_read_only) return refuse_disk(path, "is read-only");
  if (disk.size < kMinDiskSize)
    return refuse_disk(path, "is smaller than " + cli::format_size(kMinDiskSize.value));
  if (!disk.lvm_refusal.empty())
    return fail(Code::kFailedPrecondition,
                "LVM does not accept {}: check filter and global_filter in /etc/lvm/lvm.conf ({})",
                path, disk.lvm_refusal);
  RETURN_IF_ERROR(check_same_sectors(state, path, disk));
  return &disk;
}

Status check_closed(const GroupState& state,
                    const std::vector<const model::LogicalVolume*>& volumes) {
  std::vector<std::string> open;
  for (const model::LogicalVolume* const lv : volumes)
    if (const auto users = state.users.find(lv->name); users != state.users.end())
      open.push_back(
          fmt::format("{} ({})", model::claim_of(lv->tags).value_or(lv->name), users->second));
  if (open.empty()) return {};
  return fail(Code::kFailedPrecondition,
              "these volumes are in use: {}. Stop their pods, or run `lvmctl unmount VOLUME` or "
              "umount, and repeat this command",
              fmt::join(open, "; "));
}

}  // namespace lvmd::admin
