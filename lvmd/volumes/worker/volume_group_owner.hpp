// Changes a volume group; no other code does. For each request it reads the state, plans, records
// the intent, runs LVM, and reads the state again.
#pragma once

#include <chrono>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "lvmd/base/result.hpp"
#include "lvmd/devmapper/uevent_listener.hpp"
#include "lvmd/lvm/lvm_runner.hpp"
#include "lvmd/model/device_class.hpp"
#include "lvmd/model/membership.hpp"
#include "lvmd/model/volume_group.hpp"
#include "lvmd/volumes/worker/erasures.hpp"
#include "lvmd/volumes/worker/event_sink.hpp"
#include "lvmd/volumes/worker/group_reader.hpp"
#include "lvmd/volumes/worker/intent_log.hpp"
#include "lvmd/volumes/worker/lvm_executor.hpp"
#include "lvmd/volumes/worker/plan.hpp"
#include "lvmd/volumes/worker/recovery.hpp"
#include "lvmd/volumes/worker/repair.hpp"

namespace lvmd::volumes::worker {

// The result of a change, and the group's state after it, also after an error.
struct ChangeOutcome {
  // The volume after the change; absent after a removal.
  Result<std::optional<model::LogicalVolume>> volume;
  model::VgState state;
};

// One thread. Calls run to completion. A request that repeats a completed one changes nothing.
class VolumeGroupOwner {
 public:
  struct Setup {
    std::string volume_group;
    model::ClassCatalog catalog;
    // The command that runs the lvm program for the query of the group's devices.
    std::vector<std::string> lvm;
    // The lvm program, for its report.
    std::string lvm_path;
    IntentLog intents;
    // Records that the group's volumes have been activated since the boot.
    BootMark activated;
    devmapper::UeventListener uevents;
  };
  VolumeGroupOwner(Setup setup, lvm::LvmRunner& lvm, WorkerEventSink& events);

  // Sets the classes for the next requests [P-RELOAD-1].
  void set_catalog(model::ClassCatalog catalog) { catalog_ = std::move(catalog); }

  // Resumes the devices that an earlier worker left suspended (P-INTENT-4). Call before anything
  // that runs LVM.
  void resume() { recovery_.resume(); }
  // The work between requests: finishes or undoes incomplete changes of an earlier worker
  // (P-INTENT-1), checks lvmd's volumes (P-REPAIR-1), and erases (P-ERASE-3). due() is the time
  // until work() has something to do; 0: now; absent: nothing before wake(). work() does one step,
  // which takes about as long as a request. It returns true if the state or hidden() may have
  // changed.
  [[nodiscard]] std::optional<std::chrono::milliseconds> due() const;
  [[nodiscard]] bool work();
  // Completes the work that must not wait for the next worker. Call it before the worker ends.
  void finish() { scans_.finish(); }
  // Call when the group may have become usable. Makes that work due again.
  void wake();

  // For poll(): readable if there are messages of kernel or udev. Then call receive_uevents().
  [[nodiscard]] int uevents_fd() const { return uevents_.fd(); }
  void receive_uevents() { udev_backlog_.update(); }

  [[nodiscard]] GroupReader& group() { return group_; }
  // The volumes that are hidden from clients.
  [[nodiscard]] std::vector<std::string> hidden() const { return intents_.hidden(); }

  [[nodiscard]] ChangeOutcome create(const CreateRequest& request, model::Caller caller);
  [[nodiscard]] ChangeOutcome snapshot(const SnapshotRequest& request, model::Caller caller);
  [[nodiscard]] ChangeOutcome resize(const ResizeRequest& request, model::Caller caller);
  [[nodiscard]] ChangeOutcome remove(const RemoveRequest& request, model::Caller caller);
  [[nodiscard]] ChangeOutcome change_tags(const TagsRequest& request, model::Caller caller);

 private:
  // An error counts as lost events.
  [[nodiscard]] devmapper::BlockEvents drain_uevents();

  template <typename Request>
  using Planner = Result<Plan> (*)(const model::VolumeGroup&, const model::ClassCatalog&,
                                   const Request&);
  template <typename Request>
  [[nodiscard]] ChangeOutcome change(Planner<Request> planner, const Request& request,
                                     model::Caller caller);
  // Executes a plan that has commands. `state`: in, the state that was planned against; out, the
  // state after the change.
  [[nodiscard]] Status carry_out(const Plan& plan, model::VgState& state);
  // The same for a plan with one_commit.
  [[nodiscard]] Status commit(const Plan& plan, model::VgState& state);
  // The part of carry_out() that removes `lv`.
  [[nodiscard]] Status carry_out_removal(const Plan& plan, const model::LogicalVolume& lv,
                                         model::VgState& state);
  // As Erasures::Remover.
  [[nodiscard]] Status remove_erased(const model::LogicalVolume& lv, model::VgState& state);
  // Verifies a creation or an expansion, and completes a new volume, which has no `before`.
  [[nodiscard]] Status finish(const Intent& intent,
                              const std::optional<model::LogicalVolume>& before,
                              const model::VgState& after);
  // For a request that the metadata already fulfils: makes the device of `volume` follow.
  [[nodiscard]] Status confirm(const std::string& volume, model::VgState& state);

  // The reason why LVM refused the plan: a full metadata area or no space, as far as `group` and
  // Plan::smallest show it; otherwise `error`.
  [[nodiscard]] Error explain(const model::VolumeGroup& group, const Plan& plan, Error error);
  // Recovers from a failed change: removes a new volume, or makes the kernel follow what LVM has
  // committed. `after` is the state after the failure. Returns `cause`, with the reason if the
  // recovery failed too.
  [[nodiscard]] Error recover_from(Error cause, Intent intent, const model::VgState& after);

  [[nodiscard]] Status begin(const Intent& intent);
  [[nodiscard]] Status end(const Intent& intent);

  void recover();
  // Unavailable, with the reason, if the recovery of this volume or pool has failed.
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
  Recovery recovery_;
  Repair repair_;
  Erasures erasures_;
};

}  // namespace lvmd::volumes::worker
