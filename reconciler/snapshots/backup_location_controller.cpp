#include "reconciler/snapshots/backup_location_controller.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "lib/api/condition.hpp"
#include "lib/api/reason.hpp"
#include "lib/api/text_limit.hpp"
#include "lib/base/log.hpp"
#include "lib/base/reason.hpp"
#include "reconciler/volumes/failure.hpp"

namespace lvmd::reconciler {
namespace {

using std::chrono::milliseconds;

// No namespace begins with a dot.
constexpr std::string_view kCheckDirectory = ".lvmd-check";

milliseconds spread(const LocalCheckState& view) {
  return std::chrono::duration_cast<milliseconds>(view.jitter * milliseconds{kMaxClaimDelay});
}

// The first attempt is made at once.
milliseconds next_try(const LocalCheckState& view, const BackoffPolicy& policy = {}) {
  return view.failures == 0 ? milliseconds{0} : retry_after(view.failures, view.jitter, policy);
}

CheckPlan after(CheckPlan::Stage step, milliseconds time, const LocalCheckState& view) {
  return {.step = step, .wait = std::max(time - view.unchanged, milliseconds{0})};
}

// A failure of lvmd or the API server does not mean that the location is unusable.
bool is_about_location(const Error& error) {
  if (error.reason == reconciler_reason::kNoCredentials) return true;
  return !is_transient(error.code) && error.code != Code::kResourceExhausted &&
         error.code != Code::kUnimplemented && error.code != Code::kAlreadyExists &&
         error.reason != lvmd::reason::kResticUnusable;
}

BackupLocationStatus status_of(const BackupLocation& location, BackupLocationPhase phase,
                               std::string_view message, const std::string& node, std::string now) {
  return {.phase = phase,
          .message = truncate_text(message),
          .last_checked = std::move(now),
          .node = node,
          .observed_generation = location.generation};
}

}  // namespace

CheckPlan plan_check(const BackupLocation& location, const LocalCheckState& view) {
  if (!location.validate || location.removal_wanted) return {};
  if (!location.status || location.status->observed_generation != location.generation)
    return after(CheckPlan::Stage::kClaim, std::max(spread(view), next_try(view)), view);
  const bool is_mine = location.status->node == view.node;
  switch (location.status->phase) {
    case BackupLocationPhase::kReady:
      return {};
    case BackupLocationPhase::kPending:
      if (is_mine) return after(CheckPlan::Stage::kCheck, next_try(view), view);
      return after(CheckPlan::Stage::kClaim, kClaimTimeout + spread(view), view);
    case BackupLocationPhase::kError:
      if (!is_mine)
        return after(CheckPlan::Stage::kClaim, kErrorRecheckInterval + kClaimTimeout + spread(view),
                     view);
      return after(CheckPlan::Stage::kCheck,
                   view.failures == 0 ? kErrorRecheckInterval : next_try(view, kRefusalBackoff),
                   view);
  }
  return {};
}

BackupLocationStatus claimed_status(const BackupLocation& location, const std::string& node,
                                    std::string now) {
  return status_of(location, BackupLocationPhase::kPending, "", node, std::move(now));
}

CheckOutcome evaluate_check(const BackupLocation& location, const Result<Transfer>& transfer,
                            const std::string& node, std::string now) {
  if (transfer && transfer->phase == TransferPhase::kSucceeded)
    return {.status = status_of(location, BackupLocationPhase::kReady, "", node, std::move(now))};
  if (transfer && transfer->phase == TransferPhase::kFailed && transfer->error)
    return {.status = status_of(location, BackupLocationPhase::kError, transfer->error->message,
                                node, std::move(now)),
            .should_retry = transfer->error->transient};
  // The check was cancelled.
  if (transfer) return {.status = {}, .should_retry = true};
  const Error& error = transfer.error();
  if (is_about_location(error))
    return {.status = status_of(location, BackupLocationPhase::kError, error.message, node,
                                std::move(now)),
            .should_retry = is_transient(error.code) || error.code == Code::kInternal};
  CheckOutcome finding{.status = {}, .should_retry = true};
  const bool is_new = location.status && location.status->phase == BackupLocationPhase::kPending &&
                      location.status->message != truncate_text(error.message);
  if (is_new && !is_unavailable(error)) {
    finding.status = location.status;
    finding.status->message = truncate_text(error.message);
  }
  return finding;
}

std::string repository_for_check(std::string_view base) {
  return repository_at(base, kCheckDirectory);
}

namespace {

// A change wakes the worker earlier.
constexpr std::chrono::hours kNever{24};

std::string now() { return to_timestamp(std::chrono::system_clock::now()); }

}  // namespace

BackupLocationController::BackupLocationController(BackupLocationStore& store,
                                                   SnapshotCatalog& catalog,
                                                   client::TransferService& transfers,
                                                   double (*jitter)())
    : store_(store), catalog_(catalog), transfers_(transfers), jitter_(jitter) {
  store_.start([this] {
    const std::lock_guard lock{mutex_};
    is_changed_ = true;
    changed_.notify_all();
  });
  worker_ = std::jthread{[this](const std::stop_token& stop) { work(stop); }};
}

void BackupLocationController::stop() {
  if (!worker_.joinable()) return;
  worker_.request_stop();
  store_.stop();
  worker_.join();
}

void BackupLocationController::work(const std::stop_token& stop) {
  std::unique_lock lock{mutex_};
  while (!stop.stop_requested()) {
    is_changed_ = false;
    lock.unlock();
    const Clock::time_point next = process_all(stop);
    lock.lock();
    static_cast<void>(changed_.wait_until(lock, stop, next, [this] { return is_changed_; }));
  }
}

BackupLocationController::Clock::time_point BackupLocationController::process_all(
    const std::stop_token& stop) {
  Clock::time_point next = Clock::now() + kNever;
  std::map<std::string, TrackedLocation> gone = std::exchange(known_, {});
  const auto backup_locations = store_.backup_locations();
  for (const BackupLocation& location : backup_locations)
    if (auto kept = gone.extract(location.name.name)) known_.insert(std::move(kept));
  for (const BackupLocation& location : backup_locations) {
    if (stop.stop_requested()) return next;
    TrackedLocation* const known = track(location);
    if (known == nullptr) continue;
    const auto unchanged =
        std::chrono::duration_cast<std::chrono::milliseconds>(Clock::now() - known->since);
    const CheckPlan plan = plan_check(location, {.node = store_.node(),
                                                 .unchanged = unchanged,
                                                 .failures = known->failures,
                                                 .jitter = known->jitter});
    if (plan.step == CheckPlan::Stage::kNothing) continue;
    if (plan.wait.count() > 0) {
      next = std::min(next, Clock::now() + plan.wait);
      continue;
    }
    if (plan.step == CheckPlan::Stage::kClaim)
      claim(location, *known);
    else
      check(location, *known, stop);
    next = Clock::now();
  }
  return next;
}

BackupLocationController::TrackedLocation* BackupLocationController::track(
    const BackupLocation& location) {
  TrackedLocation& known = known_[location.name.name];
  if (known.uid == location.uid && known.superseded == location.resource_version) return nullptr;
  // The location has changed, so earlier failures no longer count.
  if (known.uid != location.uid || known.resource_version != location.resource_version)
    known = {.uid = location.uid,
             .resource_version = location.resource_version,
             .superseded = {},
             .since = Clock::now(),
             .jitter = jitter_()};
  known.superseded.clear();
  return &known;
}

void BackupLocationController::claim(const BackupLocation& location, TrackedLocation& known) {
  write(location, claimed_status(location, store_.node(), now()), known);
}

void BackupLocationController::check(const BackupLocation& location, TrackedLocation& known,
                                     const std::stop_token& stop) {
  const auto transfer = run_check(location);
  if (stop.stop_requested()) return;
  const CheckOutcome finding = evaluate_check(location, transfer, store_.node(), now());
  known.failures = finding.should_retry ? known.failures + 1 : 0;
  known.jitter = jitter_();
  known.since = Clock::now();
  if (!transfer)
    log::info(fmt::format("backup location {}: not checked: {}", to_string(location.name),
                          describe(transfer.error())));
  if (finding.status) write(location, *finding.status, known);
}

// The credentials are read here, and sent with the request [R-ONLINE-9].
Result<Transfer> BackupLocationController::run_check(const BackupLocation& location) {
  ASSIGN_OR_RETURN(auto opened, catalog_.open_location({}, location.name));
  opened.deadline_seconds = static_cast<std::uint32_t>(std::chrono::seconds{kCheckTimeout}.count());
  std::string repository = repository_for_check(opened.location);
  return transfers_.check(location.uid,
                          {.location = std::move(repository), .settings = std::move(opened)});
}

void BackupLocationController::write(const BackupLocation& location,
                                     const BackupLocationStatus& status, TrackedLocation& known) {
  const auto written = store_.write_status(location, status);
  known.since = Clock::now();
  if (!written) {
    // Another node has claimed the check, or the location was changed. The watch reports it.
    const bool is_lost = written.error().code == Code::kAborted;
    if (!is_lost && written.error().code != Code::kCancelled)
      log::warning(fmt::format("backup location {}: its status cannot be written: {}",
                               to_string(location.name), describe(written.error())));
    ++known.failures;
    return;
  }
  const bool is_new = !location.status || location.status->phase != status.phase;
  if (is_new)
    log::notice(fmt::format("backup location {} is {}{}{}", to_string(location.name),
                            to_string(status.phase), status.message.empty() ? "" : ": ",
                            status.message));
  if (written->resource_version == location.resource_version) return;
  known.superseded = location.resource_version;
  known.resource_version = written->resource_version;
}

}  // namespace lvmd::reconciler
