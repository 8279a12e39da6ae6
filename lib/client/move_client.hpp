// Executes the steps of move_plan.hpp, for lvmctl and lvmd-reconciler (ADR 59).
//
// Before each round the target makes a request(), and the source makes an offer(). If the offer
// names an LV, the caller connects send() with receive(). All state is in the tags of the volumes,
// so every step can be repeated after a crash.
#pragma once

#include <functional>
#include <span>
#include <string>

#include "lib/base/unique_fd.hpp"
#include "lib/client/connection.hpp"
#include "lib/client/move_channel.hpp"
#include "lib/client/move_plan.hpp"

namespace lvmd::client {

// The time between the beginnings of the rounds of a synced target.
inline constexpr std::chrono::seconds kRoundInterval{30};

// Returns FailedPrecondition, with the reason, if the target cannot hold the source of the offer,
// for example because its sectors have another size [P-MOVE-7].
[[nodiscard]] Status check_fits(const v1::MoveState& target, const v1::RoundOffer& offer);

// One volume of a move. Not thread-safe. Errors are those of lvmd, unless a function says
// otherwise.
class MoveClient {
 public:
  // `lvmd` must outlive the object. `id` names the move in the tags of both volumes.
  MoveClient(Connection& lvmd, VolumeName volume, std::string id)
      : lvmd_(lvmd), volume_(std::move(volume)), id_(std::move(id)) {}

  [[nodiscard]] Result<v1::MoveState> state();
  // Like state(), but returns nullopt if the class has no such volume.
  [[nodiscard]] Result<std::optional<v1::MoveState>> find();
  // Does nothing for kWait and kRound.
  [[nodiscard]] Status execute(EndStep step);
  [[nodiscard]] Status update(v1::UpdateMoveRequest request);
  [[nodiscard]] Status rename(const std::string& name, bool validate_only = false);
  // Removes the volume, unless it may be newer than the other copy [P-MOVE-9].
  [[nodiscard]] Status discard();

  // The source.

  [[nodiscard]] Status set_seal(v1::UpdateMoveRequest::Seal seal);

  // Offers the rest of an interrupted round, the sealed volume, or a new snapshot if `is_due`.
  // Removes the snapshots that no round needs any more. `request` is untrusted.
  [[nodiscard]] Result<v1::RoundOffer> offer(const v1::RoundRequest& request, bool is_due,
                                             std::uint64_t bytes_per_second);

  // Starts the sender, and passes its stream to `consume`. Also returns the sender's failure.
  [[nodiscard]] Status send(const v1::RoundOffer& offer, const Proceed& proceed,
                            const std::function<Status(Channel&)>& consume);

  // The target.

  [[nodiscard]] static v1::RoundRequest request(const v1::MoveState& target);

  // Records the checkpoint, and the source and the content of the offer.
  [[nodiscard]] Status save(const v1::Checkpoint& checkpoint, const v1::RoundOffer& offer);

  // Makes the target usable with the data of its last complete round [P-MOVE-8]. Idempotent.
  [[nodiscard]] Status accept();

  // Writes the round, and records how far it has come, also after a failure. After the last round
  // the target is filled. `offer` is untrusted. Calls `report` about once a second. Returns
  // FailedPrecondition without a reason if the target can never hold the source.
  [[nodiscard]] Status receive(const v1::RoundOffer& offer, std::uint64_t bytes_per_second,
                               Channel& from,
                               const std::function<Status(const v1::Progress&)>& report);

 private:
  [[nodiscard]] Result<std::string> take_snapshot();
  [[nodiscard]] Status remove(const std::string& name, const std::string& spare_of = {});
  [[nodiscard]] Status stop_mover(v1::Operation operation);
  [[nodiscard]] Result<v1::Transfer> transfer(v1::Operation operation, bool cancels = false);
  [[nodiscard]] Result<v1::Transfer> await_end(v1::Operation operation, const Proceed& proceed);
  [[nodiscard]] Result<UniqueFd> open_stream(v1::Operation operation, const std::string& name,
                                             const v1::Stream& stream, const Proceed& proceed);

  Connection& lvmd_;
  VolumeName volume_;
  std::string id_;
};

}  // namespace lvmd::client
