// The state of one volume group at one moment.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/clock.hpp"
#include "lib/base/result.hpp"
#include "lvmd/model/array.hpp"
#include "lvmd/model/logical_volume.hpp"
#include "lvmd/model/units.hpp"

namespace lvmd::model {

struct PhysicalVolume {
  // The PV's UUID without dashes, 32 characters.
  std::string id;
  // The device node that LVM uses for the PV; empty if the PV is missing.
  std::string device;
  Extents size;
  Extents free;
  // The lengths of the free areas in their order on the disk. Their sum is `free`.
  std::vector<Extents> free_areas{};
  // False after `pvchange -xn`: LVM allocates no extents on the PV.
  bool allocatable = true;
  bool missing = false;
  // The first extent of each of `free_areas`. This field is not sent to other processes.
  std::vector<std::uint64_t> free_starts{};
  // All known paths of the disk, with the kernel's name first. A missing PV has them if its disk
  // has returned or is hidden.
  std::vector<std::string> paths{};
  // The disk is attached, but LVM's devices file does not list it.
  bool hidden = false;
  // The kernel has stopped using a RAID leg on the disk.
  bool has_failed_leg = false;
  // The disk is too small for the extents of the PV.
  bool has_shrunk = false;
  std::vector<std::string> tags{};
  // The md arrays below the PV, which are not sent to other processes, and their examination.
  std::vector<Array> arrays{};
  ArrayFinding array_finding{};

  // The name for messages and for `lvmctl disk`.
  [[nodiscard]] std::string name() const;

  friend bool operator==(const PhysicalVolume&, const PhysicalVolume&) = default;
};

// The copies of the volume group's metadata on its PVs.
struct MetadataCopies {
  // The maximum size of the metadata text, or 0 if unknown. The smallest metadata area must hold
  // the old and the new text at the same time.
  Bytes max_text_size;
  // The number of bytes by which the text can still grow.
  Bytes free;
  // One message for each unreadable or outdated copy, with the device and the reason. Unset if the
  // copies were not verified.
  std::optional<std::vector<std::string>> damaged{};
  // Those of these messages whose copy is intact, but older than another one. This field is not
  // sent to other processes.
  std::vector<std::string> outdated{};

  friend bool operator==(const MetadataCopies&, const MetadataCopies&) = default;
};

// Where lvmd read the state: directly from the on-disk metadata, or from `lvm fullreport`.
enum class StateSource : std::uint8_t { kMetadata, kReport };

struct VolumeGroup {
  // The VG's UUID without dashes, 32 characters.
  std::string id;
  std::string name;
  // LVM's counter of committed changes. It can decrease (vgcfgrestore).
  std::uint64_t seqno = 0;
  Bytes extent_size;
  // The allocation policy of volumes that set none, as lvm(8) names it.
  std::string allocation_policy = "normal";
  std::vector<PhysicalVolume> physical_volumes{};
  // Sorted by name.
  std::vector<LogicalVolume> logical_volumes{};
  StateSource source = StateSource::kMetadata;
  MetadataCopies copies{};
  // The sorted names of the active thin pools that dmeventd does not monitor, as of LVM's last
  // report. Unset if this was not checked.
  std::optional<std::vector<std::string>> unmonitored_pools{};
  std::vector<std::string> tags{};

  // The total size of all PVs, like `vgs -o vg_size`.
  [[nodiscard]] Bytes size() const;
  // The free space of all PVs, including unallocatable ones, like `vgs -o vg_free`.
  [[nodiscard]] Bytes free() const;
  // Returns null if there is no such volume. Also finds internal volumes.
  [[nodiscard]] const LogicalVolume* find(std::string_view name) const;

  friend bool operator==(const VolumeGroup&, const VolumeGroup&) = default;
};

// The result of reading a volume group once. `group` is an Unavailable error if the VG is missing,
// is exported, belongs to another host or has duplicate PVs. Of two states, the one with the later
// observed_at is newer, whichever process read it.
struct VgState {
  std::string name;
  // The time at which reading began.
  MonotonicTime observed_at;
  Result<VolumeGroup> group;
};

}  // namespace lvmd::model
