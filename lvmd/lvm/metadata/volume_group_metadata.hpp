// A volume group as LVM's committed metadata describes it, without the state of device-mapper.
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "lvmd/model/units.hpp"
#include "lvmd/model/volume_group.hpp"

namespace lvmd::metadata {

// The kind of an LV, derived from its segment types.
enum class LvKind : std::uint8_t {
  kPlain,  // linear, striped, error, zero
  kMirror,
  kRaid,
  kThinPool,
  kThin,
  kCachePool,
  kCache,
  kWritecache,
  // A pseudo-LV in the metadata that links a copy-on-write (COW) snapshot to its origin.
  kSnapshotPair,
};

// A trait of an LV: either one of its status flags, or a role that it has for another LV.
enum class LvTrait : std::uint8_t {
  kVirtual,  // has an error or zero segment, which uses no extents
  kPvmove,   // moves extents from one PV to another
  kLocked,   // its extents are being moved
  kConverting,
  kNotSynced,
  kWritemostly,
  kRemoveAfterReshape,
  kMirrorImage,
  kMirrorLog,
  kRaidImage,
  kRaidMetadata,
  kThinPoolData,
  kThinPoolMetadata,
  kCachePoolData,
  kCachePoolMetadata,
  kPoolSpare,      // reserved for the repair of a pool's metadata
  kUsedCachePool,  // a cache pool that is attached to a volume
  kCacheVolume,    // has the data and metadata of a cache, or of a writecache
  kCacheOrigin,    // the slow volume below a cache
  kWritecacheOrigin,
  kPendingDelete,   // a cache that LVM is detaching from its origin
  kCowStore,        // a COW snapshot
  kSnapshotOrigin,  // the origin of COW snapshots
  kExternalOrigin,  // the external origin of thin volumes
  kMergingOrigin,   // a snapshot is being, or will be, merged into it
  kMergingSnapshot,
  kCount,  // the number of traits
};

class LvTraits {
 public:
  [[nodiscard]] bool has(LvTrait trait) const {
    return bits_.test(static_cast<std::size_t>(trait));
  }
  void add(LvTrait trait) { bits_.set(static_cast<std::size_t>(trait)); }
  void add_all(const LvTraits& traits) { bits_ |= traits.bits_; }

  friend bool operator==(const LvTraits&, const LvTraits&) = default;

 private:
  std::bitset<static_cast<std::size_t>(LvTrait::kCount)> bits_;
};

struct LvMetadata {
  std::string name;
  // The LV's UUID without dashes, 32 characters.
  std::string id;
  LvKind kind = LvKind::kPlain;
  LvTraits traits;
  // The type of the first segment, as lvs shows it.
  std::string segment_type;
  // The number of stripes or images of the first segment.
  std::uint32_t stripes = 1;
  model::Extents size;
  // Only for COW snapshots: the size of the origin.
  model::Extents origin_size;
  // Sorted.
  std::vector<std::string> tags;
  // The thin pool of a thin volume, or the cache pool or cache volume of a cached volume.
  std::string pool;
  // The origin of a snapshot, of a thin volume on an external origin, or of a cached volume.
  std::string origin;
  // The image LVs of a mirror or RAID LV, and the RAID metadata LVs, in the kernel's order of legs.
  std::vector<std::string> images;
  std::vector<std::string> raid_metadata;
  // The name of the parent LV. Empty for a top-level LV.
  std::string part_of;
  // The LVs that this LV depends on, in the order in which LVM checks them for missing PVs.
  std::vector<std::string> needs;
  // The letter of the allocation policy in lvs(8).
  char allocation = 'i';
  bool visible = true;
  bool readable = true;
  bool writable = true;
  bool fixed_minor = false;
  bool activation_skip = false;
  // Only for thin pools: the kernel zeroes new blocks.
  bool zeroes_blocks = false;
  // Only for thin pools: the pool has, or had, a thin volume. LVM maps an unused pool differently.
  bool used_pool = false;
  // Only for thin pools: the transaction ID, and whether the metadata has queued messages for the
  // kernel. Until LVM sends these messages, the kernel's transaction ID is lower by one.
  std::uint64_t transaction_id = 0;
  bool has_messages = false;
  // The number of its extents, by the index into VolumeGroupMetadata::physical_volumes.
  std::map<std::uint32_t, std::uint64_t> pv_extents;
  // True if a PV of this LV, or of an LV in `needs`, is missing.
  bool partial = false;

  [[nodiscard]] bool is(LvTrait trait) const { return traits.has(trait); }

  friend bool operator==(const LvMetadata&, const LvMetadata&) = default;
};

struct VolumeGroupMetadata {
  std::string id;
  std::string name;
  std::uint64_t seqno = 0;
  model::Bytes extent_size;
  // The allocation policy of volumes that set none, as lvm(8) names it.
  std::string allocation_policy = "normal";
  // MetadataReader sets each PV's `device`, or sets `missing` if it finds no device for the PV.
  std::vector<model::PhysicalVolume> physical_volumes;
  // Sorted by name; names are unique.
  std::vector<LvMetadata> logical_volumes;
  // Indexes into logical_volumes, in the order in which the metadata text lists the LVs.
  std::vector<std::size_t> text_order;
  // The UUIDs of PVs that were not found on any device, although the metadata does not flag them as
  // missing. The caller should query LVM for the devices again.
  std::vector<std::string> unknown_physical_volumes;
  std::vector<std::string> tags{};

  // Returns null if there is no such LV.
  [[nodiscard]] const LvMetadata* find(std::string_view lv_name) const;
  [[nodiscard]] LvMetadata* find(std::string_view lv_name);

  friend bool operator==(const VolumeGroupMetadata&, const VolumeGroupMetadata&) = default;
};

}  // namespace lvmd::metadata
