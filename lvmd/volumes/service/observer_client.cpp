#include "lvmd/volumes/service/observer_client.hpp"

#include <utility>

#include "lib/base/log.hpp"
#include "lvmd/ipc/channel.hpp"
#include "lvmd/ipc/convert.hpp"

namespace lvmd::volumes {
namespace {

using std::chrono_literals::operator""ms;

// This is less than half of the time by which an observer postpones a read.
constexpr auto kAnnouncementInterval = 200ms;

}  // namespace

void ObserverClient::attach(ipc::Channel channel) {
  detach();
  {
    const std::lock_guard lock{mutex_};
    channel_ = std::move(channel);
    states_ = {};
    announced_ = {};
    attached_ = true;
  }
  reader_ = std::thread{[this] {
    read_events();
    attached_ = false;
    changed_();
  }};
  changed_();
}

void ObserverClient::detach() {
  if (!reader_.joinable()) return;
  channel_.shutdown();
  reader_.join();
}

void ObserverClient::announce_change() {
  const std::lock_guard lock{mutex_};
  const MonotonicTime now = monotonic_now();
  if (!attached_ || now - announced_ < kAnnouncementInterval) return;
  announced_ = now;
  internal::ObserverRequest request;
  request.mutable_change_begun();
  // If the observer has exited, there is no read to postpone.
  static_cast<void>(channel_.send(request));
}

void ObserverClient::read_events() {
  for (;;) {
    const auto received = receive_or_trim<internal::ObserverEvent>(channel_);
    if (!received) {
      log::error(fmt::format("the channel to the observer of volume group {} is broken: {}",
                             volume_group_, received.error().message),
                 {{log::kVg, volume_group_}});
      // The observer exits when its channel closes, and the supervisor restarts it.
      channel_.shutdown();
      return end_step();
    }
    if (!*received) {
      log::notice(fmt::format("the observer of volume group {} has ended", volume_group_),
                  {{log::kVg, volume_group_}});
      return end_step();
    }
    handle((*received)->message);
  }
}

void ObserverClient::handle(const internal::ObserverEvent& event) {
  switch (event.event_case()) {
    case internal::ObserverEvent::kBusy:
      step_.begin(event.busy());
      return step_begun_();
    case internal::ObserverEvent::kIdle:
      return end_step();
    case internal::ObserverEvent::kState:
      return apply_state(event.state());
    case internal::ObserverEvent::EVENT_NOT_SET:
      break;
  }
  log::warning("dropped an unknown event from the observer", {{log::kVg, volume_group_}});
}

void ObserverClient::apply_state(const internal::VgState& state) {
  auto read = states_.read(state);
  if (read && read->name == volume_group_) return read_model_.apply(std::move(*read));
  log::error(
      fmt::format("ignored a state update from the observer of volume group {}: {}", volume_group_,
                  read ? "it describes volume group " + read->name : read.error().message),
      {{log::kVg, volume_group_}});
  // Later states may be deltas to this one. Closing the channel restarts the observer.
  channel_.shutdown();
}

void ObserverClient::end_step() {
  const auto ended = step_.end();
  if (ended && ended->is_stuck(monotonic_now())) changed_();
}

}  // namespace lvmd::volumes
