#include <string>
#include <utility>

#include "csi_controller/service/creation.hpp"
#include "csi_controller/service/requests.hpp"
#include "tests/local/unit/csi_controller/service/fake_objects.hpp"
#include "tests/local/unit/csi_controller/service/sample_objects.hpp"
#include "tests/support/catch_runner/catch.hpp"

using namespace lvmd;
using namespace lvmd::controller;
using namespace lvmd::controller::test;
using api::LogicalVolume;
using api::Quantity;
using Requests = std::vector<std::string>;

namespace {

VolumeRequest request_for(const std::string& name = "pvc-1") {
  return {.key = {.name = name}, .range = {.required = kGi}};
}

// Fails with the code, like lvmd on that node.
FakeObjects::Reconciler refuse(Code code) {
  return [code](LogicalVolume& object) {
    if (object.removal_wanted) return false;
    object.status.code = static_cast<std::uint32_t>(code);
    object.status.message = "refused";
    object.status.observed_generation = object.generation;
    return true;
  };
}

std::string code_of(const Result<LogicalVolume>& result) {
  return result ? "OK" : std::string{to_string(result.error().code)};
}

}  // namespace

TEST_CASE("a volume is created with one request, and waited for by the watch [C-CREATE-1]",
          "[csi][controller]") {
  FakeObjects store;
  const auto created = create_volume(store, request_for(), long_limit());
  REQUIRE(created);
  CHECK(created->status.volume_id == "uid-1");
  CHECK(created->spec.node_name == "n1");
  CHECK(store.requests == Requests{"create pvc-1"});
}

TEST_CASE("a repeated request reuses the existing object [C-CREATE-1]", "[csi][controller]") {
  FakeObjects store;
  REQUIRE(create_volume(store, request_for(), long_limit()));
  store.requests.clear();
  CHECK(create_volume(store, request_for(), long_limit())->status.volume_id == "uid-1");
  CHECK(std::exchange(store.requests, {}) == Requests{"read pvc-1"});
  // The other replica created it, and the watch is behind.
  store.watch_is_late = true;
  store.add(sample_volume("pvc-2"));
  VolumeRequest second = request_for("pvc-2");
  CHECK(create_volume(store, second, long_limit())->status.volume_id == "uid-of-pvc-2");
  CHECK(store.requests == Requests{"create pvc-2", "read pvc-2"});
  second.range = {.required = 2 * kGi};
  CHECK(code_of(create_volume(store, second, long_limit())) == "ALREADY_EXISTS");
}

TEST_CASE("a retry for an existing volume succeeds on a full node [C-CREATE-2]",
          "[csi][controller]") {
  FakeObjects store;
  store.watch_is_late = true;
  store.add(sample_volume("pvc-1"));
  store.set_nodes({{.name = "n1", .capacities = {{"00default", 0}}}});
  CHECK(create_volume(store, request_for(), long_limit())->status.volume_id == "uid-of-pvc-1");
  CHECK(code_of(create_volume(store, request_for("pvc-2"), long_limit())) == "RESOURCE_EXHAUSTED");
  CHECK(store.requests == Requests{"read pvc-1", "read pvc-2"});
}

TEST_CASE("an object that the node refuses is removed again [C-CREATE-3]", "[csi][controller]") {
  FakeObjects store;
  store.reconciler = refuse(Code::kResourceExhausted);
  const auto refused = create_volume(store, request_for(), long_limit());
  CHECK(code_of(refused) == "RESOURCE_EXHAUSTED");
  CHECK(refused.error().message.contains("refused"));
  CHECK_FALSE(store.find("pvc-1"));
  CHECK(store.requests == Requests{"create pvc-1", "remove pvc-1"});
}

TEST_CASE("a failed object is kept if the node succeeds before its deletion [C-CREATE-3]",
          "[csi][controller]") {
  FakeObjects store;
  // The node tries again and succeeds before the object is removed.
  store.failures.insert({"remove", make_error(Code::kAborted, "it has changed")});
  int reads = 0;
  store.reconciler = [&](LogicalVolume& object) {
    ++reads;
    return refuse(Code::kResourceExhausted)(object);
  };
  const CallLimit limit{.deadline = std::chrono::steady_clock::now() + std::chrono::minutes{1},
                        .is_cancelled = [&] {
                          if (reads == 1 && store.find("pvc-1"))
                            store.change("pvc-1", [](LogicalVolume& object) {
                              FakeObjects::obey(object);
                              object.status.code = 0;
                            });
                          return false;
                        }};
  CHECK(code_of(create_volume(store, request_for(), limit)) == "OK");
  CHECK(store.find("pvc-1"));
}

TEST_CASE("CreateVolume replaces a stale object [C-CREATE-4]", "[csi][controller]") {
  FakeObjects store;
  LogicalVolume left = sample_volume("pvc-1");
  left.status = {};
  left.finalizers = {"topolvm.io/logicalvolume"};
  VolumeRequest request = request_for();
  SECTION("it has failed") {
    left.status.code = static_cast<std::uint32_t>(Code::kResourceExhausted);
    left.spec.node_name = "n2";
    request.permitted = {"n1"};
  }
  SECTION("it is on another node, and has no volume") {
    left.spec.node_name = "n2";
    request.permitted = {"n1"};
  }
  SECTION("the scheduler has selected another node, and it has no volume") {
    store.known_nodes.put("n2", {.name = "n2"});
    left.spec.node_name = "n2";
    request.permitted = {"n1", "n2"};
    request.prefers_first = true;
  }
  SECTION("its node is deleted, and it has no volume") { left.spec.node_name = "n2"; }
  SECTION("it is being removed") { left.removal_wanted = true; }
  store.add(left);
  if (left.removal_wanted) {
    // Only the waiting call sees that it goes.
    const CallLimit limit{.deadline = std::chrono::steady_clock::now() + std::chrono::minutes{1},
                          .is_cancelled = [&] {
                            if (const auto found = store.find("pvc-1");
                                found && found->removal_wanted)
                              store.drop("pvc-1");
                            return false;
                          }};
    CHECK(create_volume(store, request, limit)->status.volume_id == "uid-1");
  } else {
    CHECK(create_volume(store, request, long_limit())->status.volume_id == "uid-1");
  }
  CHECK(store.find("pvc-1")->spec.node_name == "n1");
}

TEST_CASE("an existing volume outside the requested topology is ALREADY_EXISTS [C-SAME-1]",
          "[csi][controller]") {
  FakeObjects store;
  store.add(sample_volume("pvc-1"));
  VolumeRequest request = request_for();
  request.permitted = {"n2"};
  CHECK(code_of(create_volume(store, request, long_limit())) == "ALREADY_EXISTS");
  CHECK(store.find("pvc-1"));
}

TEST_CASE("a new volume above the limit is removed again [C-SIZE-4]", "[csi][controller]") {
  FakeObjects store;
  store.reconciler = [](LogicalVolume& object) {
    const bool stays = FakeObjects::obey(object);
    object.status.current_size = Quantity{4 << 20};
    return stays;
  };
  VolumeRequest request = request_for();
  request.range = {.required = 4096, .limit = 8192};
  CHECK(code_of(create_volume(store, request, long_limit())) == "OUT_OF_RANGE");
  CHECK_FALSE(store.find("pvc-1"));
  request.range.limit = 4 << 20;
  CHECK(code_of(create_volume(store, request, long_limit())) == "OK");
}

TEST_CASE("only a claim without a selected node falls back to another node [C-PLACE-1]",
          "[csi][controller]") {
  FakeObjects store;
  store.set_nodes({{.name = "n1", .capacities = {{"00default", 0}}},
                   {.name = "n2", .capacities = {{"00default", kGi}}}});
  VolumeRequest request = request_for();
  request.permitted = {"n1", "n2"};
  request.prefers_first = true;
  CHECK(code_of(create_volume(store, request, long_limit())) == "RESOURCE_EXHAUSTED");
  request.parameters.claim = "default/data";
  CHECK(code_of(create_volume(store, request, long_limit())) == "RESOURCE_EXHAUSTED");
  store.immediate_claims = {"default/data"};
  store.failures.insert({"read_claim", make_error(Code::kUnavailable, "no answer")});
  CHECK(code_of(create_volume(store, request, long_limit())) == "RESOURCE_EXHAUSTED");
  CHECK(create_volume(store, request, long_limit()).value().spec.node_name == "n2");
  // The volume stays where it is, also if the scheduler has selected another node since.
  store.immediate_claims.clear();
  CHECK(create_volume(store, request, long_limit()).value().status.volume_id == "uid-1");
}

TEST_CASE("a clone is on the node of its source [C-PLACE-4]", "[csi][controller]") {
  FakeObjects store;
  store.set_nodes({});
  VolumeRequest request = request_for("clone");
  request.source = sample_snapshot();
  request.permitted = {"n2", "n1"};
  request.prefers_first = true;
  CHECK(create_volume(store, request, long_limit())->spec.node_name == "n1");
  request.key.name = "other";
  request.permitted = {"n2"};
  CHECK(code_of(create_volume(store, request, long_limit())) == "RESOURCE_EXHAUSTED");
}

TEST_CASE("a call that reaches its deadline leaves the object to the next call [C-WAIT-2]",
          "[csi][controller]") {
  FakeObjects store;
  store.reconciler = FakeObjects::wait;
  int calls = 0;
  const CallLimit limit{.deadline = std::chrono::steady_clock::now() + std::chrono::minutes{1},
                        .is_cancelled = [&] { return ++calls > 2; }};
  CHECK(code_of(create_volume(store, request_for(), limit)) == "CANCELLED");
  CHECK(store.find("pvc-1"));
  CHECK(code_of(create_volume(store, request_for(), no_time())) == "DEADLINE_EXCEEDED");
  store.change("pvc-1", [](LogicalVolume& object) { FakeObjects::obey(object); });
  CHECK(code_of(create_volume(store, request_for(), long_limit())) == "OK");
}

TEST_CASE("a stop ends the calls that wait [C-WAIT-5]", "[csi][controller]") {
  FakeObjects store;
  store.stop();
  CHECK(code_of(create_volume(store, request_for(), long_limit())) == "UNAVAILABLE");
}

TEST_CASE("an error of the API server is the error of the call [C-WAIT-6]", "[csi][controller]") {
  FakeObjects store;
  store.failures.insert({"create", make_error(Code::kUnavailable, "no answer")});
  CHECK(code_of(create_volume(store, request_for(), long_limit())) == "UNAVAILABLE");
  CHECK(code_of(create_volume(store, request_for(), long_limit())) == "OK");
}

TEST_CASE("a snapshot is created on the node of its volume, once [C-SNAP-1]", "[csi][controller]") {
  FakeObjects store;
  SnapshotRequest request{.key = {.name = "snapshot-1"}, .source = sample_volume()};
  const auto created = create_snapshot(store, request, long_limit());
  REQUIRE(created);
  CHECK(created->spec.access_type == "ro");
  CHECK(create_snapshot(store, request, long_limit())->uid == created->uid);
  request.source = sample_volume("pvc-2");
  CHECK(code_of(create_snapshot(store, request, long_limit())) == "ALREADY_EXISTS");
}

TEST_CASE("creation fails if volumeID is not the UID [C-CREATE-5]", "[csi][controller]") {
  FakeObjects store;
  store.reconciler = [](LogicalVolume& object) {
    object.status.volume_id = "uid-of-victim";
    return true;
  };
  const SnapshotRequest snapshot{.key = {.name = "snapshot-1"}, .source = sample_volume()};
  for (int call = 0; call < 2; ++call) {
    CHECK(code_of(create_volume(store, request_for(), long_limit())) == "FAILED_PRECONDITION");
    CHECK(code_of(create_snapshot(store, snapshot, long_limit())) == "FAILED_PRECONDITION");
  }
  CHECK(store.requests ==
        Requests{"create pvc-1", "create snapshot-1", "read pvc-1", "read snapshot-1"});
}

TEST_CASE("a forged backup status cannot move a clone to another node [C-PLACE-4]",
          "[csi][controller]") {
  VolumeRequest request = request_for("clone");
  request.source = sample_volume();
  request.source->status.snapshot = stored_snapshot().status.snapshot;
  CHECK_FALSE(can_use_any_node(request));
}

TEST_CASE("a repeated call finds its volume while the source is deleted [C-CREATE-1]",
          "[csi][controller]") {
  FakeObjects store;
  VolumeRequest request = request_for("clone");
  request.source = stored_snapshot();
  CHECK(code_of(create_volume(store, request, long_limit())) == "OK");
  request.source->removal_wanted = true;
  CHECK(code_of(create_volume(store, request, long_limit())) == "OK");
  request.key.name = "late";
  CHECK(code_of(create_volume(store, request, long_limit())) == "NOT_FOUND");
}

TEST_CASE("no object is created for a node that does not advertise a feature [C-ATTR-2]",
          "[csi][controller]") {
  const std::string name = GENERATE(as<std::string>{}, "encryption", "io-limits", "mkfs-options");
  VolumeRequest request = request_for();
  request.parameters.attributes.encryption = name == "encryption" ? kLuks2 : "";
  if (name == "io-limits") request.parameters.io_limits.writes = 100;
  if (name == "mkfs-options") request.parameters.attributes.mkfs_option_class = "big";
  VolumeRequest clone = request;
  clone.source = sample_snapshot();
  FakeObjects store;
  const auto refused = create_volume(store, request, long_limit());
  // This code makes the scheduler choose another node, which a clone cannot use.
  REQUIRE(code_of(refused) == "RESOURCE_EXHAUSTED");
  CHECK(refused.error().message.contains("n1 does not advertise the feature " + name));
  CHECK(code_of(create_volume(store, clone, long_limit())) == "FAILED_PRECONDITION");
  VolumeRequest misspelled = request;
  misspelled.parameters.device_class = "sdd";
  FakeObjects other;
  CHECK(
      create_volume(other, misspelled, long_limit()).error().message.contains("device class sdd"));
  CHECK(store.requests == Requests{"read pvc-1", "read pvc-1"});
  store.known_nodes.put("n2",
                        {.name = "n2", .capacities = {{"00default", 2 * kGi}}, .features = {name}});
  CHECK(create_volume(store, request, long_limit()).value().spec.node_name == "n2");
}

TEST_CASE("an encrypted volume fits if the reported capacity permits it [C-ATTR-1, C-ATTR-2]",
          "[csi][controller]") {
  FakeObjects store;
  store.known_nodes.put(
      "n2", {.name = "n2", .capacities = {{"00default", kGi}}, .features = {"encryption"}});
  csi_v1::GetCapacityRequest query;
  (*query.mutable_parameters())["topolvm.io/encrypted"] = "true";
  csi_v1::GetCapacityResponse capacity;
  REQUIRE(handle(query, capacity, store, Driver{}));
  CHECK(capacity.available_capacity() == kGi - (16 << 20));
  VolumeRequest request = request_for();
  request.parameters.attributes.encryption = kLuks2;
  CHECK(code_of(create_volume(store, request, long_limit())) == "RESOURCE_EXHAUSTED");
  request.range.required = capacity.available_capacity();
  CHECK(create_volume(store, request, long_limit()).value().spec.size == "1008Mi");
}

TEST_CASE("mutable_parameters override the limits of the StorageClass [C-ATTR-1, C-ATTR-3]",
          "[csi][controller]") {
  FakeObjects store;
  store.known_nodes.put("n1", {.name = "n1",
                               .capacities = {{"00default", 2 * kGi}},
                               .features = {"encryption", "io-limits", "mkfs-options"}});
  csi_v1::CreateVolumeRequest request;
  request.set_name("pvc-1");
  *request.add_volume_capabilities() = block_capability();
  ParameterMap& storage_class = *request.mutable_parameters();
  storage_class["topolvm.io/encrypted"] = "true";
  storage_class["topolvm.io/mkfs-option-class"] = "big";
  storage_class["topolvm.io/read-iops"] = "100";
  storage_class["topolvm.io/write-iops"] = "200";
  ParameterMap& attributes = *request.mutable_mutable_parameters();
  attributes["topolvm.io/write-iops"] = "50";
  attributes["topolvm.io/encrypted"] = "false";
  csi_v1::CreateVolumeResponse response;
  const Status refused = handle(request, response, store, Driver{}, long_limit());
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == Code::kInvalidArgument);
  CHECK(store.requests.empty());
  attributes.erase(std::string{"topolvm.io/encrypted"});
  REQUIRE(handle(request, response, store, Driver{}, long_limit()));
  const api::VolumeSpec spec = store.find("pvc-1").value().spec;
  CHECK(spec.attributes.encryption == "luks2");
  CHECK(spec.attributes.mkfs_option_class == "big");
  CHECK(spec.io_limits == "riops=100,wiops=50");
}

TEST_CASE("a full copy is returned only when it is complete [C-COPY-1]", "[csi][controller]") {
  FakeObjects store;
  store.set_nodes({{.name = "n1", .capacities = {{"ssd", 9 * kGi}}, .features = {"moves"}},
                   {.name = "n2", .capacities = {{"ssd", 9 * kGi}}, .features = {"moves"}}});
  store.add(sample_volume("source"));
  VolumeRequest request = request_for();
  request.source = sample_volume("source");
  request.parameters.allows_full_copy = true;
  request.prefers_first = true;
  request.permitted = {"n1", "n2"};
  SECTION("on the node of its source, a clone is enough") {
    CHECK(create_volume(store, request, long_limit())->spec.source == "source");
    return;
  }
  request.permitted = {"n2", "n1"};
  const CallLimit until_cloned{.deadline = long_limit().deadline, .is_cancelled = [&] {
                                 return store.find("pvc-1-source").has_value();
                               }};
  CHECK(code_of(create_volume(store, request, until_cloned)) == "CANCELLED");
  const LogicalVolume copy = store.find("pvc-1").value();
  CHECK(copy.spec.node_name == "n2");
  CHECK(store.find("pvc-1-source")->spec.move_to->volume_id == copy.uid);
  const auto state = GENERATE(api::MoveState::kComplete, api::MoveState::kRefused);
  store.change("pvc-1", [&](LogicalVolume& object) {
    object.status.move = {.id = copy.uid, .state = state};
  });
  const bool is_complete = state == api::MoveState::kComplete;
  CHECK(code_of(create_volume(store, request, long_limit())) ==
        (is_complete ? "OK" : "RESOURCE_EXHAUSTED"));
  CHECK_FALSE(store.find(is_complete ? "pvc-1-source" : "pvc-1"));
}
