// The methods of ServiceLoop that execute a change, postpone it, and respond.
#include <algorithm>
#include <ctime>
#include <utility>

#include "lib/base/failpoint.hpp"
#include "lvmd/ipc/convert.hpp"
#include "lvmd/volumes/worker/service_loop.hpp"

namespace lvmd::volumes::worker {
namespace {

constexpr std::chrono::milliseconds kPostponedInterval{250};
constexpr std::chrono::minutes kPostponedTimeout{10};
// The response waits for the thaw, because the volume cannot be unmounted before it.
constexpr std::chrono::seconds kThawTimeout{15};

}  // namespace

ServiceLoop::Next ServiceLoop::begin_change(const internal::WorkerRequest& request) {
  Change change{.request = request};
  if (auto outcome = advance(change)) return reply(request, *std::move(outcome));
  postponed_.push_back(std::move(change));
  internal::WorkerEvent event;
  event.set_postponed(request.id());
  return channels_.server.send(event) ? Next::kContinue : Next::kStop;
}

bool ServiceLoop::is_due(const Change& change) {
  const std::string& source = change.request.snapshot().source();
  const Flushes& flushes = worker_.flushes();
  return change.retry_at <= Clock::now() ||
         (change.result ? !flushes.is_thawing(source)
                        : change.awaits_flush && !flushes.is_flushing(source));
}

std::optional<std::chrono::milliseconds> ServiceLoop::postponed_due() {
  if (postponed_.empty() && !worker_.flushes().is_busy()) return std::nullopt;
  const bool any =
      std::ranges::any_of(postponed_, [this](const Change& each) { return is_due(each); });
  return any ? std::chrono::milliseconds{0} : kPostponedInterval;
}

ServiceLoop::Next ServiceLoop::continue_postponed() {
  const auto change =
      std::ranges::find_if(postponed_, [this](const Change& each) { return is_due(each); });
  if (change == postponed_.end()) return Next::kContinue;
  postponed_.splice(postponed_.end(), postponed_, change);
  postpone_trim();
  auto outcome = advance(*change);
  if (!outcome) return Next::kContinue;
  const Next next = reply(change->request, *std::move(outcome));
  postponed_.erase(change);
  return next;
}

std::optional<ChangeOutcome> ServiceLoop::advance(Change& change) {
  if (change.result)
    return ChangeOutcome{.volume = *change.result, .state = worker_.group().read()};
  const internal::CreateSnapshot& snapshot = change.request.snapshot();
  const bool is_late = Clock::now() - change.since > kPostponedTimeout;
  if (is_late || !worker_.is_waiting(snapshot.device_class(), snapshot.source())) {
    ChangeOutcome outcome = execute(change.request);
    if (worker_.flushes().is_thawing(snapshot.source())) {
      change.result = std::move(outcome.volume);
      change.retry_at = Clock::now() + kThawTimeout;
      return std::nullopt;
    }
    if (is_late || !outcome.is_postponed) return outcome;
  }
  change.awaits_flush = worker_.flushes().is_flushing(snapshot.source());
  change.retry_at = Clock::now() + kPostponedInterval;
  return std::nullopt;
}

ServiceLoop::Next ServiceLoop::reply(const internal::WorkerRequest& request,
                                     ChangeOutcome outcome) {
  worker_.flushes().forget(request.snapshot().source());
  worker_.monitor().update(outcome.state);
  internal::WorkerEvent event;
  internal::WorkerReply& message = *event.mutable_reply();
  message.set_id(request.id());
  if (!outcome.volume)
    *message.mutable_error() = ipc::to_proto(outcome.volume.error());
  else if (*outcome.volume)
    *message.mutable_volume() = ipc::to_proto(**outcome.volume);
  else
    message.mutable_removed();
  *message.mutable_state() = states_.write(std::move(outcome.state));
  for (std::string& name : worker_.hidden()) message.mutable_hidden()->add_names(std::move(name));
  // If the server has ended meanwhile, the change is done and the reply is dropped.
  if (!channels_.server.send(event)) return Next::kStop;
  failpoint("worker.replied");
  return Next::kContinue;
}

ChangeOutcome ServiceLoop::execute(const internal::WorkerRequest& request) {
  const auto caller = request.unprivileged() ? model::Caller::kUnprivileged : model::Caller::kRoot;
  switch (request.call_case()) {
    case internal::WorkerRequest::kCreate: {
      const auto& call = request.create();
      return worker_.create(
          {.name = call.name(),
           .device_class = call.device_class(),
           .option_class = call.option_class(),
           .tags = {call.caller_tags().begin(), call.caller_tags().end()},
           .size = {call.size_bytes()},
           .mutable_tags = {call.mutable_tags().begin(), call.mutable_tags().end()},
           .attributes = ipc::attributes_from(call.attribute_tags())},
          caller);
    }
    case internal::WorkerRequest::kSnapshot: {
      const auto& call = request.snapshot();
      return worker_.snapshot(
          {.name = call.name(),
           .device_class = call.device_class(),
           .source = call.source(),
           .access_type = call.access_type(),
           .tags = {call.caller_tags().begin(), call.caller_tags().end()},
           .size = {call.size_bytes()},
           .mutable_tags = {call.mutable_tags().begin(), call.mutable_tags().end()}},
          caller);
    }
    case internal::WorkerRequest::kResize:
      return worker_.resize({.name = request.resize().name(),
                             .device_class = request.resize().device_class(),
                             .size = {request.resize().size_bytes()}},
                            caller);
    case internal::WorkerRequest::kRemove:
      return worker_.remove(
          {.name = request.remove().name(),
           .device_class = request.remove().device_class(),
           .spare_of = request.remove().spare_of(),
           .remover = request.remove().remover(),
           .now = std::chrono::sys_seconds{std::chrono::seconds{std::time(nullptr)}}},
          caller);
    case internal::WorkerRequest::kUndelete:
      return worker_.undelete({.id = request.undelete().id(), .name = request.undelete().name()},
                              caller);
    case internal::WorkerRequest::kRelease:
      return worker_.release(request.release(), caller);
    case internal::WorkerRequest::kRevert:
      return worker_.revert({.name = request.revert().name(),
                             .device_class = request.revert().device_class(),
                             .snapshot = request.revert().snapshot(),
                             .request_time = request.revert().request_time(),
                             .now = std::time(nullptr)},
                            caller);
    case internal::WorkerRequest::kTags: {
      const auto& call = request.tags();
      return worker_.change_tags({.name = call.name(),
                                  .device_class = call.device_class(),
                                  .add = {call.add().begin(), call.add().end()},
                                  .remove = {call.remove().begin(), call.remove().end()},
                                  .replace = {call.replace().begin(), call.replace().end()},
                                  .only_if_blank = call.if_blank(),
                                  .rename = call.rename(),
                                  .expected = {call.expected().begin(), call.expected().end()},
                                  .validate_only = call.validate_only(),
                                  .deactivate = call.deactivate()},
                                 caller);
    }
    case internal::WorkerRequest::kHiddenAcknowledged:
    case internal::WorkerRequest::kRecover:
    case internal::WorkerRequest::CALL_NOT_SET:
      break;
  }
  return {.volume = fail(Code::kInvalidArgument, "worker request has no operation"),
          .state = worker_.group().read()};
}

}  // namespace lvmd::volumes::worker
