// Executes the steps of a transfer: a backup, a restore, or the deletion of a backup.
#pragma once

#include <chrono>
#include <optional>
#include <string>

#include "lib/client/transfer_service.hpp"
#include "lib/client/volume_service.hpp"
#include "reconciler/snapshots/online_snapshot.hpp"
#include "reconciler/snapshots/plan.hpp"
#include "reconciler/snapshots/step.hpp"
#include "reconciler/stores/stores.hpp"
#include "reconciler/volumes/volume_controller.hpp"

namespace lvmd::reconciler {

// The services for backups and restores. `transfers` and `catalog` are both set, or both null if
// the feature is disabled [R-ONLINE-1].
struct OnlineServices {
  client::TransferService* transfers = nullptr;
  SnapshotCatalog* catalog = nullptr;
  RestoreGate gate = RestoreGate::kPhase;
  // Null if the store has no SnapshotBackupStorage objects to check [R-STORE-1].
  BackupLocationStore* backup_locations = nullptr;

  [[nodiscard]] bool are_enabled() const { return transfers != nullptr && catalog != nullptr; }
};

// The interval for polling a running transfer and writing its progress [R-ONLINE-7].
inline constexpr std::chrono::seconds kProgressInterval{5};

// An instance handles one LogicalVolume object and is not thread-safe.
class SnapshotController {
 public:
  // All references must outlive the controller. The object is `progress.seen`.
  SnapshotController(const OnlineServices& services, VolumeStore& store,
                     client::VolumeService& service, ObjectProgress& progress);

  // Calls lvmd, the store or the catalog, and saves the result in observed(). Ignores
  // WriteSnapshotStatus.
  [[nodiscard]] Status execute(const SnapshotStep& step, const VolumeController& volume);

  [[nodiscard]] const SnapshotObserved& observed() const { return observed_; }

  // Returns how long the step must wait, or nullopt if the caller should execute it now.
  [[nodiscard]] std::optional<std::chrono::milliseconds> delay_before(const Step& step);

  // Clears observed(). Call it when the object has changed.
  void reset();

  // Updates observed().progress_due from the clock. Call it before planning each step.
  void update_progress_due();

  // Call it after status.snapshot was written.
  void status_written(const SnapshotStatus& snapshot);

 private:
  template <typename Kind>
  Status run(const Kind& step, const VolumeController& volume);
  static Status run(const AwaitTransfer& /*step*/, const VolumeController& /*volume*/) {
    return {};
  }
  static Status run(const WriteSnapshotStatus& /*step*/, const VolumeController& /*volume*/) {
    return {};
  }

  [[nodiscard]] LogicalVolume& object() { return progress_.seen; }
  [[nodiscard]] Status start(const VolumeController& volume, Operation operation);
  // Saves the transfer's state. Treats NotFound as "unknown transfer" instead of as an error.
  [[nodiscard]] Status save_transfer_if_known(Result<Transfer> transfer);
  [[nodiscard]] Status save_transfer(Result<Transfer> transfer);

  const OnlineServices& services_;
  VolumeStore& store_;
  client::VolumeService& service_;
  ObjectProgress& progress_;
  SnapshotObserved observed_;
};

}  // namespace lvmd::reconciler
