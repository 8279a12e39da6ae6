#include "lib/client/move_client.hpp"

#include <fmt/format.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <thread>

#include "lib/api/condition.hpp"
#include "lib/api/names.hpp"
#include "lib/base/reason.hpp"
#include "lvmd.grpc.pb.h"
#include "lvmd/v1/move.grpc.pb.h"
#include "lvmd/v1/transfer.grpc.pb.h"
#include "lvmd/v1/volume.grpc.pb.h"

namespace lvmd::client {
namespace {

using MoveClock = std::chrono::steady_clock;

constexpr std::chrono::milliseconds kMoverPoll{25};
constexpr std::chrono::milliseconds kLongestMoverPoll = 10 * kMoverPoll;
// How long a cancelled mover has to stop.
constexpr std::chrono::seconds kCancelledMoverWait{15};
constexpr int kMoverStartAttempts = 10;
constexpr std::chrono::seconds kCheckpointInterval{30};

class SocketChannel final : public Channel {
 public:
  explicit SocketChannel(UniqueFd socket) : socket_(std::move(socket)) {}

  Result<std::size_t> read(std::span<char> bytes) override {
    return result_of(::recv(socket_.get(), bytes.data(), bytes.size(), 0));
  }
  Result<std::size_t> write(std::span<const char> bytes) override {
    return result_of(::send(socket_.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL));
  }

 private:
  static Result<std::size_t> result_of(ssize_t count) {
    if (count > 0) return static_cast<std::size_t>(count);
    if (count < 0 && (errno == EAGAIN || errno == EINTR)) return 0;
    return fail(Code::kOutOfRange, "the mover has closed the stream");
  }

  UniqueFd socket_;
};

// Returns a function that calls `work` at most once a second, and repeats its first error.
Proceed each_second(Proceed work) {
  return [work = std::move(work), due = MoveClock::now(), result = Status{}]() mutable {
    if (result && MoveClock::now() >= due) {
      result = work();
      due = MoveClock::now() + std::chrono::seconds{1};
    }
    return result;
  };
}

// Returns the data that the target's pool can take, or 0 if the target is thick or has data.
std::uint64_t initial_room(const v1::MoveState& target) {
  const v1::Checkpoint& at = target.checkpoint();
  const bool is_blank = at.rounds() == 0 && at.position() == 0;
  return target.thin() && is_blank ? std::max<std::uint64_t>(target.room_bytes(), 1) : 0;
}

bool is_over(const v1::Transfer& transfer) {
  return transfer.phase() != v1::PHASE_PENDING && transfer.phase() != v1::PHASE_RUNNING;
}

Status outcome_of(const v1::Transfer& transfer) {
  if (transfer.phase() == v1::PHASE_SUCCEEDED) return {};
  return fail(Code::kUnavailable, "{}",
              transfer.has_error() ? transfer.error().message() : "the stream was cancelled");
}

}  // namespace

Status check_fits(const v1::MoveState& target, const v1::RoundOffer& offer) {
  if (offer.outdated())
    return fail(Code::kFailedPrecondition,
                "the source has been writable since the last round began: move it again");
  if (target.size_bytes() < offer.size_bytes())
    return fail(Code::kFailedPrecondition, "the target has {} bytes, but the source has {}",
                target.size_bytes(), offer.size_bytes());
  if (target.sector_bytes() == 0 || offer.sector_bytes() == 0)
    return fail(Code::kUnavailable, "the {} is not active",
                offer.sector_bytes() == 0 ? "source" : "target");
  if (target.sector_bytes() != offer.sector_bytes())
    return fail(
        Code::kFailedPrecondition,
        "the target has sectors of {} bytes, but the data of the source is made for sectors "
        "of {} bytes: choose a class with such disks",
        target.sector_bytes(), offer.sector_bytes());
  // Only reading all of a thick volume would show how much of it is zeros.
  if (const auto room = initial_room(target);
      room != 0 && !offer.thin() && room < offer.size_bytes())
    return fail(
        Code::kFailedPrecondition,
        "the source is thick and has {} bytes, but the thin pool of the target has room for "
        "{}: extend that pool, or release its removed volumes",
        offer.size_bytes(), target.room_bytes());
  return {};
}

Result<v1::MoveState> MoveClient::state() {
  auto request = make_volume_request<v1::GetMoveRequest>(volume_);
  request.set_id(id_);
  auto state = lvmd_.call(*lvmd_.stub<v1::MoveService>(), &v1::MoveService::Stub::GetMove, request);
  const bool is_too_old =
      state ? state->uuid().empty() : state.error().code == Code::kUnimplemented;
  if (is_too_old)
    return fail(Code::kUnimplemented,
                "the running lvmd is too old for moves: upgrade and restart it");
  return state;
}

Result<std::optional<v1::MoveState>> MoveClient::find() {
  auto found = state();
  if (!found && found.error().reason == reason::kVolumeNotFound) return std::nullopt;
  return found;
}

Status MoveClient::execute(EndStep step) {
  using Request = v1::UpdateMoveRequest;
  if (step == EndStep::kSeal) return set_seal(Request::SEAL_SET);
  if (step == EndStep::kUnseal) return set_seal(Request::SEAL_CLEAR);
  if (step == EndStep::kRetire) return set_seal(Request::SEAL_RETIRE);
  if (step == EndStep::kComplete) {
    Request request;
    request.mutable_complete();
    return update(std::move(request));
  }
  if (step != EndStep::kRemoveSnapshots) return {};
  ASSIGN_OR_RETURN(const auto volume, state());
  for (const std::string& name : unused_snapshots(volume)) RETURN_IF_ERROR(remove(name));
  return {};
}

Status MoveClient::update(v1::UpdateMoveRequest request) {
  request.set_name(volume_.name);
  request.set_device_class(volume_.device_class);
  request.set_id(id_);
  RETURN_IF_ERROR(
      lvmd_.call(*lvmd_.stub<v1::MoveService>(), &v1::MoveService::Stub::UpdateMove, request));
  return {};
}

Status MoveClient::rename(const std::string& name, bool validate_only) {
  v1::UpdateMoveRequest request;
  request.set_validate_only(validate_only);
  request.set_rename(name);
  return update(std::move(request));
}

Status MoveClient::set_seal(v1::UpdateMoveRequest::Seal seal) {
  v1::UpdateMoveRequest request;
  request.set_seal(seal);
  return update(std::move(request));
}

Status MoveClient::save(const v1::Checkpoint& checkpoint, const v1::RoundOffer& offer) {
  v1::UpdateMoveRequest request;
  *request.mutable_checkpoint() = checkpoint;
  // The source of version 0.2.0 does not name itself.
  if (offer.has_source()) *request.mutable_source() = offer.source();
  *request.mutable_content() = offer.content();
  return update(std::move(request));
}

Status MoveClient::discard() {
  ASSIGN_OR_RETURN(const auto volume, state());
  RETURN_IF_ERROR(remove(volume_.name, id_));
  for (const std::string& name : volume.snapshots()) RETURN_IF_ERROR(remove(name));
  return {};
}

Result<std::string> MoveClient::take_snapshot() {
  v1::UpdateMoveRequest request;
  ASSIGN_OR_RETURN(*request.mutable_snapshot(), random_uuid());
  RETURN_IF_ERROR(update(request));
  return request.snapshot();
}

Status MoveClient::remove(const std::string& name, const std::string& spare_of) {
  const auto removed =
      lvmd_.call(*lvmd_.stub<proto::LVService>(), &proto::LVService::Stub::RemoveLV,
                 make_volume_request<proto::RemoveLVRequest>({name, volume_.device_class}),
                 {{kSpareKey, spare_of}});
  if (!removed && removed.error().code != Code::kNotFound) return std::unexpected(removed.error());
  return {};
}

Result<v1::RoundOffer> MoveClient::offer(const v1::RoundRequest& request, bool is_due,
                                         std::uint64_t bytes_per_second) {
  ASSIGN_OR_RETURN(const auto source, state());
  v1::RoundOffer offer = plan_offer(source, volume_.name, request);
  v1::Stream& stream = *offer.mutable_stream();
  stream.set_bytes_per_second(bytes_per_second);
  if (source.sealed() || offer.outdated()) return offer;

  for (const std::string& name : source.snapshots())
    if (name != stream.base() && name != offer.name()) RETURN_IF_ERROR(remove(name));
  offer.set_without_rounds(source.thin() ? source.pool_problem() : "the volume is thick");
  if (!offer.name().empty() || !is_due || !offer.without_rounds().empty()) return offer;
  const auto taken = take_snapshot();
  if (!taken && taken.error().code != Code::kResourceExhausted &&
      taken.error().code != Code::kFailedPrecondition)
    return std::unexpected(taken.error());
  if (taken)
    offer.set_name(*taken);
  else
    offer.set_without_rounds(taken.error().message);
  return offer;
}

Result<v1::Transfer> MoveClient::transfer(v1::Operation operation, bool cancels) {
  using Stub = v1::TransferService::Stub;
  v1::TransferName name;
  name.set_operation(operation);
  name.set_id(id_);
  return lvmd_.call(*lvmd_.stub<v1::TransferService>(), cancels ? &Stub::Cancel : &Stub::Get, name);
}

// Cancels the transfer if `proceed` fails, and then waits for a limited time.
Result<v1::Transfer> MoveClient::await_end(v1::Operation operation, const Proceed& proceed) {
  auto deadline = MoveClock::time_point::max();
  for (auto wait = kMoverPoll;; wait = std::min(wait + wait / 4, kLongestMoverPoll)) {
    const bool cancels = deadline == MoveClock::time_point::max() && !proceed();
    if (cancels) deadline = MoveClock::now() + kCancelledMoverWait;
    auto now = transfer(operation, cancels);
    if (!now || is_over(*now)) return now;
    if (MoveClock::now() > deadline)
      return fail(Code::kUnavailable, "the mover of volume {} does not stop: check its disks",
                  volume_.name);
    std::this_thread::sleep_for(wait);
  }
}

Status MoveClient::stop_mover(v1::Operation operation) {
  if (const auto last = transfer(operation); last && !is_over(*last))
    RETURN_IF_ERROR(await_end(operation, [] { return fail(Code::kCancelled, "outdated"); }));
  return {};
}

Result<UniqueFd> MoveClient::open_stream(v1::Operation operation, const std::string& name,
                                         const v1::Stream& stream, const Proceed& proceed) {
  // A client that was killed can have left its mover.
  RETURN_IF_ERROR(stop_mover(operation));
  auto request = make_volume_request<v1::StartStreamRequest>({name, volume_.device_class});
  request.set_operation(operation);
  request.set_id(id_);
  *request.mutable_stream() = stream;
  for (int attempt = 1;; ++attempt) {
    const auto started = lvmd_.call(*lvmd_.stub<v1::TransferService>(),
                                    &v1::TransferService::Stub::StartStream, request);
    if (started) break;
    // systemd may still have the unit of the previous round.
    if (started.error().reason != reason::kMoverNotStarted || attempt == kMoverStartAttempts)
      return std::unexpected(started.error());
    std::this_thread::sleep_for(kLongestMoverPoll);
  }

  const std::string path = std::filesystem::path{lvmd_.socket_path()}.replace_filename(
      fmt::format("lvmd-{}-{}.sock", operation == v1::OPERATION_SEND ? "send" : "receive", id_));
  sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
  path.copy(address.sun_path, sizeof address.sun_path - 1);
  const Proceed is_starting = each_second([&]() -> Status {
    ASSIGN_OR_RETURN(const auto now, transfer(operation));
    return is_over(now) ? outcome_of(now) : proceed();
  });
  for (;;) {
    UniqueFd socket{::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0)};
    set_channel_timeouts(socket.get());
    if (::connect(socket.get(), reinterpret_cast<sockaddr*>(&address), sizeof address) == 0)
      return socket;
    if (const Status waits = is_starting(); !waits) {
      static_cast<void>(transfer(operation, /*cancels=*/true));
      return std::unexpected(waits.error());
    }
    std::this_thread::sleep_for(kMoverPoll);
  }
}

Status MoveClient::send(const v1::RoundOffer& offer, const Proceed& proceed,
                        const std::function<Status(Channel&)>& consume) {
  ASSIGN_OR_RETURN(auto socket,
                   open_stream(v1::OPERATION_SEND, offer.name(), offer.stream(), proceed));
  Status consumed;
  {
    SocketChannel from{std::move(socket)};
    consumed = consume(from);
  }
  ASSIGN_OR_RETURN(const auto ended,
                   await_end(v1::OPERATION_SEND, [&consumed] { return consumed; }));
  // If the mover has only seen its stream end, the consumer's error is the cause.
  const bool mover_has_own_error =
      ended.has_error() && ended.error().reason() != kStreamClosedReason;
  return consumed || mover_has_own_error ? outcome_of(ended) : consumed;
}

v1::RoundRequest MoveClient::request(const v1::MoveState& target) {
  v1::RoundRequest request;
  *request.mutable_checkpoint() = target.checkpoint();
  request.set_alignment(target.alignment());
  return request;
}

Status MoveClient::accept() {
  v1::UpdateMoveRequest request;
  request.set_accept(true);
  RETURN_IF_ERROR(update(std::move(request)));
  // The receiver may still wait for a source that has died.
  RETURN_IF_ERROR(stop_mover(v1::OPERATION_RECEIVE));
  ASSIGN_OR_RETURN(const auto target, state());
  if (!target.checkpoint().snapshot().empty()) {
    auto revert = make_volume_request<v1::RevertVolumeRequest>(volume_);
    revert.set_snapshot(target.checkpoint().snapshot());
    revert.set_request_time(to_timestamp(std::chrono::system_clock::now()));
    RETURN_IF_ERROR(lvmd_.call(*lvmd_.stub<v1::VolumeService>(),
                               &v1::VolumeService::Stub::RevertVolume, revert));
  }
  RETURN_IF_ERROR(execute(EndStep::kComplete));
  return execute(EndStep::kRemoveSnapshots);
}

Status MoveClient::receive(const v1::RoundOffer& offer, std::uint64_t bytes_per_second,
                           Channel& from,
                           const std::function<Status(const v1::Progress&)>& report) {
  const auto usable_state = [this]() -> Result<v1::MoveState> {
    auto target = state();
    if (!target || target->pool_problem().empty()) return target;
    return fail(Code::kResourceExhausted, "{}", target->pool_problem());
  };
  ASSIGN_OR_RETURN(const auto target, usable_state());
  RETURN_IF_ERROR(check_fits(target, offer));
  ASSIGN_OR_RETURN(auto at, start_of(target.checkpoint(), offer,
                                     to_timestamp(std::chrono::system_clock::now())));
  if (must_record_start(target.checkpoint(), at, offer)) RETURN_IF_ERROR(save(at, offer));
  v1::Stream stream = offer.stream();
  stream.set_size_bytes(offer.size_bytes());
  stream.set_alignment(target.alignment());
  stream.set_check(check_after(at.rounds(), offer.last()));
  stream.set_max_data_bytes(initial_room(target));
  stream.set_bytes_per_second(bytes_per_second);

  auto saved_at = MoveClock::now();
  const auto save_position = [&](const v1::Transfer& now) {
    saved_at = MoveClock::now();
    if (now.position() <= at.position()) return Status{};
    at.set_position(now.position());
    return save(at, offer);
  };
  ASSIGN_OR_RETURN(auto socket, open_stream(v1::OPERATION_RECEIVE, volume_.name, stream,
                                            [&] { return report({}); }));
  bool has_ended = false;
  const Proceed proceed = each_second([&]() -> Status {
    ASSIGN_OR_RETURN(const auto now, transfer(v1::OPERATION_RECEIVE));
    has_ended = is_over(now);
    if (MoveClock::now() - saved_at > kCheckpointInterval) RETURN_IF_ERROR(save_position(now));
    RETURN_IF_ERROR(usable_state());
    return report(now.progress());
  });
  Status relayed;
  {
    SocketChannel to{std::move(socket)};
    // An acceptance stops the mover while the relay may wait for a source that has died.
    relayed = relay(from, to, [&]() -> Status {
      if (has_ended) return fail(Code::kOutOfRange, "the mover has ended");
      return proceed();
    });
  }
  ASSIGN_OR_RETURN(const auto ended, await_end(v1::OPERATION_RECEIVE, proceed));
  if (ended.error().code() == "TargetTooSmall")
    return fail(Code::kFailedPrecondition, "{}", ended.error().message());
  if (ended.phase() != v1::PHASE_SUCCEEDED) {
    // If the data is wrong, an empty checkpoint makes the next round copy everything again.
    const bool has_wrong_data = ended.error().code() == "VerificationFailed";
    RETURN_IF_ERROR(has_wrong_data ? save({}, offer) : save_position(ended));
    RETURN_IF_ERROR(proceed());
    return relayed || relayed.error().code == Code::kOutOfRange ? outcome_of(ended) : relayed;
  }
  // The next round overwrites the target, and the source can die in the middle of that round. The
  // snapshot keeps a consistent state that a person can then accept.
  std::string snapshot;
  if (target.thin() && !offer.last()) {
    ASSIGN_OR_RETURN(snapshot, take_snapshot());
  }
  return save(end_of(at, offer, snapshot), offer);
}

}  // namespace lvmd::client
