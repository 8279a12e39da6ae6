// The part of move_task.hpp that serves rounds, and seals and unseals the source.
#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "lib/base/reason.hpp"
#include "lib/kube/json_member.hpp"
#include "lib/kube/node_capacity.hpp"
#include "reconciler/moves/move_task.hpp"

namespace lvmd::reconciler {
namespace {

using client::EndStep;
using std::chrono::seconds;

// Without a cordon, the successor of a deleted pod arrives within this time.
constexpr seconds kIdleBeforeSeal{30};
// The source responds after this time even if no round is due, so that both ends stay in contact.
constexpr seconds kLongestOfferWait{20};

bool is_published(const LogicalVolume& object) {
  return object.status.csi && object.status.csi->publications > 0;
}

}  // namespace

Status MoveTask::work_as_source(const LogicalVolume& object, std::optional<v1::MoveState> volume) {
  const MoveTo& order = *object.spec.move_to;
  const auto [step, state] =
      client::plan_source(order.action, {.name = object.volume_id(), .volume = volume});
  if (order.serves() && (state == MoveState::kServing || state == MoveState::kSealed)) {
    RETURN_IF_ERROR(client_->execute(step));
    return serve(*volume, state);
  }
  end_turn();
  listener_.reset();
  deliver(nullptr);
  status_.state = state;
  if (step == EndStep::kWait && volume) status_.message = status_.address = "";
  if (state == MoveState::kRefused)
    status_.message = fmt::format(
        "another move has sealed the volume, and its copy {} may be newer: see "
        "docs/guides/move-recovery.md",
        volume->other_move());
  RETURN_IF_ERROR(report());
  if (step == EndStep::kWait) wait(seconds{10});
  return client_->execute(step);
}

Status MoveTask::serve(const v1::MoveState& source, MoveState state) {
  if (!listener_) {
    ASSIGN_OR_RETURN(listener_, services_.listen());
  }
  status_.address = services_.address;
  if (source.sealed() || status_.state != MoveState::kQueued) status_.state = state;
  if (!source.thin() || source.sealed()) end_turn();
  if (Clock::now() - connected_at_ > kLongestSilence) {
    end_turn();
    if (status_.message.empty()) status_.message = "the target does not connect";
  }
  RETURN_IF_ERROR(report());
  wait(seconds{10});
  std::unique_ptr<client::Channel> target;
  {
    const std::lock_guard lock{mutex_};
    target = std::move(connection_);
  }
  if (!target) return {};

  const client::Proceed is_wanted = [this] { return proceed(); };
  v1::RoundRequest request;
  RETURN_IF_ERROR(client::receive_message(*target, request, is_wanted));
  ASSIGN_OR_RETURN(const auto offer, await_round(request, source.thin()));
  const auto announce = [&]() -> Status {
    connected_at_ = Clock::now();
    RETURN_IF_ERROR(report());
    return client::send_message(*target, offer, is_wanted);
  };
  if (!offer.without_rounds().empty()) end_turn();
  if (offer.name().empty()) return announce();
  rate_ = offer.stream().bytes_per_second();
  const client::Proceed has_room = [&, checked_at = Clock::now()]() mutable -> Status {
    if (offer.last() || Clock::now() - checked_at < kMoveProgressInterval) return proceed();
    checked_at = Clock::now();
    // The disk of the target may hang for hours.
    if (checked_at - connected_at_ > kLongestSilence) end_turn();
    ASSIGN_OR_RETURN(const auto now, client_->state());
    if (!now.pool_problem().empty())
      return fail(Code::kResourceExhausted, "{}", now.pool_problem());
    return proceed();
  };
  const Status sent = client_->send(offer, is_wanted, [&](client::Channel& stream) -> Status {
    status_.message.clear();
    RETURN_IF_ERROR(announce());
    const Status relayed = client::relay(stream, *target, has_room, &connected_at_);
    target.reset();
    return relayed;
  });
  connected_at_ = Clock::now();
  return sent;
}

Result<v1::RoundOffer> MoveTask::await_round(const v1::RoundRequest& request, bool is_thin) {
  const auto deadline = Clock::now() + kLongestOfferWait;
  for (;;) {
    ASSIGN_OR_RETURN(const auto object, current());
    ASSIGN_OR_RETURN(const auto obstacle, seal_if_planned(object, request));
    const bool is_queued = is_thin && status_.state != MoveState::kSealed && !take_turn(request);
    // The last round would have to wait for one that begins between the end of a pod and the seal.
    const bool is_closing = !is_published(object) && Clock::now() - used_at_ < kIdleBeforeSeal;
    const bool is_due =
        !is_queued && (!request.synced() || (!is_closing && Clock::now() >= next_round_));
    if (is_due) next_round_ = Clock::now() + client::kRoundInterval;
    auto offer = client_->offer(request, is_due, object.spec.move_to->bytes_per_second);
    // Not even an interrupted round resumes.
    if (offer && is_queued) offer->clear_name();
    if (!offer || !offer->name().empty() || offer->outdated()) return offer;
    const bool has_news = is_due && !offer->without_rounds().empty();
    if ((!request.synced() && !is_queued) || has_news || Clock::now() >= deadline) {
      status_.message = obstacle;
      return offer;
    }
    wait(seconds{1});
  }
}

bool MoveTask::take_turn(const v1::RoundRequest& request) {
  const bool reads_all =
      request.checkpoint().rounds() + 1 < client::kRoundsUntilSynced && !request.synced();
  if (!reads_all) end_turn();
  if (reads_all && !has_turn_) has_turn_ = services_.full_rounds.try_acquire();
  status_.state = reads_all && !has_turn_ ? MoveState::kQueued : MoveState::kServing;
  static_cast<void>(report());
  return status_.state == MoveState::kServing;
}

void MoveTask::end_turn() {
  if (std::exchange(has_turn_, false)) services_.full_rounds.release();
}

Result<bool> MoveTask::is_idle(const LogicalVolume& object) {
  if (is_published(object)) return false;
  if (Clock::now() - used_at_ >= kIdleBeforeSeal) return true;
  ASSIGN_OR_RETURN(const auto body,
                   services_.request({.path = kube::node_path(object.spec.node_name)}));
  ASSIGN_OR_RETURN(const auto node, kube::parse_response(body));
  return kube::bool_member(kube::member(node, "spec"), "unschedulable");
}

Result<std::string> MoveTask::seal_if_planned(const LogicalVolume& object,
                                              const v1::RoundRequest& request) {
  const MoveAction action = object.spec.move_to->action;
  if (is_published(object)) used_at_ = Clock::now();
  client::SourceObserved observed{.name = object.volume_id(), .request = request};
  if (action == MoveAction::kSeal && status_.state != MoveState::kSealed) {
    ASSIGN_OR_RETURN(observed.is_idle, is_idle(object));
  }
  ASSIGN_OR_RETURN(observed.volume, client_->find());
  const EndStep step = client::plan_source(action, observed).step;
  if (step == EndStep::kRound) return "";
  if (step != EndStep::kSeal) return fail(Code::kCancelled, "the source serves no more rounds");
  const Status sealed = client_->execute(step);
  if (sealed) status_.state = MoveState::kSealed;
  return sealed || sealed.error().reason == reason::kVolumeInUse ? "" : sealed.error().message;
}

}  // namespace lvmd::reconciler
