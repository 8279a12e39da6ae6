// The planners of a move in all orders of events. docs/internals/moves.md has the invariants.
#include <fstream>
#include <regex>

#include "tests/local/simulation/cluster.hpp"
#include "tests/local/simulation/host.hpp"
#include "tests/support/catch_runner/catch.hpp"

using namespace lvmd;
using namespace lvmd::simulation;
using controller::Remedy;

namespace {

constexpr bool kThin = true;
constexpr bool kThick = false;

void require_holds(const Exploration& exploration) {
  if (!exploration.failure.empty()) FAIL(exploration.failure);
  SUCCEED(exploration.states << " states");
}

// One order of events in a cluster. The invariants hold after each of them.
class Story {
 public:
  explicit Story(int claims = 1, bool is_target_thin = kThin)
      : run_(world_, new_cluster(claims, kThin, is_target_thin)) {}

  Story& then(std::string_view event) {
    const bool happens = run_.take(event);
    check();
    if (!happens)
      FAIL(failure_text("none, but the next event is impossible", run_.trace()) << "\n" << event);
    return *this;
  }

  // Goes on without faults. The pods stop only if nothing else is left.
  template <typename Predicate>
  Story& until(const Predicate& is_there) {
    const bool arrives = run_.advance(is_there);
    check();
    if (!arrives) FAIL(failure_text("none, but the move has stopped early", run_.trace()));
    return *this;
  }

  Story& until_phase(MovePhase phase) {
    return until([phase](const Cluster& now) { return now.objects.move.phase == phase; });
  }

  Story& settle() {
    run_.settle();
    check();
    return *this;
  }

  // From here on, all orders with this many further faults keep the invariants.
  void explore_on(std::uint8_t faults) { require_holds(explore(world_, run_.state(), faults)); }

  [[nodiscard]] const MoveObject& move() const { return run_.state().objects.move; }
  [[nodiscard]] const ClaimVolumes& volumes(std::size_t claim = 0) const {
    return run_.state().volumes.at(claim);
  }
  [[nodiscard]] End handle(std::size_t claim = 0) const {
    return run_.state().objects.claims.at(claim).volume.handle;
  }
  [[nodiscard]] bool advises(Remedy remedy, std::size_t claim = 0) const {
    return (plan_step(run_.state().objects).remedies.at(claim) >> std::to_underlying(remedy) &
            1U) != 0;
  }

 private:
  void check() const {
    if (run_.violation() != nullptr) FAIL(failure_text(run_.violation(), run_.trace()));
  }

  ClusterWorld world_;
  Run<ClusterWorld> run_;
};

std::set<std::string> documented_transitions() {
  std::ifstream page{LVMD_MOVES_PAGE};
  REQUIRE(page);
  const std::regex row{R"(\| (claim|source|target) \| (\w+) \| (\w+) \|.*)"};
  std::set<std::string> all;
  std::smatch cells;
  for (std::string line; std::getline(page, line);)
    if (std::regex_match(line, cells, row)) all.insert(cells.format("$1 $2 $3"));
  return all;
}

}  // namespace

TEST_CASE("a move without a fault ends as Done, and its deletion removes the old copy [C-MOVE-5]") {
  Story story;
  CHECK(story.settle().move().phase == MovePhase::kDone);
  CHECK(story.volumes().source.is_retired);
  CHECK_FALSE(story.then("the VolumeMove is deleted").settle().move().exists);
  CHECK_FALSE(story.volumes().source.exists);
}

TEST_CASE("a deleted claim ends the move of all claims [C-MOVE-4]") {
  Story story{2};
  story.until_phase(MovePhase::kSynced).then("the claim is deleted").settle();
  CHECK(story.move().phase == MovePhase::kFailed);
  CHECK(story.handle(1) == End::kSource);
}

TEST_CASE("a cancelled move waits for the acceptance of the only copy [C-MOVE-4]") {
  Story story;
  story.until_phase(MovePhase::kSynced).then("another machine takes the source's name");
  CHECK(story.then("the move is cancelled").settle().move().phase == MovePhase::kCancelling);
  CHECK(story.then("the person accepts the copy").settle().handle() == End::kTarget);
  story.then("the VolumeMove is deleted").settle();
  CHECK(story.advises(Remedy::kDestroySource));
}

TEST_CASE("the move keeps naming an old copy that its own cancellation has unsealed [C-MOVE-5]") {
  Story story;
  story.until_phase(MovePhase::kSynced).then("the source node dies").then("the move is cancelled");
  story.settle().then("the person accepts the copy").settle().then("the VolumeMove is deleted");
  CHECK(story.then("the source node returns").settle().move().exists);
  CHECK(story.advises(Remedy::kDestroySource));
}

TEST_CASE("a copy that is lost once it is filled does not retire its source [C-MOVE-3]") {
  Story story;
  story.until_phase(MovePhase::kSwitching)
      .then("the target's disk is lost")
      .then("the target reports");
  CHECK(story.settle().move().phase == MovePhase::kFailed);
  CHECK(story.volumes().source.is_writable());
}

TEST_CASE("a filled copy can be accepted if its source dies before it is retired [C-MOVE-3]") {
  Story story;
  story.until_phase(MovePhase::kSwitching).then("the source node dies").settle();
  CHECK(story.then("the person accepts the copy").settle().move().phase == MovePhase::kDone);
}

TEST_CASE("after Done, the old copy outlives the claim of a replaced node [C-MOVE-5, R-MOVE-6]") {
  Story story;
  story.until_phase(MovePhase::kDone).then("another machine takes the target's name");
  story.then("the claim is deleted").settle().then("the VolumeMove is deleted").settle();
  CHECK(story.volumes().source.exists);
  CHECK(story.advises(Remedy::kDestroySource));
}

TEST_CASE("a synced copy outlives the claim of a dead node [C-MOVE-4]") {
  Story story;
  story.until_phase(MovePhase::kSynced).then("the source node dies").then("the claim is deleted");
  story.settle();
  CHECK(story.move().phase == MovePhase::kFailed);
  CHECK(story.then("the VolumeMove is deleted").settle().advises(Remedy::kAcceptTarget));
  CHECK(story.then("the person accepts the copy").settle().volumes().target.is_writable());
}

TEST_CASE("each claim of a move reaches its own end [C-MOVE-4]") {
  Story story{2};
  story.until_phase(MovePhase::kSynced).then("the source node dies").then("the move is cancelled");
  story.settle()
      .then("the person accepts the copy")
      .then("the claim is deleted (claim 2)")
      .settle();
  CHECK(is_final(story.move().phase));
  CHECK(story.handle(0) == End::kTarget);
  CHECK(story.advises(Remedy::kAcceptTarget, 1));
  story.explore_on(1);
}

TEST_CASE("a policy that forbids the switch fails the move before it [C-MOVE-1, C-MOVE-3]") {
  Story story;
  story.until_phase(GENERATE(MovePhase::kPending, MovePhase::kSealed));
  story.then("a policy forbids the deletion of PersistentVolumes").settle();
  CHECK(story.move().phase == MovePhase::kFailed);
  CHECK(story.volumes().source.is_writable());
  CHECK_FALSE(story.volumes().target.exists);
}

TEST_CASE("a move names a pod that is bound to the old node [C-MOVE-3]") {
  Story story;
  story.until_phase(MovePhase::kSealed).then("a pod starts").settle();
  CHECK(story.move().phase == MovePhase::kSwitching);
  CHECK(story.then("the person deletes the pod").settle().move().phase == MovePhase::kDone);
}

TEST_CASE("a cancellation after a restore of etcd keeps the newer copy [C-MOVE-4, R-MOVE-7]") {
  Story story;
  story.until_phase(MovePhase::kSynced).then("etcd is backed up").until_phase(MovePhase::kDone);
  story.then("the source node dies").then("the pod starts on the new node").then("the pod stops");
  story.then("the target node dies").then("etcd is restored").then("the move is cancelled");
  story.explore_on(1);
  story.then("the source node returns").settle().then("the target node returns").settle();
  CHECK(story.handle() == End::kTarget);
  CHECK(story.volumes().target.data != 0);
}

TEST_CASE("a restore of etcd does not bring a cancelled copy into use [P-MOVE-2]") {
  Story story;
  const bool is_filled = GENERATE(false, true);
  story.until([&](const Cluster& now) {
    return is_filled ? now.objects.claims[0].target.state == MoveState::kFilled
                     : now.volumes[0].round.is_last;
  });
  if (!is_filled) story.then("the target loses a reply");
  story.then("etcd is backed up")
      .then("the target node dies")
      .then("the move is cancelled")
      .settle();
  story.then("a pod starts").then("the pod stops").then("etcd is restored");
  story.then("the target node returns").explore_on(1);
  CHECK(story.settle().move().phase == MovePhase::kFailed);
  CHECK(story.volumes().source.is_writable());
}

TEST_CASE("a source that dies during a round leaves the round before [P-MOVE-8]") {
  const bool is_thin = GENERATE(kThin, kThick);
  Story story{1, is_thin};
  story.until_phase(MovePhase::kSynced).then("the pod writes");
  story.until([](const Cluster& now) { return now.volumes[0].round.is_running; });
  story.then("the source node dies").settle();
  REQUIRE(story.advises(Remedy::kAcceptTarget) == is_thin);
  if (!is_thin) return;
  story.then("the person accepts the copy").settle();
  CHECK(story.handle() == End::kTarget);
  CHECK(story.volumes().target.usable_data() == 0);
}

TEST_CASE("lvmctl keeps an accepted copy when its source returns [P-MOVE-9]") {
  HostWorld world;
  Run<HostWorld> run{world, new_host(kThin, kThin)};
  REQUIRE(run.advance([](const Host& now) { return now.copy.checkpoint.has_rounds; }));
  for (const char* const event :
       {"the source's disk is lost", "lvmctl takes a step", "the person accepts the copy",
        "the acceptance ends", "the copy is written", "the source's disk returns",
        "the person cancels"})
    REQUIRE(run.take(event));
  run.settle();
  CHECK(run.violation() == nullptr);
  CHECK(run.state().outcome == cli::LocalStep::kRefuseCopyInUse);
  CHECK(run.state().copy.is_writable());
}

TEST_CASE("lvmctl move keeps the invariants in all orders with four faults [P-MOVE-2, P-MOVE-9]") {
  HostWorld world;
  const auto [source, copy] =
      GENERATE(std::pair{kThin, kThin}, std::pair{kThin, kThick}, std::pair{kThick, kThin});
  require_holds(explore(world, new_host(source, copy), 4));
}

TEST_CASE(
    "a move of one claim keeps the invariants in all orders with two faults, and takes "
    "exactly the documented transitions [C-MOVE-2, C-MOVE-3, C-MOVE-4, C-MOVE-5]") {
  ClusterWorld world;
  require_holds(explore(world, new_cluster(1, kThin, kThick), 1));
  require_holds(explore(world, new_cluster(1, kThick, kThick), 1));
  require_holds(explore(world, new_cluster(1, kThin, kThin), 2));
  CHECK(world.transitions() == documented_transitions());
}

TEST_CASE(
    "a move of two claims keeps the invariants in all orders, and from the seal on with one "
    "fault [C-MOVE-3]") {
  ClusterWorld world;
  require_holds(explore(world, new_cluster(2, kThin, kThin), 0));
  Run<ClusterWorld> run{world, new_cluster(2, kThick, kThick)};
  REQUIRE(run.advance([](const Cluster& now) { return now.volumes[0].source.is_sealed; }));
  require_holds(explore(world, run.state(), 1));
}

TEST_CASE("a move keeps the invariants in random orders with eight faults [C-MOVE-4]") {
  ClusterWorld world;
  const auto [source, target] =
      GENERATE(std::pair{kThin, kThin}, std::pair{kThin, kThick}, std::pair{kThick, kThick});
  require_holds(walk(world, new_cluster(1, source, target), 20'000, 8));
  require_holds(walk(world, new_cluster(2, source, target), 2'000, 8));
}
