// What the planners of lvmd-admin know about one volume group and about the disks of a request.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "lib/base/result.hpp"
#include "lvmd/admin/plan/placement.hpp"
#include "lvmd/model/device_class.hpp"
#include "lvmd/model/volume_group.hpp"

namespace lvmd::admin {

inline constexpr std::uint64_t kMiB = std::uint64_t{1} << 20U;
inline constexpr model::Bytes kMinDiskSize{64 * kMiB};

// The sparse file that `setup --loop` uses as a disk. lvmd-loop.service attaches it.
inline constexpr const char* kLoopFile = "/var/lib/lvmd/loop.img";

// What is at a path that a request names. The fields from `group` on are only read for a disk that
// is not part of the volume group.
struct Disk {
  enum class Kind : std::uint8_t {
    kNoBlockDevice,
    kLogicalVolume,
    // It is empty, hangs, or lies on a tenant's volume.
    kInaccessible,
    kOfHost,
  };

  Kind kind = Kind::kNoBlockDevice;
  // A path that does not depend on the content of any device, and the kernel's name for it.
  std::string node{};
  std::string kernel_node{};
  model::Bytes size{};
  int sector_bytes = 0;
  std::set<std::string> drives{};
  // The volume group of its PV.
  std::string group{};
  // It is a PV without a volume group, which has no data. An interrupted vgcreate leaves one.
  bool is_orphan_pv = false;
  // It was removed from its volume group while it was missing.
  bool is_outdated_pv = false;
  // Its partitions and holders, described.
  std::vector<std::string> users{};
  std::set<std::string> signatures{};
  bool is_busy = false;
  bool is_read_only = false;
  // What LVM says if its filters reject the disk.
  std::string lvm_refusal{};
  // An array that `setup --mirror` has created on the disk. GroupState::disks has its device too.
  std::optional<model::Array> new_array{};
  // The arrays that are the disk, or lie below it.
  std::vector<model::Array> arrays{};

  // True if this is the disk of a PV or a member with these paths.
  [[nodiscard]] bool has(const std::vector<std::string>& paths) const {
    return !paths.empty() && !node.empty() && (paths[0] == node || paths[0] == kernel_node);
  }
};

// An attached disk that has the superblock of an array, but does not work in it.
struct FormerMember {
  std::string node{};
  // It has run in a degraded array, or a person has chosen another member instead.
  bool may_have_own_writes = false;
  // As in state::Superblock.
  bool has_copy = true;
  // Its erasure has begun, so its superblock no longer describes its content.
  bool is_being_erased = false;
};

struct PvGeometry {
  // The offset of the first extent.
  model::Bytes start{};
  // What the PV could add of its disk.
  model::Bytes unused{};
};

struct LoopFile {
  // 0 if there is no file.
  model::Bytes size{};
  // Empty if the file is not attached.
  std::string device{};
  bool is_attached_at_boot = false;
  bool has_signature = false;
};

struct GroupState {
  std::string name{};
  // False if LVM finds no such group. `group` is then LVM's last backup of its metadata, or has
  // only the PVs that lvmd remembers. All of them are missing.
  bool exists = false;
  // The default extent size is that of vgcreate.
  model::VolumeGroup group{.id = {}, .name = {}, .extent_size = {4 * kMiB}};
  // lvmd has recorded the UUID of a group with this name.
  bool was_used = false;
  std::vector<model::DeviceClass> classes{};
  // The logical sector size of the group's disks, or 0.
  int sector_bytes = 0;
  // By the path in the request.
  std::map<std::string, Disk> disks{};
  // By the id of the member.
  std::map<std::string, FormerMember> former_members{};
  // By the id of a missing PV that was on an md array: the attached disks that have its superblock,
  // and those that hang and so may have it.
  std::map<std::string, std::vector<std::string>> stopped_arrays{};
  LoopFile loop{};
  bool has_mdadm = false;
  // The directory in which mdadm looks for further configuration files.
  std::string mdadm_directory{};
  // The value of --config with which LVM sees only the PVs of the group, and `disks`.
  std::string settings{};
  // A command with `settings` does not update the host's devices file.
  bool needs_devices_file = false;

  // The following are only read for the commands that need them.
  std::vector<Segment> segments{};
  // By the id of the PV.
  std::map<std::string, PvGeometry> geometry{};
  // The mounts and processes that use an LV, by its name.
  std::map<std::string, std::string> users{};

  // Both return null if there is no such PV or array.
  [[nodiscard]] const model::PhysicalVolume* find_pv(const std::string& id) const;
  [[nodiscard]] const model::Array* find_array(const std::string& id) const;
  [[nodiscard]] std::vector<const model::Array*> arrays() const;
  // True for the disk of a PV, and for a member of an array below one.
  [[nodiscard]] bool contains(const Disk& disk) const;
  // Returns the visible LV that contains the LV, or null if there is no such LV.
  [[nodiscard]] const model::LogicalVolume* owner_of(const std::string& lv) const;
  [[nodiscard]] std::string path_of(const std::string& lv) const { return name + "/" + lv; }
  // The thin pools of the classes.
  [[nodiscard]] std::set<std::string> pools() const;
  // The most thorough erasure that a class demands.
  [[nodiscard]] model::Erase erasure() const;
};

// Returns the disk at `path` if it may be overwritten and can join the group. Otherwise the error
// names what was found. `state` must have been read with this path.
[[nodiscard]] Result<const Disk*> find_empty_disk(const GroupState& state, const std::string& path);

// Returns FailedPrecondition, which names the users, if one of these volumes is in use.
[[nodiscard]] Status check_closed(const GroupState& state,
                                  const std::vector<const model::LogicalVolume*>& volumes);

}  // namespace lvmd::admin
