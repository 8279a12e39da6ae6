#include <algorithm>

#include "tests/local/unit/reconciler/snapshots/online_world.hpp"
#include "tests/support/catch_runner/catch.hpp"

namespace lvmd::reconciler::test {

TEST_CASE("each request for a revert gets one response [R-REVERT-1]", "[reconciler]") {
  OnlineWorld world;
  world.store.object = OnlineWorld::object("pvc-1", "uid-o", "", "");
  REQUIRE(world.reconcile() == ReconcileResult::kSettled);
  const auto snapshot = OnlineWorld::object("snapshot-1", "uid-s", "pvc-1", "ro");
  world.store.others[snapshot.key] = snapshot;
  auto& annotations = world.store.object.annotations;
  annotations["lvmd.io/revert-to"] = "snapshot-1";
  annotations["lvmd.io/revert-requested-at"] = "2026-01-05T00:00:00Z";
  const auto asks = [&world] {
    world.reconcile();
    return std::ranges::count(world.service.calls, "revert uid-o to uid-s") == 1;
  };
  SECTION("success") {
    CHECK(asks());
    CHECK(world.condition("Reverted").status == "True");
    CHECK(world.store.events.back() == "Reverted");
    // Neither other wording nor another change of the status makes it a new request.
    for (Condition& condition : world.store.object.status.conditions) condition.message = "other";
    world.store.object.spec.size = "2Gi";
    CHECK_FALSE(asks());
    CHECK_FALSE(asks());
  }
  SECTION("a refusal is final") {
    world.service.error = make_error(Code::kFailedPrecondition, "open").because("VOLUME_IN_USE");
    CHECK(asks());
    CHECK(world.condition("Reverted").reason == "VolumeInUse");
    world.service.error.reset();
    CHECK_FALSE(asks());
    annotations["lvmd.io/revert-requested-at"] = "2026-01-05T00:01:00Z";
    CHECK(asks());
  }
  SECTION("a result of version 0.2.0 stays, and a new request is still seen") {
    set_condition(world.store.object.status.conditions,
                  make_condition(kRevertedType, kTrue, "RevertSucceeded",
                                 "request of \"2026-01-05T00:00:00Z\" for snapshot snapshot-1: the "
                                 "volume was reverted"));
    CHECK_FALSE(asks());
    annotations["lvmd.io/revert-requested-at"] = "2026-01-05T00:01:00Z";
    CHECK(asks());
  }
  SECTION("an unknown outcome is asked for again") {
    world.service.error = make_error(Code::kUnavailable, "no connection");
    CHECK(asks());
    world.service.error.reset();
    CHECK(asks());
  }
  SECTION("without a time") {
    annotations.erase("lvmd.io/revert-requested-at");
    CHECK_FALSE(asks());
    CHECK(world.condition("Reverted").message.contains("lvmd.io/revert-requested-at"));
  }
}

}  // namespace lvmd::reconciler::test
