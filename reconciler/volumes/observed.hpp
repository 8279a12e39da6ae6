// What a reconciliation has read about the volume, device class and source of a LogicalVolume.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "lib/api/inventory.hpp"
#include "lib/api/logical_volume.hpp"
#include "lib/base/result.hpp"

namespace lvmd::reconciler {

// A device class that may hold the volume: a class of the VG in spec.vgName, or the default class.
struct ClassCandidate {
  std::string name;
  // The class contains the object's volume.
  bool has_volume = false;

  friend bool operator==(const ClassCandidate&, const ClassCandidate&) = default;
};

using Classes = std::vector<ClassCandidate>;

// Returns true if the reconciler must first read device classes from lvmd: those of spec.vgName
// [R-OBJ-17], or the default class for a volume that does not exist yet [R-CREATE-8].
[[nodiscard]] bool needs_classes(const LogicalVolume& object);

// Returns spec.deviceClass if needs_classes() is false. Otherwise, selects from `classes` the
// default class ("" if there is none), the class that has the volume, or the VG's only class.
//
// Fails with Unavailable if the VG has no usable class, and with FailedPrecondition if it has
// several and none has the volume. A removal then uses the first class instead [R-OBJ-17].
[[nodiscard]] Result<std::string> device_class_of(const LogicalVolume& object,
                                                  const Classes& classes);

// The fields that the planner needs from the LogicalVolume object that spec.source names.
struct Source {
  bool exists = false;
  std::string node_name{};
  std::string volume_id{};
  std::optional<Quantity> size{};
  std::string encryption{};
  // Only backups and restores use the remaining fields.
  std::string backup_id{};
  std::string spec_name{};
  bool is_snapshot = false;
  std::optional<SnapshotStatus> snapshot{};
  bool removal_wanted = false;
  // "NAMESPACE/NAME" if csi-controller has recorded the claim.
  std::string claim{};
};

// Returns InvalidArgument if the object is its own source, or has a source and an invalid
// spec.accessType [R-SRC-2].
[[nodiscard]] std::optional<Error> check_source_fields(const LogicalVolume& desired);

// Returns an error if `source` does not allow a snapshot, or a clone of size `wanted`. Unavailable
// means that the source has no volume yet [R-SRC-4].
[[nodiscard]] std::optional<Error> check_source(const LogicalVolume& desired, const Source& source,
                                                Quantity wanted);

// What the node has for an imported object [R-IMPORT-2].
struct Import {
  // Empty if there is no such LV, or a conflict.
  std::optional<ListedVolume> volume{};
  // The reason why the object may not take over the volume.
  std::optional<Error> conflict{};
  // The conflict is that another object has the same volume ID.
  bool is_duplicate = false;
};

// The results of the steps so far. The planner requests each value when it needs it.
struct VolumeObserved {
  // The device classes of spec.vgName, or the default class, after FindClasses.
  std::optional<Classes> classes{};
  // The LookUp step succeeded.
  bool looked_up = false;
  // The actual size that lvmd last reported. Empty if no call has found the volume.
  std::optional<Quantity> size{};
  // The object of spec.source, after FindSource.
  std::optional<Source> source{};
  // The spec.ioLimits of a successful SetIoLimits step.
  std::optional<std::string> io_limits{};
  // RemoveLV returned OK or NOT_FOUND.
  bool removed = false;
  // The object is deleted but its volume is kept, and the ClearOwner step succeeded [R-DELETE-5].
  bool owner_cleared = false;
  // The object has changed outside its status since the last status write [R-FAIL-11].
  bool request_changed = false;
  // After FindImport.
  std::optional<Import> imported{};
  // The RequireOwnVolume step succeeded.
  bool has_own_volume = false;
  // lvmd's final response to the Revert step.
  std::optional<Status> revert{};
};

}  // namespace lvmd::reconciler
