// The block devices of one volume group: its PVs, and the device-mapper devices of its active LVs.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "lvmd/model/logical_volume.hpp"

namespace lvmd::model {

// How this host accesses a volume group, as LVM reports it.
struct VgAccess {
  // The sorted device paths of the PVs that LVM finds with the host's filters and devices file.
  std::vector<std::string> devices;
  // The system ID of the volume group (lvmsystemid(7)), if any. LVM has accepted it for this host.
  std::string system_id;
  // The UUID of the volume group as LVM prints it. If empty, any VG with the name matches.
  std::string uuid{};
  // Maps each loop or device-mapper path in `devices` to its backing file or UUID
  // (state::backing_of()). This reveals when the kernel reuses the path for another device.
  std::map<std::string, std::string> backings{};
  // The devices of missing PVs that only LVM's devices file hides, by the UUID of the PV.
  std::map<std::string, std::string> hidden{};

  friend bool operator==(const VgAccess&, const VgAccess&) = default;
};

// The "-tpool" device of an active thin pool.
struct ThinPoolState {
  DeviceState device;
  // Unset if the pool has failed, because the kernel then reports no usage.
  std::optional<PoolUsage> usage;
  // `error` means that the kernel cannot read the pool's metadata. It implies `failed`.
  bool failed = false;
  bool error = false;
  bool out_of_data_space = false;
  // The metadata cannot be changed.
  bool read_only = false;
  bool needs_check = false;
  // 0 if the pool has failed.
  std::uint64_t transaction_id = 0;

  friend bool operator==(const ThinPoolState&, const ThinPoolState&) = default;
};

struct RaidStatus {
  // One letter per leg: 'A' in sync, 'a' alive but not in sync, 'D' failed.
  std::string health;
  std::uint64_t mismatches = 0;
  // "idle", "resync", "reshape", ...; empty if the kernel does not report it.
  std::string action;

  friend bool operator==(const RaidStatus&, const RaidStatus&) = default;
};

struct MirrorStatus {
  // The sums over all segments.
  std::uint64_t regions_in_sync = 0;
  std::uint64_t regions = 0;
  bool leg_failed = false;

  friend bool operator==(const MirrorStatus&, const MirrorStatus&) = default;
};

struct CacheStatus {
  bool failed = false;
  bool read_only = false;
  bool needs_check = false;

  friend bool operator==(const CacheStatus&, const CacheStatus&) = default;
};

struct WritecacheStatus {
  bool failed = false;

  friend bool operator==(const WritecacheStatus&, const WritecacheStatus&) = default;
};

struct CowSnapshotStatus {
  // True if the device is not a snapshot, but an origin into which a snapshot is being merged.
  bool is_merge = false;
  bool invalid = false;
  bool merge_failed = false;

  friend bool operator==(const CowSnapshotStatus&, const CowSnapshotStatus&) = default;
};

// The status of a device-mapper target. std::monostate if it was not read or is not relevant.
using TargetStatus = std::variant<std::monostate, RaidStatus, MirrorStatus, CacheStatus,
                                  WritecacheStatus, CowSnapshotStatus>;

struct VolumeDevice {
  DeviceState state;
  TargetStatus target;

  friend bool operator==(const VolumeDevice&, const VolumeDevice&) = default;
};

// The keys are LV ids (32 characters, no dashes). A volume without an entry is inactive.
struct VgDevices {
  // The top-level device of each volume.
  std::map<std::string, VolumeDevice, std::less<>> volumes;
  // The hidden "-real" devices, which hold the data of a snapshot origin or of a cached volume.
  std::map<std::string, VolumeDevice, std::less<>> real;
  std::map<std::string, ThinPoolState, std::less<>> thin_pools;
  // The volumes whose table refers to a device that has left the host, and to no device at all.
  std::set<std::string, std::less<>> stale{};
  std::set<std::string, std::less<>> disconnected{};

  friend bool operator==(const VgDevices&, const VgDevices&) = default;
};

}  // namespace lvmd::model
