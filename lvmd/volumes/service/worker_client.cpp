#include "lvmd/volumes/service/worker_client.hpp"

#include <algorithm>
#include <iterator>
#include <set>
#include <string_view>
#include <utility>

#include "lib/base/failpoint.hpp"
#include "lib/base/log.hpp"
#include "lib/base/reason.hpp"
#include "lvmd/ipc/channel.hpp"
#include "lvmd/ipc/convert.hpp"

namespace lvmd::volumes {
namespace {

ChangeResult outcome_of(const internal::WorkerReply& reply) {
  switch (reply.outcome_case()) {
    case internal::WorkerReply::kVolume: {
      ASSIGN_OR_RETURN(auto volume, ipc::from_proto(reply.volume()));
      return std::optional{std::move(volume)};
    }
    case internal::WorkerReply::kRemoved:
      return std::nullopt;
    case internal::WorkerReply::kError:
      return std::unexpected(ipc::from_proto(reply.error()));
    case internal::WorkerReply::OUTCOME_NOT_SET:
      break;
  }
  return fail(Code::kInternal, "the worker's reply contains neither a result nor an error");
}

std::set<std::string_view> volumes_named_by(const internal::WorkerRequest& request) {
  std::set<std::string_view> names{request.create().name(),     request.snapshot().name(),
                                   request.snapshot().source(), request.resize().name(),
                                   request.remove().name(),     request.tags().name(),
                                   request.revert().name(),     request.revert().snapshot()};
  names.erase("");
  return names;
}

}  // namespace

WorkerClient::WorkerClient(std::string volume_group, ReadModel& read_model,
                           server::Metrics& metrics, Callbacks callbacks)
    : volume_group_(std::move(volume_group)),
      read_model_(read_model),
      metrics_(metrics),
      callbacks_(std::move(callbacks)) {}

void WorkerClient::attach(ipc::Channel channel) {
  detach();
  {
    const std::lock_guard lock{mutex_};
    channel_ = std::move(channel);
    states_ = {};
    warnings_.clear();
    erasure_.Clear();
    attached_ = true;
  }
  reader_ = std::thread{[this] { read_events(); }};
  callbacks_.changed();
}

bool WorkerClient::is_attached() const {
  const std::lock_guard lock{mutex_};
  return attached_;
}

std::size_t WorkerClient::queued() const {
  const std::lock_guard lock{mutex_};
  return queue_.size();
}

void WorkerClient::detach() {
  {
    const std::lock_guard lock{mutex_};
    if (channel_) channel_.shutdown();
  }
  if (reader_.joinable()) reader_.join();
}

void WorkerClient::end(const Error& error) {
  {
    const std::lock_guard lock{mutex_};
    ended_ = error;
  }
  detach();
}

std::vector<std::string> WorkerClient::warnings() const {
  const std::lock_guard lock{mutex_};
  return warnings_;
}

internal::ErasureProgress WorkerClient::erasure() const {
  const std::lock_guard lock{mutex_};
  return erasure_;
}

Failure WorkerClient::stuck(const std::string& what, MonotonicTime since) const {
  const auto seconds =
      std::chrono::duration_cast<std::chrono::seconds>(monotonic_now() - since).count();
  return fail(Code::kUnavailable,
              "volume group {} accepts no changes now: \"{}\" has been running for {} s",
              volume_group_, what, seconds)
      .because(reason::kCommandStuck)
      .with(key::kVg, volume_group_)
      .with(key::kCommand, what)
      .with(key::kSeconds, seconds);
}

Status WorkerClient::check_disks(const std::optional<RunningStep>& observer) const {
  const auto now = monotonic_now();
  if (observer && observer->is_stuck(now)) return stuck(observer->what, observer->since);
  // If the disk hangs while the observer queries LVM, it reports the VG as unavailable instead.
  if (std::ranges::any_of(queue_, [now](const Change& change) {
        return change.stage != Stage::kQueued && now - change.sent > kStuckAfter;
      }))
    return read_model_.check_available(volume_group_);
  return {};
}

void WorkerClient::fail_calls_if_disk_hangs() {
  const std::optional<RunningStep> observer = callbacks_.observer();
  std::unique_lock lock{mutex_};
  Status responds = check_disks(observer);
  if (responds || queue_.empty()) return;
  std::vector<Callback> waiters;
  for (Change& change : queue_)
    std::ranges::move(std::exchange(change.waiters, {}), std::back_inserter(waiters));
  std::erase_if(queue_, [](const Change& change) { return change.stage == Stage::kQueued; });
  responds.error().message +=
      fmt::format("; {} may still take effect: repeat the call later", queue_.front().what);
  lock.unlock();
  for (const Callback& done : waiters) done(std::unexpected(responds.error()));
}

Status WorkerClient::check_ready() const {
  if (ended_) return std::unexpected(*ended_);
  if (!attached_)
    return fail(Code::kUnavailable,
                "the worker of volume group {} is not running; it is being started: try again",
                volume_group_)
        .because(reason::kWorkerGone)
        .with(key::kVg, volume_group_);
  RETURN_IF_ERROR(read_model_.check_available(volume_group_));
  const auto now = monotonic_now();
  if (const auto step = step_.current(); step && now - step->since > kStuckAfter)
    return stuck(step->what, step->since);
  // A worker reports no step while it reads the VG before or after its commands.
  if (const Change* const change = running();
      change != nullptr && !step_.current() && now - change->sent > kStuckAfter)
    return stuck(change->what, change->sent);
  if (queue_.size() >= kMaxQueuedChanges)
    return fail(Code::kUnavailable,
                "{} changes of volume group {} are queued, which is the limit: try again later",
                queue_.size(), volume_group_)
        .because(reason::kQueueFull)
        .with(key::kVg, volume_group_)
        .with(key::kLimit, kMaxQueuedChanges);
  return {};
}

void WorkerClient::submit(internal::WorkerRequest request, std::string what, Callback done) {
  request.clear_id();
  std::string key = request.SerializeAsString();
  // Called without the lock, because the callee takes locks of its own.
  const std::optional<RunningStep> observer = callbacks_.observer();
  callbacks_.change_begun();
  std::unique_lock lock{mutex_};
  Status ready = check_disks(observer);
  if (const auto same = std::ranges::find(queue_, key, &Change::key);
      ready && same != queue_.end()) {
    same->waiters.push_back(std::move(done));
    return;
  }
  if (ready) ready = check_ready();
  if (!ready) {
    lock.unlock();
    done(std::unexpected(ready.error()));
    return;
  }
  request.set_id(++last_id_);
  Change& change = queue_.emplace_back();
  change.key = std::move(key);
  change.what = std::move(what);
  change.request = std::move(request);
  change.waiters.push_back(std::move(done));
  change.submitted = monotonic_now();
  send_next();
}

const WorkerClient::Change* WorkerClient::running() const {
  const auto change = std::ranges::find(queue_, Stage::kRunning, &Change::stage);
  return change == queue_.end() ? nullptr : &*change;
}

bool WorkerClient::send_next() {
  if (running() != nullptr) return false;
  std::set<std::string_view> earlier;
  for (Change& change : queue_) {
    // A change must not pass an earlier change of the same volume. After merge(), `shared` has only
    // the names that an earlier change has too.
    std::set<std::string_view> shared = volumes_named_by(change.request);
    earlier.merge(shared);
    if (change.stage != Stage::kQueued || !shared.empty()) continue;
    change.stage = Stage::kRunning;
    change.sent = monotonic_now();
    metrics_.record_queue_wait(volume_group_, change.sent - change.submitted);
    if (const auto sent = channel_.send(change.request); !sent) {
      log::warning(
          fmt::format("{} could not be sent to the worker: {}", change.what, sent.error().message),
          {{log::kVg, volume_group_}});
      // The reading thread sees the end of the channel and fails all changes.
      channel_.shutdown();
    }
    return true;
  }
  return false;
}

void WorkerClient::handle_postponement(std::uint64_t id) {
  std::unique_lock lock{mutex_};
  for (Change& change : queue_)
    if (change.request.id() == id) change.stage = Stage::kPostponed;
  const bool begins_next = send_next();
  lock.unlock();
  if (begins_next) callbacks_.change_begun();
}

void WorkerClient::read_events() {
  std::string cause = "the worker of volume group " + volume_group_ + " has ended";
  for (;;) {
    const auto received = receive_or_trim<internal::WorkerEvent>(channel_);
    if (!received) {
      cause = fmt::format("the channel to the worker of volume group {} is broken: {}",
                          volume_group_, received.error().message);
      // The worker exits when its channel closes, and the supervisor restarts it.
      channel_.shutdown();
      break;
    }
    if (!*received) break;
    handle((*received)->message);
  }
  fail_all(cause);
  callbacks_.changed();
}

void WorkerClient::handle(const internal::WorkerEvent& event) {
  switch (event.event_case()) {
    case internal::WorkerEvent::kReply:
      return handle_reply(event.reply());
    case internal::WorkerEvent::kPostponed:
      return handle_postponement(event.postponed());
    case internal::WorkerEvent::kState:
      return apply_state(event.state());
    case internal::WorkerEvent::kHidden:
      return apply_hidden(event.hidden());
    case internal::WorkerEvent::kWarnings: {
      const std::lock_guard lock{mutex_};
      warnings_.assign(event.warnings().messages().begin(), event.warnings().messages().end());
      return;
    }
    case internal::WorkerEvent::kErasure: {
      const std::lock_guard lock{mutex_};
      erasure_ = event.erasure();
      return;
    }
    case internal::WorkerEvent::kBusy:
      step_.begin(event.busy());
      return callbacks_.step_begun();
    case internal::WorkerEvent::kIdle:
      return end_step();
    case internal::WorkerEvent::EVENT_NOT_SET:
      break;
  }
  log::warning("dropped an unknown event from the worker", {{log::kVg, volume_group_}});
}

void WorkerClient::end_step() {
  const auto ended = step_.end();
  if (!ended) return;
  const auto now = monotonic_now();
  // Steps with a timeout are not LVM commands.
  if (!ended->limit) metrics_.command_finished(volume_group_, ended->what, now - ended->since);
  if (now - ended->since > kStuckAfter) callbacks_.changed();
}

void WorkerClient::recover() {
  internal::WorkerRequest request;
  request.mutable_recover();
  const std::lock_guard lock{mutex_};
  if (!attached_) return;
  // If the worker has exited, its replacement recovers at startup.
  static_cast<void>(channel_.send(request));
}

void WorkerClient::apply_state(const internal::VgState& state) {
  auto read = states_.read(state);
  if (read && read->name == volume_group_) return read_model_.apply_from_worker(std::move(*read));
  log::error(
      fmt::format("ignored a state update from the worker of volume group {}: {}", volume_group_,
                  read ? "it describes volume group " + read->name : read.error().message),
      {{log::kVg, volume_group_}});
  // Later states may be deltas to this one. Closing the channel restarts the worker.
  channel_.shutdown();
}

void WorkerClient::apply_hidden(const internal::HiddenVolumes& hidden) {
  read_model_.hide(volume_group_, {hidden.names().begin(), hidden.names().end()});
  internal::WorkerRequest taken;
  taken.mutable_hidden_acknowledged();
  const std::lock_guard lock{mutex_};
  // If the worker has exited, it needs no acknowledgement.
  static_cast<void>(channel_.send(taken));
}

void WorkerClient::handle_reply(const internal::WorkerReply& reply) {
  if (reply.has_state()) apply_state(reply.state());
  // Unhide the finished volume only after the state that contains it is stored.
  read_model_.hide(volume_group_, {reply.hidden().names().begin(), reply.hidden().names().end()});
  end_step();
  failpoint("server.replied");
  std::vector<Callback> waiters;
  bool begins_next = false;
  {
    const std::lock_guard lock{mutex_};
    const auto change =
        std::ranges::find(queue_, reply.id(), [](const Change& each) { return each.request.id(); });
    if (change == queue_.end() || change->stage == Stage::kQueued) {
      log::error(fmt::format("dropped the worker's reply to unknown request {}", reply.id()),
                 {{log::kVg, volume_group_}});
      return;
    }
    waiters = std::move(change->waiters);
    queue_.erase(change);
    begins_next = send_next();
  }
  if (begins_next) callbacks_.change_begun();
  const ChangeResult outcome = outcome_of(reply);
  for (const Callback& done : waiters) done(outcome);
}

void WorkerClient::fail_all(const std::string& cause) {
  std::deque<Change> lost;
  const auto interrupted = step_.end();
  {
    const std::lock_guard lock{mutex_};
    attached_ = false;
    lost = std::exchange(queue_, {});
  }
  log::notice(
      fmt::format("{}{}; failed changes: {}", cause,
                  interrupted ? fmt::format(" during \"{}\"", interrupted->what) : "", lost.size()),
      {{log::kVg, volume_group_}});
  for (const Change& change : lost) {
    const ChangeResult outcome = std::unexpected(interrupted_error(change, cause));
    for (const Callback& done : change.waiters) done(outcome);
  }
}

Error WorkerClient::interrupted_error(const Change& change, const std::string& cause) const {
  Error error = make_error(Code::kUnavailable,
                           "{} before {} was done; its outcome is unknown: "
                           "try again",
                           cause, change.what)
                    .because(reason::kWorkerGone)
                    .with(key::kVg, volume_group_);
  const std::lock_guard lock{mutex_};
  if (!ended_) return error;
  error.message = fmt::format("{} before {} was done; repeat the call to get its outcome",
                              ended_->message, change.what);
  error.reason = ended_->reason;
  return error;
}

}  // namespace lvmd::volumes
