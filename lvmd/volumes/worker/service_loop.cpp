#include "lvmd/volumes/worker/service_loop.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <sys/file.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <ctime>
#include <utility>

#include "lib/base/failpoint.hpp"
#include "lib/base/files.hpp"
#include "lib/base/log.hpp"
#include "lib/base/this_process.hpp"
#include "lvmd/ipc/convert.hpp"

namespace lvmd::volumes::worker {
Result<UniqueFd> acquire_worker_lock(const std::filesystem::path& directory,
                                     std::string_view volume_group) {
  const std::filesystem::path path = directory / fmt::format("{}.lock", volume_group);
  UniqueFd fd{::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600)};
  if (!fd) return fail_errno(errno, path.string());
  if (::flock(fd.get(), LOCK_EX | LOCK_NB) != 0) {
    if (errno != EWOULDBLOCK) return fail_errno(errno, path.string());
    const std::string holder = first_line(path);
    return fail(Code::kFailedPrecondition,
                "another worker for volume group {} (PID {}) holds the lock {}", volume_group,
                holder.empty() ? "unknown" : holder, path.string());
  }
  // Only messages and `lvmd erase-free-space` use the PID, so errors (a full /run) are ignored.
  const std::string pid = fmt::format("{}\n", ::getpid());
  if (::ftruncate(fd.get(), 0) == 0)
    static_cast<void>(::pwrite(fd.get(), pid.data(), pid.size(), 0) > 0);
  return fd;
}

namespace {

using std::chrono_literals::operator""ms;

// The timeout for the server's acknowledgement, which normally takes milliseconds.
constexpr std::chrono::seconds kAckTimeout{5};

constexpr std::chrono::milliseconds kPostponedInterval{250};
constexpr std::chrono::minutes kPostponedTimeout{10};
// The response waits for the thaw, because the volume cannot be unmounted before it.
constexpr std::chrono::seconds kThawTimeout{15};

}  // namespace

ServiceLoop::ServiceLoop(VolumeGroupWorker::Setup setup, lvm::LvmRunner& lvm, Channels channels)
    : volume_group_(setup.volume_group),
      channels_(std::move(channels)),
      worker_(std::move(setup), lvm, *this) {}

Status ServiceLoop::run() {
  internal::ChildEvent ready;
  ready.mutable_ready();
  RETURN_IF_ERROR(channels_.control.send(ready));
  worker_.resume();
  postpone_trim();
  RETURN_IF_ERROR(report());

  for (;;) {
    const auto next = next_event();
    if (next && *next == Next::kContinue) continue;
    worker_.finish();
    return next ? Status{} : std::unexpected(next.error());
  }
}

Result<ServiceLoop::Next> ServiceLoop::next_event() {
  if (worker_.monitor().due() == 0ms && worker_.monitor().step()) RETURN_IF_ERROR(report());
  worker_.flushes().step();
  // A postponed change goes first, because its source may be frozen.
  if (continue_postponed() == Next::kStop) return Next::kStop;
  if (!deferred_.empty()) {
    const internal::WorkerRequest request = std::move(deferred_.front());
    deferred_.pop_front();
    return handle(request);
  }
  std::vector<pollfd> polled{
      {.fd = channels_.control.fd(), .events = POLLIN, .revents = 0},
      {.fd = channels_.server.fd(), .events = POLLIN, .revents = 0},
      {.fd = worker_.uevents_fd(), .events = POLLIN, .revents = 0},
      {.fd = channels_.signals.get(), .events = POLLIN, .revents = 0},
  };
  worker_.flushes().add_descriptors(polled);
  const auto due = worker_.due();
  int timeout = poll_timeout(due);
  for (const auto& check : {worker_.monitor().due(), postponed_due()})
    if (check && (timeout < 0 || check->count() < timeout))
      timeout = static_cast<int>(check->count());
  if (::poll(polled.data(), polled.size(), timeout) < 0) {
    if (errno == EINTR) return Next::kContinue;
    return fail_errno(errno, "poll");
  }
  if (polled[2].revents != 0) worker_.receive_uevents();
  if (signalfd_siginfo info{};
      polled[3].revents != 0 && ::read(polled[3].fd, &info, sizeof info) > 0)
    worker_.wake();
  if (polled[0].revents == 0 && polled[1].revents == 0) {
    // If work became due during poll(), the next call does it.
    if (due == 0ms) return work();
    if (!due) trim();
    return Next::kContinue;
  }
  // After a reload the supervisor sends the configuration to the worker before the server. So the
  // configuration that a request needs is already in the control channel, although poll() may not
  // have reported it.
  auto next = drain_control();
  if (next && *next == Next::kContinue && polled[1].revents != 0) next = on_server();
  // Alternate between requests and background work, so that neither starves the other.
  if (due == 0ms && next && *next == Next::kContinue) return work();
  return next;
}

int ServiceLoop::poll_timeout(std::optional<std::chrono::milliseconds> due) const {
  if (due) return static_cast<int>(due->count());
  if (!trim_due_) return -1;
  const auto left =
      std::chrono::ceil<std::chrono::milliseconds>(*trim_due_ - std::chrono::steady_clock::now());
  return static_cast<int>(std::max(left, 0ms).count());
}

void ServiceLoop::postpone_trim() {
  trim_due_ = std::chrono::steady_clock::now() + kIdleBeforeTrim;
}

void ServiceLoop::trim() {
  if (!trim_due_ || std::chrono::steady_clock::now() < *trim_due_) return;
  trim_due_.reset();
  // LVM's memory pools grow with the group: with 1,000 volumes this reduces 17 MB to 10 MB.
  trim_heap();
}

Result<ServiceLoop::Next> ServiceLoop::work() {
  postpone_trim();
  if (worker_.work()) RETURN_IF_ERROR(report());
  return Next::kContinue;
}

Status ServiceLoop::report() {
  RETURN_IF_ERROR(send_hidden(worker_.hidden()));
  model::VgState state = worker_.group().read();
  worker_.monitor().update(state);
  return send_state(std::move(state));
}

Result<ServiceLoop::Next> ServiceLoop::on_control() {
  ASSIGN_OR_RETURN(auto frame, channels_.control.receive<internal::ControlFrame>());
  if (!frame) return Next::kStop;
  const internal::ControlFrame& message = frame->message;
  if (message.has_configuration()) {
    RETURN_IF_ERROR(apply_configuration(message.configuration()));
    return Next::kContinue;
  }
  if (!message.has_ping())
    return fail(Code::kInternal, "unexpected message of type {} from the supervisor",
                static_cast<int>(message.frame_case()));
  internal::ChildEvent event;
  event.mutable_alive()->set_number(message.ping().number());
  RETURN_IF_ERROR(channels_.control.send(event));
  return Next::kContinue;
}

Result<ServiceLoop::Next> ServiceLoop::drain_control() {
  for (;;) {
    ASSIGN_OR_RETURN(const auto waiting,
                     channels_.control.wait_readable(std::chrono::milliseconds{0}));
    if (!waiting) return Next::kContinue;
    auto next = on_control();
    if (!next || *next == Next::kStop) return next;
  }
}

Status ServiceLoop::apply_configuration(const internal::Configuration& configuration) {
  ASSIGN_OR_RETURN(auto catalog, ipc::from_proto(configuration.catalog()));
  worker_.set_catalog(std::move(catalog));
  internal::ChildEvent event;
  event.mutable_configured()->set_generation(configuration.generation());
  return channels_.control.send(event);
}

Result<ServiceLoop::Next> ServiceLoop::on_server() {
  ASSIGN_OR_RETURN(auto frame, channels_.server.receive<internal::WorkerRequest>());
  if (!frame) return Next::kStop;
  return handle(frame->message);
}

Result<ServiceLoop::Next> ServiceLoop::handle(const internal::WorkerRequest& request) {
  if (request.has_hidden_acknowledged()) {
    if (unacknowledged_ > 0) --unacknowledged_;
    return Next::kContinue;
  }
  postpone_trim();
  if (request.has_recover()) return on_recover();
  return begin_change(request);
}

Result<ServiceLoop::Next> ServiceLoop::on_recover() {
  worker_.wake();
  if (worker_.group().access()) return Next::kContinue;
  if (!worker_.group().refresh_access()) return Next::kContinue;
  RETURN_IF_ERROR(report());
  return Next::kContinue;
}

Status ServiceLoop::send_state(model::VgState state) {
  internal::WorkerEvent event;
  *event.mutable_state() = states_.write(std::move(state));
  return channels_.server.send(event);
}

// Ignores errors: the loop detects a closed channel after the step.
void ServiceLoop::step_started(std::string_view what, std::optional<std::chrono::seconds> limit) {
  internal::WorkerEvent event;
  event.mutable_busy()->set_command(std::string{what});
  event.mutable_busy()->set_since(monotonic_now().nanoseconds);
  if (limit) event.mutable_busy()->set_limit_seconds(static_cast<std::uint32_t>(limit->count()));
  static_cast<void>(channels_.server.send(event));
  internal::ChildEvent busy;
  *busy.mutable_busy() = event.busy();
  static_cast<void>(channels_.control.send(busy));
}

void ServiceLoop::step_ended() {
  internal::WorkerEvent event;
  event.mutable_idle();
  static_cast<void>(channels_.server.send(event));
  internal::ChildEvent idle;
  idle.mutable_idle();
  static_cast<void>(channels_.control.send(idle));
}

void ServiceLoop::warnings_changed(const std::vector<std::string>& warnings) {
  internal::WorkerEvent event;
  event.mutable_warnings()->mutable_messages()->Assign(warnings.begin(), warnings.end());
  static_cast<void>(channels_.server.send(event));
}

void ServiceLoop::erasure_changed(const std::string& text, std::uint64_t remaining_bytes,
                                  std::uint64_t failures) {
  internal::WorkerEvent event;
  event.mutable_erasure()->set_text(text);
  event.mutable_erasure()->set_remaining_bytes(remaining_bytes);
  event.mutable_erasure()->set_failures(failures);
  static_cast<void>(channels_.server.send(event));
}

Status ServiceLoop::send_hidden(const std::vector<std::string>& volumes) {
  internal::WorkerEvent event;
  event.mutable_hidden()->mutable_names()->Assign(volumes.begin(), volumes.end());
  ++unacknowledged_;
  return channels_.server.send(event);
}

void ServiceLoop::hidden_changed(const std::vector<std::string>& volumes) {
  if (!send_hidden(volumes)) return;
  // The server may not have acknowledged earlier lists yet.
  while (unacknowledged_ > 0) {
    const auto readable = channels_.server.wait_readable(kAckTimeout);
    if (!readable || !*readable) return;
    auto frame = channels_.server.receive<internal::WorkerRequest>();
    if (!frame || !*frame) return;
    if ((*frame)->message.has_hidden_acknowledged())
      --unacknowledged_;
    else
      deferred_.push_back(std::move((*frame)->message));
  }
}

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
