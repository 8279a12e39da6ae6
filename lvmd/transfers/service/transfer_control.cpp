#include "lvmd/transfers/service/transfer_control.hpp"

#include <fmt/format.h>

#include "lib/base/failpoint.hpp"
#include "lib/base/log.hpp"
#include "lib/base/reason.hpp"
#include "lvmd/ipc/convert.hpp"
#include "lvmd/transfers/record/job.hpp"
#include "lvmd/transfers/record/record.hpp"

namespace lvmd::transfers {

void SupervisorLink::request(internal::TransferRequest request, Callback done) {
  internal::ChildEvent event;
  *event.mutable_transfer() = std::move(request);
  if (const auto number = replies_.add(std::move(done))) {
    event.mutable_transfer()->set_number(*number);
    if (const Status sent = send_(event); !sent) replies_.complete(*number, sent);
  }
  if (event.transfer().has_start())
    ipc::wipe(*event.mutable_transfer()->mutable_start()->mutable_credentials());
}

void SupervisorLink::handle_reply(const internal::TransferReply& reply) {
  const Status result =
      reply.has_error() ? Status{std::unexpected(ipc::from_proto(reply.error()))} : Status{};
  if (!replies_.complete(reply.number(), result))
    log::warning(
        fmt::format("dropped the supervisor's reply to unknown request {}", reply.number()));
}

void SupervisorLink::supervisor_lost() {
  replies_.end(fail(Code::kUnavailable, "lvmd's supervisor has exited: retry after lvmd restarts")
                   .because(reason::kStopping));
}

namespace {

TransferKey key_of(const internal::MoverJob& job) {
  return {.operation = job.operation(), .id = job.id()};
}

Error differs(const TransferKey& key) {
  return make_error(Code::kAlreadyExists,
                    "a {} with id \"{}\" already exists with different parameters: use another id",
                    operation_name(key.operation), key.id)
      .because(reason::kTransferDiffers);
}

}  // namespace

TransferControl::TransferControl(const internal::TransferSetup& setup, SupervisorLink& link,
                                 volumes::Backend& backend)
    : local_roots_(setup.local_roots().begin(), setup.local_roots().end()),
      max_running_(setup.max_running()),
      link_(link),
      restore_tags_(backend),
      index_(setup.record_directory(),
             {.is_done =
                  [this](const v1::Transfer& restore) {
                    return restore_tags_.is_begun_tag_gone(restore);
                  },
              .start_work =
                  [this](const v1::Transfer& restore, std::function<void()> ended) {
                    restore_tags_.complete(restore, std::move(ended));
                  }}) {
  if (setup.has_restic()) restic_error_ = setup.restic().problem();
}

void TransferControl::set_restic(const internal::Restic& restic) {
  const std::lock_guard lock{mutex_};
  restic_error_ = restic.problem();
}

Result<std::optional<v1::Transfer>> TransferControl::find_duplicate(const internal::MoverJob& job) {
  const auto record = index_.look_up(key_of(job));
  if (!record) return std::nullopt;
  if (can_start_again(record->transfer())) return std::nullopt;
  if (record->spec_digest() != spec_digest(job)) return std::unexpected(differs(key_of(job)));
  return record->transfer();
}

Status TransferControl::check_restic() const {
  if (!restic_error_)
    return fail(Code::kUnavailable, "lvmd is determining the version of restic: try again")
        .because(reason::kResticUnusable);
  if (restic_error_->empty()) return {};
  return fail(Code::kFailedPrecondition, "{}", *restic_error_).because(reason::kResticUnusable);
}

std::size_t TransferControl::count_running_or_starting() const {
  auto keys = index_.running();
  for (const auto& [key, start] : starts_) keys.insert(key);
  std::erase_if(keys,
                [](const TransferKey& key) { return key.operation == v1::OPERATION_RECEIVE; });
  return keys.size();
}

void TransferControl::begin(internal::MoverJob job, Callback done) {
  const TransferKey key = key_of(job);
  const std::string digest = spec_digest(job);
  std::optional<TransferResult> answer;
  {
    const std::lock_guard lock{mutex_};
    if (const auto same = starts_.find(key); same != starts_.end()) {
      if (same->second.spec_digest == digest) {
        ipc::wipe(*job.mutable_credentials());
        return same->second.waiters.push_back(std::move(done));
      }
      answer = std::unexpected(differs(key));
      // An identical start may have ended since the caller checked.
    } else if (auto known = find_duplicate(job); !known || *known) {
      answer = known ? TransferResult{std::move(**known)} : std::unexpected(known.error());
    } else if (auto usable = check_restic(); !usable && !is_stream(key.operation)) {
      answer = std::unexpected(usable.error());
    } else if (obeys_limit(job) && count_running_or_starting() >= max_running_) {
      answer = fail(Code::kResourceExhausted,
                    "{} transfers are running, which is the limit (transfers.max-running in "
                    "lvmd.yaml): try again when one has ended",
                    max_running_)
                   .because(reason::kTooManyTransfers)
                   .with(key::kLimit, max_running_);
    } else {
      starts_[key] = Start{.spec_digest = digest, .waiters = {std::move(done)}};
    }
  }
  if (answer) {
    ipc::wipe(*job.mutable_credentials());
    // `done` was not moved on this path.
    return done(*answer);  // NOLINT(bugprone-use-after-move)
  }
  if (job.operation() != v1::OPERATION_RESTORE) return send_start(job);
  auto kept = std::make_shared<SecretJob>(std::move(job));
  restore_tags_.begin(**kept, [this, key, kept](const Result<internal::RestoreState>& state) {
    failpoint("server.marked");
    if (!state) return finish_start(key, std::unexpected(state.error()));
    (*kept)->set_restore_state(*state);
    send_start(**kept);
  });
}

void TransferControl::send_start(internal::MoverJob& job) {
  const TransferKey key = key_of(job);
  internal::TransferRequest request;
  request.mutable_start()->Swap(&job);
  link_.request(std::move(request),
                [this, key](const Status& result) { finish_start(key, result); });
}

TransferControl::TransferResult TransferControl::result_of(const TransferKey& key,
                                                           const Status& result) {
  RETURN_IF_ERROR(result);
  const auto record = index_.look_up(key);
  if (!record) return std::unexpected(transfer_not_found(key));
  return record->transfer();
}

void TransferControl::finish_start(const TransferKey& key, const Status& result) {
  // Updates the index before erasing the start, so that the transfer is always counted.
  const TransferResult outcome = result_of(key, result);
  std::vector<Callback> waiters;
  {
    const std::lock_guard lock{mutex_};
    const auto found = starts_.find(key);
    if (found == starts_.end()) return;
    waiters = std::move(found->second.waiters);
    starts_.erase(found);
  }
  for (const Callback& done : waiters) done(outcome);
}

void TransferControl::cancel(const TransferKey& key, Callback done) {
  const auto record = index_.look_up(key);
  if (!record) return done(std::unexpected(transfer_not_found(key)));
  if (has_ended(record->transfer().phase()) || is_completing(record->transfer()))
    return done(record->transfer());
  internal::TransferRequest request;
  request.mutable_cancel()->set_operation(key.operation);
  request.mutable_cancel()->set_id(key.id);
  link_.request(std::move(request), [this, key, done = std::move(done)](const Status& result) {
    done(result_of(key, result));
  });
}

}  // namespace lvmd::transfers
