#include "reconciler/moves/move_controller.hpp"

#include "lib/client/lvmd_client.hpp"
#include "lib/kube/kube_api.hpp"

namespace lvmd::reconciler {

MoveController::MoveController(const Setup& setup, VolumeStore& store,
                               client::VolumeService& volumes, TlsIdentity identity,
                               kube::StopSignal stop)
    : identity_(std::move(identity)),
      stop_(std::move(stop)),
      lvmd_(setup.lvmd_socket, client::kCallTimeout),
      http_(setup.access, stop_.fd()),
      services_{.store = store,
                .volumes = volumes,
                .lvmd = lvmd_,
                .identity = identity_,
                .full_rounds = full_rounds_,
                .address = setup.address,
                .request =
                    [this](const kube::HttpRequest& request) {
                      const std::lock_guard lock{http_mutex_};
                      return kube::body_of(http_.send(request));
                    },
                .listen = [this] { return listen(); }} {}

void MoveController::changed(const Key& key) {
  const std::lock_guard lock{mutex_};
  if (is_stopped_) return;
  std::erase_if(tasks_, [](const auto& one) { return one.second.has_ended; });
  if (const auto found = tasks_.find(key); found != tasks_.end()) return found->second.task->wake();
  if (const auto object = services_.store.get(key); !object || !needs_move_task(*object)) return;
  Running& running = tasks_[key];
  running.task = std::make_unique<MoveTask>(services_, key);
  running.thread =
      std::jthread{[this, key, &running](const std::stop_token& stop) { run(stop, key, running); }};
}

void MoveController::run(const std::stop_token& stop, const Key& key, Running& running) {
  const auto needed = [&] {
    auto object = services_.store.get(key);
    return !stop.stop_requested() && object && needs_move_task(*object) ? object : std::nullopt;
  };
  for (;;) {
    while (const auto object = needed()) running.task->step(*object, stop);
    running.task->finish();
    // changed() starts no second task while this one exists. So the object is checked again under
    // the lock, or a change during finish() would be lost.
    const std::lock_guard lock{mutex_};
    running.has_ended = !needed();
    if (running.has_ended) return;
  }
}

void MoveController::stop() {
  {
    const std::lock_guard lock{mutex_};
    is_stopped_ = true;
    for (auto& [key, running] : tasks_) running.thread.request_stop();
  }
  stop_.raise();
  lvmd_.cancel_all();
  for (auto& [key, running] : tasks_)
    if (running.thread.joinable()) running.thread.join();
}

Result<std::shared_ptr<TlsListener>> MoveController::listen() {
  const std::lock_guard lock{listener_mutex_};
  if (auto open = listener_.lock()) return open;
  auto opened = TlsListener::open(
      identity_, services_.address,
      [this](const std::string& id, const std::string& fingerprint) {
        return is_target(id, fingerprint);
      },
      [this](const std::string& id, std::unique_ptr<client::Channel> connection) {
        const auto source = find_source(id);
        const std::lock_guard tasks_lock{mutex_};
        if (const auto found = source ? tasks_.find(source->key) : tasks_.end();
            found != tasks_.end())
          found->second.task->deliver(std::move(connection));
      });
  if (opened) listener_ = *opened;
  return opened;
}

std::optional<LogicalVolume> MoveController::find_source(const std::string& id) {
  const std::lock_guard lock{mutex_};
  for (const auto& [key, running] : tasks_)
    if (auto object = services_.store.get(key); object && object->spec.move_to &&
                                                object->spec.move_to->volume_id == id &&
                                                object->spec.move_to->serves())
      return object;
  return std::nullopt;
}

bool MoveController::is_target(const std::string& id, const std::string& fingerprint) {
  const auto source = find_source(id);
  if (!source || !source->spec.move_to) return false;
  const auto target = services_.store.reread({source->key.group, source->spec.move_to->name});
  return target && target->volume_id() == id && move_status(*target, id).fingerprint == fingerprint;
}

}  // namespace lvmd::reconciler
