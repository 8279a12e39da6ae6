// The client interface through which lvmd-reconciler manages volumes. See
// docs/internals/protocol.md.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "lib/api/inventory.hpp"
#include "lib/api/quantity.hpp"
#include "lib/base/attributes.hpp"
#include "lib/base/result.hpp"

namespace lvmd::client {

// A string with a meaning. Neither a plain string nor one with another meaning converts to it, so
// the compiler refuses an argument in the wrong place. An empty one means that there is none.
template <typename Meaning>
struct Text {
  Text() = default;
  explicit Text(std::string text) : value(std::move(text)) {}

  std::string value;
};

// "ro" or "rw".
using AccessType = Text<struct AccessTypeMeaning>;
using BackupId = Text<struct BackupIdMeaning>;
// "NAMESPACE/NAME".
using ClaimName = Text<struct ClaimNameMeaning>;
using LvmTag = Text<struct LvmTagMeaning>;
// Identifies the caller in an LVM tag of a volume.
using OwnerId = Text<struct OwnerIdMeaning>;
using MoveId = Text<struct MoveIdMeaning>;

// An empty device class selects lvmd's default class.
struct VolumeName {
  std::string name;
  std::string device_class;
};

// The members after `size` may be empty. TopoLVM's lvmd ignores `owner`, `restore` and `claim`.
struct NewVolume {
  VolumeName volume;
  Quantity size;
  // The name of an lvcreate option class.
  std::string option_class{};
  // Identifies the caller in an LVM tag of the volume.
  std::string owner{};
  // The ID of a restore that must fill the volume before a pod can use it.
  std::string restore{};
  // "NAMESPACE/NAME", for the claim tag.
  std::string claim{};
  VolumeAttributes attributes{};
  std::vector<std::string> tags{};
};

// A usable device class and its volume group.
struct ClassVolumeGroup {
  std::string device_class;
  std::string volume_group;
  // True if the class has a volume with the requested name.
  bool has_volume = false;
};

// Thread-safe. Every call blocks until lvmd responds. A failed call returns lvmd's code and
// message, or Unavailable if lvmd is unreachable.
class VolumeService {
 public:
  VolumeService() = default;
  VolumeService(const VolumeService&) = delete;
  VolumeService& operator=(const VolumeService&) = delete;
  virtual ~VolumeService() = default;

  // Returns the usable device classes in the order of lvmd.yaml, and whether each has a volume
  // `name`. Returns FailedPrecondition if a volume group is unknown, as can happen with TopoLVM's
  // lvmd.
  [[nodiscard]] virtual Result<std::vector<ClassVolumeGroup>> classes(const std::string& name) = 0;

  // Returns the actual size of the volume, or nullopt if the class has no such volume.
  [[nodiscard]] virtual Result<std::optional<Quantity>> find(const VolumeName& volume) = 0;

  // The name of the default class; empty when there is none or lvmd cannot report it.
  [[nodiscard]] virtual Result<std::string> default_class() = 0;

  // All volumes of all usable classes.
  [[nodiscard]] virtual Result<Inventory> inventory() = 0;

  // Returns the actual size. Returns FailedPrecondition, and creates nothing, if lvmd is too old
  // for the attributes.
  [[nodiscard]] virtual Result<Quantity> create(const NewVolume& wanted) = 0;

  // Like create(), for a snapshot of the volume `source`. With the id of a `backup`, the
  // snapshot is temporary, and the source may be thick [P-SNAP-16].
  [[nodiscard]] virtual Result<Quantity> create_snapshot(const VolumeName& volume,
                                                         const std::string& source,
                                                         const AccessType& access_type,
                                                         Quantity size, const OwnerId& owner,
                                                         const ClaimName& claim = {},
                                                         const BackupId& backup = {}) = 0;
  // Reverts the volume at most once for each `request_time` [P-REVERT-1, P-REVERT-2].
  [[nodiscard]] virtual Status revert(const VolumeName& volume, const std::string& snapshot,
                                      const std::string& request_time) = 0;

  // Expands the volume and returns its actual size. Never shrinks it.
  [[nodiscard]] virtual Result<Quantity> resize(const VolumeName& volume, Quantity size) = 0;

  // Expands the mounted file system of the volume [P-MOUNT-16]. Returns FailedPrecondition if there
  // is none. Returns DeadlineExceeded after 10 s, while lvmd continues.
  [[nodiscard]] virtual Status expand_file_system(const VolumeName& volume) = 0;

  // Replaces the IO limits [P-IO-1]. Returns FailedPrecondition if lvmd is too old for that.
  [[nodiscard]] virtual Status set_io_limits(const VolumeName& volume,
                                             const std::string& limits) = 0;

  // Sets the owner tag, or removes it if `owner` is empty. TopoLVM's lvmd returns Unimplemented.
  // Also replaces the tags for `claim` and `persistent_volume`, unless they are empty.
  [[nodiscard]] virtual Status set_owner(const VolumeName& volume, const std::string& owner,
                                         const std::string& claim = {},
                                         const std::string& persistent_volume = {}) = 0;

  // Returns NotFound if the volume does not exist. With `spare_of`, returns FailedPrecondition
  // unless the volume is a spare copy of that move [P-MOVE-9].
  [[nodiscard]] virtual Status remove(const VolumeName& volume, const MoveId& spare_of = {}) = 0;

  // Calls `callback` with the current capacity and after each change. Returns when lvmd ends the
  // stream, becomes unavailable, or sends no first message within 30 s.
  using CapacityCallback = std::function<void(const Capacity&)>;
  [[nodiscard]] virtual Status watch(const CapacityCallback& callback) = 0;

  // Makes all current and future calls return Cancelled. lvmd still finishes the work.
  virtual void cancel() = 0;
};

}  // namespace lvmd::client
