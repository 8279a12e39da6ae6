#include "lvmd/volumes/worker/erasure/erasures.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <csignal>
#include <fstream>
#include <system_error>

#include "lib/base/files.hpp"
#include "lib/base/log.hpp"
#include "lib/base/state_directory.hpp"
#include "lvmd/model/capacity/autoextend.hpp"
#include "lvmd/model/capacity/available.hpp"
#include "lvmd/model/health.hpp"
#include "lvmd/model/names.hpp"
#include "lvmd/volumes/worker/erasure/eraser.hpp"
#include "lvmd/volumes/worker/execution/device_checks.hpp"
#include "lvmd/volumes/worker/execution/volume_node.hpp"
#include "lvmd/volumes/worker/plan/checks.hpp"
#include "lvmd/volumes/worker/plan/commands.hpp"
#include "lvmd/volumes/worker/plan/removal.hpp"

namespace lvmd::volumes::worker {
namespace {

constexpr std::chrono::milliseconds kEraserInterval{200};
constexpr std::chrono::seconds kFirstErasureRetry{2};
constexpr std::chrono::seconds kLongestErasureRetry{30};
constexpr std::chrono::minutes kProgressLogInterval{1};
// While a pool waits, the eraser runs for this time between two reductions of its LV.
constexpr std::chrono::seconds kTimeBeforeReduction{3};
constexpr std::chrono::seconds kTimeBeforeMeasurement{10};
constexpr const char* kCheckpoints = "checkpoints";
constexpr const char* kWholeGroup = "anything";
constexpr const char* kFreedExtents = "freed extents";
constexpr const char* kForPool = "space for a thin pool";
constexpr const char* kAllFreeSpace = "the free space";

Status check_erasable(const model::VolumeGroup& group, const model::LogicalVolume& lv) {
  if (!lv.pool.empty()) RETURN_IF_ERROR(model::find_usable_pool(group, {.name = lv.pool}));
  RETURN_IF_ERROR(check_not_moving(lv));
  return check_no_dependents(group, lv);
}

model::Erase method_for(const model::LogicalVolume& lv) {
  // Zeros would allocate the whole thin volume.
  const bool discards = !lv.pool.empty() || model::erasure_of(lv) == model::ErasureKind::kDiscard;
  return discards ? model::Erase::kDiscard : model::Erase::kZero;
}

std::string rough_duration(double seconds) {
  if (seconds < 120) return fmt::format("{} s", std::max(1.0, std::ceil(seconds)));
  if (seconds < 7200) return fmt::format("{:.0f} min", seconds / 60);
  return fmt::format("{:.1f} h", seconds / 3600);
}

}  // namespace

std::optional<std::chrono::milliseconds> Erasures::due() const {
  if (!running_ && !examine_at_) return std::nullopt;
  TimePoint next = examine_at_.value_or(watch_at_);
  if (running_) next = std::min(next, watch_at_);
  return std::max(std::chrono::milliseconds{0}, std::chrono::ceil<std::chrono::milliseconds>(
                                                    next - std::chrono::steady_clock::now()));
}

bool Erasures::step() {
  if (running_) watch_eraser();
  const bool changed = examine_at_ && *examine_at_ <= std::chrono::steady_clock::now() && examine();
  watch_at_ = std::chrono::steady_clock::now() + kEraserInterval;
  report();
  return changed;
}

Status Erasures::reclaim_and_schedule(model::VgState& state) {
  if (!has_work(*state.group)) return {};
  busy_ = true;
  wake();
  return reclaimer_.reclaim_removed(state);
}

std::string Erasures::time_left(const model::VolumeGroup& group) {
  update_queue(group);
  report();
  return rough_duration(seconds_left_);
}

bool Erasures::has_work(const model::VolumeGroup& group) const {
  return model::pending_erasure_size(group).value != 0 || reclaimer_.has_pending_work();
}

std::filesystem::path Erasures::checkpoint_of(const model::LogicalVolume& lv) const {
  return directory_ / kCheckpoints / fmt::format("{}.{}.left", lv.name, lv.id);
}

model::Bytes Erasures::left_of(const model::LogicalVolume& lv) const {
  return read_checkpoint(checkpoint_of(lv), lv.size);
}

model::Bytes Erasures::reduced_size(const model::LogicalVolume& lv) const {
  if (!lv.pool.empty()) return lv.size;
  return std::min(lv.size,
                  model::to_bytes(model::round_up_to_extents(left_of(lv), extent_size_, lv.stripes),
                                  extent_size_));
}

std::uint32_t Erasures::rate_of(const std::string& pool) const {
  for (const model::DeviceClass& device_class : catalog_.device_classes)
    if (device_class.volume_group == executor_.volume_group() &&
        (device_class.thin_pool ? device_class.thin_pool->name == pool : pool.empty()))
      return device_class.erase_rate_mib;
  return model::kDefaultEraseRateMib;
}

std::uint32_t Erasures::limit_of(const model::LogicalVolume& lv) const {
  return pool_waits_ ? 0 : rate_of(lv.pool);
}

bool Erasures::may_try(const std::string& subject) const {
  const auto found = retries_.find(subject);
  return found == retries_.end() || found->second.retry_at <= std::chrono::steady_clock::now();
}

bool Erasures::record_result(const std::string& subject, const Status& outcome) {
  if (outcome) {
    retries_.erase(subject);
    return true;
  }
  RetryState& retry = retries_[subject];
  const std::string message =
      fmt::format("cannot erase {}: {}. lvmd keeps trying", subject, outcome.error().message);
  if (std::exchange(retry.message, message) != message)
    log::warning(message, {{log::kVg, executor_.volume_group()}});
  if (may_try(subject)) {
    retry.delay = std::clamp(2 * retry.delay, kFirstErasureRetry, kLongestErasureRetry);
    retry.retry_at = std::chrono::steady_clock::now() + retry.delay;
  }
  return false;
}

void Erasures::watch_eraser() {
  const model::LogicalVolume& lv = running_->lv;
  if (left_of(lv) != running_->left_at_start) retries_.erase(lv.path);
  const bool thin_waits = std::ranges::any_of(queue_, [this](const model::LogicalVolume& other) {
    return !other.pool.empty() && may_try(other.path);
  });
  const bool has_space_for_pool =
      pool_waits_ && reduced_size(lv) < lv.size &&
      std::chrono::steady_clock::now() - running_->since >= kTimeBeforeReduction;
  bool& is_interrupted = running_->is_interrupted;
  const bool delays_thin_volume = lv.pool.empty() && thin_waits;
  is_interrupted = is_interrupted || limit_of(lv) != running_->rate_mib || has_space_for_pool ||
                   delays_thin_volume;
  if (is_interrupted) running_->process.kill(SIGKILL);
  const auto ended = running_->process.try_wait();
  if (ended && !*ended) return;
  std::string said = read_all(running_->process.errors.get(), kEraserName).value_or("");
  if (!is_erased(lv) && !is_interrupted) {
    if (said.empty()) said = ended ? describe(**ended) : ended.error().message;
    record_result(lv.path, fail(Code::kInternal, "{}: {}", kEraserName, said));
  } else if (!said.empty()) {
    log::warning(fmt::format("{}: {}", lv.path, said),
                 {{log::kVg, executor_.volume_group()}, {log::kLv, lv.name}});
  }
  running_.reset();
  wake();
}

bool Erasures::examine() {
  examine_at_.reset();
  // The server reports when the group appears.
  if (!busy_ && !group_.access()) return false;
  const TimePoint begin = std::chrono::steady_clock::now();
  model::VgState state = group_.read();
  const std::uint64_t seqno = state.group ? state.group->seqno : 0;
  if (state.group) update_queue(*state.group);
  // A commit without a PV would mark the PV as missing until an administrator restores it.
  if (busy_ && state.group && record_result(kWholeGroup, model::check_complete(*state.group))) {
    advance(state);
    if (state.group) update_queue(*state.group);
  }
  if (busy_ && !state.group) record_result(kWholeGroup, std::unexpected(state.group.error()));
  // An overdue retry waits for the eraser or for the VG. Both trigger another examine().
  for (const auto& [subject, retry] : retries_)
    if (retry.retry_at > begin)
      examine_at_ = std::min(examine_at_.value_or(retry.retry_at), retry.retry_at);
  return state.group && state.group->seqno != seqno;
}

void Erasures::update_queue(const model::VolumeGroup& group) {
  for (const model::LogicalVolume& lv : queue_)
    if (group.find(lv.name) == nullptr) retries_.erase(lv.path);
  queue_.clear();
  for (const model::LogicalVolume& lv : group.logical_volumes) {
    if (model::erasure_of(lv)) queue_.push_back(lv);
    if (lv.role == model::LvRole::kThinPool)
      allocated_[lv.name] = {static_cast<std::uint64_t>(
          static_cast<double>(lv.size.value) * (lv.usage ? lv.usage->data_percent / 100 : 1))};
  }
  extent_size_ = group.extent_size;
  pool_waits_ = std::ranges::any_of(
      model::autoextended_pools(catalog_, group.name),
      [&group](const auto* pool) { return model::next_extension(group, *pool).awaits_erasure; });
  // A full pool must not wait for hours of zeroing.
  std::ranges::sort(queue_, {}, [](const model::LogicalVolume& lv) {
    return std::pair{lv.pool.empty(), std::string_view{lv.name}};
  });
  free_space_to_erase_ = reclaimer_.free_space_to_erase(group);
  busy_ = has_work(group);
  if (!busy_) retries_.clear();
  if (!pool_waits_) retries_.erase(kForPool);
  if (std::error_code error; queue_.empty())
    std::filesystem::remove_all(directory_ / kCheckpoints, error);
}

void Erasures::advance(model::VgState& state) {
  const model::Bytes free = state.group->free();
  if (may_try(kFreedExtents)) record_result(kFreedExtents, reclaimer_.reclaim_removed(state));
  for (const model::LogicalVolume& lv : queue_) {
    if (running_ || !state.group) break;
    if (may_try(lv.path)) free_erased(lv, state);
  }
  // The pool grows before anything else takes the space or the disk's time.
  if (pool_waits_ && state.group && state.group->free() > free) return wake();
  if (state.group && may_try(kAllFreeSpace)) {
    const Status useful =
        free_space_to_erase_ ? model::check_erase_is_zero(catalog_, state.name) : Status{};
    record_result(kAllFreeSpace, useful ? reclaimer_.advance_free_space(state) : useful);
  }
  if (!running_ && state.group) start_next(state);
}

void Erasures::free_erased(const model::LogicalVolume& lv, model::VgState& state) {
  if (!is_erased(lv)) {
    // A failed reduction does not stop the erasure, which frees all the space at its end.
    if (pool_waits_ && reduced_size(lv) < lv.size) record_result(kForPool, reduce(lv, state));
    return;
  }
  Status done = check_erasable(*state.group, lv);
  if (done) done = remover_(lv, state);
  if (!record_result(lv.path, done)) return;
  std::error_code error;
  std::filesystem::remove(checkpoint_of(lv), error);
  log::info(fmt::format("erased and removed {}", lv.path),
            {{log::kVg, state.name}, {log::kLv, lv.name}});
}

// An inactive LV changes in one commit, so no crash leaves a device on extents that are free.
Status Erasures::reduce(const model::LogicalVolume& lv, model::VgState& state) {
  RETURN_IF_ERROR(check_erasable(*state.group, lv));
  RETURN_IF_ERROR(check_unused(*state.group, lv));
  const std::string path = executor_.path(lv.name);
  const model::Extents extents{reduced_size(lv).value / extent_size_.value};
  RETURN_IF_ERROR(executor_.run(deactivate_command(path).without_udev_sync()));
  has_fs_option_ =
      has_fs_option_ || executor_.accepts(reduce_command(path, extents, true).flag("--test"));
  Status done = executor_.run(reduce_command(path, extents, has_fs_option_));
  state = group_.read();
  return done;
}

void Erasures::start_next(model::VgState& state) {
  update_queue(*state.group);
  for (const model::LogicalVolume& lv : queue_) {
    if (is_erased(lv) || !may_try(lv.path)) continue;
    if (const Status started = start(lv, state); !started) {
      record_result(lv.path, started);
      // A request may run before the next LV is tried.
      wake();
    }
    return;
  }
}

Status Erasures::start(const model::LogicalVolume& lv, model::VgState& state) {
  RETURN_IF_ERROR(check_erasable(*state.group, lv));
  RETURN_IF_ERROR(check_unused(*state.group, lv));
  limit_backlog(lv.name, executor_);
  for (const lvm::LvmCommand& command :
       make_writable_commands(state.name, lv, needs_udev_sync(*state.group, lv)))
    RETURN_IF_ERROR(executor_.run(command));
  state = group_.read();
  if (!state.group) return std::unexpected(state.group.error());
  const model::LogicalVolume* const active = state.group->find(lv.name);
  if (active == nullptr || !active->is_active())
    return fail(Code::kInternal, "LVM did not activate the volume: check volume_list in lvm.conf");
  ASSIGN_OR_RETURN(const auto node, kernel_node(*active->device));
  const EraserJob job{.node = node,
                      .uuid = model::dm_device_uuid(state.group->id, lv.id),
                      .size = lv.size,
                      .method = method_for(lv),
                      .rate_mib = limit_of(lv),
                      .is_thin = !lv.pool.empty(),
                      .checkpoint = checkpoint_of(lv)};
  const model::Bytes left = left_of(lv);
  ASSIGN_OR_RETURN(auto process, start_eraser(job));
  running_.emplace(Running{
      .lv = lv, .rate_mib = job.rate_mib, .left_at_start = left, .process = std::move(process)});
  log::info(fmt::format("erasing {} ({}): at most {} of {} bytes are left", lv.path,
                        model::name_of(job.method), left.value, lv.size.value),
            {{log::kVg, state.name}, {log::kLv, lv.name}});
  return {};
}

void Erasures::report() {
  // The disk may be slower than the limit.
  double measured = HUGE_VAL;
  if (running_ && method_for(running_->lv) == model::Erase::kZero) {
    const std::chrono::duration<double> time = std::chrono::steady_clock::now() - running_->since;
    const model::Bytes done =
        model::minus_floor_zero(running_->left_at_start, left_of(running_->lv));
    if (time > kTimeBeforeMeasurement && done.value != 0)
      measured = static_cast<double>(done.value) / time.count();
  }
  std::uint64_t left = 0;
  seconds_left_ = 0;
  const auto add = [&](model::Bytes bytes, model::Erase method, const std::string& pool) {
    const auto limit = static_cast<double>(erasure_speed(method, rate_of(pool)));
    left += bytes.value;
    seconds_left_ += static_cast<double>(bytes.value) /
                     (method == model::Erase::kZero ? std::min(limit, measured) : limit);
  };
  add(free_space_to_erase_.value_or(model::Bytes{}), model::Erase::kZero, "");
  for (const model::LogicalVolume& lv : queue_)
    add(std::min(left_of(lv), lv.pool.empty() ? lv.size : allocated_[lv.pool]), method_for(lv),
        lv.pool);
  std::string text;
  if (!queue_.empty() || free_space_to_erase_ || !retries_.empty())
    text = fmt::format("volume group {} is erasing {}: {} MiB left, about {}",
                       executor_.volume_group(),
                       free_space_to_erase_ ? "its free space" : "removed volumes", left >> 20U,
                       rough_duration(seconds_left_));
  if (pool_waits_) text += "; a thin pool waits for the space, so the rate limit is lifted";
  if (!retries_.empty()) text += "; " + retries_.begin()->second.message;
  if (retries_.size() > 1)
    text += fmt::format("; see the log for {} more errors", retries_.size() - 1);
  if (std::exchange(reported_, text) == text) return;
  events_.erasure_changed(text, left, retries_.size());
  if (free_space_to_erase_) std::ofstream{directory_ / kFreeSpaceProgress} << text << '\n';
  if (const TimePoint now = std::chrono::steady_clock::now(); !text.empty() && now >= log_at_) {
    log::info(text, {{log::kVg, executor_.volume_group()}});
    log_at_ = now + kProgressLogInterval;
  }
}

}  // namespace lvmd::volumes::worker
