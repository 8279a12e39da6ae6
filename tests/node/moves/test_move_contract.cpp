// lvmd and its stand-in in tests/local/simulation get the same calls. They must accept the same
// ones, and report the same state afterwards.
#include <fmt/format.h>

#include "lib/api/names.hpp"
#include "lib/client/move_client.hpp"
#include "lvmd.grpc.pb.h"
#include "tests/node/support/fixture.hpp"
#include "tests/support/catch_runner/catch.hpp"
#include "tests/support/simulation/volumes.hpp"

namespace lvmd::system_tests::move_contract {
namespace {

using client::EndStep;
using simulation::Checkpoint;
using simulation::kSourceImage;

// The stand-in names a snapshot after its data, and nothing writes here.
constexpr simulation::Image kSnapshot = 1;

class Both {
 public:
  Both(bool is_thin, bool is_target)
      : model_{.exists = true, .is_thin = is_thin, .is_target = is_target},
        volume_{*random_uuid(), is_thin ? "thin" : "thick"},
        id_(is_target ? volume_.name : *random_uuid()),
        real_(lvmd_, volume_, id_) {
    REQUIRE(client::create_volume(
        lvmd_, {.volume = volume_, .size = {4 << 20}, .restore = is_target ? id_ : ""}));
  }
  Both(const Both&) = delete;
  Both& operator=(const Both&) = delete;
  ~Both() {
    for (const std::string& name : {snapshot_, volume_.name})
      static_cast<void>(lvmd_.call(
          *lvmd_.stub<proto::LVService>(), &proto::LVService::Stub::RemoveLV,
          client::make_volume_request<proto::RemoveLVRequest>({name, volume_.device_class})));
  }

  void execute(EndStep step) { compare(model_.execute(step), real_.execute(step)); }
  void discard() { compare(model_.remove(/*only_if_spare=*/true), real_.discard()); }
  void accept() { compare(model_.accept() && model_.revert_and_complete(), real_.accept()); }
  void force_unseal() {
    compare(model_.force_unseal(), real_.set_seal(v1::UpdateMoveRequest::SEAL_FORCE_CLEAR));
  }

  void take_snapshot() {
    v1::UpdateMoveRequest request;
    request.set_snapshot(snapshot_);
    compare(model_.take_snapshot(), real_.update(request));
  }

  // Only the first call of accept().
  void mark_accepted() {
    v1::UpdateMoveRequest request;
    request.set_accept(true);
    compare(model_.accept(), real_.update(request));
  }

  void save(const Checkpoint& checkpoint) {
    v1::UpdateMoveRequest request;
    *request.mutable_checkpoint() = to_proto(checkpoint);
    if (checkpoint.snapshot == kSnapshot) request.mutable_checkpoint()->set_snapshot(snapshot_);
    compare(model_.save(checkpoint), real_.update(request));
  }

 private:
  static std::string summary_of(const std::optional<v1::MoveState>& state) {
    if (!state) return "absent";
    const v1::Checkpoint& at = state->checkpoint();
    return fmt::format(
        "thin {} readable {} sealed {} retired {} complete {} accepted {} data {} snapshots {} "
        "checkpoint {}/{}/{}/{}/{}/{}",
        state->thin(), state->readable(), state->sealed(), state->retired(), state->complete(),
        state->accepted(), !state->data_time().empty(), state->snapshots_size(), at.rounds(),
        at.base(), at.partial(), at.position(), at.filled(), !at.snapshot().empty());
  }

  void compare(bool is_done, const Status& done) {
    INFO("call " << ++calls_ << ": " << (done ? "OK" : describe(done.error())));
    CHECK(done.has_value() == is_done);
    const auto state = real_.find();
    REQUIRE(state);
    CHECK(summary_of(*state) == summary_of(model_.state()));
  }

  client::Connection lvmd_{kSocket, std::chrono::minutes{2}};
  simulation::Volume model_;
  const client::VolumeName volume_;
  const std::string id_;
  const std::string snapshot_ = *random_uuid();
  client::MoveClient real_;
  int calls_ = 0;
};

}  // namespace

TEST_CASE("lvmd treats a source as its stand-in does [P-MOVE-2, P-MOVE-9]") {
  Both source{/*is_thin=*/true, /*is_target=*/false};
  source.execute(EndStep::kRetire);
  source.execute(EndStep::kComplete);
  source.save({});
  source.take_snapshot();
  source.execute(EndStep::kSeal);
  source.discard();
  source.execute(EndStep::kRemoveSnapshots);
  source.execute(EndStep::kUnseal);
  source.execute(EndStep::kRetire);
  source.execute(EndStep::kSeal);
  source.execute(EndStep::kRetire);
  source.execute(EndStep::kUnseal);
  source.take_snapshot();
  source.force_unseal();
  source.discard();
  source.execute(EndStep::kSeal);
  source.execute(EndStep::kRetire);
  source.discard();
}

TEST_CASE("lvmd treats a target as its stand-in does [P-MOVE-3, P-MOVE-8, P-MOVE-9]") {
  const bool is_thin = GENERATE(true, false);
  const simulation::Image kept = is_thin ? kSnapshot : simulation::kNoImage;
  Both target{is_thin, /*is_target=*/true};
  target.execute(EndStep::kSeal);
  target.accept();
  target.take_snapshot();
  target.save({.has_rounds = true, .base = 1, .snapshot = kept});
  target.execute(EndStep::kRemoveSnapshots);
  target.save(
      {.has_rounds = true, .has_position = true, .base = 1, .partial = 2, .snapshot = kept});
  target.mark_accepted();
  target.save({.has_rounds = true, .is_filled = true, .base = kSourceImage});
  if (is_thin) target.discard();
  if (is_thin) target.accept();
  target.execute(EndStep::kComplete);
  target.save({});
  target.accept();
  target.discard();
  Both{is_thin, /*is_target=*/true}.discard();
}

}  // namespace lvmd::system_tests::move_contract
