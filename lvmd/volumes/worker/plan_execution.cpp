// The methods of VolumeGroupWorker that execute a plan.
#include <fmt/format.h>
#include <sys/sysmacros.h>

#include <algorithm>
#include <type_traits>
#include <utility>

#include "lib/base/failpoint.hpp"
#include "lib/base/log.hpp"
#include "lvmd/lvm/devmapper/write_errors.hpp"
#include "lvmd/volumes/worker/execution/device_checks.hpp"
#include "lvmd/volumes/worker/execution/event_sink.hpp"
#include "lvmd/volumes/worker/execution/kernel_state.hpp"
#include "lvmd/volumes/worker/execution/new_volume.hpp"
#include "lvmd/volumes/worker/execution/volume_node.hpp"
#include "lvmd/volumes/worker/plan/checks.hpp"
#include "lvmd/volumes/worker/plan/commands.hpp"
#include "lvmd/volumes/worker/plan/kept.hpp"
#include "lvmd/volumes/worker/plan/removal.hpp"
#include "lvmd/volumes/worker/volume_group_worker.hpp"

namespace lvmd::volumes::worker {

Status VolumeGroupWorker::execute_plan(const Plan& plan, model::VgState& state) {
  const Intent& intent = plan.intent;
  std::optional<model::LogicalVolume> before;
  if (const model::LogicalVolume* const lv = state.group->find(intent.volume)) before = *lv;
  if (intent.kind == Intent::Kind::kRemove || intent.kind == Intent::Kind::kRevert) {
    // The limits may apply to udev, whose scan would keep the volume open for minutes.
    if (!model::io_limits_of(*before).is_unlimited()) monitor_.lift_limits(*before);
    RETURN_IF_ERROR(check_unused(*state.group, *before));
    RETURN_IF_ERROR(prepare_removal(intents_, *state.group, *before, intent.erase));
  }
  if (intent.kind == Intent::Kind::kResize) monitor_.lift_limits(*before);
  RETURN_IF_ERROR(begin(intent));
  failpoint("worker.begun");
  Status done;
  if (intent.kind == Intent::Kind::kRemove) {
    done = execute_removal(plan, *before, state);
  } else {
    done = run_commands(plan, *state.group);
    if (!done) done = std::unexpected(explain(*state.group, plan, std::move(done.error())));
    state = group_.read();
    if (done) done = finish(intent, before, state);
  }
  // The lvm program may have died during the change.
  if (!done) recovery_.resume();
  failpoint("worker.finished");
  if (done) {
    done = end(intent);
  } else {
    done = std::unexpected(recover_from(std::move(done.error()), intent, state));
    state = group_.read();
  }
  failpoint("worker.ended");
  return done;
}

Status VolumeGroupWorker::run_commands(const Plan& plan, const model::VolumeGroup& group) {
  const model::LogicalVolume* source = plan.intent.kind == Intent::Kind::kSnapshot
                                           ? group.find(plan.intent.creation.source)
                                           : nullptr;
  for (const lvm::LvmCommand& command : plan.commands) {
    const Status done = source != nullptr ? take_snapshot(command, *std::exchange(source, nullptr))
                                          : executor_.run(command);
    failpoint("worker.ran");
    RETURN_IF_ERROR(done);
  }
  return {};
}

Status VolumeGroupWorker::take_snapshot(lvm::LvmCommand command,
                                        const model::LogicalVolume& source) {
  const bool lvm_flushes = flushes_.needs_freeze(source.name) || !executor_.can_skip_flush();
  if (!lvm_flushes) command.flushed_by_caller();
  const Status taken = executor_.run(command);
  const Status consistent = flushes_.release(source);
  // LVM ignores the errors of its flush. Nothing has extended the pool since then [P-SNAP-15].
  if (lvm_flushes && source.is_active() && source.writable) {
    RETURN_IF_ERROR(devmapper::record_write_error_if_pool_fails(
        makedev(source.device->major, source.device->minor)));
    RETURN_IF_ERROR(check_not_full(source.pool));
  }
  RETURN_IF_ERROR(taken);
  return consistent;
}

Status VolumeGroupWorker::sync_device_size(const std::string& volume, model::VgState& state) {
  const model::LogicalVolume* const lv = state.group->find(volume);
  if (lv == nullptr || check_device_size(*lv)) return {};
  const Intent intent{.kind = Intent::Kind::kResize,
                      .volume = volume,
                      .vg_id = state.group->id,
                      .seqno = state.group->seqno,
                      .lv_id = lv->id,
                      .creation = {}};
  RETURN_IF_ERROR(begin(intent));
  recover();
  state = group_.read();
  return check_recovered(volume);
}

Status VolumeGroupWorker::commit(const Plan& plan, model::VgState& state) {
  // After a kill, the next worker would not know of limits whose tag is gone.
  if (const auto* const lv = state.group->find(plan.intent.volume);
      lv != nullptr && !plan.commands.empty())
    monitor_.lift_limits(*lv);
  if (plan.only_if_blank) {
    const auto probing = executor_.report_step("blkid", plan.intent.volume, kProbeTimeout);
    RETURN_IF_ERROR(check_blank(*state.group->find(plan.intent.volume)));
  }
  if (plan.only_if_unused)
    RETURN_IF_ERROR(check_unused(*state.group, *state.group->find(plan.intent.volume)));
  failpoint("worker.marking");
  Status done;
  for (const lvm::LvmCommand& command : plan.commands)
    if (done) done = executor_.run(command);
  if (!done) done = std::unexpected(explain(*state.group, plan, std::move(done.error())));
  failpoint("worker.marked");
  state = group_.read();
  return done;
}

Status VolumeGroupWorker::execute_removal(const Plan& plan, const model::LogicalVolume& lv,
                                          model::VgState& state) {
  // Another process may remove volumes while it holds LVM's lock. These must not count as lost.
  model::VolumeGroup before = *state.group;
  const auto read_again = [&] {
    if (auto now = group_.read(); now.group) before = *std::move(now.group);
  };
  Status done;
  for (const lvm::LvmCommand& command : plan.commands)
    if (done) {
      done = executor_.run(command, read_again);
      failpoint("worker.ran");
    }
  state = group_.read();
  if (const auto* const left = find_in(state, lv.name).value_or(nullptr);
      left != nullptr && !plan.intent.keep.empty()) {
    // After a failure, the activation below warns of it.
    for (const lvm::LvmCommand& command : reinstate_commands(volume_group_, *left))
      static_cast<void>(executor_.run(command));
    state = group_.read();
  }
  // lvremove deactivates the volume before its commit, which can fail.
  if (const auto left = find_in(state, lv.name);
      lv.is_active() && left && *left && !(*left)->is_active()) {
    if (const auto active = executor_.run(activate_command(executor_.path(lv.name), lv)); !active)
      log::warning(
          fmt::format("{} was not removed and is not active: {}. Run `lvchange -ay {}`",
                      executor_.path(lv.name), active.error().message, executor_.path(lv.name)),
          {{log::kVg, volume_group_}, {log::kLv, lv.name}});
    state = group_.read();
  }
  if (!state.group) return done ? std::unexpected(state.group.error()) : done;
  // Only the state shows whether the volume exists: a command may fail after its commit.
  if (const model::LogicalVolume* const left = state.group->find(lv.name)) {
    if (!done) return done;
    RETURN_IF_ERROR(check_no_dependents(*state.group, *left));
    return fail(Code::kInternal, "{} still exists after lvremove", lv.path);
  }
  remove_links(lv, executor_);
  // A snapshot on a missing disk keeps its origin inactive.
  if (lv.role == model::LvRole::kCowSnapshot) repair_.wake();
  RETURN_IF_ERROR(check_no_volume_lost(before, *state.group, lv));
  return done ? check_kernel(*state.group, lv) : done;
}

Status VolumeGroupWorker::remove_erased(const model::LogicalVolume& lv, model::VgState& state) {
  if (state.group->find(lv.name) == nullptr) return {};
  RETURN_IF_ERROR(check_recovered(lv.pool));
  return execute_plan(plan_remove_unchecked(*state.group, lv, model::Erase::kNone), state);
}

Status VolumeGroupWorker::finish(const Intent& intent,
                                 const std::optional<model::LogicalVolume>& before,
                                 const model::VgState& after) {
  ASSIGN_OR_RETURN(const auto lv, find_in(after, intent.volume));
  if (lv == nullptr)
    return fail(Code::kInternal, "{} does not exist after the {} operation",
                executor_.path(intent.volume), to_string(intent.kind));
  RETURN_IF_ERROR(check_kernel(*after.group, before.value_or(*lv)));
  if (!intent.hides_volume()) return {};
  if (lv->size < intent.creation.size)
    return fail(Code::kInternal, "LVM created {} with {} instead of {} bytes", lv->path,
                lv->size.value, intent.creation.size.value);
  return make_ready(*lv, intent, executor_);
}

}  // namespace lvmd::volumes::worker
