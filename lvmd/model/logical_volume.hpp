// The state of one logical volume, from LVM's metadata and device-mapper.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "lvmd/model/lv_attr.hpp"
#include "lvmd/model/units.hpp"

namespace lvmd::model {

// The kind of a volume as clients of lvmd see it. LogicalVolume::segment_type has the details.
enum class LvRole : std::uint8_t {
  kPlain,     // linear, striped, mirror, raid, cached: takes space from the volume group
  kThinPool,  // contains thin volumes; callers do not use it directly
  kThin,      // a thin volume or thin snapshot
  kCowSnapshot,
  kInternal,  // part of another volume (pool data, raid image, cache pool); hidden from callers
};

// The device-mapper device of an active volume.
struct DeviceState {
  std::uint32_t major = 0;
  std::uint32_t minor = 0;
  // A point-in-time value: the kernel sends no event when the open count changes.
  std::int32_t open_count = 0;
  bool suspended = false;
  bool read_only = false;
  // The device has a live table. False directly after the device is created.
  bool live_table = true;
  // A table is loaded, but not yet in use.
  bool inactive_table = false;

  friend bool operator==(const DeviceState&, const DeviceState&) = default;
};

// The usage of a thin pool, in percent of its data space and of its metadata space.
struct PoolUsage {
  double data_percent = 0;
  double metadata_percent = 0;

  friend bool operator==(const PoolUsage&, const PoolUsage&) = default;
};

enum class PoolHealth : std::uint8_t {
  kOk,
  // The pool cannot allocate blocks. Volumes can be removed.
  kOutOfDataSpace,
  // The kernel does not change the pool's metadata: the metadata space is full, or a write failed.
  kReadOnly,
  kNeedsCheck,
  // All I/O fails.
  kFailed,
  // The kernel cannot read the pool's metadata.
  kError,
  // The kernel and LVM's metadata have different transaction ids.
  kTransactionMismatch,
};

struct PoolCondition {
  // The health that the kernel reports; never kTransactionMismatch.
  PoolHealth kernel = PoolHealth::kOk;
  // LVM increments both ids with each change of the pool's volumes. The kernel's id is 0 if the
  // kernel reports none.
  std::uint64_t kernel_transaction = 0;
  std::uint64_t metadata_transaction = 0;

  // Returns `kernel`, or kTransactionMismatch if the pool works but the two ids differ.
  [[nodiscard]] PoolHealth health() const {
    const bool has_id = kernel == PoolHealth::kOk || kernel == PoolHealth::kOutOfDataSpace;
    return has_id && kernel_transaction != metadata_transaction ? PoolHealth::kTransactionMismatch
                                                                : kernel;
  }

  friend bool operator==(const PoolCondition&, const PoolCondition&) = default;
};

// Whether a RAID volume or mirror is redundant at present, as the kernel reports it.
enum class Redundancy : std::uint8_t {
  kInSync,
  // The copies are being synchronised, or wait for synchronisation.
  kOutOfSync,
  // A leg has failed.
  kDegraded,
};

// Whether the disks below a volume provide its data. A greater value is worse.
enum class DiskAccess : std::uint8_t {
  kComplete,
  // Two legs of a mirror have extents on the same disk.
  kSharedDisk,
  // A leg is unusable, and the others have all data.
  kDegraded,
  // The disks are present, but the kernel's table refers to a device that has left the host.
  kStale,
  // Data is only on a missing disk.
  kMissing,
};

struct LogicalVolume {
  std::string name;
  // The LV's UUID without dashes, 32 characters.
  std::string id;
  LvRole role = LvRole::kPlain;
  // The type of the first segment ("linear", "striped", "thin", "raid1", ...).
  std::string segment_type;
  // The number of stripes or images of the first segment; 1 if it has only one area.
  std::uint32_t stripes = 1;
  // For a COW snapshot: the size of its origin, which is the size of the device.
  Bytes size;
  // All tags, including those that lvmd adds for its own use (see tags.hpp).
  std::vector<std::string> tags;
  // The thin pool of a thin volume; otherwise empty.
  std::string pool;
  // The origin of a snapshot; otherwise empty.
  std::string origin;
  // The name of the volume that contains this internal volume, if LVM's metadata shows it. This
  // field is not sent to other processes.
  std::string part_of{};
  bool writable = true;
  // "/dev/<vg>/<lv>".
  std::string path;
  // The ten characters of `lvs -o lv_attr`, for clients. flags() decodes them.
  std::string attr;
  // Unset if the volume is inactive. A killed LVM command can leave a device without a table.
  std::optional<DeviceState> device{};
  // Set only for an active thin pool that has not failed.
  std::optional<PoolUsage> usage{};
  // Set only for a thin pool that has a thin-pool target in the kernel.
  std::optional<PoolCondition> pool_condition{};
  // For an active thin pool: LVM has committed the creation or deletion of a thin volume, but the
  // kernel has not applied it. This field is not sent to other processes.
  bool has_pending_message = false;
  // Set only for an active RAID volume or mirror.
  std::optional<Redundancy> redundancy{};
  // A PV that the volume uses is missing.
  bool partial = false;
  // The sorted indexes of those PVs in the volume group, including the PVs of its parts and its
  // pool.
  std::vector<std::uint32_t> disks{};
  // The extents that the volume and its parts occupy, by the index of the PV.
  std::map<std::uint32_t, std::uint64_t> extents{};
  DiskAccess disk_access = DiskAccess::kComplete;
  // For an inactive thin pool: lvmd's last attempt to activate it has failed.
  bool activation_failed = false;

  // The remaining fields are not sent to other processes.
  // The names of the LVs that hold data of this one.
  std::vector<std::string> needs{};
  // The table of the volume or of one of its parts is stale, even if only that of a leg.
  bool has_stale_table = false;
  // pvmove is moving extents of the volume or of one of its parts.
  bool is_moving = false;

  [[nodiscard]] LvAttr flags() const { return LvAttr{attr}; }
  [[nodiscard]] bool is_active() const { return device && device->live_table; }
  [[nodiscard]] bool is_visible() const { return role != LvRole::kInternal; }
  // LVM's activation skip flag: only `lvchange -ay -K` activates the volume.
  [[nodiscard]] bool skips_activation() const { return flags().skips_activation(); }
  // The space that LVM reserves for the repair of a pool. It has no data.
  [[nodiscard]] bool is_pool_spare() const { return name.ends_with("_pmspare"); }
  // One of LVM's RAID volumes, other than RAID 0.
  [[nodiscard]] bool is_redundant_raid() const {
    return segment_type.starts_with("raid") && !segment_type.starts_with("raid0");
  }
  // The temporary mirror that pvmove creates.
  [[nodiscard]] bool is_pvmove() const { return flags().is_pvmove(); }
  // An image of a RAID volume or of a mirror.
  [[nodiscard]] bool is_leg() const {
    return name.starts_with(part_of + "_rimage_") || name.starts_with(part_of + "_mimage_");
  }

  friend bool operator==(const LogicalVolume&, const LogicalVolume&) = default;
};

}  // namespace lvmd::model
