// The part of move_task.hpp that requests rounds, and writes them to the target.
#include <algorithm>

#include "reconciler/moves/move_task.hpp"

namespace lvmd::reconciler {

using std::chrono::seconds;

Status MoveTask::work_as_target(const LogicalVolume& object, std::optional<v1::MoveState> volume) {
  const auto source = services_.store.reread({key_.group, object.spec.move_from});
  if (!source && source.error().code != Code::kNotFound) return std::unexpected(source.error());
  // Only csi-controller writes a spec, so this authenticates the source's object.
  const bool is_linked =
      source && source->spec.move_to && source->spec.move_to->volume_id == status_.id;
  const MoveStatus peer = is_linked ? move_status(*source, status_.id) : MoveStatus{};
  const auto [step, state] = client::plan_target(
      {.volume = volume,
       .source_action = is_linked ? std::optional{source->spec.move_to->action} : std::nullopt,
       .source_state = peer.state,
       .is_without_rounds = !status_.without_rounds.empty(),
       .is_failing = !status_.message.empty(),
       .is_refused = is_refused_});
  status_.state = state;
  status_.data_time.clear();
  if (volume) {
    status_.rounds = volume->checkpoint().rounds();
    status_.data_time = volume->data_time();
  }
  if (is_usable(state) || (state == MoveState::kFilled && step == client::EndStep::kWait)) {
    status_.message.clear();
    status_.done_bytes = status_.total_bytes = status_.seconds_left = 0;
  }
  RETURN_IF_ERROR(report());
  if (step != client::EndStep::kRound && step != client::EndStep::kWait)
    return client_->execute(step);
  if (step == client::EndStep::kWait || peer.address.empty()) {
    // The source's object is not watched, and a pod waits for a filled target.
    const auto idle = Clock::now() - connected_at_;
    if (state == MoveState::kFilled && idle < seconds{10})
      wait(std::chrono::milliseconds{50});
    else
      wait(seconds{idle > kLongestSilence ? 10 : 1});
    return {};
  }

  if (!volume->pool_problem().empty()) {
    is_refused_ = volume->checkpoint().ByteSizeLong() == 0;
    return fail(Code::kResourceExhausted, "{}: extend it", volume->pool_problem());
  }
  const Status received = request_round(*volume, peer, source->spec.move_to->bytes_per_second);
  connected_at_ = Clock::now();
  is_refused_ = !received && received.error().code == Code::kFailedPrecondition &&
                received.error().reason.empty();
  return received;
}

Status MoveTask::request_round(const v1::MoveState& target, const MoveStatus& peer,
                               std::uint64_t rate) {
  const client::Proceed is_wanted = [this] { return proceed(); };
  ASSIGN_OR_RETURN(const auto channel, services_.identity.connect(peer.address, status_.id,
                                                                  peer.fingerprint, is_wanted));
  v1::RoundRequest request = client::MoveClient::request(target);
  request.set_synced(status_.state == MoveState::kSynced);
  v1::RoundOffer offer;
  RETURN_IF_ERROR(client::send_message(*channel, request, is_wanted));
  RETURN_IF_ERROR(client::receive_message(*channel, offer, is_wanted));
  RETURN_IF_ERROR(client::check_fits(target, offer));
  if (!offer.name().empty()) return receive_round(offer, rate, *channel);
  if (!offer.without_rounds().empty()) status_.without_rounds = offer.without_rounds();
  status_.message.clear();
  // A source that responds at once must not make this a busy loop.
  wait(std::chrono::milliseconds{100});
  return {};
}

Status MoveTask::receive_round(const v1::RoundOffer& offer, std::uint64_t rate,
                               client::Channel& source) {
  if (!offer.last()) status_.without_rounds.clear();
  if (offer.stream().base().empty()) status_.rounds = 0;
  if (!offer.last() && status_.rounds < client::kRoundsUntilSynced)
    status_.state = MoveState::kCopying;
  const auto begin = Clock::now();
  const auto elapsed = [begin] {
    return std::chrono::duration<double>(Clock::now() - begin).count();
  };
  auto reported_at = begin;
  std::optional<std::uint64_t> first_done;
  std::uint64_t last_done = 0;
  RETURN_IF_ERROR(client_->receive(offer, rate, source, [&](const v1::Progress& progress) {
    if (std::exchange(last_done, progress.done_bytes()) != progress.done_bytes())
      connected_at_ = Clock::now();
    // A connection can outlive its node, for example behind a proxy.
    if (Clock::now() - std::max(begin, connected_at_) > kLongestSilence) {
      status_.message = "the source has sent nothing for two minutes";
      static_cast<void>(report());
    }
    if (progress.total_bytes() == 0) return proceed();
    if (!first_done) first_done = progress.done_bytes();
    if (Clock::now() - reported_at < kMoveProgressInterval || progress.done_bytes() <= *first_done)
      return proceed();
    reported_at = Clock::now();
    failures_ = 0;
    status_.message.clear();
    status_.done_bytes = progress.done_bytes();
    status_.total_bytes = progress.total_bytes();
    const double left = elapsed() *
                        static_cast<double>(progress.total_bytes() - progress.done_bytes()) /
                        static_cast<double>(progress.done_bytes() - *first_done);
    status_.seconds_left = static_cast<std::uint64_t>(std::min(left, 1e9)) + 1;
    // The copy goes on while the API server is down.
    static_cast<void>(report());
    return proceed();
  }));
  status_.message.clear();
  status_.done_bytes = status_.total_bytes = 0;
  status_.seconds_left = static_cast<std::uint64_t>(elapsed()) + 1;
  return {};
}

}  // namespace lvmd::reconciler
