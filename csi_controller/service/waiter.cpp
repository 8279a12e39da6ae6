#include "csi_controller/service/waiter.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "lib/api/condition.hpp"
#include "lib/api/reason.hpp"
#include "lib/base/reason.hpp"

namespace lvmd::controller {
namespace {

using api::Condition;
using api::LogicalVolume;
using api::VolumeStatus;

// Another controller may have written any number into the status.
Code code_of(const VolumeStatus& status) {
  const bool is_known = status.code <= static_cast<std::uint32_t>(Code::kUnavailable);
  return is_known ? static_cast<Code>(status.code) : Code::kInternal;
}

bool is_because(const VolumeStatus& status, std::string_view reason) {
  const Condition* const ready = api::find_condition(status.conditions, api::kReadyType);
  return ready != nullptr && ready->reason == api::camel_case(reason);
}

// A reconciler that does not track generations leaves observedGeneration at 0.
bool is_outdated(const LogicalVolume& object) {
  return object.status.observed_generation != 0 &&
         object.status.observed_generation < object.generation;
}

bool has_failed(const LogicalVolume& object) {
  return object.status.code != 0 && !is_outdated(object);
}

bool same_condition(const VolumeStatus& a, const VolumeStatus& b, std::string_view type) {
  const Condition* const one = api::find_condition(a.conditions, type);
  const Condition* const other = api::find_condition(b.conditions, type);
  if (one == nullptr || other == nullptr) return one == other;
  return *one == *other;
}

bool has_new_failure(const LogicalVolume& object, const LogicalVolume& before) {
  const VolumeStatus& now = object.status;
  const VolumeStatus& then = before.status;
  const bool is_same = now.code == then.code && now.message == then.message &&
                       now.observed_generation == then.observed_generation &&
                       same_condition(now, then, api::kReadyType) &&
                       same_condition(now, then, api::kResizedType);
  return has_failed(object) && !is_same;
}

Error failure_of(const LogicalVolume& object, Code code) {
  return make_error(code, "LogicalVolume {} on node {}: {}", object.key.name, object.spec.node_name,
                    object.status.message);
}

Code creation_code(const LogicalVolume& object) {
  const Code code = code_of(object.status);
  // Without a source, only the class can be missing. Another node may have it.
  if (code == Code::kNotFound &&
      (object.spec.source.empty() || is_because(object.status, reason::kUnknownDeviceClass)))
    return Code::kResourceExhausted;
  // For a sidecar, UNIMPLEMENTED means that the driver does not have the call.
  if (code == Code::kUnimplemented) return Code::kFailedPrecondition;
  return code;
}

Code expansion_code(const LogicalVolume& object) {
  const Code code = code_of(object.status);
  // csi-resizer treats RESOURCE_EXHAUSTED as temporary, and would ignore a reduced request.
  return code == Code::kResourceExhausted ? Code::kOutOfRange : code;
}

}  // namespace

RequestOutcome creation_outcome(const LogicalVolume& object) {
  if (!object.status.volume_id.empty()) return Status{};
  if (!has_failed(object)) return std::nullopt;
  return std::unexpected(failure_of(object, creation_code(object)));
}

RequestOutcome expansion_outcome(const LogicalVolume& object, api::Quantity size,
                                 const LogicalVolume& before) {
  if (object.status.current_size && *object.status.current_size >= size) return Status{};
  if (!has_new_failure(object, before)) return std::nullopt;
  return std::unexpected(failure_of(object, expansion_code(object)));
}

RequestOutcome removal_outcome(const LogicalVolume& object, const LogicalVolume& before) {
  // A restore can take hours, and a call that waits occupies one of the sidecar's few workers.
  const Condition* const deleted =
      api::find_condition(object.status.conditions, api::kSnapshotDeletedType);
  if (deleted != nullptr && deleted->reason == api::camel_case(reason::kRestoreUnderWay))
    return std::unexpected(make_error(Code::kFailedPrecondition, "snapshot {} is in use: {}",
                                      object.key.name, deleted->message));
  // DeletionNotConfirmed is an outdated report, because this call has confirmed the deletion.
  if (!has_new_failure(object, before) ||
      is_because(object.status, api::reconciler_reason::kDeletionNotConfirmed))
    return std::nullopt;
  return std::unexpected(failure_of(object, code_of(object.status)));
}

std::string describe_pending_condition(const LogicalVolume& object) {
  for (const Condition& condition : object.status.conditions)
    if (api::is_owned_condition(condition.type) && condition.type != api::kRevertedType &&
        condition.status != api::kTrue)
      return fmt::format("{} is {} ({}): {}", condition.type, condition.status, condition.reason,
                         condition.message);
  if (const api::MoveStatus& copy = object.status.move;
      !object.spec.move_from.empty() && has_volume(object) && !object.removal_wanted &&
      !is_usable(copy.state))
    return fmt::format("its full copy has {} of {} bytes. {}", copy.done_bytes, copy.total_bytes,
                       copy.message);
  return fmt::format("the reconciler of node {} has reported nothing", object.spec.node_name);
}

namespace {

using Clock = std::chrono::steady_clock;

// gRPC does not wake a synchronous handler when the client cancels, so the waiter polls.
constexpr std::chrono::milliseconds kCancelPollInterval{500};

}  // namespace

Status Waiter::check(const std::string& waiting_for) const {
  if (subscription_.is_stopped()) return fail(Code::kUnavailable, "csi-controller is stopping");
  if (limit_.is_cancelled()) return fail(Code::kCancelled, "the client cancelled the call");
  if (Clock::now() >= limit_.deadline)
    return fail(Code::kDeadlineExceeded, "timed out waiting for LogicalVolume {}: {}", name_,
                waiting_for);
  return {};
}

Result<ObjectOrDeleted> Waiter::next(const LogicalVolume& current) {
  for (;;) {
    const auto until = std::min({limit_.deadline, next_read_, Clock::now() + kCancelPollInterval});
    if (auto event = subscription_.next(until)) {
      next_read_ = Clock::now() + kResyncInterval;
      return std::move(*event);
    }
    // Not a final error, because the request stays in the object.
    if (const std::string problem = store_.nodes().why_unserved(current.spec.node_name);
        !problem.empty())
      return fail(Code::kUnavailable, "{}", problem);
    RETURN_IF_ERROR(check(describe_pending_condition(current)));
    if (Clock::now() < next_read_) continue;
    next_read_ = Clock::now() + kResyncInterval;
    if (auto event = read(current)) return std::move(*event);
  }
}

std::optional<ObjectOrDeleted> Waiter::read(const LogicalVolume& current) {
  auto object = store_.read(name_);
  if (!object && object.error().code == Code::kNotFound) return ObjectOrDeleted{};
  if (!object || object->resource_version == current.resource_version) return std::nullopt;
  return ObjectOrDeleted{std::move(*object)};
}

}  // namespace lvmd::controller
