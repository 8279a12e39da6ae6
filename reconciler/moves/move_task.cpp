#include "reconciler/moves/move_task.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "lib/api/backoff.hpp"
#include "lib/api/text_limit.hpp"
#include "lib/base/log.hpp"
#include "lib/kube/json_member.hpp"
#include "lib/kube/kube_api.hpp"
#include "lib/kube/object_json.hpp"

namespace lvmd::reconciler {
namespace {

using std::chrono::seconds;

const std::string& move_id(const LogicalVolume& object) {
  return object.spec.move_to ? object.spec.move_to->volume_id : object.volume_id();
}

std::string confirmation_request(const LogicalVolume& object) {
  return truncate_text(annotation_of(object, kConfirmAnnotation), kStatusFieldBytes);
}

}  // namespace

bool needs_move_task(const LogicalVolume& object) {
  // The deletion of a sealed source may never be confirmed, so its move must still end.
  const bool ends = object.spec.move_to && !object.spec.move_to->serves();
  if ((object.removal_wanted && !ends) || !has_volume(object)) return false;
  // A person can end even a permanent seal, and a disk can return.
  if (object.spec.move_to) return true;
  if (object.spec.move_from.empty()) return false;
  const MoveStatus status = move_status(object, object.volume_id());
  return !is_usable(status.state) || status.confirmed != confirmation_request(object);
}

void MoveTask::wake() {
  const std::lock_guard lock{mutex_};
  is_woken_ = true;
  changed_.notify_all();
}

void MoveTask::deliver(std::unique_ptr<client::Channel> connection) {
  const std::lock_guard lock{mutex_};
  connection_ = std::move(connection);
  changed_.notify_all();
}

void MoveTask::wait(std::chrono::milliseconds time) {
  std::unique_lock lock{mutex_};
  changed_.wait_for(lock, stop_, time, [this] { return is_woken_ || (connection_ && listener_); });
  is_woken_ = false;
}

Result<LogicalVolume> MoveTask::current() {
  auto object = services_.store.get(key_);
  const std::lock_guard lock{mutex_};
  if (stop_.stop_requested() || connection_ || !object || object->uid != uid_ ||
      !needs_move_task(*object) || move_id(*object) != status_.id ||
      (object->spec.move_to && !object->spec.move_to->serves()))
    return fail(Code::kCancelled, "the round is no longer wanted");
  if (rate_ && object->spec.move_to && rate_ != object->spec.move_to->bytes_per_second)
    return fail(Code::kCancelled, "the round resumes with another rate limit");
  return *std::move(object);
}

// A relay calls this for each buffer.
Status MoveTask::proceed() {
  if (Clock::now() - checked_at_ < seconds{1}) return {};
  RETURN_IF_ERROR(current());
  checked_at_ = Clock::now();
  return {};
}

Status MoveTask::report() {
  status_.message = truncate_text(status_.message);
  status_.without_rounds = truncate_text(status_.without_rounds, kStatusFieldBytes);
  if (status_ == reported_) return {};
  reported_.reset();
  RETURN_IF_ERROR(
      services_.request({.method = "PATCH",
                         .path = kube::status_path(key_),
                         .body = kube::to_body({{"metadata", {{"uid", uid_}}},
                                                {"status", {{"move", kube::to_json(status_)}}}})}));
  reported_ = status_;
  return {};
}

void MoveTask::step(const LogicalVolume& object, const std::stop_token& stop) {
  stop_ = stop;
  if (object.uid != uid_ || move_id(object) != status_.id) {
    finish();
    uid_ = object.uid;
    is_source_ = object.spec.move_to.has_value();
    status_ = {.id = move_id(object), .fingerprint = services_.identity.fingerprint()};
    connected_at_ = used_at_ = Clock::now();
    is_refused_ = false;
  }
  // A restore of etcd can have replaced the status.
  if (object.status.move.fingerprint != status_.fingerprint ||
      object.status.move.state != status_.state ||
      object.status.move.confirmed != status_.confirmed)
    reported_.reset();
  const Status done = work(object);
  rate_.reset();
  if (!done && done.error().code == Code::kCancelled) return wait(std::chrono::milliseconds{100});
  failures_ = done ? 0 : failures_ + 1;
  if (done) return;
  // Other sources must not wait for a move that keeps failing.
  if (failures_ > 1) end_turn();
  // The first failure is often the restart of the other end.
  if (failures_ > 1 || is_refused_) {
    if (status_.message != truncate_text(done.error().message))
      log::warning(
          fmt::format("{}: move {}: {}", to_string(key_), status_.id, done.error().message));
    status_.message = done.error().message;
    if (status_.state == MoveState::kSynced) status_.state = MoveState::kCopying;
    if (is_refused_) status_.state = MoveState::kRefused;
    static_cast<void>(report());
  }
  pause(stop_, retry_after(failures_, random_jitter(), {.longest = seconds{10}}));
}

void MoveTask::finish() {
  end_turn();
  listener_.reset();
  deliver(nullptr);
  // lvmd removes the snapshots of a removed volume itself.
  if (client_ && is_source_ && !stop_.stop_requested())
    if (const Status removed = client_->execute(client::EndStep::kRemoveSnapshots);
        !removed && removed.error().code != Code::kNotFound)
      log::warning(fmt::format("{}: move {}: remove its snapshots with lvmctl: {}", to_string(key_),
                               status_.id, removed.error().message));
  client_.reset();
}

Status MoveTask::work(const LogicalVolume& object) {
  if (!client_) {
    client::VolumeName name{object.volume_id(), object.spec.device_class};
    // The object names a volume group, or was imported.
    if (name.device_class.empty()) {
      ASSIGN_OR_RETURN(const auto inventory, services_.volumes.inventory());
      const auto found = std::ranges::find(inventory.volumes, name.name, &ListedVolume::name);
      if (found != inventory.volumes.end()) name.device_class = found->device_class;
    }
    client_.emplace(services_.lvmd, std::move(name), status_.id);
  }
  ASSIGN_OR_RETURN(auto volume, client_->find());
  if (volume && volume->readable() && (is_source_ || volume->complete()))
    status_.confirmed = confirmation_request(object);
  if (!volume) status_.message = fmt::format("it has no volume {}", object.volume_id());
  return is_source_ ? work_as_source(object, std::move(volume))
                    : work_as_target(object, std::move(volume));
}

}  // namespace lvmd::reconciler
