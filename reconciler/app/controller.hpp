// Reconciles the LogicalVolume objects of this node with worker threads, and schedules retries. The
// controller is level-based: a notification only says which object to reconcile [R-RUN-1].
#pragma once

#include <optional>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "lib/client/volume_service.hpp"
#include "lib/client/volume_use_service.hpp"
#include "reconciler/app/metrics.hpp"
#include "reconciler/app/object_tracker.hpp"
#include "reconciler/app/reconciliation.hpp"
#include "reconciler/app/work_queue.hpp"
#include "reconciler/capacity/capacity_reporter.hpp"
#include "reconciler/csi_status/use_watcher.hpp"
#include "reconciler/orphans/orphan_detector.hpp"
#include "reconciler/snapshots/backup_location_controller.hpp"
#include "reconciler/snapshots/transfer_watcher.hpp"
#include "reconciler/stores/stores.hpp"

namespace lvmd::reconciler {

class Controller {
 public:
  // All references must outlive the controller. `uses` reports which volumes are staged and
  // published. If it is null, status.csiStatus is not written.
  Controller(VolumeStore& store, client::VolumeService& service, Mode mode = Mode::kAct,
             OrphanOptions orphans = {}, OnlineServices online = {},
             client::VolumeUseService* uses = nullptr)
      : store_(store),
        service_(service),
        mode_(mode),
        orphan_options_(orphans),
        online_(online),
        use_service_(uses) {}
  Controller(const Controller&) = delete;
  Controller& operator=(const Controller&) = delete;
  ~Controller() { stop(); }

  // Sets a function that also gets each change of an object. Call it before start().
  void set_listener(VolumeStore::Changed listener) { listener_ = std::move(listener); }

  // Starts the store and the workers. Call it once.
  [[nodiscard]] Status start();

  // These functions serve the probes and metrics, and are thread-safe [R-SERVE-3, R-SERVE-4].
  [[nodiscard]] bool is_store_ready() const { return store_.is_ready(); }
  [[nodiscard]] bool is_lvmd_connected() const { return capacity_ && capacity_->current(); }
  [[nodiscard]] std::string metrics(const std::string& node) const;
  // Lists the volumes without an object and the objects without a volume, as text [R-LEDG-4].
  [[nodiscard]] std::string orphans() const;

  // Cancels all requests in progress and waits for the threads to exit. Idempotent [R-CLI-22].
  void stop();

 private:
  void changed(const Key& key);
  void wake_dependents(const Key& source);
  void wake_for_csi_changes(const UseTable::Changes& changes);
  void work();
  void reconcile(const Key& key);
  void schedule(const Reconciliation& reconciliation);
  void forget(const Key& key);
  [[nodiscard]] bool still_exists(const LogicalVolume& cached);

  VolumeStore& store_;
  client::VolumeService& service_;
  const Mode mode_;
  const OrphanOptions orphan_options_;
  const OnlineServices online_;
  client::VolumeUseService* const use_service_;
  VolumeStore::Changed listener_;
  UseTable uses_;
  WorkQueue queue_;
  std::stop_source stop_;
  ObjectTracker tracker_;
  ProvisioningTimes times_;
  Metrics metrics_;
  std::optional<CapacityReporter> capacity_;
  std::optional<OrphanDetector> orphans_;
  std::optional<TransferWatcher> transfers_;
  std::optional<BackupLocationController> backup_locations_;
  std::optional<UseWatcher> use_watcher_;
  // Declared last, so that the threads are joined before the other members are destroyed.
  std::vector<std::jthread> workers_;
};

}  // namespace lvmd::reconciler
