// The part of a LogicalVolume object that csi-controller keeps in memory. A cluster can have
// 150,000 objects, so a summary has only what lookups and lists need [C-KUBE-2].
#pragma once

#include <memory>
#include <string>

#include "lib/api/logical_volume.hpp"
#include "lib/api/persistent_volume_record.hpp"

namespace lvmd::controller {

struct ObjectSummary {
  // From the condition Ready, while it is False.
  struct Problem {
    std::string reason{};
    std::string message{};
  };

  struct Snapshot {
    // spec.source, the name of the source's object.
    std::string source_name{};
    // Empty if TopoLVM created the snapshot.
    std::string source_handle{};
    // RFC 3339.
    std::string creation_timestamp{};
    // True if its LV exists. An online snapshot also needs a successful backup [C-SNAP-3].
    bool is_ready = false;
    // True if it has a backup in a repository.
    bool is_stored = false;
    bool awaits_lookup = false;
  };

  // Returns status.volumeID. Only valid if `is_created` is true.
  [[nodiscard]] const std::string& handle() const {
    return foreign_handle.empty() ? uid : foreign_handle;
  }

  std::string name{};
  std::string uid{};
  // The volume ID if it is not the UID, as in an object from a backup of the cluster.
  std::string foreign_handle{};
  std::string node{};
  // The actual size, or the requested size until the node reports one.
  api::Quantity size{};
  // True if the object has a status.volumeID.
  bool is_created = false;
  bool is_being_deleted = false;
  // True if the object has the reconciler's finalizer.
  bool has_finalizer = false;
  bool is_imported = false;
  bool lacks_volume_id = false;
  // True if the object has api::kProtectedAnnotation, with any value.
  bool has_protection_annotation = false;
  // hash_record() of the annotations for the claim and the PersistentVolume.
  std::size_t record_hash = 0;
  // Null if the volume has no problem.
  std::shared_ptr<const Problem> problem{};
  // Null for a volume.
  std::shared_ptr<const Snapshot> snapshot{};
};

// Ignores the labels, which do not come from the PersistentVolume.
[[nodiscard]] std::size_t hash_record(const std::string& claim, api::PersistentVolumeRecord record);

// True if the object names a backup, and its node has found neither that nor an LV yet.
[[nodiscard]] bool awaits_lookup(const api::LogicalVolume& object);

[[nodiscard]] ObjectSummary summarize(const api::LogicalVolume& object);

}  // namespace lvmd::controller
