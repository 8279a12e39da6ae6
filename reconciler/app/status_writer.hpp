// Writes the status of a LogicalVolume object. Merges the fields from the volume controller and the
// snapshot controller, and derives the CSI status from them.
#pragma once

#include <optional>

#include "reconciler/csi_status/csi_change.hpp"
#include "reconciler/csi_status/use_watcher.hpp"
#include "reconciler/snapshots/snapshot_controller.hpp"
#include "reconciler/snapshots/step.hpp"
#include "reconciler/stores/stores.hpp"
#include "reconciler/volumes/volume_controller.hpp"

namespace lvmd::reconciler {

// Returns the complete status that a WriteStatus or WriteSnapshotStatus step writes, otherwise
// nullopt.
[[nodiscard]] std::optional<VolumeStatus> written_status(const Step& step,
                                                         const LogicalVolume& object);

class StatusWriter {
 public:
  // All references must outlive the writer. `uses` says which volumes are staged and published. If
  // it is null, status.csiStatus stays unchanged.
  StatusWriter(VolumeStore& store, ObjectProgress& progress, VolumeController& volumes,
               SnapshotController& snapshots, const UseTable* uses)
      : store_(store), progress_(progress), volumes_(volumes), snapshots_(snapshots), uses_(uses) {}

  // Writes the status with its CSI fields, records the resulting events, and notifies both
  // controllers. Fails with FailedPrecondition if the CRD lacks status.snapshot [R-KUBE-13].
  [[nodiscard]] Status write(VolumeStatus status);

  // Returns true if writing the current status again would change its CSI fields [R-CSI-5].
  [[nodiscard]] bool is_csi_outdated() const;

 private:
  [[nodiscard]] CsiChange csi_for(const VolumeStatus& next) const;

  VolumeStore& store_;
  ObjectProgress& progress_;
  VolumeController& volumes_;
  SnapshotController& snapshots_;
  const UseTable* uses_;
};

}  // namespace lvmd::reconciler
