// The part of move_task.hpp that requests rounds, and writes them to the target.
#include <algorithm>

#include "reconciler/moves/move_task.hpp"

namespace lvmd::reconciler {

using std::chrono::seconds;

Status MoveTask::receive(const LogicalVolume& object) {
  ASSIGN_OR_RETURN(const auto target, client_->state());
  status_.rounds = target.checkpoint().rounds();
  if (target.complete())
    status_ = {.id = status_.id, .state = MoveState::kComplete, .fingerprint = status_.fingerprint};
  if (status_.state == MoveState::kUnreported) status_.state = MoveState::kCopying;
  const bool has_rounds = status_.rounds >= client::kRoundsUntilSynced;
  if (status_.state == MoveState::kCopying && status_.message.empty() && has_rounds)
    status_.state = MoveState::kSynced;
  // A failed verification has discarded the rounds.
  if (status_.state == MoveState::kSynced && !has_rounds && status_.without_rounds.empty())
    status_.state = MoveState::kCopying;
  RETURN_IF_ERROR(report());
  const auto source = services_.store.reread({key_.group, object.spec.move_from});
  if (!source && source.error().code != Code::kNotFound) return std::unexpected(source.error());
  // Only csi-controller writes a spec, so this authenticates the source's object.
  const bool is_served = source && source->spec.move_to &&
                         source->spec.move_to->volume_id == status_.id &&
                         source->spec.move_to->serves();
  const MoveStatus peer = is_served ? move_status(*source, status_.id) : MoveStatus{};
  if (peer.address.empty() || status_.state == MoveState::kComplete ||
      status_.state == MoveState::kRefused) {
    wait(seconds{Clock::now() - connected_at_ > kLongestSilence ? 10 : 1});
    return {};
  }

  if (!target.pool_problem().empty()) {
    if (target.checkpoint().ByteSizeLong() == 0) status_.state = MoveState::kRefused;
    return fail(Code::kResourceExhausted, "{}: extend it", target.pool_problem());
  }
  const Status received = request_round(target, peer, source->spec.move_to->bytes_per_second);
  if (!received && received.error().code == Code::kFailedPrecondition &&
      received.error().reason.empty())
    status_.state = MoveState::kRefused;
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
  if (!offer.without_rounds().empty()) {
    status_.without_rounds = offer.without_rounds();
    status_.state = MoveState::kSynced;
  }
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
  RETURN_IF_ERROR(client_->receive(offer, rate, source, [&](const v1::Progress& progress) {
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
