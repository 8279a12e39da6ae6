// What a LogicalVolume records about its PersistentVolume, so that the data outlives the cluster.
#pragma once

#include <stop_token>
#include <string>

#include "csi_controller/service/object_store.hpp"
#include "lib/base/result.hpp"

namespace lvmd::controller {

// Returns "NAMESPACE/NAME", or "" if the PersistentVolume has no claim.
[[nodiscard]] std::string claim_of(const PersistentVolumeSpec& volume);

// Returns the annotations about `volume` that the object lacks [C-KEEP-1].
[[nodiscard]] api::StringMap missing_annotations(const api::LogicalVolume& object,
                                                 const PersistentVolumeSpec& volume);

// Creates the object for a PersistentVolume that has none, without waiting for its node
// [C-KEEP-3]. Returns FailedPrecondition if the node is unknown or the name is taken.
[[nodiscard]] Result<api::LogicalVolume> import_persistent_volume(
    ObjectStore& store, const PersistentVolumeSpec& volume);

// A controller that follows the PersistentVolumes of the driver. The store calls observe() and
// forget() on the thread of its watch, and run() on another one.
class PersistentVolumeController {
 public:
  PersistentVolumeController() = default;
  PersistentVolumeController(const PersistentVolumeController&) = delete;
  PersistentVolumeController& operator=(const PersistentVolumeController&) = delete;
  virtual ~PersistentVolumeController() = default;

  // Gets each new or changed PersistentVolume.
  virtual void observe(const PersistentVolumeSpec& volume) = 0;
  // Gets each deleted one.
  virtual void forget(const PersistentVolumeSpec& volume) = 0;
  // Returns when a stop is requested.
  virtual void run(const std::stop_token& stop) = 0;
};

}  // namespace lvmd::controller
