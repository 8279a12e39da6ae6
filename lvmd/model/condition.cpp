#include "lvmd/model/condition.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "lib/base/disks.hpp"
#include "lib/base/reason.hpp"
#include "lvmd/model/disk_access.hpp"
#include "lvmd/model/membership.hpp"
#include "lvmd/model/tags.hpp"

namespace lvmd::model {
namespace {

Condition degraded(std::string_view reason, std::string message) {
  return {.state = Condition::State::kDegraded, .reason = reason, .message = std::move(message)};
}

Condition unusable(std::string_view reason, std::string message) {
  return {.state = Condition::State::kUnusable, .reason = reason, .message = std::move(message)};
}

Condition worse(Condition first, Condition second) {
  return second.state > first.state ? std::move(second) : std::move(first);
}

// `name` is "vg0/pool0".
std::string describe_pool_problem(const std::string& name, const PoolCondition& condition) {
  const std::string repair =
      fmt::format("stop the pods of its volumes, and run `lvmctl repair {}`", name);
  switch (condition.health()) {
    case PoolHealth::kOk:
      return {};
    case PoolHealth::kOutOfDataSpace:
      return fmt::format(
          "thin pool {0} is out of data space: extend it (lvextend --size +1G {0}), or remove "
          "volumes",
          name);
    case PoolHealth::kReadOnly:
      return fmt::format(
          "thin pool {0} is read-only: its metadata space is full, or could not be written. Extend "
          "the metadata space (lvextend --poolmetadatasize +SIZE {0}). If the pool stays "
          "read-only, {1}",
          name, repair);
    case PoolHealth::kNeedsCheck:
      return fmt::format("the metadata of thin pool {} needs a check: {}", name, repair);
    case PoolHealth::kFailed:
      return fmt::format(
          "thin pool {} has failed, and so have all volumes in it: check its disks, {}", name,
          repair);
    case PoolHealth::kError:
      return fmt::format("the kernel cannot read the metadata of thin pool {}: check its disks, {}",
                         name, repair);
    case PoolHealth::kTransactionMismatch:
      return fmt::format(
          "thin pool {0} has transaction id {1} in the kernel and {2} in LVM's metadata, so one of "
          "the two is outdated. Restore LVM metadata with transaction_id = {1} for this pool with "
          "`vgcfgrestore --force -f FILE {3}`. `vgcfgrestore --list {3}` lists the archived files. "
          "If none has this id, save the current metadata (`vgcfgbackup -f FILE {3}`) and change "
          "the id in the file",
          name, condition.kernel_transaction, condition.metadata_transaction,
          name.substr(0, name.find('/')));
  }
  return {};
}

Condition condition_of_pool(const VolumeGroup& group, const LogicalVolume& pool) {
  if (pool.activation_failed)
    return unusable(kThinPoolDamaged,
                    fmt::format("LVM cannot activate thin pool {0}/{1}, probably because its "
                                "metadata is damaged: run `lvmctl repair {0}/{1}`",
                                group.name, pool.name));
  const PoolHealth health = pool.pool_condition.value_or(PoolCondition{}).health();
  if (health == PoolHealth::kOk) return {};
  // LVM does not check metadata that begins with zeroes, and the kernel takes it for new.
  if (health == PoolHealth::kTransactionMismatch && pool.pool_condition->kernel_transaction == 0)
    return unusable(kThinPoolDamaged,
                    fmt::format("thin pool {0}/{1} has lost the superblock of its metadata, so the "
                                "kernel finds no volumes in it: run `lvmctl repair {0}/{1}`",
                                group.name, pool.name));
  if (health == PoolHealth::kOutOfDataSpace)
    if (const Status grows = check_legs_can_grow(group, pool); !grows)
      return degraded(kThinPoolDegraded,
                      fmt::format("thin pool {}/{} is out of data space, and cannot grow while {}",
                                  group.name, pool.name, grows.error().message));
  std::string message = describe_pool_problem(group.name + "/" + pool.name, *pool.pool_condition);
  if (health == PoolHealth::kFailed || health == PoolHealth::kError)
    return unusable("ThinPoolFailed", std::move(message));
  return degraded(kThinPoolDegraded, std::move(message));
}

Condition condition_of_finding(const ArrayFinding& finding) {
  switch (finding.health) {
    case ArrayHealth::kOk:
    case ArrayHealth::kNotice:
      break;
    case ArrayHealth::kSharedDrive:
      return degraded("LegsShareDisk", finding.message);
    case ArrayHealth::kBadBlocks:
      return degraded("BadBlocks", finding.message);
    case ArrayHealth::kRebuilding:
      return degraded("ArrayRebuilding", finding.message);
    case ArrayHealth::kDegraded:
      return degraded("ArrayDegraded", finding.message);
  }
  return {};
}

// The failed leg may have writes that the other legs lack. So the remedy names two commands that
// copy the whole leg, which `lvchange --refresh` does not do.
std::string leg_remedy(const VolumeGroup& group, std::string_view disk) {
  return fmt::format(
      "for each of LVM's RAID volumes that `lvs --all --options +health_status {0}` shows as not "
      "healthy, run `lvchange --rebuild {1} {0}/LV` if the disk works, or else add a disk with "
      "`vgextend {0} NEW_DISK` and run `lvconvert --repair {0}/LV`",
      group.name, disk);
}

bool has_leg_on(const VolumeGroup& group, const PhysicalVolume& pv) {
  return std::ranges::any_of(group.logical_volumes, [&](const LogicalVolume& lv) {
    return lv.is_redundant_raid() && std::ranges::any_of(lv.disks, [&](std::uint32_t disk) {
             return disk < group.physical_volumes.size() &&
                    group.physical_volumes[disk].id == pv.id;
           });
  });
}

Condition condition_of_disks(const VolumeGroup& group, const LogicalVolume& lv) {
  for (const std::uint32_t disk : lv.disks)
    if (lv.disk_access < DiskAccess::kDegraded && disk < group.physical_volumes.size() &&
        group.physical_volumes[disk].has_shrunk)
      return condition_of(group, group.physical_volumes[disk]);
  if (lv.disk_access == DiskAccess::kComplete) return {};
  if (lv.disk_access == DiskAccess::kSharedDisk)
    return degraded("LegsShareDisk",
                    "two legs of the mirror use the same disk, so its failure would lose the data: "
                    "run `lvmctl disk list`, and separate the legs with pvmove");
  if (lv.disk_access == DiskAccess::kStale && lv.role == LvRole::kPlain && !is_managed(lv))
    return unusable(
        kDiskReconnected,
        fmt::format("a disk has left the host and returned, and writes may be lost. lvmd does not "
                    "manage this LV: when nothing uses it, run `lvchange --refresh {}/{}`",
                    group.name, lv.name));
  if (lv.disk_access == DiskAccess::kStale)
    return unusable(
        kDiskReconnected,
        fmt::format(
            "a disk has left the host and returned, and writes may be lost. lvmd reconnects each "
            "volume as soon as nothing uses it: restart its pods, or unmount it and mount it "
            "again{}",
            lv.redundancy
                ? ". While it is unused, see `lvmctl status`: a failed leg needs another step"
                : ""));
  Condition cause;
  for (std::uint32_t disk = 0; disk < group.physical_volumes.size(); ++disk)
    if (const PhysicalVolume& pv = group.physical_volumes[disk];
        (pv.missing || pv.has_failed_leg) && std::ranges::binary_search(lv.disks, disk))
      cause = worse(std::move(cause), condition_of(group, pv));
  if (lv.disk_access == DiskAccess::kMissing)
    return unusable("PhysicalVolumeMissing", std::move(cause.message));
  return degraded(
      "LegFailed",
      "a mirror lacks a leg, so it cannot grow, and another failure may destroy the data: " +
          (cause.is_healthy() ? leg_remedy(group, "DISK") : cause.message));
}

Condition condition_of_arrays(const VolumeGroup& group, const LogicalVolume& lv) {
  ArrayFinding worst;
  for (const std::uint32_t disk : lv.disks)
    if (disk < group.physical_volumes.size() &&
        group.physical_volumes[disk].array_finding.health > worst.health)
      worst = group.physical_volumes[disk].array_finding;
  return condition_of_finding(worst);
}

std::string describe_inactive(const VolumeGroup& group, const LogicalVolume& lv) {
  if (const LogicalVolume* const snapshot = lost_snapshot_of(group, lv))
    return fmt::format(
        "the volume is not active, because its snapshot is on a missing disk: attach that disk, or "
        "run `lvmctl remove --force {}/{}`",
        group.name, snapshot->name);
  if (const LogicalVolume* const pool = group.find(lv.pool);
      pool != nullptr && !pool->pool_condition && !lv.skips_activation()) {
    // LVM activates no pool while its metadata is active on its own.
    const LogicalVolume* const metadata = group.find(pool->name + "_tmeta");
    if (metadata != nullptr && metadata->is_active())
      return "its thin pool is being checked: try again in a moment. If you have interrupted a "
             "command of lvmctl, repeat it";
    return fmt::format(
        "its thin pool is starting, or was deactivated: try again in a moment, and run `vgchange "
        "-ay {}` if that lasts",
        group.name);
  }
  return fmt::format("the volume is not active: activate it with `lvchange -ay -K {}{}/{}`",
                     needs_partial_activation(lv) ? "--activationmode partial " : "", group.name,
                     lv.name);
}

Condition condition_of_copies(const VolumeGroup& group, const LogicalVolume& lv) {
  if (group.tags.empty() || !std::ranges::contains(group.tags, std::string{kMismatchTag} + lv.id))
    return {};
  return degraded(kCopiesDiffer,
                  "the last scrub has found differences between the copies of a mirror: check the "
                  "disks and the data. If one disk is at fault, detach it, replace it and scrub "
                  "again; otherwise run `lvmctl scrub --repair`");
}

// Reports a pool whose data is mirrored but whose metadata is not. The repair of a pool on LVM's
// RAID 1 leaves it in this state.
Condition condition_of_metadata(const VolumeGroup& group, const LogicalVolume& pool) {
  const LogicalVolume* const data = group.find(pool.name + "_tdata");
  const LogicalVolume* const metadata = group.find(pool.name + "_tmeta");
  if (data == nullptr || metadata == nullptr || data->segment_type != "raid1" ||
      metadata->segment_type != "linear")
    return {};
  return degraded("MetadataNotMirrored",
                  fmt::format("the data of thin pool {0}/{1} is mirrored, but its metadata is not: "
                              "run `lvconvert --type raid1 --mirrors 1 {0}/{1}_tmeta`",
                              group.name, pool.name));
}

Condition condition_of_content(const VolumeGroup& group, const LogicalVolume& lv,
                               const std::set<Fault>& faults) {
  if (faults.empty()) return {};
  const std::string repair = fmt::format("run `lvmctl repair {}/{}`", group.name, lv.name);
  if (faults.contains(Fault::kHeaderDamaged))
    return unusable(
        "EncryptionHeaderDamaged",
        fmt::format("the LUKS2 header is missing or damaged: restore a backup of the volume, or "
                    "one of the header with `cryptsetup luksHeaderRestore {}`",
                    lv.path));
  if (faults.contains(Fault::kDamaged))
    return unusable("FileSystemDamaged",
                    "the file system is damaged and does not mount: " + repair);
  if (faults.contains(Fault::kShutDown))
    return unusable("FileSystemShutDown",
                    "the file system has stopped after an error: make space in its pool if that is "
                    "full, and restart its pods, or unmount it and mount it again");
  if (faults.contains(Fault::kLostWrites))
    return degraded(
        "WritesLost",
        "the volume has lost writes, because the kernel could not write cached data: make space in "
        "its pool or repair the disk, restart its pods or mount it again, and check its data");
  return degraded("FileSystemErrors",
                  fmt::format("the kernel has recorded errors of the file system: stop its pods or "
                              "unmount it, and {}{}",
                              repair,
                              content_of(lv).fs_type == "btrfs"
                                  ? "; `btrfs device stats --reset` clears the counters"
                                  : ""));
}

}  // namespace

std::string_view to_string(Condition::State state) {
  if (state == Condition::State::kHealthy) return "healthy";
  return state == Condition::State::kDegraded ? "degraded" : "unusable";
}

Condition condition_of(const VolumeGroup& group, const PhysicalVolume& pv) {
  const std::string name = pv.name();
  if (pv.hidden)
    return unusable(
        "DiskHidden",
        fmt::format("LVM's devices file hides disk {0}, as it does after the disk's id "
                    "has changed: import the devices with `lvm vgimportdevices --yes {1}`, or, if "
                    "that reports a missing PV, with `lvm lvmdevices --yes --adddev {0}`",
                    name, group.name));
  if (pv.missing && pv.paths.empty() && has_leg_on(group, pv))
    return unusable("DiskMissing",
                    fmt::format("disk {0} is missing: {1}. Then run `lvmctl disk remove {0}`", name,
                                leg_remedy(group, "DISK")));
  if (pv.missing && pv.paths.empty())
    return unusable(
        "DiskMissing",
        fmt::format(
            "disk {0} is missing: attach it again, or run `lvmctl disk replace {0} NEW_DISK`",
            name));
  if (pv.missing)
    return unusable("DiskReturned", fmt::format("disk {0} has returned, but LVM has marked it as "
                                                "missing: run `lvmctl disk reattach {0}`",
                                                name));
  if (pv.has_shrunk)
    return degraded(
        "DiskShrunk",
        fmt::format("disk {0} is smaller than its PV, so IO beyond its end fails: restore its size "
                    "and check the data, or, if no volume uses that part, run `pvresize {0}`",
                    name));
  if (pv.has_failed_leg)
    return degraded("DiskFailed",
                    fmt::format("disk {} has had IO errors: {}", name, leg_remedy(group, name)));
  if (pv.array_finding.health > ArrayHealth::kNotice) return condition_of_finding(pv.array_finding);
  if (std::ranges::contains(pv.tags, kRemovalTag))
    return degraded(
        "DiskBeingRemoved",
        fmt::format("disk {0} is being emptied: unless that command still runs, continue with "
                    "`lvmctl disk remove {0}`, or cancel with `lvmctl disk reattach {0}`",
                    name));
  return {};
}

Condition condition_of_damage(const VolumeGroup& group, const LogicalVolume& lv) {
  const auto damage = find_value(lv.tags, kDamagedKey);
  if (!damage) return {};
  return unusable(
      "VolumeDamaged",
      fmt::format(
          "{}: restore a backup, or run `lvmctl repair --accept {}/{}` and check the data",
          *damage == kOldCommit
              ? "its pool or disk has returned to an old state, so the volume may lack writes and "
                "may have data of other volumes"
              : "the repair of its pool has lost parts of the volume, which now read as zeroes",
          group.name, lv.name));
}

Condition condition_of(const VolumeGroup& group, const LogicalVolume& lv,
                       const std::set<Fault>& faults) {
  const LogicalVolume* const pool = lv.role == LvRole::kThinPool ? &lv : group.find(lv.pool);
  Condition found = worse(condition_of_disks(group, lv), condition_of_arrays(group, lv));
  if (pool != nullptr) {
    // worse() prefers its first argument, so the pool's condition wins a tie: a pool that accepts
    // no writes matters more than a lost leg, and a volume cannot be reconnected to a damaged pool.
    if (!found.is_unusable() || pool->disk_access < DiskAccess::kStale)
      found = worse(condition_of_pool(group, *pool), std::move(found));
  }
  if (pool != &lv && !lv.is_active())
    found = worse(std::move(found), unusable(kVolumeInactive, describe_inactive(group, lv)));
  if (lv.role == LvRole::kCowSnapshot && lv.flags().is_invalid_snapshot())
    found =
        worse(std::move(found),
              unusable("SnapshotInvalid", fmt::format("the snapshot has run out of space or had an "
                                                      "IO error: run `lvmctl remove --force {}/{}`",
                                                      group.name, lv.name)));
  found = worse(std::move(found), condition_of_damage(group, lv));
  if (pool == &lv) found = worse(std::move(found), condition_of_metadata(group, lv));
  found = worse(std::move(found), condition_of_content(group, lv, faults));
  return worse(std::move(found), condition_of_copies(group, pool != nullptr ? *pool : lv));
}

Status check_accessible(const VolumeGroup& group, const LogicalVolume& lv) {
  const Condition condition = condition_of(group, lv);
  if (!condition.is_unusable()) return {};
  auto failure = fail(Code::kUnavailable, "cannot use volume {}: {}", lv.name, condition.message);
  if (condition.reason != kVolumeInactive)
    return std::move(failure).because(lv.disk_access >= DiskAccess::kStale
                                          ? reason::kVolumeGroupUnavailable
                                          : reason::kPoolUnavailable);
  failure.error().code = Code::kFailedPrecondition;
  return std::move(failure).because(reason::kVolumeInactive);
}

Status check_current(const VolumeGroup& group) {
  for (const PhysicalVolume& pv : group.physical_volumes)
    for (const Array& array : pv.arrays)
      if (array.is_outdated)
        return fail(Code::kUnavailable, "lvmd does not use volume group {}, because {}", group.name,
                    describe_outdated(array))
            .because(reason::kVolumeGroupUnavailable)
            .with(key::kVg, group.name);
  return {};
}

Status check_legs_can_grow(const VolumeGroup& group, const LogicalVolume& lv) {
  if (lv.disk_access != DiskAccess::kDegraded) return {};
  return fail(Code::kUnavailable, "{}", condition_of_disks(group, lv).message)
      .because(reason::kVolumeGroupUnavailable);
}

}  // namespace lvmd::model
