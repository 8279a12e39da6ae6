// The reconciliation of one object: creation, growth, removal, owner and events.
#include <set>
#include <string>

#include "lib/base/reason.hpp"
#include "reconciler/app/reconciliation.hpp"
#include "tests/local/unit/reconciler/app/object_world.hpp"
#include "tests/support/catch_runner/catch.hpp"

using namespace lvmd;
using namespace lvmd::reconciler;
using namespace lvmd::reconciler::test;

TEST_CASE("a new object gets its volume in one reconciliation [R-CREATE-1..4]",
          "[reconciler][run]") {
  ObjectWorld world;
  CHECK(world.reconcile() == ReconcileResult::kSettled);
  CHECK(world.store.calls == Calls{"mark", "status"});
  CHECK(world.service.calls == Calls{"find ssd", "create uid-1 fast"});
  CHECK(world.store.object.status.volume_id == "uid-1");
  CHECK(world.store.object.status.current_size == Quantity{1073741824});
}

TEST_CASE("a settled object causes no call [R-RUN-3]", "[reconciler][run]") {
  ObjectWorld world;
  world.finish();
  CHECK(world.store.calls.empty());
  CHECK(world.service.calls.empty());
}

TEST_CASE("a volume that a crash left without a status is adopted, not created again [R-CREATE-2]",
          "[reconciler][run]") {
  ObjectWorld world;
  world.service.volumes["uid-1"] = {1077936128};
  CHECK(world.reconcile() == ReconcileResult::kSettled);
  CHECK(world.service.calls == Calls{"find ssd"});
  CHECK(world.store.object.status.current_size == Quantity{1077936128});
}

TEST_CASE("a larger size grows the volume [R-GROW-1, R-GROW-2]", "[reconciler][run]") {
  ObjectWorld world;
  world.finish();
  world.store.object.spec.size = "2Gi";
  CHECK(world.reconcile() == ReconcileResult::kSettled);
  CHECK(world.service.calls == Calls{"resize uid-1"});
  CHECK(world.store.object.status.current_size == Quantity{2147483648});
}

TEST_CASE("a refused file system expansion does not fail the volume's expansion [R-GROW-5]",
          "[reconciler][run]") {
  ObjectWorld world;
  world.finish();
  world.store.object.status.csi = {.state = "Published", .publications = 1};
  world.store.object.spec.size = "2Gi";
  CHECK(world.reconcile() == ReconcileResult::kSettled);
  CHECK(world.service.calls == Calls{"resize uid-1", "expand file system uid-1"});
  CHECK(world.store.object.status.current_size == Quantity{2147483648});
  CHECK(world.store.object.status.code == 0);
}

TEST_CASE("an object with an unknown class gets no finalizer [R-REC-2]", "[reconciler][run]") {
  ObjectWorld world;
  world.service.error = make_error(Code::kNotFound, "device class not found: ssd");
  CHECK(world.reconcile() == ReconcileResult::kRefused);
  CHECK(world.store.calls == Calls{"status"});
  CHECK(world.store.object.status.code == 5);
  CHECK_FALSE(world.store.object.has_finalizer);
}

TEST_CASE("a reconciliation records the resourceVersions that it superseded", "[reconciler][run]") {
  ObjectWorld world;
  world.store.object.resource_version = "1";
  Reconciliation reconciliation{
      world.store, world.service, {.seen = world.store.object}, world.stop.get_token()};
  REQUIRE(reconciliation.run() == ReconcileResult::kSettled);
  CHECK(reconciliation.progress().superseded == std::set<std::string>{"1", "1m"});
  CHECK(reconciliation.progress().seen.resource_version == "1ms");
}

TEST_CASE("a removal removes the volume, then the finalizer [R-DELETE-2]", "[reconciler][run]") {
  ObjectWorld world;
  world.finish();
  world.store.object.removal_wanted = true;
  SECTION("the volume is there") {}
  SECTION("the volume is gone already") { world.service.volumes.clear(); }
  CHECK(world.reconcile() == ReconcileResult::kGone);
  CHECK(world.store.calls == Calls{"begin removal", "release"});
  CHECK(world.service.calls == Calls{"remove uid-1"});
  CHECK(world.service.volumes.empty());
}

TEST_CASE("a volume whose class is in another group now is removed there [R-DELETE-2]",
          "[reconciler][run]") {
  ObjectWorld world;
  world.finish();
  world.store.object.removal_wanted = true;
  world.service.class_of["uid-1"] = "old";
  CHECK(world.reconcile() == ReconcileResult::kGone);
  CHECK(world.service.calls == Calls{"remove uid-1", "remove uid-1"});
  CHECK(world.service.volumes.empty());
}

TEST_CASE("a removal waits for every class that may have the volume [R-DELETE-2]",
          "[reconciler][run]") {
  ObjectWorld world;
  world.finish();
  world.store.object.removal_wanted = true;
  world.service.volumes.clear();
  world.service.unusable = {{.name = "hdd", .problem = "vg1 is not there"}};
  CHECK(world.reconcile(1) == ReconcileResult::kRetry);
  CHECK(world.store.exists);
  CHECK(world.condition("Ready").reason == "ClassNotUsable");
  CHECK(world.condition("Ready").message.contains("vg1 is not there"));
  world.service.unusable.clear();
  CHECK(world.reconcile(2) == ReconcileResult::kGone);
}

TEST_CASE("NOT_FOUND of an unknown class keeps the object [R-DELETE-3]", "[reconciler][run]") {
  ObjectWorld world;
  world.finish();
  world.store.object.removal_wanted = true;
  world.service.error =
      make_error(Code::kNotFound, "no class").because(reason::kUnknownDeviceClass);
  CHECK(world.reconcile() == ReconcileResult::kRetry);
  CHECK(world.store.exists);
}

TEST_CASE("a removal that lvmd refuses keeps the object [R-DELETE-3]", "[reconciler][run]") {
  ObjectWorld world;
  world.finish();
  world.store.object.removal_wanted = true;
  world.service.error = make_error(Code::kFailedPrecondition, "unknown device class \"ssd\"");
  CHECK(world.reconcile() == ReconcileResult::kRetry);
  CHECK(world.store.calls == Calls{"begin removal", "status"});
  CHECK(world.store.object.status.code == 9);
  CHECK(world.store.exists);
}

TEST_CASE("a snapshot is made of the source's volume [R-SRC-3]", "[reconciler][run]") {
  ObjectWorld world;
  world.store.object.spec.source = "origin";
  world.store.object.spec.access_type = "ro";
  LogicalVolume source;
  source.status.volume_id = "uid-origin";
  world.store.others[{.name = "origin"}] = source;
  CHECK(world.reconcile() == ReconcileResult::kSettled);
  CHECK(world.store.calls == Calls{"read origin", "mark", "status"});
  CHECK(world.service.calls == Calls{"find ssd", "snapshot uid-1 of uid-origin ro"});
  CHECK(world.store.object.status.volume_id == "uid-1");
}

TEST_CASE("a missing source is reported and retried [R-SRC-4]", "[reconciler][run]") {
  ObjectWorld world;
  world.store.object.spec.source = "origin";
  world.store.object.spec.access_type = "rw";
  CHECK(world.reconcile() == ReconcileResult::kRefused);
  CHECK(world.store.object.status.code == 5);
  CHECK(world.condition("Ready").reason == "NoSourceObject");
  CHECK(world.service.volumes.empty());
  CHECK_FALSE(world.store.object.has_finalizer);
  world.store.others[{.name = "origin"}] = LogicalVolume{};
  CHECK(world.reconcile(1) == ReconcileResult::kRetry);
  CHECK(world.condition("Ready").reason == "SourceNotReady");
  world.store.others[{.name = "origin"}].status.volume_id = "uid-origin";
  CHECK(world.reconcile(2) == ReconcileResult::kSettled);
  CHECK(world.store.object.status.code == 0);
}

TEST_CASE("an older object's volume is created in the class of its volume group [R-OBJ-17]",
          "[reconciler][run]") {
  ObjectWorld world;
  world.store.object.spec.device_class.clear();
  world.store.object.spec.vg_name = "vg1";
  world.service.groups = {{"hdd", "vg0", false}, {"ssd", "vg1", false}};
  CHECK(world.reconcile() == ReconcileResult::kSettled);
  CHECK(world.service.calls == Calls{"classes uid-1", "find ssd", "create uid-1 fast"});
  CHECK(world.store.finalizer_class == "ssd");
  world.store.object.removal_wanted = true;
  CHECK(world.reconcile() == ReconcileResult::kGone);
  CHECK(world.service.calls == Calls{"classes uid-1", "remove uid-1"});
}

TEST_CASE("an abandoned object is deleted, and its volume stays without an owner [R-DELETE-5]",
          "[reconciler][run]") {
  ObjectWorld world;
  world.finish();
  world.store.object.removal_wanted = true;
  world.store.object.annotations["lvmd.io/abandon"] = "true";
  CHECK(world.reconcile() == ReconcileResult::kGone);
  CHECK(world.store.calls == Calls{"release"});
  CHECK(world.service.calls == Calls{"owner uid-1 "});
  CHECK(world.service.volumes.contains("uid-1"));
  CHECK(world.service.owners.at("uid-1").empty());
  CHECK(world.store.events == Calls{"Created", "Abandoned"});
}

TEST_CASE("an object is not abandoned while its volume can still have its owner [R-DELETE-5]",
          "[reconciler][run]") {
  ObjectWorld world;
  world.finish();
  world.store.object.removal_wanted = true;
  world.store.object.annotations["lvmd.io/abandon"] = "true";
  SECTION("lvmd can't clear it") {
    world.service.error = make_error(Code::kUnavailable, "group is locked");
    CHECK(world.reconcile(1) == ReconcileResult::kRetry);
    CHECK(world.store.exists);
    world.service.error.reset();
  }
  SECTION("its group can't be asked") {
    world.service.volumes.clear();
    world.service.unusable = {{.name = "hdd", .problem = "vg1 is not there"}};
    CHECK(world.reconcile(1) == ReconcileResult::kRetry);
    CHECK(world.store.exists);
    world.service.unusable.clear();
  }
  SECTION("an lvmd that knows no owners") { world.service.knows_owners = false; }
  CHECK(world.reconcile(2) == ReconcileResult::kGone);
}

TEST_CASE("a volume is created with this store's owner and its claim [R-LEDG-7, R-CREATE-9]",
          "[reconciler][run]") {
  ObjectWorld world;
  const std::string longest = std::string(63, 's') + "/a." + std::string(251, 'n');
  world.store.object.annotations["lvmd.io/claim"] = longest;
  SECTION("a volume") {}
  SECTION("a snapshot") {
    world.store.object.spec.source = "origin";
    world.store.object.spec.access_type = "ro";
    LogicalVolume origin = world.store.object;
    origin.key.name = origin.uid = origin.status.volume_id = "origin";
    origin.status.current_size = Quantity{1 << 20};
    world.store.others[origin.key] = origin;
  }
  CHECK(world.reconcile() == ReconcileResult::kSettled);
  CHECK(world.service.owners.at("uid-1") == "kube/node-1");
  CHECK(world.service.claims.at("uid-1") == longest);
}

TEST_CASE("an invalid claim does not prevent the volume [R-CREATE-9]", "[reconciler][run]") {
  for (const std::string& wrong : std::vector<std::string>{
           "", "data", "/data", "shop/", "shop/a/b", "shop/two words", "shop/data\n", "shop/ä",
           "a.b/data", std::string(64, 's') + "/data", "shop/" + std::string(254, 'n')}) {
    CAPTURE(wrong);
    ObjectWorld world;
    world.store.object.annotations["lvmd.io/claim"] = wrong;
    CHECK(world.reconcile() == ReconcileResult::kSettled);
    CHECK(world.service.claims.at("uid-1").empty());
  }
}

TEST_CASE("a change of the default class between retries creates no second volume [R-CREATE-8]",
          "[reconciler][run]") {
  ObjectWorld world;
  world.store.object.spec.device_class.clear();
  world.store.keeps_class = true;
  world.service.default_name = "ssd";
  world.store.status_errors = {make_error(Code::kUnavailable, "the API server is away")};
  CHECK(world.reconcile() == ReconcileResult::kRetry);
  CHECK(world.store.finalizer_class == "ssd");
  CHECK(world.service.calls == Calls{"find ssd", "create uid-1 fast"});
  world.service.default_name = "hdd";
  CHECK(world.reconcile() == ReconcileResult::kSettled);
  CHECK(world.service.calls == Calls{"find ssd"});
}

TEST_CASE("an object gets events from creation to deletion [R-EVENT-1]", "[reconciler][run]") {
  ObjectWorld world;
  world.finish();
  world.store.object.spec.size = "2Gi";
  REQUIRE(world.reconcile() == ReconcileResult::kSettled);
  world.store.object.removal_wanted = true;
  world.service.error = make_error(Code::kFailedPrecondition, "in use");
  REQUIRE(world.reconcile() == ReconcileResult::kRetry);
  REQUIRE(world.reconcile(1) == ReconcileResult::kRetry);
  world.service.error.reset();
  REQUIRE(world.reconcile(2) == ReconcileResult::kGone);
  CHECK(world.store.events == Calls{"Created", "Resized", "DeleteFailed", "Deleted"});
}

TEST_CASE("a dry run reads and changes nothing [R-CLI-10]", "[reconciler][run]") {
  ObjectWorld world;
  const auto dry_run = [&] {
    world.store.calls.clear();
    world.service.calls.clear();
    return Reconciliation{world.store,
                          world.service,
                          {.seen = world.store.object},
                          world.stop.get_token(),
                          Mode::kDryRun}
        .run();
  };
  SECTION("what would be made") {
    CHECK(dry_run() == ReconcileResult::kSettled);
    CHECK(world.service.calls == Calls{"find ssd"});
  }
  SECTION("what would be removed") {
    world.finish();
    world.store.object.removal_wanted = true;
    CHECK(dry_run() == ReconcileResult::kSettled);
    CHECK(world.service.calls.empty());
  }
  SECTION("what fails") {
    world.service.error = make_error(Code::kNotFound, "no class");
    CHECK(dry_run() == ReconcileResult::kRefused);
  }
  CHECK(world.store.calls.empty());
}

TEST_CASE("a volume is created with the attributes of its spec [R-ATTR-1, R-ATTR-2]",
          "[reconciler][run]") {
  ObjectWorld world;
  world.store.object.spec.attributes.encryption = "luks2";
  world.store.object.spec.attributes.mkfs_option_class = "big";
  world.store.object.spec.io_limits = "wiops=100";
  CHECK(world.reconcile() == ReconcileResult::kSettled);
  CHECK(world.service.calls == Calls{"find ssd", "create uid-1 fast", "limit wiops=100"});
  CHECK(world.service.attributes.at("uid-1").is_encrypted());
  CHECK(world.service.attributes.at("uid-1").mkfs_option_class == "big");
}

TEST_CASE("an invalid attribute is refused, and never leads to a volume [R-ATTR-1, R-ATTR-2]",
          "[reconciler][run]") {
  ObjectWorld world;
  const std::string field = GENERATE(as<std::string>{}, "spec.encryption", "spec.ioLimits");
  auto& spec = world.store.object.spec;
  (field == "spec.encryption" ? spec.attributes.encryption : spec.io_limits) = "true";
  world.reconcile();
  CHECK(world.store.object.status.code == 3);
  CHECK(world.store.object.status.message.contains(field));
  CHECK(world.service.volumes.empty());
}

TEST_CASE("changed IO limits reach lvmd, and its refusal reaches the status [R-ATTR-2]",
          "[reconciler][run]") {
  ObjectWorld world;
  world.finish();
  CHECK_FALSE(world.service.attributes.at("uid-1").is_encrypted());
  const std::string limits = GENERATE(as<std::string>{}, "wiops=100", "unlimited");
  world.store.object.spec.io_limits = limits;
  ++world.store.object.generation;
  world.service.error = make_error(Code::kFailedPrecondition, "lvmd is too old");
  world.reconcile();
  CHECK(world.store.object.status.code == 9);
  CHECK(world.store.object.status.message.contains("lvmd is too old"));
  CHECK(world.store.object.status.io_limits == "unlimited");
  world.service.error.reset();
  CHECK(world.reconcile() == ReconcileResult::kSettled);
  CHECK(world.service.calls == Calls{"limit " + limits});
  CHECK(world.store.object.status.code == 0);
  CHECK(world.store.object.status.observed_generation == world.store.object.generation);
  CHECK(world.condition("Resized").status == "True");
}

TEST_CASE(
    "the status has the IO limits although an expansion fails, until the field is removed "
    "[R-ATTR-2]",
    "[reconciler][run]") {
  ObjectWorld world;
  world.finish();
  auto& object = world.store.object;
  const std::string size = std::exchange(object.spec.size, "2Gi");
  object.spec.io_limits = "wiops=100";
  world.service.volumes.clear();
  CHECK(world.reconcile() == ReconcileResult::kRetry);
  CHECK(object.status.code == 5);
  CHECK(object.status.io_limits == "wiops=100");
  object.spec.size = size;
  object.spec.io_limits.clear();
  CHECK(world.reconcile() == ReconcileResult::kSettled);
  CHECK(world.service.calls == Calls{"limit unlimited"});
  CHECK(world.reconcile() == ReconcileResult::kSettled);
  CHECK(world.service.calls.empty());
}
