#include "lvmd/volumes/worker/volume_group_worker.hpp"

#include <fmt/format.h>
#include <sys/sysmacros.h>

#include <algorithm>
#include <functional>
#include <type_traits>
#include <utility>

#include "lib/base/disks.hpp"
#include "lib/base/failpoint.hpp"
#include "lib/base/log.hpp"
#include "lib/base/reason.hpp"
#include "lvmd/lvm/devmapper/write_errors.hpp"
#include "lvmd/model/capacity/available.hpp"
#include "lvmd/model/capacity/metadata_space.hpp"
#include "lvmd/model/condition.hpp"
#include "lvmd/model/health.hpp"
#include "lvmd/volumes/worker/execution/device_checks.hpp"
#include "lvmd/volumes/worker/execution/event_sink.hpp"
#include "lvmd/volumes/worker/execution/kernel_state.hpp"
#include "lvmd/volumes/worker/execution/new_volume.hpp"
#include "lvmd/volumes/worker/execution/volume_node.hpp"
#include "lvmd/volumes/worker/plan/checks.hpp"
#include "lvmd/volumes/worker/plan/commands.hpp"
#include "lvmd/volumes/worker/plan/kept.hpp"
#include "lvmd/volumes/worker/plan/removal.hpp"

namespace lvmd::volumes::worker {
namespace {

using std::chrono_literals::operator""ms;

ChangeOutcome failed(Error error, model::VgState state) {
  if (error.code == Code::kResourceExhausted && state.group)
    if (const model::Bytes size = model::pending_erasure_size(*state.group); size.value != 0)
      error.message +=
          fmt::format(". {} bytes are being erased and will be free later", size.value);
  return {.volume = std::unexpected(std::move(error)), .state = std::move(state)};
}

ChangeOutcome postponed(Error error, model::VgState state) {
  return {
      .volume = std::unexpected(std::move(error)), .state = std::move(state), .is_postponed = true};
}

ChangeOutcome succeeded(std::string_view name, model::VgState state) {
  if (!state.group) return failed(state.group.error(), state);
  std::optional<model::LogicalVolume> volume;
  if (const model::LogicalVolume* const lv = state.group->find(name)) volume = *lv;
  return {.volume = std::move(volume), .state = std::move(state)};
}

// Returns nullopt unless the change is a snapshot that LVM must not take now.
std::optional<ChangeOutcome> prepare_source(Flushes& flushes, const Intent& intent,
                                            const model::VgState& state) {
  if (intent.kind != Intent::Kind::kSnapshot) return std::nullopt;
  const std::string& source = intent.creation.source;
  const auto ready = flushes.prepare(*state.group, *state.group->find(source));
  if (!ready) return failed(ready.error(), state);
  if (*ready) return std::nullopt;
  return postponed(
      make_error(Code::kAborted,
                 "the cached data of source_volume {} is still being written: try again", source),
      state);
}

std::string_view source_of(const SnapshotRequest& request) { return request.source; }
std::string_view source_of(const RevertRequest& request) { return request.snapshot; }
template <typename Request>
std::string_view source_of(const Request& /*request*/) {
  return {};
}

// A removal or another expansion supersedes an incomplete expansion.
template <typename Request>
bool supersedes_expansion(IntentLog& intents, const Request& request) {
  const auto& open = intents.open_intents();
  const auto earlier = open.find(request.name);
  return (std::is_same_v<Request, RemoveRequest> || std::is_same_v<Request, ResizeRequest>) &&
         earlier != open.end() && earlier->second && earlier->second->kind == Intent::Kind::kResize;
}

std::string_view pool_of(const model::ClassCatalog& catalog, std::string_view name) {
  for (const model::DeviceClass& device_class : catalog.device_classes)
    if (device_class.name == name && device_class.thin_pool) return device_class.thin_pool->name;
  return {};
}

// Replaces the links to PVs among the arguments of lvcreate. LVM knows each PV by one path only,
// because lvmd spares it the search of /dev.
model::ClassCatalog with_known_paths(model::ClassCatalog catalog, const model::VolumeGroup& group) {
  const auto replace = [&group](std::string& argument) {
    const std::size_t begin = argument.starts_with("--") ? argument.find('=') + 1 : 0;
    if (argument[begin] != '/') return;
    // Ranges of extents follow a colon, but a link can have colons too.
    std::string path = argument.substr(begin);
    while (state::device_number_of(path) == 0 && path.contains(':')) path.resize(path.rfind(':'));
    for (const model::PhysicalVolume& pv : group.physical_volumes)
      if (!pv.missing && state::device_number_of(pv.device) == state::device_number_of(path)) {
        argument.replace(begin, path.size(), pv.device);
        return;
      }
  };
  for (model::DeviceClass& each : catalog.device_classes)
    std::ranges::for_each(each.lvcreate_options, replace);
  for (model::OptionClass& each : catalog.option_classes)
    std::ranges::for_each(each.options, replace);
  return catalog;
}

// A disk can be added, emptied or lost between a plan and its commands [P-DISK-4].
Error blame_disks(Error error, const std::vector<model::PhysicalVolume>& before,
                  const model::VgState& after) {
  if (!after.group ||
      (error.reason != reason::kLvmFailed && error.reason != reason::kVolumeGroupLocked))
    return error;
  const auto is_unchanged = [](const model::PhysicalVolume& one,
                               const model::PhysicalVolume& other) {
    return one.device == other.device && !std::ranges::contains(other.tags, kRemovalTag);
  };
  const auto is_changing = [](const model::LogicalVolume& lv) {
    return lv.is_pvmove() ||
           (lv.role == model::LvRole::kThinPool && lv.disk_access >= model::DiskAccess::kStale);
  };
  if (std::ranges::equal(before, after.group->physical_volumes, is_unchanged) &&
      std::ranges::none_of(after.group->logical_volumes, is_changing))
    return error;
  error.code = Code::kUnavailable;
  error.message = fmt::format("the disks of volume group {} are changing, so try again: {}",
                              after.name, error.message);
  return error;
}

bool lacks_space(const Result<Plan>& plan) {
  return plan ? plan->no_space.has_value() : plan.error().code == Code::kResourceExhausted;
}

}  // namespace

VolumeGroupWorker::VolumeGroupWorker(Setup setup, lvm::LvmRunner& lvm, WorkerEventSink& events)
    : volume_group_(std::move(setup.volume_group)),
      catalog_(std::move(setup.catalog)),
      events_(events),
      uevents_(std::move(setup.uevents)),
      group_(volume_group_, setup.lvm, std::move(setup.lvm_path), events),
      udev_backlog_([this] { return drain_uevents(); }),
      executor_(volume_group_, lvm, std::move(setup.lvm), events, group_, scans_, udev_backlog_),
      intents_(std::move(setup.intents)),
      recovery_executor_(group_, executor_, events),
      recovery_(catalog_, intents_, recovery_executor_, events),
      repair_(volume_group_, std::move(setup.activated), executor_, recovery_),
      refresher_(group_, executor_, recovery_),
      erasures_(catalog_, intents_, group_, executor_, events,
                std::bind_front(&VolumeGroupWorker::remove_erased, this)),
      retention_(catalog_, group_, recovery_, erasures_,
                 std::bind_front(&VolumeGroupWorker::execute_plan, this)),
      monitor_(catalog_, group_, executor_, recovery_, erasures_, retention_,
               std::bind_front(&VolumeGroupWorker::execute_plan, this)),
      flushes_(std::move(setup.flushes), executor_, monitor_, recovery_) {}

std::optional<std::chrono::milliseconds> VolumeGroupWorker::due() const {
  std::optional<std::chrono::milliseconds> first;
  for (const auto& due :
       {recovery_.due(), scans_.due(), repair_.due(), refresher_.due(), erasures_.due()})
    if (due && (!first || *due < *first)) first = due;
  return first;
}

bool VolumeGroupWorker::work() {
  if (recovery_.due() == 0ms) {
    recover();
    return true;
  }
  if (scans_.due() == 0ms) {
    scans_.work();
    return false;
  }
  if (refresher_.due() == 0ms && repair_.due() != 0ms) return refresher_.step();
  if (erasures_.due() == 0ms && repair_.due() != 0ms) return erasures_.step();
  return repair_.step(group_);
}

devmapper::BlockEvents VolumeGroupWorker::drain_uevents() {
  auto received = uevents_.drain();
  // LVM refuses a disk from the moment when it becomes a path of a multipath device.
  const auto is_multipath = [](const devmapper::BlockEvent& event) {
    return event.dm_uuid.contains("mpath-");
  };
  if (received && std::ranges::any_of(received->events, is_multipath)) group_.doubt_access();
  if (received) return *std::move(received);
  log::warning(fmt::format("{}: uevents may be lost, so lvmd waits until udev is idle",
                           received.error().message),
               {{log::kVg, volume_group_}});
  return {.events = {}, .lost = true};
}

void VolumeGroupWorker::wake() {
  recovery_.wake();
  refresher_.wake();
  erasures_.wake();
  repair_.wake();
}

void VolumeGroupWorker::recover() {
  recovery_.run();
  erasures_.wake();
  repair_.wake();
}

Status VolumeGroupWorker::check_recovered(std::string_view volume) const {
  const auto failure = recovery_.failures().find(volume);
  if (failure == recovery_.failures().end()) return {};
  return fail(Code::kUnavailable, "logical volume {} has an incomplete change: {}", volume,
              failure->second);
}

ChangeOutcome VolumeGroupWorker::create(const CreateRequest& request, model::Caller caller) {
  return change(&plan_create, request, caller);
}

ChangeOutcome VolumeGroupWorker::snapshot(const SnapshotRequest& request, model::Caller caller) {
  return change(&plan_snapshot, request, caller);
}

ChangeOutcome VolumeGroupWorker::resize(const ResizeRequest& request, model::Caller caller) {
  return change(&plan_resize, request, caller);
}

ChangeOutcome VolumeGroupWorker::remove(const RemoveRequest& request, model::Caller caller) {
  ChangeOutcome outcome = change(&plan_remove, request, caller);
  // If a pool or the group is short of space, kept volumes are released before the response. The
  // removal then frees space as early as in a class that keeps no removed volumes.
  bool may_release_more = outcome.volume.has_value();
  while (may_release_more) may_release_more = retention_.release_next(outcome.state);
  return outcome;
}

ChangeOutcome VolumeGroupWorker::revert(const RevertRequest& request, model::Caller caller) {
  ChangeOutcome outcome = change(&plan_revert_attempt, request, caller);
  const auto is_done = [&] {
    const auto* const lv = find_in(outcome.state, request.name).value_or(nullptr);
    return lv != nullptr && is_reverted(*lv, request) && check_recovered(request.name);
  };
  if (!outcome.volume || is_done()) return outcome;
  outcome = change(&plan_revert, request, caller);
  outcome.is_postponed = false;
  // The recovery completes a revert that has failed after the removal of the old LV.
  return is_done() ? succeeded(request.name, std::move(outcome.state)) : outcome;
}

ChangeOutcome VolumeGroupWorker::change_tags(const TagsRequest& request, model::Caller caller) {
  return change(&plan_tags, request, caller);
}

template <typename Request>
ChangeOutcome VolumeGroupWorker::change(Planner<Request> planner, const Request& request,
                                        model::Caller caller) {
  const std::string source{source_of(request)};
  // A frozen file system must not wait for udev.
  if (!flushes_.has_begun(source)) limit_backlog(request.name, executor_);
  if (!recovery_.is_done()) recover();
  model::VgState state = group_.read();
  if (!std::is_same_v<Request, TagsRequest>) examine_pool(request.device_class, state);
  const Status reclaimed = state.group ? erasures_.reclaim_and_schedule(state) : Status{};
  if (!state.group) {
    Error why = state.group.error();
    return failed(std::move(why), std::move(state));
  }
  if (auto permitted = check_caller(caller, *state.group, request.name, source); !permitted)
    return failed(permitted.error(), std::move(state));
  const bool supersedes = supersedes_expansion(intents_, request);
  for (const std::string_view volume :
       {supersedes ? std::string_view{} : request.name, source_of(request),
        pool_of(catalog_, request.device_class)})
    if (auto recovered = check_recovered(volume); !recovered)
      return failed(recovered.error(), std::move(state));
  const model::ClassCatalog catalog = with_known_paths(catalog_, *state.group);
  const auto plan =
      plan_with_room([&](const auto& group) { return planner(group, catalog, request); },
                     request.device_class, state);
  if (!plan) return fail_or_postpone(plan.error(), request.device_class, std::move(state));
  if (auto outcome = prepare_source(flushes_, plan->intent, state)) return *std::move(outcome);
  if (!std::is_same_v<Request, RemoveRequest> && !std::is_same_v<Request, TagsRequest> &&
      !reclaimed && !plan->commands.empty() && pool_of(catalog_, request.device_class).empty())
    return failed(reclaimed.error(), std::move(state));
  const std::vector<model::PhysicalVolume> disks = state.group->physical_volumes;
  Status done;
  if (!plan->commands.empty() || plan->only_if_unused)
    done = plan->single_commit ? commit(*plan, state) : execute_plan(*plan, state);
  else if (!std::is_same_v<Request, TagsRequest>)
    done = sync_device_size(request.name, state);
  // A failure does not undo the removal: the next step of the erasures reports and retries it.
  if (plan->intent.erase != model::Erase::kNone && state.group)
    static_cast<void>(erasures_.reclaim_and_schedule(state));
  if (!done) {
    flushes_.forget(source);
    Error error = blame_disks(done.error(), disks, state);
    return fail_or_postpone(std::move(error), request.device_class, std::move(state));
  }
  if (supersedes) recover();
  return succeeded(request.name, std::move(state));
}

void VolumeGroupWorker::examine_pool(std::string_view device_class, model::VgState& state) {
  const auto* const pool = find_in(state, pool_of(catalog_, device_class)).value_or(nullptr);
  if (pool == nullptr || pool->role != model::LvRole::kThinPool || pool->pool_condition ||
      !check_recovered(pool->name) || !model::check_accessible(*state.group, *pool))
    return;
  static_cast<void>(activate_pool(executor_, *state.group, *pool));
  state = group_.read();
}

ChangeOutcome VolumeGroupWorker::fail_or_postpone(Error error, std::string_view device_class,
                                                  model::VgState state) {
  const auto* const pool = find_in(state, pool_of(catalog_, device_class)).value_or(nullptr);
  if (error.reason == reason::kNotEnoughSpace && pool != nullptr &&
      model::is_out_of_data_space(*pool) && monitor_.will_extend(*state.group, pool->name))
    return postponed(std::move(error), std::move(state));
  return failed(std::move(error), std::move(state));
}

bool VolumeGroupWorker::is_waiting(const std::string& device_class,
                                   const std::string& source) const {
  return flushes_.is_flushing(source) &&
         !monitor_.is_full(std::string{pool_of(catalog_, device_class)});
}

Status VolumeGroupWorker::check_not_full(const std::string& pool) {
  if (!monitor_.is_full(pool)) return {};
  const model::VgState state = group_.read();
  RETURN_IF_ERROR(state.group);
  return model::check_pool_space(*state.group, {.name = pool});
}

Error VolumeGroupWorker::explain(const model::VolumeGroup& group, const Plan& plan, Error error) {
  if (error.code != Code::kInternal) return error;
  // LVM allocates space before it writes metadata, so a test run does not find a full metadata
  // area.
  if (const auto fits = model::check_metadata_space(group, plan.metadata_increase); !fits)
    return fits.error();
  // LVM creates nothing in a pool that has filled since the plan.
  if (const Status space =
          check_not_full(std::string{pool_of(catalog_, plan.intent.creation.device_class)});
      !space && space.error().code == Code::kResourceExhausted)
    return space.error();
  // If a test run of the command succeeds, the group has the space.
  const auto is_refused = [&](const lvm::LvmCommand& command) {
    return !executor_.accepts(lvm::LvmCommand{command}.flag("--test"));
  };
  if (plan.no_space && is_refused(plan.commands.front())) return *plan.no_space;
  if (const model::LogicalVolume* const pool =
          group.find(pool_of(catalog_, plan.intent.creation.device_class));
      pool != nullptr && pool->usage &&
      std::max(pool->usage->data_percent, pool->usage->metadata_percent) >
          group_.settings().autoextend_percent) {
    error.code = Code::kResourceExhausted;
    error.reason = reason::kPoolAboveMark;
  }
  if (plan.min_size_dry_run && is_refused(plan.commands.front()) &&
      executor_.accepts(*plan.min_size_dry_run)) {
    error.code = Code::kResourceExhausted;
    error.reason = reason::kNotEnoughSpace;
  }
  return error;
}

Error VolumeGroupWorker::recover_from(Error cause, Intent intent, const model::VgState& after) {
  const model::LogicalVolume* const lv = find_in(after, intent.volume).value_or(nullptr);
  const bool exists = lv != nullptr && intent.refers_to(*lv);
  Status recovered;
  if (intent.hides_volume()) {
    intent.kind = Intent::Kind::kUndo;
    if (exists) intent.lv_id = lv->id;
    recovered = begin(intent);
  } else if (intent.kind == Intent::Kind::kRemove && exists) {
    // The caller learns that the volume was not removed, so it must stay.
    recovered = end(intent);
  }
  if (recovered) {
    recover();
    recovered = check_recovered(intent.volume);
  }
  if (recovered) return cause;
  if (intent.hides_volume())
    cause.rollback = "the volume stays hidden: " + recovered.error().message;
  else
    cause.message += ". lvmd keeps trying to recover; `lvmd health` shows why the recovery fails";
  return cause;
}

Status VolumeGroupWorker::begin(const Intent& intent) {
  if (auto begun = intents_.begin(intent); !begun)
    return fail(Code::kUnavailable,
                "nothing was changed: cannot write the crash recovery record: {}",
                begun.error().message)
        .because(reason::kHostDiskUnusable);
  if (intent.hides_volume()) events_.hidden_changed(intents_.hidden());
  return {};
}

Status VolumeGroupWorker::end(const Intent& intent) {
  if (auto ended = intents_.end(intent.volume); !ended) {
    Error error = make_error(Code::kInternal, "cannot delete the crash recovery record of {}: {}",
                             executor_.path(intent.volume), ended.error().message);
    log::error(error.message, {{log::kVg, volume_group_}, {log::kLv, intent.volume}});
    return std::unexpected(std::move(error));
  }
  return {};
}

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
  return done;
}

Status VolumeGroupWorker::run_commands(const Plan& plan, const model::VolumeGroup& group) {
  const model::LogicalVolume* source = plan.intent.kind == Intent::Kind::kSnapshot
                                           ? group.find(plan.intent.creation.source)
                                           : nullptr;
  for (const lvm::LvmCommand& command : plan.commands) {
    const Status done =
        source != nullptr ? take_snapshot(command, *source) : executor_.run(command);
    // Only the first command takes the snapshot.
    source = nullptr;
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
  // The IO limits are lifted first. If this worker were killed after removing their tag, the next
  // worker would not know that they are still in force.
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
    // The volume was to be kept, but still has its name, so this undoes the preparation. Errors are
    // ignored, because the code below warns if the volume stays inactive.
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

Result<Plan> VolumeGroupWorker::plan_with_room(const MakePlan& make_plan,
                                               std::string_view device_class,
                                               model::VgState& state) {
  const model::DeviceClass* const own = catalog_.find_device_class(device_class);
  const auto fits = [&make_plan](const model::VolumeGroup& group) {
    const Result<Plan> plan = make_plan(group);
    return plan && !plan->no_space;
  };
  for (;;) {
    RETURN_IF_ERROR(state.group);
    Result<Plan> plan = make_plan(*state.group);
    // No kept volume is released for a request that would not fit even after all releases.
    if (!lacks_space(plan) || own == nullptr || !model::offers_removed_space(*state.group, *own) ||
        !fits(model::after_releases(*state.group)))
      return plan;
    if (fits(model::after_erasures(*state.group)))
      return fail(Code::kUnavailable,
                  "lvmd must first erase the space of removed volumes in volume group {}: try "
                  "again in about {}",
                  volume_group_, erasures_.time_left(*state.group))
          .because(reason::kErasureUnderWay);
    if (!retention_.release_next(state, own->thin_pool ? own->thin_pool->name : "")) return plan;
    // The extents of a released RAID volume must not reach the new volume before their erasure.
    if (state.group) RETURN_IF_ERROR(erasures_.reclaim_and_schedule(state));
  }
}

ChangeOutcome VolumeGroupWorker::change_kept(model::Caller caller, std::string_view name,
                                             const std::function<Status(model::VgState&)>& action) {
  if (!recovery_.is_done()) recover();
  ChangeOutcome outcome{.volume = std::nullopt, .state = group_.read()};
  const Status done = [&]() -> Status {
    if (caller != model::Caller::kRoot)
      return fail(Code::kPermissionDenied, "only root may bring back or release a removed volume")
          .because(reason::kVolumeForeign);
    RETURN_IF_ERROR(outcome.state.group);
    return action(outcome.state);
  }();
  if (!done)
    outcome.volume = std::unexpected(done.error());
  else if (const auto* const lv = find_in(outcome.state, name).value_or(nullptr))
    outcome.volume = *lv;
  return outcome;
}

ChangeOutcome VolumeGroupWorker::undelete(const UndeleteRequest& request, model::Caller caller) {
  return change_kept(caller, request.name, [&](model::VgState& state) -> Status {
    RETURN_IF_ERROR(check_recovered(request.name));
    ASSIGN_OR_RETURN(const auto plan, plan_undelete(*state.group, catalog_, request));
    if (plan.commands.empty()) return {};
    ASSIGN_OR_RETURN(const auto lv, find_kept(*state.group, request.id));
    RETURN_IF_ERROR(check_recovered(lv->name));
    RETURN_IF_ERROR(check_recovered(lv->pool));
    RETURN_IF_ERROR(check_unused(*state.group, *lv));
    return execute_plan(plan, state);
  });
}

ChangeOutcome VolumeGroupWorker::release(const std::string& id, model::Caller caller) {
  return change_kept(caller, "", [&](model::VgState& state) {
    return retention_.release(id, "root has asked for it", state);
  });
}

}  // namespace lvmd::volumes::worker
