// Plans and executes steps for one LogicalVolume until nothing is left to do or a step fails.
#pragma once

#include <chrono>
#include <optional>
#include <stop_token>

#include "lib/api/logical_volume.hpp"
#include "lib/client/volume_service.hpp"
#include "reconciler/app/status_writer.hpp"
#include "reconciler/snapshots/plan.hpp"
#include "reconciler/snapshots/snapshot_controller.hpp"
#include "reconciler/snapshots/step.hpp"
#include "reconciler/stores/stores.hpp"
#include "reconciler/volumes/object_progress.hpp"
#include "reconciler/volumes/observed.hpp"
#include "reconciler/volumes/volume_controller.hpp"

namespace lvmd::reconciler {

// Returns the next step for the volume or, if the volume needs none, for its backup or restore. The
// function is pure. The object must belong to this node [R-NODE-1].
[[nodiscard]] Step plan(const LogicalVolume& desired, const VolumeObserved& volume,
                        const SnapshotObserved& snapshot);

enum class ReconcileResult {
  kSettled,  // nothing left to do until the object changes
  kRetry,    // a step failed and may succeed later
  kRefused,  // the creation of the volume failed with an error that is not transient
  kGone,     // the object was deleted
  kWaiting,  // a backup or restore is running or waits for a retry; see wait()
};

class Reconciliation {
 public:
  // Continues from `progress`. `uses` says which volumes are staged and published. If it is null,
  // status.csiStatus stays unchanged. After a stop request, run() begins no further step and writes
  // no failure.
  Reconciliation(VolumeStore& store, client::VolumeService& service, ObjectProgress progress,
                 std::stop_token stop, Mode mode = Mode::kAct, OnlineServices online = {},
                 const UseTable* uses = nullptr);
  Reconciliation(const Reconciliation&) = delete;
  Reconciliation& operator=(const Reconciliation&) = delete;
  ~Reconciliation() = default;

  // Executes and logs the steps. Reports an error from lvmd in the status, unless lvmd is
  // unreachable or the error is transient and the previous reconciliation succeeded.
  [[nodiscard]] ReconcileResult run();

  // After kWaiting, these return the maximum time until the next reconciliation, and the backup or
  // restore whose completion should trigger it earlier.
  [[nodiscard]] std::chrono::milliseconds wait() const { return wait_; }
  [[nodiscard]] const std::optional<TransferName>& awaited() const { return awaited_; }

  // The state from which the object's next reconciliation starts.
  [[nodiscard]] const ObjectProgress& progress() const { return progress_; }

 private:
  [[nodiscard]] Status execute(const Step& step);
  [[nodiscard]] Status execute_and_log(const Step& step);
  // Returns nullopt if the reconciliation continues with another step.
  [[nodiscard]] std::optional<ReconcileResult> after_step(const Step& step, const Status& result);
  [[nodiscard]] std::optional<ReconcileResult> after_store_error(const Error& error);
  [[nodiscard]] ReconcileResult after_volume_error(const Error& error);
  [[nodiscard]] ReconcileResult after_transfer_error(const Step& step, const Error& error);
  [[nodiscard]] ReconcileResult after_deletion();
  [[nodiscard]] bool set_wait_if_needed(const Step& step);
  [[nodiscard]] Status update_csi();
  void reset();
  void report(const Error& error, const Step& write);
  [[nodiscard]] LogicalVolume& object() { return progress_.seen; }

  VolumeStore& store_;
  ObjectProgress progress_;
  std::stop_token stop_;
  Mode mode_;
  OnlineServices online_;
  VolumeController volumes_;
  SnapshotController snapshots_;
  StatusWriter writer_;
  std::chrono::milliseconds wait_{0};
  std::optional<TransferName> awaited_;
  bool reread_ = false;
};

}  // namespace lvmd::reconciler
