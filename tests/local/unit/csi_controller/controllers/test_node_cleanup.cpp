#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "csi_controller/controllers/node_cleanup.hpp"
#include "tests/local/unit/csi_controller/service/fake_objects.hpp"
#include "tests/local/unit/csi_controller/service/sample_objects.hpp"
#include "tests/support/catch_runner/catch.hpp"

using namespace lvmd;
using namespace lvmd::controller;
using namespace lvmd::controller::test;
using api::LogicalVolume;
using Requests = std::vector<std::string>;

namespace {

// The node n1 exists, and the node "lost" does not.
struct ClusterWithLostNode {
  explicit ClusterWithLostNode(bool deletes_claims = false)
      : cleanup(store, {.deletes_claims = deletes_claims}) {
    store.reconciler = FakeObjects::wait;
  }

  void add(LogicalVolume object, bool is_being_deleted, const std::string& node = "lost") {
    object.spec.node_name = node;
    object.finalizers.emplace_back("topolvm.io/logicalvolume");
    object.removal_wanted = is_being_deleted;
    store.add(object);
  }

  PersistentVolumeSpec& add_claim(const std::string& name, const std::string& node = "lost") {
    add(sample_volume(name), false, node);
    return store.persistent_volumes[name] = {
               .handle = "uid-of-" + name,
               .reclaim_policy = "Delete",
               .claim = {.namespace_name = "default", .name = "of-" + name, .uid = "claim-uid"}};
  }

  // Returns the requests of one pass.
  Requests at(int minutes) {
    cleanup.run_once(NodeCleanup::Time{} + std::chrono::minutes{minutes});
    return std::exchange(store.requests, {});
  }

  FakeObjects store;
  NodeCleanup cleanup;
};

}  // namespace

TEST_CASE("after the grace period, only objects that are being deleted are released [C-NODE-2]",
          "[csi][controller]") {
  ClusterWithLostNode cluster;
  cluster.add(sample_volume("deleted"), true);
  cluster.add(sample_volume("elsewhere"), true, "n1");
  cluster.add(stored_snapshot(), false);
  cluster.add_claim("used");
  CHECK(cluster.at(0).empty());
  CHECK(cluster.at(59).empty());
  CHECK(cluster.store.nodes().absent_count() == 1);
  CHECK(cluster.at(60) == Requests{"node_exists lost", "read deleted", "remove_finalizer deleted"});
  CHECK_FALSE(cluster.store.find("deleted"));
  CHECK(cluster.at(61).empty());

  LogicalVolume held = sample_snapshot("local");
  held.finalizers = {"example.com/hold"};
  cluster.add(held, true);
  CHECK(cluster.at(62).size() == 3);
  CHECK(cluster.store.find("local")->finalizers == std::vector<std::string>{"example.com/hold"});
  CHECK(cluster.at(63).empty());
}

TEST_CASE("another node deletes the backup of a deleted node [C-NODE-2]", "[csi][controller]") {
  ClusterWithLostNode cluster;
  cluster.add(stored_snapshot(), true);
  CHECK(cluster.at(0).empty());
  CHECK(cluster.at(60).back() == "set_node snapshot-1");
  CHECK(cluster.store.find("snapshot-1")->spec.node_name == "n1");
  CHECK(cluster.store.find("snapshot-1")->has_finalizer);
}

TEST_CASE("another node deletes the backup of a dead node [C-NODE-5]", "[csi][controller]") {
  ClusterWithLostNode cluster;
  cluster.store.known_nodes.put("lost", {.name = "lost"});
  cluster.add(stored_snapshot(), true);
  CHECK(cluster.at(0).empty());
  CHECK(cluster.at(60).empty());
  cluster.store.dead_nodes = {"lost"};
  CHECK(cluster.at(61).back() == "set_node snapshot-1");
}

TEST_CASE("any node looks for a backup that has lost its status [C-NODE-5]", "[csi][controller]") {
  ClusterWithLostNode cluster;
  LogicalVolume restored = stored_snapshot();
  restored.key.name = "restored";
  restored.imported_id = std::exchange(restored.uid, "new-uid");
  restored.status = {};
  restored.spec.node_name = "lost";
  restored.finalizers.clear();
  restored.annotations[api::kBackupAnnotation] = "lvmd-snapshots/minio,shop/data";
  cluster.store.add(restored);
  SECTION("at once if its node does not exist") {}
  SECTION("soon if its node says nothing") {
    cluster.store.known_nodes.put("lost", {.name = "lost"});
    CHECK(cluster.at(0).empty());
  }
  CHECK(cluster.at(1).back() == "set_node restored");
  CHECK(cluster.store.find("restored")->spec.node_name == "n1");
}

TEST_CASE("an imported backup replaces the unfinished object of a dead node [C-NODE-5]",
          "[csi][controller]") {
  for (const bool is_dead : {false, true}) {
    ClusterWithLostNode cluster;
    LogicalVolume original = stored_snapshot();
    original.status.snapshot->phase = api::SnapshotPhase::kRunning;
    cluster.add(original, false, is_dead ? "lost" : "n1");
    LogicalVolume imported = stored_snapshot();
    imported.key.name = "imported";
    imported.imported_id = std::exchange(imported.uid, "new-uid");
    imported.status = {};
    imported.spec.node_name = "any-node";
    imported.finalizers.clear();
    imported.annotations[api::kBackupAnnotation] = "lvmd-snapshots/minio,shop/data";
    cluster.store.add(imported);
    const Requests requests = cluster.at(0);
    CAPTURE(is_dead, requests);
    CHECK(std::ranges::count(requests, "remove_finalizer " + original.key.name) ==
          (is_dead ? 1 : 0));
    CHECK(std::ranges::count(requests, "remove imported") == (is_dead ? 0 : 1));
    // After the deletion, the name could belong to another object.
    CHECK(std::ranges::count(requests, "read " + original.key.name) == (is_dead ? 1 : 0));
  }
}

TEST_CASE("the grace period restarts if the node may have returned [C-NODE-1]",
          "[csi][controller]") {
  ClusterWithLostNode cluster;
  cluster.add(sample_volume(), true);
  CHECK(cluster.at(0).empty());
  NodeCache& nodes = cluster.store.known_nodes;
  SECTION("between two passes, without the label") {
    nodes.put("lost", {});
    nodes.erase("lost");
  }
  SECTION("under another name") {
    nodes.put("lost.example.com", {.name = "lost"});
    CHECK(cluster.at(60).empty());
    nodes.erase("lost.example.com");
  }
  SECTION("after the API server was down") {
    cluster.store.ready = false;
    CHECK(cluster.at(30).empty());
    cluster.store.ready = true;
  }
  SECTION("while the watch had expired") { nodes.replace({}); }
  CHECK(cluster.at(60).empty());
  CHECK(cluster.at(119).empty());
  CHECK(cluster.at(120).size() == 3);
}

TEST_CASE("nothing changes unless the API server confirms the absence [C-NODE-1]",
          "[csi][controller]") {
  ClusterWithLostNode cluster{true};
  cluster.add(sample_volume(), true);
  cluster.add_claim("used");
  CHECK(cluster.at(0).empty());
  cluster.store.failures.insert({"node_exists", make_error(Code::kUnavailable, "no answer")});
  CHECK(cluster.at(60) == Requests{"node_exists lost"});
  cluster.store.unreported_nodes = {"lost"};
  CHECK(cluster.at(61) == Requests{"node_exists lost"});
  cluster.store.ready = false;
  CHECK(cluster.at(62).empty());
}

TEST_CASE("a claim is deleted after its volume is abandoned [C-NODE-3]", "[csi][controller]") {
  ClusterWithLostNode cluster{true};
  cluster.add_claim("a");
  cluster.add_claim("elsewhere", "n1");
  cluster.add(sample_snapshot(), false);
  CHECK(cluster.at(0).empty());
  cluster.store.failures.insert({"dry_run", make_error(Code::kPermissionDenied, "forbidden")});
  CHECK(cluster.at(60) == Requests{"node_exists lost", "read a", "read_volume a", "dry_run of-a"});
  cluster.store.failures.insert({"set_metadata", make_error(Code::kUnavailable, "no answer")});
  CHECK(cluster.at(60).back() == "set_metadata a");
  CHECK(cluster.at(61) == Requests{"node_exists lost", "read a", "read_volume a", "dry_run of-a",
                                   "set_metadata a", "delete_claim of-a"});
  CHECK(api::is_abandoned(*cluster.store.find("a")));
  CHECK(cluster.at(62).empty());
}

TEST_CASE("objects that never got a volume are deleted with the claims [C-NODE-3]",
          "[csi][controller]") {
  const bool deletes_claims = GENERATE(false, true);
  ClusterWithLostNode cluster{deletes_claims};
  LogicalVolume object = GENERATE(sample_volume("new"), sample_snapshot("new"));
  object.status = {};
  cluster.add(object, false);
  for (const int minutes : {0, 60, 61}) cluster.at(minutes);
  CHECK(cluster.store.find("new").has_value() != deletes_claims);
}

TEST_CASE("a claim stays unless Kubernetes would delete its volume [C-NODE-3]",
          "[csi][controller]") {
  ClusterWithLostNode cluster{true};
  PersistentVolumeSpec& volume = cluster.add_claim("a");
  SECTION("Retain") { volume.reclaim_policy = "Retain"; }
  SECTION("another volume") { volume.handle = "other"; }
  SECTION("not bound") { volume.claim.uid.clear(); }
  SECTION("no PersistentVolume") { cluster.store.persistent_volumes.clear(); }
  const Requests reads{"node_exists lost", "read a", "read_volume a"};
  CHECK(cluster.at(0).empty());
  CHECK(cluster.at(60) == reads);
  CHECK(cluster.at(119).empty());
  CHECK(cluster.at(120) == reads);
}

TEST_CASE("no claim is deleted while most nodes are absent [C-NODE-4]", "[csi][controller]") {
  ClusterWithLostNode cluster{true};
  cluster.add_claim("a");
  cluster.add(stored_snapshot(), false, "lost long ago");
  CHECK(cluster.at(0).empty());
  cluster.add_claim("b", "lost just now");
  cluster.store.known_nodes.put("without lvmd", {});
  CHECK(cluster.at(60).empty());
  cluster.store.known_nodes.put("n2", {.name = "n2"});
  CHECK(cluster.at(61).empty());
  CHECK(cluster.at(119).empty());
  CHECK(cluster.at(120).back() == "delete_claim of-b");
}
