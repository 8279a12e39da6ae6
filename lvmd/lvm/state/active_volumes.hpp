// Derives the status that lvs(8) shows for each LV from LVM's metadata and the device-mapper state.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>

#include "lvmd/lvm/metadata/volume_group_metadata.hpp"
#include "lvmd/model/logical_volume.hpp"
#include "lvmd/model/vg_devices.hpp"

namespace lvmd::state {

// The parts of lv_attr that depend on the device-mapper target status.
struct LvCondition {
  enum class Snapshot : std::uint8_t { kValid, kInvalid, kMergeFailed };

  // Applies to a copy-on-write snapshot, or to an origin into which a snapshot is merging.
  Snapshot snapshot = Snapshot::kValid;
  // True if the metadata of a thin pool or cache needs a check.
  bool needs_check = false;
  // True if this image of a mirror or RAID LV is in sync with the other images.
  bool in_sync = false;
  // The ninth (health) character of lv_attr, unless a PV is missing.
  char health = '-';

  friend bool operator==(const LvCondition&, const LvCondition&) = default;
};

// Returns the value of `lvs -o lv_attr` (LVM 2.03) for `lv`. Unlike lvs, it never reports 'X'
// (unknown) while the table and the metadata differ. `device` is nullopt for an inactive LV.
// `zeroes_blocks` is the zeroing setting of the thin pool, or of a thin volume's pool.
[[nodiscard]] std::string lv_attr(const metadata::LvMetadata& lv,
                                  const std::optional<model::DeviceState>& device,
                                  const LvCondition& condition, bool zeroes_blocks);

// Returns the UUIDs of the LVs, other than thin pools, whose lv_attr depends on the target status.
[[nodiscard]] std::set<std::string, std::less<>> volumes_with_status(
    const metadata::VolumeGroupMetadata& group);

// Looks up the device-mapper state of LVs. Both constructor arguments must outlive this object.
class ActiveVolumes {
 public:
  ActiveVolumes(const metadata::VolumeGroupMetadata& group, const model::VgDevices& devices)
      : group_(group), devices_(devices) {}

  // Returns the device that lvs shows for the LV, or nullopt if the LV is inactive.
  [[nodiscard]] std::optional<model::DeviceState> device(const metadata::LvMetadata& lv) const;

  // Returns `lv` if it is a thin pool, its pool if it is a thin volume, and null otherwise.
  [[nodiscard]] const metadata::LvMetadata* thin_pool(const metadata::LvMetadata& lv) const;
  // Returns the state of thin_pool(lv), or null if there is no pool or it is inactive.
  [[nodiscard]] const model::ThinPoolState* thin_pool_state(const metadata::LvMetadata& lv) const;

  [[nodiscard]] LvCondition condition(const metadata::LvMetadata& lv) const;

  // Returns nullopt unless `lv` is an active RAID or mirror LV. Ignores temporary pvmove LVs.
  [[nodiscard]] std::optional<model::Redundancy> redundancy(const metadata::LvMetadata& lv) const;

 private:
  [[nodiscard]] const model::VolumeDevice* own_device(const metadata::LvMetadata& lv) const;
  template <typename Status>
  [[nodiscard]] const Status* status(const metadata::LvMetadata& lv) const;
  [[nodiscard]] const model::CowSnapshotStatus* merge_status(
      const metadata::LvMetadata* origin) const;
  [[nodiscard]] const model::CowSnapshotStatus* snapshot_status(
      const metadata::LvMetadata& lv) const;
  [[nodiscard]] bool in_sync(const metadata::LvMetadata& lv) const;
  [[nodiscard]] char health(const metadata::LvMetadata& lv) const;
  [[nodiscard]] char raid_health(const metadata::LvMetadata& lv) const;
  [[nodiscard]] char raid_part_health(const metadata::LvMetadata& lv) const;
  // Returns the kernel's status letter, if known, for the RAID leg that contains `lv`.
  [[nodiscard]] std::optional<char> leg_health(const metadata::LvMetadata& lv) const;

  const metadata::VolumeGroupMetadata& group_;
  const model::VgDevices& devices_;
};

}  // namespace lvmd::state
