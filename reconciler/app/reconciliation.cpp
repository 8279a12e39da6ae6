#include "reconciler/app/reconciliation.hpp"

#include <fmt/format.h>

#include <string>
#include <string_view>
#include <utility>

#include "lib/base/log.hpp"
#include "lib/base/result.hpp"
#include "reconciler/snapshots/plan.hpp"
#include "reconciler/snapshots/snapshot_status.hpp"
#include "reconciler/volumes/failure.hpp"
#include "reconciler/volumes/plan.hpp"

namespace lvmd::reconciler {
namespace {

std::string_view logged_id(const LogicalVolume& object) {
  return object.uid.empty() ? std::string_view{"-"} : object.volume_id();
}

// Logs the step that a dry run skips.
void log_plan(const Step& step, const LogicalVolume& object) {
  std::string line = fmt::format("{} {}: dry run, would {}", to_string(object.key),
                                 logged_id(object), traits_of(step).name);
  if (const auto status = written_status(step, object); status && !status->message.empty())
    line += fmt::format(": {}", status->message);
  log::notice(line);
}

void log_step(const Step& step, const LogicalVolume& object, const Status& result,
              std::chrono::microseconds duration) {
  const Code code = result ? Code::kOk : result.error().code;
  std::string line =
      fmt::format("{} {}: {} {} in {} ms", to_string(object.key), logged_id(object),
                  traits_of(step).name, std::string_view{to_string(code)}, duration.count() / 1000);
  if (!result) line += fmt::format(": {}", describe(result.error()));
  const auto priority = traits_of(step).is_periodic ? log::Priority::kDebug : log::Priority::kInfo;
  log::write(result ? priority : log::Priority::kWarning, line,
             {{log::kLv, object.volume_id()},
              {log::kCode, std::string{to_string(code)}},
              {log::kDuration, fmt::format("{}", duration.count())}});
}

}  // namespace

Step plan(const LogicalVolume& desired, const VolumeObserved& volume,
          const SnapshotObserved& snapshot) {
  VolumeStep step = plan_volume(desired, volume, constrain_volume(desired, snapshot, volume));
  if (!std::holds_alternative<Yield>(step)) return step;
  return plan_snapshot(desired, snapshot, volume);
}

namespace {

// The longest sequence has fewer steps, so only an lvmd that returns OK without doing the work
// reaches this limit. The backoff then prevents a busy loop [R-RUN-5].
constexpr int kMaxSteps = 12;
// A restore adds three lookups, the Start call and three status writes.
constexpr int kMaxOnlineSteps = 24;

// These steps begin a new CSI state or end the object, so the state is written first [R-CSI-5].
bool needs_csi_status(const Step& step) {
  return get_kind<Create>(step) != nullptr || get_kind<CreateSnapshot>(step) != nullptr ||
         get_kind<Resize>(step) != nullptr || get_kind<Remove>(step) != nullptr ||
         get_kind<RemoveFinalizer>(step) != nullptr;
}

}  // namespace

Reconciliation::Reconciliation(VolumeStore& store, client::VolumeService& service,
                               ObjectProgress progress, std::stop_token stop, Mode mode,
                               OnlineServices online, const UseTable* uses)
    : store_(store),
      progress_(std::move(progress)),
      stop_(std::move(stop)),
      mode_(mode),
      online_(online),
      volumes_(store, service, progress_),
      snapshots_(online_, store, service, progress_),
      writer_(store, progress_, volumes_, snapshots_, uses) {}

void Reconciliation::reset() {
  volumes_.reset();
  snapshots_.reset();
}

ReconcileResult Reconciliation::run() {
  const int max_steps = online_.are_enabled() ? kMaxOnlineSteps : kMaxSteps;
  for (int taken = 0; taken < max_steps; ++taken) {
    if (stop_.stop_requested()) return ReconcileResult::kRetry;
    snapshots_.update_progress_due();
    const Step step = plan(object(), volumes_.observed(), snapshots_.observed());
    const bool is_settled = get_kind<Nothing>(step) != nullptr;
    if (is_settled || set_wait_if_needed(step)) {
      if (const Status updated = update_csi(); !updated) {
        if (const auto result = after_store_error(updated.error())) return *result;
        continue;
      }
      return is_settled || mode_ == Mode::kDryRun ? ReconcileResult::kSettled
                                                  : ReconcileResult::kWaiting;
    }
    if (mode_ == Mode::kDryRun && !traits_of(step).is_read_only) {
      log_plan(step, object());
      return ReconcileResult::kSettled;
    }
    // The step runs even if writing the CSI status fails.
    if (needs_csi_status(step)) static_cast<void>(update_csi());
    if (const auto result = after_step(step, execute_and_log(step))) return *result;
  }
  log::error(fmt::format("{}: reconciliation did not finish within {} steps; trying again later",
                         to_string(object().key), max_steps));
  return ReconcileResult::kRetry;
}

Status Reconciliation::update_csi() {
  if (mode_ == Mode::kDryRun || !writer_.is_csi_outdated()) return {};
  return execute_and_log(VolumeStep{WriteStatus{object().status}});
}

Status Reconciliation::execute(const Step& step) {
  if (auto status = written_status(step, object())) return writer_.write(std::move(*status));
  if (const auto* const own = std::get_if<VolumeStep>(&step)) return volumes_.execute(*own);
  return snapshots_.execute(std::get<SnapshotStep>(step), volumes_);
}

Status Reconciliation::execute_and_log(const Step& step) {
  const auto begin = std::chrono::steady_clock::now();
  Status result = execute(step);
  const auto duration = std::chrono::steady_clock::now() - begin;
  log_step(step, object(), result, std::chrono::duration_cast<std::chrono::microseconds>(duration));
  return result;
}

std::optional<ReconcileResult> Reconciliation::after_step(const Step& step, const Status& result) {
  if (result) {
    const bool is_last =
        get_kind<RemoveFinalizer>(step) != nullptr || get_kind<Abandon>(step) != nullptr;
    return is_last ? std::optional{ReconcileResult::kGone} : std::nullopt;
  }
  switch (traits_of(step).failure) {
    case FailureDomain::kStore:
      return after_store_error(result.error());
    case FailureDomain::kVolume:
      return after_volume_error(result.error());
    case FailureDomain::kTransfer:
      return after_transfer_error(step, result.error());
  }
  return ReconcileResult::kRetry;
}

// [R-FAIL-7]: after the first conflict, the object is planned again at once.
std::optional<ReconcileResult> Reconciliation::after_store_error(const Error& error) {
  if (error.code == Code::kNotFound) return after_deletion();
  if (error.code != Code::kAborted || std::exchange(reread_, true)) return ReconcileResult::kRetry;
  auto newer = store_.reread(object().key);
  if (!newer)
    return newer.error().code == Code::kNotFound ? after_deletion() : ReconcileResult::kRetry;
  // Another object has the name now.
  if (newer->uid != object().uid) volumes_.remove_new_volume();
  progress_.request_changed = progress_.request_changed || !same_request(*newer, object());
  progress_.replace(std::move(*newer));
  reset();
  return std::nullopt;
}

ReconcileResult Reconciliation::after_deletion() {
  volumes_.remove_new_volume();
  return ReconcileResult::kGone;
}

ReconcileResult Reconciliation::after_volume_error(const Error& error) {
  report(error, VolumeStep{WriteStatus{failed_status(object(), error)}});
  return is_refused_creation(object(), error) ? ReconcileResult::kRefused : ReconcileResult::kRetry;
}

// Without a volume, the error is a creation failure. If the object has a volume but no transfer
// yet, no condition can report the error.
ReconcileResult Reconciliation::after_transfer_error(const Step& step, const Error& error) {
  if (get_kind<FollowTransfer>(step) != nullptr && is_unavailable(error)) {
    // The transfer continues without lvmd. Its state is read again when lvmd is back.
    wait_ = kProgressInterval;
    return ReconcileResult::kWaiting;
  }
  const bool has_transfer = object().status.snapshot || has_volume(object());
  if (!has_transfer)
    report(error, VolumeStep{WriteStatus{failed_status(object(), error)}});
  else if (object().status.snapshot || !object().restore_from.empty())
    report(error, SnapshotStep{WriteSnapshotStatus{blocked_update(object(), error)}});
  return ReconcileResult::kRetry;
}

bool Reconciliation::set_wait_if_needed(const Step& step) {
  const auto wait = snapshots_.delay_before(step);
  if (!wait) return false;
  wait_ = *wait;
  if (const auto* const transfer = get_kind<AwaitTransfer>(step))
    awaited_ = TransferName{transfer->operation, object().volume_id()};
  return true;
}

void Reconciliation::report(const Error& error, const Step& write) {
  if (mode_ == Mode::kDryRun || stop_.stop_requested() || is_unavailable(error)) return;
  if (progress_.failures == 0 && is_transient(error.code)) return;
  if (written_status(write, object()) != object().status)
    static_cast<void>(execute_and_log(write));  // The retry writes it again.
}

}  // namespace lvmd::reconciler
