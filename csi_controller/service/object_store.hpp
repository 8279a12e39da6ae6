// The interface to the objects in the Kubernetes API server. The controller keeps no other state.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "csi_controller/service/desired_object.hpp"
#include "csi_controller/service/node_cache.hpp"
#include "csi_controller/service/object_feed.hpp"
#include "lib/api/logical_volume.hpp"
#include "lib/api/persistent_volume_record.hpp"
#include "lib/base/result.hpp"

namespace lvmd::controller {

// The precondition of a deletion. The UID must always match as well.
enum class DeleteMode : std::uint8_t {
  kAlways,
  // Only if the object has not changed since it was read.
  kIfUnchanged,
};

// With kYes, the API server checks a request and changes nothing.
enum class DryRun : std::uint8_t { kNo, kYes };

// The spec.claimRef of a PersistentVolume. All fields are empty if it has none.
struct ClaimReference {
  std::string namespace_name{};
  std::string name{};
  std::string uid{};
};

struct PersistentVolumeSpec {
  // Empty if the volume belongs to another driver.
  std::string handle{};
  std::string reclaim_policy{};
  ClaimReference claim{};
  // Empty unless the node affinity names exactly one node.
  std::string node{};
  api::PersistentVolumeRecord record{};

  // True if csi-provisioner is about to delete it.
  [[nodiscard]] bool is_obsolete() const {
    return !record.released.empty() && !claim.uid.empty() && reclaim_policy == "Delete";
  }
};

// An object that has the handle of a volume or of a snapshot.
struct HandleUser {
  // For example "PersistentVolume pvc-1".
  std::string kind_and_name{};
  // Its sidecar deletes the data, or is about to.
  bool asks_for_deletion = false;
};

// The keys to set. All others stay.
struct MetadataChange {
  api::StringMap labels{};
  api::StringMap annotations{};
};

// Thread-safe. Requests return Unavailable if the API server is unreachable or overloaded; a write
// may then have succeeded anyway. They return PermissionDenied or InvalidArgument if the server
// rejects them, and Cancelled after stop().
class ObjectStore {
 public:
  ObjectStore() = default;
  ObjectStore(const ObjectStore&) = delete;
  ObjectStore& operator=(const ObjectStore&) = delete;
  virtual ~ObjectStore() = default;

  // Returns true while the caches are in sync with the API server, apart from watch latency.
  [[nodiscard]] virtual bool is_ready() const = 0;

  // These use the caches that the watches fill. An object that was just created may be missing.
  [[nodiscard]] virtual const ObjectFeed& cache() const = 0;
  [[nodiscard]] virtual const NodeCache& nodes() const = 0;
  // See NodeCache::track_absence().
  [[nodiscard]] virtual std::map<std::string, NodeCache::Time> track_absence(
      const std::vector<std::string>& nodes, NodeCache::Time now) = 0;
  [[nodiscard]] virtual Subscription subscribe(const std::string& name) = 0;

  // Reads the object from the API server. Returns NotFound if it does not exist.
  [[nodiscard]] virtual Result<api::LogicalVolume> read(const std::string& name) = 0;
  // Reads the objects whose status.volumeID, or else whose label, is `handle` from the API server.
  // Never returns a partial list.
  [[nodiscard]] virtual Result<std::vector<api::LogicalVolume>> read_by_handle(
      const std::string& handle) = 0;

  // These three read from the API server. The last two return NotFound for a missing object.
  [[nodiscard]] virtual Result<bool> node_exists(const std::string& name) = 0;
  [[nodiscard]] virtual Result<PersistentVolumeSpec> read_persistent_volume(
      const std::string& name) = 0;
  // Returns true if the scheduler has selected a node for the claim "NAMESPACE/NAME".
  [[nodiscard]] virtual Result<bool> has_selected_node(const std::string& claim) = 0;

  // Returns the parameter node-stage-secret-name of the claim's StorageClass, which may be empty or
  // a template. Returns NotFound if the claim or the class does not exist.
  [[nodiscard]] virtual Result<std::string> read_secret_name(const std::string& claim) = 0;

  // Returns the labels, the class, the modes and the UID of the claim, or NotFound.
  [[nodiscard]] virtual Result<api::PersistentVolumeRecord> read_claim_record(
      const std::string& claim) = 0;

  // Returns true if the Node does not exist, or has not been ready for five minutes.
  [[nodiscard]] virtual Result<bool> is_node_dead(const std::string& name) = 0;

  // Returns the PersistentVolumes that name the volume, or the VolumeSnapshotContents that name the
  // snapshot. May return none if there is only one.
  [[nodiscard]] virtual Result<std::vector<HandleUser>> find_users(
      const api::LogicalVolume& object) = 0;

  // Searches all PersistentVolumes for one that has the handle, and prefers one with a claim.
  [[nodiscard]] virtual Result<std::optional<PersistentVolumeSpec>> find_persistent_volume(
      const std::string& handle) = 0;

  // Returns the CSI handle in the object's PersistentVolume or VolumeSnapshotContent, or an empty
  // string. It is more trustworthy than status.volumeID, because a node cannot write it.
  [[nodiscard]] virtual Result<std::string> recorded_handle(const api::LogicalVolume& object) = 0;

  // Uses the API group of the driver. Returns AlreadyExists if the name is taken.
  [[nodiscard]] virtual Result<api::LogicalVolume> create(const NewObject& object) = 0;

  // Sets spec.size. A new `timestamp` makes the node retry even if the size is unchanged. Returns
  // NotFound if the object was deleted, and Aborted if it has changed since it was read.
  [[nodiscard]] virtual Result<api::LogicalVolume> set_size(const api::LogicalVolume& object,
                                                            api::Quantity size,
                                                            const std::string& timestamp) = 0;

  // Sets spec.ioLimits. Fails like set_size().
  [[nodiscard]] virtual Result<api::LogicalVolume> set_io_limits(const api::LogicalVolume& object,
                                                                 const std::string& limits) = 0;

  // Sets spec.nodeName, which only a stored snapshot permits. Fails like set_size().
  [[nodiscard]] virtual Status set_node(const api::LogicalVolume& object,
                                        const std::string& node) = 0;

  // Deletes the object. Returns it while finalizers keep it, and nullopt once it is gone. Returns
  // NotFound if it was already gone, and Aborted if the precondition fails.
  [[nodiscard]] virtual Result<ObjectOrDeleted> remove(const api::LogicalVolume& object,
                                                       DeleteMode removal) = 0;

  // These two remove the reconciler's finalizer, and set labels and annotations. They fail like
  // set_size().
  [[nodiscard]] virtual Status remove_finalizer(const api::LogicalVolume& object) = 0;
  [[nodiscard]] virtual Result<api::LogicalVolume> set_metadata(const api::LogicalVolume& object,
                                                                const MetadataChange& change) = 0;

  // Returns NotFound if the claim does not exist, and Aborted if it has another UID.
  [[nodiscard]] virtual Status delete_claim(const ClaimReference& claim, DryRun dry_run) = 0;

  // Cancels all current and future requests, and stops all subscriptions.
  virtual void stop() = 0;
};

}  // namespace lvmd::controller
