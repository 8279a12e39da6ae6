// The capacity and the volumes that lvmd reports, and the volumes that LogicalVolumes refer to.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "lib/api/logical_volume.hpp"
#include "lib/api/names.hpp"
#include "lib/api/quantity.hpp"

namespace lvmd::inline api {

// The fields of ThinPoolItem in protos/lvmd.proto.
struct PoolSpace {
  std::uint64_t size_bytes = 0;
  std::uint64_t overprovision_bytes = 0;
  double data_percent = 0;
  double metadata_percent = 0;

  friend bool operator==(const PoolSpace&, const PoolSpace&) = default;
};

// The fields of WatchItem in protos/lvmd.proto.
struct ClassSpace {
  std::uint64_t size_bytes = 0;
  std::uint64_t free_bytes = 0;
  std::optional<PoolSpace> pool{};

  friend bool operator==(const ClassSpace&, const ClassSpace&) = default;
};

// The bytes that lvmd can still allocate, as available(class) in docs/internals/protocol.md defines
// them.
struct Capacity {
  // The capacity of the default device class, or 0 if there is none.
  std::uint64_t default_class = 0;
  // The capacity of each usable device class, by name.
  std::map<std::string, std::uint64_t> classes{};
  // The size and the usage of the same classes, for the metrics.
  std::map<std::string, ClassSpace> space{};
  // The optional features of volumes that lvmd has (lib/base/attributes.hpp).
  std::set<std::string> features{};
  // The name that lvmd gives kubelet for this node. Empty unless lvmd is the CSI driver.
  std::string node_name{};

  friend bool operator==(const Capacity&, const Capacity&) = default;
};

// Fields of VolumeStatus in protos/lvmd/v1/status.proto.
struct VolumeDetails {
  bool is_managed = false;
  bool is_encrypted = false;
  bool is_read_only = false;
  // A move has made the volume read-only, which `is_read_only` does not count.
  bool is_sealed = false;
  // A restore has yet to fill the volume.
  bool is_incomplete = false;
  std::string claim{};
  std::string persistent_volume{};

  friend bool operator==(const VolumeDetails&, const VolumeDetails&) = default;
};

struct ListedVolume {
  // A device class of the volume. Classes that share a volume group have the same volumes.
  std::string device_class;
  std::string name;
  // "/dev/vg0/name": unique, unlike the name.
  std::string path;
  Quantity size;
  // The LVM tag that names the reconciler that manages the volume [R-LEDG-6]. May be empty.
  std::string owner{};
  // Empty if lvmd is too old to report them.
  std::optional<VolumeDetails> details{};

  friend bool operator==(const ListedVolume&, const ListedVolume&) = default;
};

// The owner tags of the kube store begin with this [R-LEDG-6].
inline constexpr std::string_view kKubeOwnerPrefix = "kube/";

// False for an LV of the host or of a directory store, which no object may take over [R-IMPORT-2].
[[nodiscard]] inline bool is_importable(const ListedVolume& volume) {
  return (volume.owner.empty() || volume.owner.starts_with(kKubeOwnerPrefix)) &&
         (is_uuid(volume.name) || (volume.details && volume.details->is_managed));
}

// A configured device class whose volumes lvmd currently cannot list.
struct UnusableClass {
  std::string name;
  std::string problem;

  friend bool operator==(const UnusableClass&, const UnusableClass&) = default;
};

// The fields of GroupCondition in protos/lvmd/v1/owner.proto.
struct GroupCondition {
  bool is_serving = false;
  std::uint32_t degraded_volumes = 0;
  std::uint32_t blocked_pools = 0;
  std::uint32_t unenforced_volumes = 0;
  std::map<std::string, std::uint32_t> unhealthy_volumes{};
};

// All volumes on the node, as lvmd lists them.
struct Inventory {
  // The classes that were listed. The empty name is the default class.
  std::set<std::string> classes;
  // No two entries have the same path.
  std::vector<ListedVolume> volumes;
  // The classes that were not listed. Valid only if `is_complete` is true.
  std::vector<UnusableClass> unusable{};
  // True if lvmd reported every configured class and the owner of every volume. TopoLVM's lvmd,
  // which lacks lvmd.v1.OwnerService, reports neither.
  bool is_complete = false;
  // The configured volume groups, by name. Empty if lvmd does not report them.
  std::map<std::string, GroupCondition> groups{};
};

// The reference from a LogicalVolume object to its LV.
struct VolumeReference {
  Key key;
  // The name of the LV.
  std::string volume_id;
  // The object's spec.deviceClass and spec.vgName.
  std::string device_class;
  std::string vg_name;
  // True if the LV must exist: it was created, is not being removed, and no backup has replaced it.
  bool has_volume = false;
  // True if the volume ID is not the object's UID, and if such an object has it in its status.
  bool is_imported = false;
  bool is_in_status = false;
  // The values for the LV's tags. Empty if unknown.
  std::string claim{};
  std::string persistent_volume{};

  friend bool operator==(const VolumeReference&, const VolumeReference&) = default;
};

}  // namespace lvmd::inline api
