// The interfaces through which the reconciler reads and writes objects. A store is either a
// Kubernetes API server (the kube store) or a directory of manifests (the directory store).
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "lib/api/backup_location.hpp"
#include "lib/api/inventory.hpp"
#include "lib/api/logical_volume.hpp"
#include "lib/api/snapshot_class.hpp"
#include "lib/base/result.hpp"

namespace lvmd::reconciler {

// A Kubernetes event about an object.
struct Event {
  bool is_warning = false;
  // A short identifier in CamelCase, such as "Created" [R-EVENT-1].
  std::string reason{};
  std::string message{};

  friend bool operator==(const Event&, const Event&) = default;
};

// Looks up the objects that a backup or restore depends on [R-ONLINE-1, R-ONLINE-9, R-ONLINE-12].
// All functions are thread-safe and cache nothing [R-ONLINE-11]. An error that may be temporary has
// the code Unavailable.
class SnapshotCatalog {
 public:
  SnapshotCatalog() = default;
  SnapshotCatalog(const SnapshotCatalog&) = delete;
  SnapshotCatalog& operator=(const SnapshotCatalog&) = delete;
  virtual ~SnapshotCatalog() = default;

  // Returns the VolumeSnapshotClass of a snapshot, or nullopt if it has none.
  [[nodiscard]] virtual Result<std::optional<SnapshotClass>> find_class(
      const LogicalVolume& snapshot) = 0;

  [[nodiscard]] virtual Result<std::optional<PersistentVolume>> find_persistent_volume(
      const std::string& name) = 0;

  // Returns the settings and current credentials of a backup location. The directory store reads
  // them from `object`, the LogicalVolume to back up or restore. The kube store ignores `object`.
  [[nodiscard]] virtual Result<LocationSettings> open_location(const LogicalVolume& object,
                                                               const LocationName& name) = 0;

  // Makes all current and future calls fail with Cancelled.
  virtual void stop() = 0;
};

// The store of backup locations (SnapshotBackupStorage objects). All functions are thread-safe.
class BackupLocationStore {
 public:
  using Changed = std::function<void()>;

  BackupLocationStore() = default;
  BackupLocationStore(const BackupLocationStore&) = delete;
  BackupLocationStore& operator=(const BackupLocationStore&) = delete;
  virtual ~BackupLocationStore() = default;

  // Starts watching the locations. The store's threads then call `changed` at least once after the
  // latest change of any location. Call it once.
  virtual void start(Changed changed) = 0;

  // Stops watching, and makes writes in progress fail with Cancelled.
  virtual void stop() = 0;

  [[nodiscard]] virtual const std::string& node() const = 0;

  // Returns the cached locations, sorted by name.
  [[nodiscard]] virtual std::vector<BackupLocation> backup_locations() const = 0;

  // Returns the updated location. Fails with Aborted after a conflict, and with NotFound if the
  // location was deleted or its CRD has no status subresource.
  [[nodiscard]] virtual Result<BackupLocation> write_status(const BackupLocation& location,
                                                            const BackupLocationStatus& status) = 0;
};

// The store of this node's LogicalVolume objects [R-NODE-1]. All functions are thread-safe, but two
// writes of the same object must not overlap. A write returns the updated object, or an error:
// - NotFound: the object was deleted.
// - Aborted: the object was changed concurrently, and nothing was written. Call reread().
// - Any other code: the write may or may not have happened, and can be retried.
class VolumeStore {
 public:
  using Changed = std::function<void(const Key&)>;

  VolumeStore() = default;
  VolumeStore(const VolumeStore&) = delete;
  VolumeStore& operator=(const VolumeStore&) = delete;
  virtual ~VolumeStore() = default;

  // Starts watching the objects. The store's threads then call `changed` for every object that was
  // added, changed or deleted, at least once after its latest change.
  [[nodiscard]] virtual Status start(Changed changed) = 0;

  // Stops watching, and makes writes in progress fail with Cancelled.
  virtual void stop() = 0;

  // Returns true while the cache is synchronized with the store [R-SERVE-3].
  [[nodiscard]] virtual bool is_ready() const = 0;

  [[nodiscard]] virtual std::vector<Key> keys() const = 0;

  // Returns the volume that each object refers to, even for objects that get() omits. Returns
  // nullopt if the list may be incomplete, so that no volume is wrongly considered unused.
  [[nodiscard]] virtual std::optional<std::vector<VolumeReference>> volume_references() const = 0;

  // Returns the names of all volumes that are still needed, bypassing the cache. Fails if the
  // result may be incomplete.
  [[nodiscard]] virtual Result<std::set<std::string>> all_volume_names() = 0;

  // Returns the objects on all nodes that have `source`, or its backup, as their source. Includes
  // every such object that existed before the call, or fails.
  [[nodiscard]] virtual Result<std::vector<LogicalVolume>> dependents_of(
      const LogicalVolume& source) = 0;

  // Returns the value of the LVM tag that identifies this store and node as the owner of an LV, or
  // "" if unknown [R-LEDG-6].
  [[nodiscard]] virtual std::string owner() const = 0;

  // Returns the cached object, or nullopt if it does not exist or needs no reconciliation.
  [[nodiscard]] virtual std::optional<LogicalVolume> get(const Key& key) const = 0;

  // Reads the object, bypassing the cache. The kube store also returns objects of other nodes.
  [[nodiscard]] virtual Result<LogicalVolume> reread(const Key& key) = 0;

  // Ensures that the object cannot be deleted before its volume. The result has `has_metadata`,
  // `has_finalizer` and `uid` set. Idempotent.
  [[nodiscard]] virtual Result<LogicalVolume> add_finalizer(const LogicalVolume& object) = 0;

  // Persists the decision to remove the volume. Fails with Aborted if removal is no longer wanted.
  [[nodiscard]] virtual Result<LogicalVolume> begin_removal(const LogicalVolume& object) = 0;

  [[nodiscard]] virtual Result<LogicalVolume> write_status(const LogicalVolume& object,
                                                           const VolumeStatus& status) = 0;

  // Call it after the volume was removed or abandoned [R-DELETE-5]. Idempotent.
  [[nodiscard]] virtual Status remove_finalizer(const LogicalVolume& object) = 0;

  // Never blocks. The event can be delayed, aggregated with similar events, or dropped [R-EVENT-2].
  virtual void record_event(const LogicalVolume& object, const Event& event) = 0;

  // Publishes the node's capacity for the scheduler. Writes only differences, so frequent calls are
  // cheap. Only one thread at a time may call it [R-CAP-1].
  [[nodiscard]] virtual Status publish(const Capacity& capacity) = 0;
};

// Whether the reconciler makes changes.
enum class Mode : std::uint8_t {
  kAct,
  kDryRun,  // change nothing, and log the next step [R-CLI-10]
};

}  // namespace lvmd::reconciler
