// The interface to the LogicalVolume and Node objects in the Kubernetes API server. The controller
// keeps no other state.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "csi_controller/service/desired_object.hpp"
#include "csi_controller/service/object_feed.hpp"
#include "csi_controller/service/placement.hpp"
#include "lib/api/logical_volume.hpp"
#include "lib/base/result.hpp"

namespace lvmd::controller {

// The precondition of a deletion. The UID must always match as well.
enum class DeleteMode : std::uint8_t {
  kAlways,
  // Only if the object has not changed since it was read.
  kIfUnchanged,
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
  [[nodiscard]] virtual std::vector<StorageNode> nodes() const = 0;
  [[nodiscard]] virtual Subscription subscribe(const std::string& name) = 0;

  // Reads the object from the API server. Returns NotFound if it does not exist.
  [[nodiscard]] virtual Result<api::LogicalVolume> read(const std::string& name) = 0;
  // Reads all objects from the API server. Never returns a partial list.
  [[nodiscard]] virtual Result<std::vector<api::LogicalVolume>> list() = 0;

  // Returns the CSI handle in the object's PersistentVolume or VolumeSnapshotContent, or an empty
  // string. It is more trustworthy than status.volumeID, because a node cannot write it.
  [[nodiscard]] virtual Result<std::string> recorded_handle(const api::LogicalVolume& object) = 0;

  // Returns AlreadyExists if the name is taken.
  [[nodiscard]] virtual Result<api::LogicalVolume> create(const NewObject& object) = 0;

  // Sets spec.size. A new `timestamp` makes the node retry even if the size is unchanged. Returns
  // NotFound if the object was deleted, and Aborted if it has changed since it was read.
  [[nodiscard]] virtual Result<api::LogicalVolume> set_size(const api::LogicalVolume& object,
                                                            api::Quantity size,
                                                            const std::string& timestamp) = 0;

  // Deletes the object. Returns it while finalizers keep it, and nullopt once it is gone. Returns
  // NotFound if it was already gone, and Aborted if the precondition fails.
  [[nodiscard]] virtual Result<ObjectOrDeleted> remove(const api::LogicalVolume& object,
                                                       DeleteMode removal) = 0;

  // Cancels all current and future requests, and stops all subscriptions.
  virtual void stop() = 0;
};

}  // namespace lvmd::controller
