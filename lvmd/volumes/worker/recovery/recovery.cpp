#include "lvmd/volumes/worker/recovery/recovery.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "lib/base/log.hpp"
#include "lib/base/reason.hpp"
#include "lvmd/model/layout.hpp"
#include "lvmd/model/lvcreate_arguments.hpp"
#include "lvmd/volumes/worker/erasure/reclaim.hpp"
#include "lvmd/volumes/worker/execution/new_volume.hpp"
#include "lvmd/volumes/worker/plan/commands.hpp"
#include "lvmd/volumes/worker/plan/kept.hpp"
#include "lvmd/volumes/worker/plan/removal.hpp"
#include "lvmd/volumes/worker/recovery/revert_recovery.hpp"

namespace lvmd::volumes::worker {
namespace {

// More steps than an intent normally needs. If they do not suffice, the next attempt continues.
constexpr int kMaxSteps = 6;
constexpr std::chrono::seconds kLockWait{5};
constexpr std::chrono::milliseconds kLockInterval{100};
constexpr std::chrono::seconds kFirstRetry{2};
constexpr std::chrono::seconds kLongestRetry{60};

enum class Progress { kSettled, kContinue };

Result<Progress> run(RecoveryExecutor& executor, const lvm::LvmCommand& command) {
  RETURN_IF_ERROR(executor.run(command));
  return Progress::kContinue;
}

Result<Progress> settled_if(const Status& status) {
  RETURN_IF_ERROR(status);
  return Progress::kSettled;
}

// Loads the size from the metadata into the kernel. Never shrinks a device, which would lose data.
Result<Progress> load_size(const model::LogicalVolume& lv, RecoveryExecutor& executor) {
  if (!lv.is_active()) return Progress::kSettled;
  if (executor.is_device_too_small(lv) || lv.device->suspended)
    RETURN_IF_ERROR(executor.run(refresh_command(executor.path(lv.name), lv)));
  return settled_if(executor.check_device_size(lv));
}

// While LVM wipes a new sub-LV, such as a mirror log, the sub-LV is a separate visible volume.
// lvm(8) reserves these names, so nobody else can have created it.
const model::LogicalVolume* find_unattached_part(const model::VolumeGroup& group,
                                                 const model::LogicalVolume& lv) {
  for (const model::LogicalVolume& other : group.logical_volumes)
    for (const char* const suffix : {"_mlog", "_rimage_", "_rmeta_"})
      if (other.is_visible() && other.part_of.empty() && other.name.starts_with(lv.name + suffix))
        return &other;
  return nullptr;
}

Result<Progress> reinstate(const model::VolumeGroup& group, const model::LogicalVolume& lv,
                           RecoveryExecutor& executor) {
  const std::vector<lvm::LvmCommand> commands = reinstate_commands(group.name, lv);
  return commands.empty() ? Progress::kSettled : run(executor, commands.front());
}

Result<Progress> remove(const model::VolumeGroup& group, const model::LogicalVolume& lv,
                        const Intent& intent, RecoveryExecutor& executor) {
  Status removable = check_no_dependents(group, lv);
  if (removable) removable = executor.check_unused(group, lv);
  if (!removable) {
    // The client received no response and repeats its request.
    if (intent.kind == Intent::Kind::kRemove && removable.error().code == Code::kFailedPrecondition)
      // The interrupted removal may have deactivated it.
      return lv.is_active() || lv.skips_activation()
                 ? reinstate(group, lv, executor)
                 : run(executor, activate_command(executor.path(lv.name), lv));
    return std::unexpected(removable.error());
  }
  RETURN_IF_ERROR(executor.undo_thick_snapshot(group, lv.name, lv.origin));
  Result<Progress> removed = Progress::kContinue;
  // A volume that was to be kept is never destroyed instead, even if a disk is missing now.
  for (const lvm::LvmCommand& command : intent.keep.empty()
                                            ? removal_commands(group, lv, intent.erase)
                                            : keep_commands(group, lv, intent.keep))
    if (removed) removed = run(executor, command);
  if (const model::VgState after = executor.read(); removed && after.group) {
    if (after.group->find(lv.name) == nullptr) executor.remove_links(lv);
    RETURN_IF_ERROR(check_no_volume_lost(group, *after.group, lv));
  }
  return removed;
}

// Returns the lvcreate --cache* options, with their values, for the volume of `creation`.
std::map<std::string, std::string> cache_options(const model::CreationRecord& creation,
                                                 const model::ClassCatalog& catalog) {
  const auto device_class =
      std::ranges::find(catalog.device_classes, creation.device_class, &model::DeviceClass::name);
  if (device_class == catalog.device_classes.end()) return {};
  const auto arguments =
      model::lvcreate_arguments(*device_class, catalog.find_option_class(creation.option_class));
  std::map<std::string, std::string> options;
  for (const model::LvcreateArgument& argument : model::parse_lvcreate_arguments(arguments))
    if (argument.option.starts_with("cache")) options.emplace(argument.option, argument.value);
  return options;
}

// LVM builds these layouts in several commits. It attaches a cache last; for a RAID volume or a
// mirror, the metadata does not show whether the last commit was made.
bool may_be_half_built(const model::LogicalVolume& lv, const model::CreationRecord& creation,
                       const model::ClassCatalog& catalog) {
  if (lv.segment_type.starts_with("raid") || lv.segment_type == "mirror") return true;
  return !lv.segment_type.contains("cache") && !cache_options(creation, catalog).empty();
}

// Removes a new volume that no client has received.
Result<Progress> discard(const model::VolumeGroup& group, const model::LogicalVolume& lv,
                         const Intent& intent, RecoveryExecutor& executor) {
  const model::LogicalVolume* const part = find_unattached_part(group, lv);
  return remove(group, part != nullptr ? *part : lv, intent, executor);
}

// Removes the volume if it cannot be completed; no client has received it (P-INTENT-6). LVM commits
// a new thin volume before it sends the pool the message that creates it. If that message was not
// sent, LVM cannot activate the volume, and only lvremove or the next lvcreate sends the message.
Result<Progress> complete(const model::VolumeGroup& group, const model::LogicalVolume& lv,
                          const Intent& intent, RecoveryExecutor& executor) {
  // The pool has committed create_snap, but not the transaction ID that follows it. LVM would send
  // create_snap again with each later change of the pool, and fail because the snapshot exists.
  if (const auto* const pool = group.find(lv.pool); intent.kind == Intent::Kind::kSnapshot &&
                                                    lv.is_active() && pool != nullptr &&
                                                    pool->has_pending_message) {
    RETURN_IF_ERROR(executor.check_unused(group, lv));
    RETURN_IF_ERROR(executor.undo_snapshot_message(group, lv));
    return Progress::kContinue;
  }
  // Nobody has checked that the source was still flushed and frozen at the snapshot.
  if (const auto* const source = group.find(intent.creation.source);
      source != nullptr && source->writable && source->device && source->device->open_count > 0)
    return remove(group, lv, intent, executor);
  if (const auto next = next_step(group, lv, intent)) {
    auto done = run(executor, *next);
    if (done || done.error().reason != reason::kLvmFailed) return done;
    log::warning(fmt::format("removing the new volume {}, which cannot be completed and was never "
                             "visible to clients",
                             executor.path(lv.name)),
                 {{log::kVg, group.name}, {log::kLv, lv.name}});
    return remove(group, lv, intent, executor);
  }
  // LVM commits the attachment of a cache before the device gets its new table.
  if (lv.segment_type.contains("cache"))
    RETURN_IF_ERROR(run(executor, refresh_command(executor.path(lv.name), lv)));
  RETURN_IF_ERROR(load_size(lv, executor));
  return settled_if(executor.make_ready(lv, intent));
}

// Cleans up after an intent whose volume does not exist.
Status remove_leftovers(const model::VolumeGroup& group, const Intent& intent,
                        const model::ClassCatalog& catalog, RecoveryExecutor& executor) {
  RETURN_IF_ERROR(executor.undo_thick_snapshot(group, intent.volume, intent.creation.source));
  const bool removes = intent.kind == Intent::Kind::kRemove || intent.kind == Intent::Kind::kUndo;
  const std::string path = cache_options(intent.creation, catalog)["cachevol"];
  const model::LogicalVolume* const cache = group.find(path.substr(path.rfind('/') + 1));
  if (!removes && cache == nullptr) return {};
  return removes ? executor.remove_stale_devices(group, intent)
                 : executor.undo_cache_attachment(group, intent.volume, *cache);
}

Result<Progress> step(const Intent& intent, const IntentLog& intents,
                      const model::ClassCatalog& catalog, RecoveryExecutor& executor) {
  const model::VgState state = executor.read();
  if (!state.group) return std::unexpected(state.group.error());
  const model::VolumeGroup& group = *state.group;
  if (group.id != intent.vg_id) return Progress::kSettled;
  if (intent.kind == Intent::Kind::kRevert) {
    ASSIGN_OR_RETURN(const bool is_settled, recover_revert(group, intent, executor));
    return is_settled ? Progress::kSettled : Progress::kContinue;
  }
  const model::LogicalVolume* const lv = group.find(intent.volume);
  if (lv == nullptr || !intent.refers_to(*lv))
    return settled_if(remove_leftovers(group, intent, catalog, executor));
  if (intent.kind == Intent::Kind::kUndelete) return reinstate(group, *lv, executor);
  // Loading the size destroys nothing, however old the record is.
  if (intent.kind != Intent::Kind::kResize && !intent.is_recent(group))
    return fail(Code::kFailedPrecondition,
                "the {} operation is too old to finish automatically: it began at metadata "
                "sequence number {}, and the volume group is now at {}",
                to_string(intent.kind), intent.seqno, group.seqno);
  if (intent.kind == Intent::Kind::kResize) return load_size(*lv, executor);
  // An interrupted thick snapshot may have missed writes to its origin.
  const bool is_thick_snapshot = intent.kind == Intent::Kind::kSnapshot && lv->pool.empty();
  if ((intent.kind == Intent::Kind::kCreate || intent.kind == Intent::Kind::kSnapshot) &&
      !is_thick_snapshot && !may_be_half_built(*lv, intent.creation, catalog))
    return complete(group, *lv, intent, executor);
  RETURN_IF_ERROR(prepare_removal(intents, group, *lv, intent.erase));
  return intent.kind == Intent::Kind::kRemove ? remove(group, *lv, intent, executor)
                                              : discard(group, *lv, intent, executor);
}

Status settle(const Intent& intent, const IntentLog& intents, const model::ClassCatalog& catalog,
              RecoveryExecutor& executor) {
  for (int count = 0; count < kMaxSteps; ++count) {
    ASSIGN_OR_RETURN(const auto progress, step(intent, intents, catalog, executor));
    if (progress == Progress::kSettled) return {};
  }
  return fail(Code::kInternal, "{} of {} is not finished after {} steps", to_string(intent.kind),
              executor.path(intent.volume), kMaxSteps);
}

}  // namespace

std::set<std::string, std::less<>> Recovery::pools() const {
  std::set<std::string, std::less<>> names;
  for (const model::DeviceClass& device_class : catalog_.device_classes)
    if (device_class.volume_group == executor_.volume_group() && device_class.is_thin())
      names.insert(device_class.thin_pool->name);
  return names;
}

void Recovery::resume(std::chrono::milliseconds lock_wait) {
  std::map<std::string, RecoveryExecutor::Names> volumes_by_group_id;
  for (const auto& [volume, intent] : intents_.open_intents()) {
    if (!intent) continue;
    RecoveryExecutor::Names& volumes = volumes_by_group_id[intent->vg_id];
    volumes.merge(pools());
    volumes.insert(intent->volume);
    if (!intent->creation.source.empty()) volumes.insert(intent->creation.source);
  }
  resumed_ = false;
  const auto deadline = std::chrono::steady_clock::now() + lock_wait;
  for (const auto& [group_id, volumes] : volumes_by_group_id)
    while (!executor_.resume(group_id, volumes)) {
      if (std::chrono::steady_clock::now() >= deadline) return;
      std::this_thread::sleep_for(kLockInterval);
    }
  resumed_ = true;
}

void Recovery::undo_partial_activations(const model::VolumeGroup& group) {
  auto names = pools();
  for (const auto& [volume, record] : intents_.open_intents())
    if (record) names.insert(volume);
  // An activation after a boot has no intent.
  for (const model::LogicalVolume& part : group.logical_volumes)
    if (const auto* const lv = group.find(part.part_of);
        lv != nullptr && lv->part_of.empty() && model::creation_of(lv->tags))
      names.insert(lv->name);
  for (const std::string& name : names) {
    const model::LogicalVolume* const lv = group.find(name);
    if (lv == nullptr || lv->is_active()) continue;
    const bool is_new = std::ranges::contains(intents_.hidden(), name);
    if (const Status undone = executor_.undo_partial_activation(group, *lv, is_new); !undone)
      failures_[name] =
          fmt::format("cannot undo the incomplete activation of {}: {}. lvmd keeps trying",
                      executor_.path(name), undone.error().message);
  }
}

void Recovery::finish_intents() {
  // A copy, because the loop removes items.
  for (const auto& [volume, record] : std::map{intents_.open_intents()}) {
    if (failures_.contains(volume)) continue;
    const std::string file = intents_.path_of(volume).string();
    if (!record) {
      failures_[volume] = fmt::format(
          "lvmd does not act on the record {}, and {} is unavailable: "
          "{}. To use the volume as it is, delete the record",
          file, executor_.path(volume), record.error().message);
      continue;
    }
    Status done = settle(*record, intents_, catalog_, executor_);
    if (done) done = intents_.end(volume);
    if (done)
      log::notice(fmt::format("recovered the incomplete {} of {}", to_string(record->kind),
                              executor_.path(volume)),
                  {{log::kVg, executor_.volume_group()}, {log::kLv, volume}});
    else
      failures_[volume] = fmt::format(
          "cannot recover the incomplete {} of {}: {}. lvmd keeps trying; the crash recovery "
          "record is {}",
          to_string(record->kind), executor_.path(volume), done.error().message, file);
  }
}

void Recovery::add_warnings(const model::VolumeGroup& group, Failures& warnings) {
  std::erase_if(not_activated_, [&group](const auto& entry) {
    const model::LogicalVolume* const lv = group.find(entry.first);
    return lv == nullptr || lv->is_active();
  });
  warnings.insert(not_activated_.begin(), not_activated_.end());
  for (const std::string& name : pools())
    if (const auto* const pool = group.find(name); pool != nullptr && pool->has_pending_message)
      warnings.emplace(
          name, fmt::format("the kernel has not applied the last change of thin pool {}. LVM sends "
                            "it again with the next creation or removal; if that fails, look for a "
                            "device of a removed volume with `dmsetup table --target thin`",
                            executor_.path(name)));
}

void Recovery::run() {
  if (!resumed_) resume(kLockWait);
  failures_.clear();
  model::VgState state = executor_.read();
  examined_ = state.group.has_value();
  if (examined_) undo_partial_activations(*state.group);
  if (!intents_.empty()) {
    finish_intents();
    state = executor_.read();
  }
  Failures warnings = failures_;
  if (state.group) add_warnings(*state.group, warnings);

  // Changes also call run(). Only an attempt that was due makes the delay longer.
  if (const auto now = std::chrono::steady_clock::now(); warnings.empty()) {
    due_.reset();
    retry_delay_ = {};
  } else if (!due_ || *due_ <= now) {
    retry_delay_ = std::clamp(2 * retry_delay_, kFirstRetry, kLongestRetry);
    due_ = now + retry_delay_;
  }
  warnings.insert(other_warnings_.begin(), other_warnings_.end());
  report(std::move(warnings));
}

void Recovery::set_warning(const std::string& subject, const std::string& message) {
  Failures warnings = reported_;
  for (Failures* const each : {&warnings, &other_warnings_})
    if (message.empty())
      each->erase(subject);
    else
      (*each)[subject] = message;
  report(std::move(warnings));
}

void Recovery::report(Failures warnings) {
  if (warnings == reported_) return;
  std::vector<std::string> messages;
  for (const auto& [volume, message] : warnings) {
    messages.push_back(message);
    if (reported_[volume] != message)
      log::warning(message, {{log::kVg, executor_.volume_group()}, {log::kLv, volume}});
  }
  reported_ = std::move(warnings);
  events_.warnings_changed(messages);
}

void Recovery::activation_failed(const std::string& volume, const Error& error) {
  not_activated_[volume] =
      fmt::format("cannot activate {0}: {1}. Remove the cause and run `lvchange -ay {0}`",
                  executor_.path(volume), error.message);
  if (!due_) due_ = std::chrono::steady_clock::now();
}

std::optional<std::chrono::milliseconds> Recovery::due() const {
  if (!due_) return std::nullopt;
  return std::max(std::chrono::milliseconds{0}, std::chrono::ceil<std::chrono::milliseconds>(
                                                    *due_ - std::chrono::steady_clock::now()));
}

void Recovery::wake() {
  if (!is_done()) due_ = std::chrono::steady_clock::now();
}

}  // namespace lvmd::volumes::worker
