// Makes all of lvmd's changes to one volume group (VG). For each request, it reads the VG, plans
// the change, writes an intent (a record for crash recovery), runs LVM, and reads the VG again.
#pragma once

#include <chrono>
#include <filesystem>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "lib/base/result.hpp"
#include "lvmd/lvm/command/lvm_runner.hpp"
#include "lvmd/lvm/devmapper/uevent_listener.hpp"
#include "lvmd/model/device_class.hpp"
#include "lvmd/model/membership.hpp"
#include "lvmd/model/volume_group.hpp"
#include "lvmd/volumes/worker/erasure/erasures.hpp"
#include "lvmd/volumes/worker/execution/event_sink.hpp"
#include "lvmd/volumes/worker/execution/group_reader.hpp"
#include "lvmd/volumes/worker/execution/intent_log.hpp"
#include "lvmd/volumes/worker/execution/lvm_executor.hpp"
#include "lvmd/volumes/worker/monitoring/monitor.hpp"
#include "lvmd/volumes/worker/plan/plan.hpp"
#include "lvmd/volumes/worker/plan/revert.hpp"
#include "lvmd/volumes/worker/recovery/host_executor.hpp"
#include "lvmd/volumes/worker/recovery/recovery.hpp"
#include "lvmd/volumes/worker/recovery/refresher.hpp"
#include "lvmd/volumes/worker/recovery/repair.hpp"
#include "lvmd/volumes/worker/snapshot/flushes.hpp"

namespace lvmd::volumes::worker {

// The result of a change, and the VG's state after it. The state is also set after an error.
struct ChangeOutcome {
  // The volume after the change. Empty after a removal.
  Result<std::optional<model::LogicalVolume>> volume;
  model::VgState state;
  // If true, `volume` is an error that is expected to end, such as a flush that still runs or a
  // full pool that will grow. The caller should repeat the request when is_waiting() is false.
  bool is_postponed = false;
};

// Not thread-safe. Requests are idempotent, and none waits for the cached data of a volume.
class VolumeGroupWorker {
 public:
  struct Setup {
    std::string volume_group;
    model::ClassCatalog catalog;
    // The command line that runs `lvm` to look up the VG's devices and to extend pools.
    std::vector<std::string> lvm;
    // The path of `lvm`, for `lvm fullreport`.
    std::string lvm_path;
    IntentLog intents;
    // Records whether the VG's volumes have been activated since the host booted.
    BootFlag activated;
    // The directory for the records of flushers.
    std::filesystem::path flushes;
    devmapper::UeventListener uevents;
  };
  VolumeGroupWorker(Setup setup, lvm::LvmRunner& lvm, WorkerEventSink& events);

  // Sets the device classes for subsequent requests [P-RELOAD-1].
  void set_catalog(model::ClassCatalog catalog) { catalog_ = std::move(catalog); }

  // Resumes the devices that an earlier worker left suspended (P-INTENT-4). Call it before anything
  // that runs LVM.
  void resume() { recovery_.resume(); }
  // Returns the time until background work is due, or nullopt if there is none before wake().
  // Background work is crash recovery (P-INTENT-1), repair (P-REPAIR-1) and erasure (P-ERASE-3).
  [[nodiscard]] std::optional<std::chrono::milliseconds> due() const;
  // Runs one short step of background work. Returns true if the VG or hidden() may have changed.
  [[nodiscard]] bool work();
  // Triggers the pending udev scans. Call it before the worker exits.
  void finish() { scans_.finish(); }
  // Reschedules the background work. Call it when the VG may have become usable.
  void wake();

  // Call receive_uevents() when this descriptor becomes readable.
  [[nodiscard]] int uevents_fd() const { return uevents_.fd(); }
  void receive_uevents() { udev_backlog_.update(); }

  [[nodiscard]] GroupReader& group() { return group_; }
  // The periodic duties. They go ahead of requests.
  [[nodiscard]] Monitor& monitor() { return monitor_; }
  // The caller must call forget() for the source of each snapshot before it responds.
  [[nodiscard]] Flushes& flushes() { return flushes_; }
  // Returns true if a postponed snapshot would only be postponed again. Reads no disk.
  [[nodiscard]] bool is_waiting(const std::string& device_class, const std::string& source) const;

  // Returns the incomplete volumes, which clients must not see.
  [[nodiscard]] std::vector<std::string> hidden() const { return intents_.hidden(); }

  [[nodiscard]] ChangeOutcome create(const CreateRequest& request, model::Caller caller);
  [[nodiscard]] ChangeOutcome snapshot(const SnapshotRequest& request, model::Caller caller);
  [[nodiscard]] ChangeOutcome resize(const ResizeRequest& request, model::Caller caller);
  [[nodiscard]] ChangeOutcome remove(const RemoveRequest& request, model::Caller caller);
  // Is never postponed.
  [[nodiscard]] ChangeOutcome revert(const RevertRequest& request, model::Caller caller);
  [[nodiscard]] ChangeOutcome change_tags(const TagsRequest& request, model::Caller caller);
  // These two are only for root. `id` is the UUID of a kept LV.
  [[nodiscard]] ChangeOutcome undelete(const UndeleteRequest& request, model::Caller caller);
  [[nodiscard]] ChangeOutcome release(const std::string& id, model::Caller caller);

 private:
  // Returns nullptr if the volume does not exist.
  [[nodiscard]] static Result<const model::LogicalVolume*> find_in(const model::VgState& state,
                                                                   std::string_view volume) {
    RETURN_IF_ERROR(state.group);
    return state.group->find(volume);
  }
  // Returns the pending uevents. Treats a read error as a loss of events.
  [[nodiscard]] devmapper::BlockEvents drain_uevents();

  template <typename Request>
  using Planner = Result<Plan> (*)(const model::VolumeGroup&, const model::ClassCatalog&,
                                   const Request&);
  template <typename Request>
  [[nodiscard]] ChangeOutcome change(Planner<Request> planner, const Request& request,
                                     model::Caller caller);
  // Returns the plan, after it has released the kept volumes whose space the plan needs. Returns
  // Unavailable if that space is still being erased [P-KEEP-3].
  using MakePlan = std::function<Result<Plan>(const model::VolumeGroup&)>;
  [[nodiscard]] Result<Plan> plan_with_room(const MakePlan& make_plan,
                                            std::string_view device_class, model::VgState& state);
  // Calls `action` with a state that has the group, and returns the volume `name` after it.
  [[nodiscard]] ChangeOutcome change_kept(model::Caller caller, std::string_view name,
                                          const std::function<Status(model::VgState&)>& action);
  // Activates the pool of the class if it is inactive, so that the plan sees its condition.
  void examine_pool(std::string_view device_class, model::VgState& state);
  // Returns the outcome for a request of this class that has failed with `error`.
  [[nodiscard]] ChangeOutcome fail_or_postpone(Error error, std::string_view device_class,
                                               model::VgState state);
  // Executes a plan that has commands. Updates `state` to the state after the change.
  [[nodiscard]] Status execute_plan(const Plan& plan, model::VgState& state);
  [[nodiscard]] Status run_commands(const Plan& plan, const model::VolumeGroup& group);
  // Runs lvcreate for a source that Flushes has prepared, and starts its thaw.
  [[nodiscard]] Status take_snapshot(lvm::LvmCommand command, const model::LogicalVolume& source);
  // Like execute_plan(), for a plan that is a single LVM commit and needs no intent.
  [[nodiscard]] Status commit(const Plan& plan, model::VgState& state);
  [[nodiscard]] Status execute_removal(const Plan& plan, const model::LogicalVolume& lv,
                                       model::VgState& state);
  [[nodiscard]] Status remove_erased(const model::LogicalVolume& lv, model::VgState& state);
  // Verifies a creation or an expansion, and wipes a new volume and creates its symlinks. `before`
  // is the volume before the change, and is empty for a new volume.
  [[nodiscard]] Status finish(const Intent& intent,
                              const std::optional<model::LogicalVolume>& before,
                              const model::VgState& after);
  // Loads the volume's size from LVM's metadata into the kernel if the two differ.
  [[nodiscard]] Status sync_device_size(const std::string& volume, model::VgState& state);

  // Returns ResourceExhausted if the thin pool is out of data space now.
  [[nodiscard]] Status check_not_full(const std::string& pool);
  // Returns a more specific error than `error` if LVM failed for lack of data or metadata space.
  [[nodiscard]] Error explain(const model::VolumeGroup& group, const Plan& plan, Error error);
  // Rolls back a failed creation, or updates the kernel to what LVM has committed. Returns `cause`,
  // extended by the reason if the recovery also failed.
  [[nodiscard]] Error recover_from(Error cause, Intent intent, const model::VgState& after);

  // These write and delete the intent.
  [[nodiscard]] Status begin(const Intent& intent);
  [[nodiscard]] Status end(const Intent& intent);

  void recover();
  // Returns Unavailable if the recovery of this volume or thin pool has failed.
  [[nodiscard]] Status check_recovered(std::string_view volume) const;

  std::string volume_group_;
  model::ClassCatalog catalog_;
  WorkerEventSink& events_;
  devmapper::UeventListener uevents_;
  GroupReader group_;
  UdevScans scans_;
  UdevBacklog udev_backlog_;
  LvmExecutor executor_;
  IntentLog intents_;
  HostExecutor recovery_executor_;
  Recovery recovery_;
  Repair repair_;
  Refresher refresher_;
  Erasures erasures_;
  Retention retention_;
  Monitor monitor_;
  Flushes flushes_;
};

}  // namespace lvmd::volumes::worker
