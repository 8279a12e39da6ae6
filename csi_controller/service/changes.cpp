#include "csi_controller/service/changes.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>
#include <vector>

#include "csi_controller/service/persistent_volumes.hpp"
#include "csi_controller/service/placement.hpp"
#include "csi_controller/service/waiter.hpp"
#include "lib/api/condition.hpp"
#include "lib/api/names.hpp"
#include "lib/base/attributes.hpp"
#include "lib/base/reason.hpp"

namespace lvmd::controller {
namespace {

using api::LogicalVolume;
using api::Quantity;

Failure not_found(std::string_view field, const std::string& handle, std::string_view kind) {
  return fail(Code::kNotFound, "there is no {} with {} \"{}\"", kind, field, handle)
      .because(reason::kVolumeNotFound)
      .about(field, handle);
}

// Includes microseconds, because a retry within the same second must also change the annotation.
std::string time_of_request() {
  const auto now = std::chrono::system_clock::now();
  const auto second = std::chrono::floor<std::chrono::seconds>(now);
  std::string text = api::to_timestamp(second);
  text.pop_back();  // the Z
  return fmt::format("{}.{:06}Z", text,
                     std::chrono::duration_cast<std::chrono::microseconds>(now - second).count());
}

// Returns NotFound also if another object has the name by now.
Result<LogicalVolume> read_again(ObjectStore& store, const LogicalVolume& object) {
  auto again = store.read(object.key.name);
  if (again && again->uid != object.uid)
    return not_found("volume_id", object.volume_id(), "volume");
  return again;
}

Result<LogicalVolume> next_state(Waiter& waiter, const LogicalVolume& object) {
  ASSIGN_OR_RETURN(auto report, waiter.next(object));
  if (!report || report->uid != object.uid)
    return not_found("volume_id", object.volume_id(), "volume");
  return std::move(*report);
}

Result<LogicalVolume> await_import(ObjectStore& store, LogicalVolume object,
                                   const CallLimit& limit) {
  if (has_volume(object)) return object;
  Waiter waiter{store, object.key.name, limit};
  ASSIGN_OR_RETURN(object, read_again(store, object));
  while (!has_volume(object)) {
    if (const RequestOutcome outcome = creation_outcome(object))
      return fail(object.status.code == std::to_underlying(Code::kNotFound)
                      ? Code::kNotFound
                      : Code::kFailedPrecondition,
                  "{}", outcome->error().message);
    ASSIGN_OR_RETURN(object, next_state(waiter, object));
  }
  return object;
}

// The target of a move already has its size and its IO limits, so a change must wait until the move
// has ended. csi-resizer repeats the call [C-MOVE-6].
Status check_not_moving(const LogicalVolume& object) {
  if (!object.spec.move_to) return {};
  return fail(Code::kUnavailable, "the change follows when VolumeMove {} has ended",
              object.spec.move_to->volume_move);
}

// Resets spec.size after a failed expansion. Otherwise the node would keep trying, and take the
// space as soon as a disk is added.
Status withdraw_size(ObjectStore& store, const LogicalVolume& object, Quantity size) {
  if (!object.status.current_size || api::parse_quantity(object.spec.size) != size) return {};
  RETURN_IF_ERROR(store.set_size(object, *object.status.current_size, time_of_request()));
  return {};
}

Result<LogicalVolume> request_limits(ObjectStore& store, LogicalVolume object,
                                     const ParameterMap& parameters, const Waiter& waiter) {
  for (;;) {
    const IoLimits before =
        parse_io_limits("spec.ioLimits", object.spec.io_limits).value_or(IoLimits{});
    ASSIGN_OR_RETURN(const auto limits, modified(before, parameters));
    if (limits == before) return object;
    RETURN_IF_ERROR(check_not_moving(object));
    const std::string& node = object.spec.node_name;
    RETURN_IF_ERROR(check_features(store.nodes().find(node).value_or(StorageNode{.name = node}),
                                   std::array{kIoLimitsFeature}));
    auto requested = store.set_io_limits(object, to_string(limits));
    if (requested || requested.error().code != Code::kAborted) return requested;
    RETURN_IF_ERROR(waiter.check("its IO limits could not be changed"));
    ASSIGN_OR_RETURN(object, read_again(store, object));
  }
}

RequestOutcome modification_outcome(const LogicalVolume& object) {
  if (object.status.io_limits == object.spec.io_limits) return Status{};  // [R-ATTR-2]
  // Not a final error, because the reconciler keeps trying.
  if (object.status.observed_generation >= object.generation && object.status.code != 0)
    return fail(Code::kUnavailable, "{}", object.status.message);
  return std::nullopt;
}

Result<LogicalVolume> request_size(ObjectStore& store, LogicalVolume object, Quantity size,
                                   const Waiter& waiter) {
  for (;;) {
    RETURN_IF_ERROR(check_not_moving(object));
    auto requested = store.set_size(object, size, time_of_request());
    if (requested || requested.error().code != Code::kAborted) return requested;
    RETURN_IF_ERROR(waiter.check("its size could not be changed"));
    ASSIGN_OR_RETURN(object, read_again(store, object));
  }
}

// Reads the objects that have the handle according to the cache, and returns those that still do.
Result<std::vector<LogicalVolume>> read_cached(ObjectStore& store, const std::string& handle) {
  std::vector<ObjectSummary> cached = store.cache().with_handle(handle);
  // No other object counts then, and a node could make any number of its objects name the handle.
  if (std::ranges::contains(cached, handle, &ObjectSummary::uid))
    std::erase_if(cached, [&](const ObjectSummary& one) { return one.uid != handle; });
  std::vector<LogicalVolume> found;
  for (const ObjectSummary& summary : cached) {
    auto object = store.read(summary.name);
    if (!object && object.error().code == Code::kNotFound) continue;
    RETURN_IF_ERROR(object);
    if (object->volume_id() == handle || object->status.volume_id == handle)
      found.push_back(std::move(*object));
  }
  return found;
}

// Decides which candidate owns the handle. Nodes can write the status, so status.volumeID counts
// only if nothing contradicts it.
Result<LogicalVolume> holder_of(ObjectStore& store, const std::vector<LogicalVolume>& candidates,
                                const std::string& handle, std::string_view field) {
  const auto by_uid = std::ranges::find(candidates, handle, &LogicalVolume::uid);
  if (by_uid != candidates.end()) {
    LogicalVolume object = *by_uid;
    object.status.volume_id = handle;
    return object;
  }
  if (candidates.size() == 1) return candidates.front();
  // The node refuses a second object for a volume [R-IMPORT-2].
  if (std::ranges::count_if(candidates, api::has_volume) == 1)
    return *std::ranges::find_if(candidates, api::has_volume);
  std::vector<LogicalVolume> confirmed;
  for (const LogicalVolume& object : candidates) {
    ASSIGN_OR_RETURN(const auto recorded, store.recorded_handle(object));
    if (recorded == handle) confirmed.push_back(object);
  }
  if (confirmed.size() == 1) return confirmed.front();
  return fail(Code::kFailedPrecondition,
              "LogicalVolumes {} and {} both have the volume ID \"{}\": correct one of them",
              candidates[0].key.name, candidates[1].key.name, handle)
      .about(field, handle);
}

}  // namespace

Result<LogicalVolume> find_object(ObjectStore& store, const std::string& handle,
                                  std::string_view field) {
  if (handle.empty())
    return fail(Code::kInvalidArgument, "{} is empty", field).about(field, handle);
  ASSIGN_OR_RETURN(auto found, read_cached(store, handle));
  if (found.empty()) {
    // The watch may be behind.
    ASSIGN_OR_RETURN(found, store.read_by_handle(handle));
  }
  if (found.empty()) return not_found(field, handle, "volume or snapshot");
  return holder_of(store, found, handle, field);
}

Result<LogicalVolume> find_volume(ObjectStore& store, const std::string& handle,
                                  std::string_view field) {
  auto object = find_object(store, handle, field);
  if (object && is_snapshot(*object)) return not_found(field, handle, "volume");
  return object;
}

Result<LogicalVolume> find_snapshot(ObjectStore& store, const std::string& handle,
                                    std::string_view field) {
  auto object = find_object(store, handle, field);
  if (object && !is_snapshot(*object)) return not_found(field, handle, "snapshot");
  return object;
}

Result<LogicalVolume> require_volume(ObjectStore& store, const std::string& handle,
                                     const CallLimit& limit, std::string_view field) {
  auto object = find_object(store, handle, field);
  if (!object && object.error().code == Code::kNotFound && api::is_label_value(handle)) {
    ASSIGN_OR_RETURN(const auto volume, store.find_persistent_volume(handle));
    if (volume) object = import_persistent_volume(store, *volume);
  }
  RETURN_IF_ERROR(object);
  if (is_snapshot(*object)) return not_found(field, handle, "volume");
  return await_import(store, std::move(*object), limit);
}

Result<LogicalVolume> require_snapshot(ObjectStore& store, const std::string& handle,
                                       const CallLimit& limit) {
  ASSIGN_OR_RETURN(auto object, find_snapshot(store, handle));
  return await_import(store, std::move(object), limit);
}

Result<LogicalVolume> expand_volume(ObjectStore& store, LogicalVolume object, Quantity size,
                                    const CallLimit& limit) {
  if (object.status.current_size && *object.status.current_size >= size) return object;
  Waiter waiter{store, object.key.name, limit};
  auto before = request_size(store, std::move(object), size, waiter);
  if (!before) return before;
  LogicalVolume current = *before;
  for (;;) {
    if (auto verdict = expansion_outcome(current, size, *before)) {
      if (*verdict) return current;
      // The status must keep showing that the volume is lost.
      const Status withdrawn =
          verdict->error().code == Code::kNotFound ? Status{} : withdraw_size(store, current, size);
      if (withdrawn) return std::unexpected(std::move(verdict->error()));
      if (withdrawn.error().code != Code::kAborted) return std::unexpected(withdrawn.error());
    }
    ASSIGN_OR_RETURN(current, next_state(waiter, current));
    // The earlier failure was cleared, so even an identical failure now belongs to this request.
    if (current.status.code == 0) before = current;
  }
}

Status modify_volume(ObjectStore& store, LogicalVolume object,
                     const ParameterMap& mutable_parameters, const CallLimit& limit) {
  Waiter waiter{store, object.key.name, limit};
  ASSIGN_OR_RETURN(auto current,
                   request_limits(store, std::move(object), mutable_parameters, waiter));
  for (;;) {
    if (auto outcome = modification_outcome(current)) return *outcome;
    ASSIGN_OR_RETURN(current, next_state(waiter, current));
  }
}

Result<LogicalVolume> confirm_deletion(ObjectStore& store, LogicalVolume object,
                                       const Waiter& waiter) {
  while (needs_confirmation(object)) {
    auto confirmed =
        store.set_metadata(object, {.annotations = {{api::kDestroyAnnotation, object.uid}}});
    if (confirmed || confirmed.error().code != Code::kAborted) return confirmed;
    RETURN_IF_ERROR(waiter.check("its deletion could not be confirmed"));
    ASSIGN_OR_RETURN(object, read_again(store, object));
  }
  return object;
}

namespace {

// A CSI call has only the handle, and does not say which PersistentVolume or VolumeSnapshotContent
// is being deleted. If only one of them has the handle, the call is taken to be about that one.
Status check_no_other_user(const std::vector<HandleUser>& users, const std::string& handle) {
  const auto staying = std::ranges::find(users, false, &HandleUser::asks_for_deletion);
  if (users.size() < 2 || staying == users.end()) return {};
  return fail(
      Code::kFailedPrecondition,
      "{} also has the handle {}, so the data stays. To keep the data, give the object that "
      "is being deleted the policy Retain. To destroy it, delete the named object too",
      staying->kind_and_name, handle);
}

}  // namespace

Status remove(ObjectStore& store, const LogicalVolume& object, const CallLimit& limit) {
  ASSIGN_OR_RETURN(const auto users, store.find_users(object));
  RETURN_IF_ERROR(check_no_other_user(users, object.volume_id()));
  Waiter waiter{store, object.key.name, limit};
  if (const auto confirmed = confirm_deletion(store, object, waiter); !confirmed)
    return confirmed.error().code == Code::kNotFound ? Status{}
                                                     : std::unexpected(confirmed.error());
  auto removed = object.removal_wanted ? Result<ObjectOrDeleted>{object}
                                       : store.remove(object, DeleteMode::kAlways);
  if (!removed) {
    const Code code = removed.error().code;
    // kAborted: another object has the name by now.
    if (code == Code::kNotFound || code == Code::kAborted) return {};
    return std::unexpected(std::move(removed.error()));
  }
  const ObjectOrDeleted before = std::move(*removed);
  ObjectOrDeleted current = before;
  while (current && current->uid == object.uid) {
    if (auto verdict = removal_outcome(*current, *before); verdict && !*verdict) return *verdict;
    ASSIGN_OR_RETURN(current, waiter.next(*current));
  }
  return {};
}

}  // namespace lvmd::controller
