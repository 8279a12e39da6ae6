#include <string>
#include <utility>

#include "csi_controller/service/changes.hpp"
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

LogicalVolume with_finalizer(LogicalVolume object) {
  object.finalizers = {"topolvm.io/logicalvolume"};
  return object;
}

template <typename T>
std::string code_of(const Result<T>& result) {
  return result ? "OK" : std::string{to_string(result.error().code)};
}

// In use: the node refuses to remove it.
bool refuse_removal(LogicalVolume& object) {
  object.status.code = static_cast<std::uint32_t>(Code::kFailedPrecondition);
  object.status.message = "the volume is in use";
  object.status.observed_generation = object.generation;
  return true;
}

}  // namespace

TEST_CASE("an object is found by its handle, also if the watch is behind [C-OBJ-3]",
          "[csi][controller]") {
  FakeObjects store;
  store.add(sample_volume());
  store.add(sample_snapshot());
  CHECK(find_volume(store, "uid-of-pvc-1")->key.name == "pvc-1");
  CHECK(find_snapshot(store, "uid-of-snapshot-1")->key.name == "snapshot-1");
  CHECK(std::exchange(store.requests, {}) == Requests{"read pvc-1", "read snapshot-1"});
  store.watch_is_late = true;
  store.add(sample_volume("pvc-2"));
  CHECK(find_volume(store, "uid-of-pvc-2")->key.name == "pvc-2");
  CHECK(store.requests == Requests{"list"});
  store.drop("pvc-1");
  CHECK(code_of(find_volume(store, "uid-of-pvc-1")) == "NOT_FOUND");
}

TEST_CASE("an unknown handle is NOT_FOUND only if the API server confirms it [C-OBJ-3]",
          "[csi][controller]") {
  FakeObjects store;
  CHECK(code_of(find_object(store, "other", "volume_id")) == "NOT_FOUND");
  CHECK(store.requests == Requests{"list"});
  store.failures.insert({"list", make_error(Code::kUnavailable, "no answer")});
  CHECK(code_of(find_object(store, "other", "volume_id")) == "UNAVAILABLE");
  CHECK(code_of(find_object(store, "", "volume_id")) == "INVALID_ARGUMENT");
}

TEST_CASE("a forged status cannot take another object's handle [C-OBJ-3]", "[csi][controller]") {
  FakeObjects store;
  store.watch_is_late = GENERATE(false, true);
  store.add(sample_volume());
  LogicalVolume forged = sample_volume("forged");
  forged.status.volume_id = "uid-of-pvc-1";
  store.add(forged);
  CHECK(find_volume(store, "uid-of-pvc-1").value().key.name == "pvc-1");
  if (store.watch_is_late) return;
  CHECK(find_volume(store, "uid-of-forged").value().status.volume_id == "uid-of-forged");
  CHECK(store.cache().select({.matches = [](const auto&) { return true; }}, "", 9).size() == 1);
}

TEST_CASE("an object that was created again keeps its handle [C-OBJ-3]", "[csi][controller]") {
  FakeObjects store;
  LogicalVolume object = sample_volume();
  object.status.volume_id = "older";
  store.add(object);
  CHECK(find_volume(store, "older").value().key.name == "pvc-1");
  LogicalVolume forged = sample_volume("forged");
  forged.status.volume_id = "older";
  store.add(forged);
  CHECK(code_of(find_volume(store, "older")) == "FAILED_PRECONDITION");
  store.recorded["pvc-1"] = "older";
  CHECK(find_volume(store, "older").value().key.name == "pvc-1");
  store.failures.insert({"recorded_handle", make_error(Code::kUnavailable, "no answer")});
  CHECK(code_of(find_volume(store, "older")) == "UNAVAILABLE");
}

TEST_CASE("a lookup does not confuse volume and snapshot handles [C-OBJ-6]", "[csi][controller]") {
  FakeObjects store;
  store.add(sample_volume());
  store.add(sample_snapshot());
  CHECK(code_of(find_snapshot(store, "uid-of-pvc-1")) == "NOT_FOUND");
  CHECK(code_of(find_volume(store, "uid-of-snapshot-1")) == "NOT_FOUND");
  LogicalVolume clone = sample_volume("clone");
  clone.spec.source = "snapshot-1";
  clone.spec.access_type = "rw";
  store.add(clone);
  CHECK(code_of(find_volume(store, "uid-of-clone")) == "OK");
}

TEST_CASE("a volume grows by a change of spec.size [C-GROW-1]", "[csi][controller]") {
  FakeObjects store;
  store.add(sample_volume());
  const auto grown = expand_volume(store, *store.find("pvc-1"), Quantity{2 * kGi}, long_limit());
  REQUIRE(grown);
  CHECK(size_of(*grown).value == 2 * kGi);
  CHECK(grown->spec.size == "2Gi");
  CHECK(grown->annotations.contains("topolvm.io/resize-requested-at"));
}

TEST_CASE("a volume that is large enough stays as it is [C-GROW-1]", "[csi][controller]") {
  FakeObjects store;
  store.add(sample_volume());
  CHECK(code_of(expand_volume(store, *store.find("pvc-1"), Quantity{kGi}, long_limit())) == "OK");
  CHECK(store.requests.empty());
}

TEST_CASE("a concurrent change of the object does not fail the expansion [C-GROW-2]",
          "[csi][controller]") {
  FakeObjects store;
  store.add(sample_volume());
  const LogicalVolume stale = *store.find("pvc-1");
  store.change("pvc-1", [](LogicalVolume& object) { object.labels["a"] = "b"; });
  CHECK(code_of(expand_volume(store, stale, Quantity{2 * kGi}, long_limit())) == "OK");
  CHECK(store.find("pvc-1")->labels.contains("a"));
  CHECK(store.requests == Requests{"set_size pvc-1", "read pvc-1", "set_size pvc-1"});
}

TEST_CASE("expansion without space is an error, and a repeated call tries again [C-GROW-3]",
          "[csi][controller]") {
  FakeObjects store;
  store.add(sample_volume());
  int attempts = 0;
  store.reconciler = [&](LogicalVolume& object) {
    if (object.spec.size == "1Gi") return true;
    object.status.code = static_cast<std::uint32_t>(Code::kResourceExhausted);
    object.status.message = fmt::format("no space, attempt {}", ++attempts);
    object.status.observed_generation = object.generation;
    return true;
  };
  const auto first = expand_volume(store, *store.find("pvc-1"), Quantity{2 * kGi}, long_limit());
  CHECK(code_of(first) == "OUT_OF_RANGE");
  CHECK(store.find("pvc-1")->spec.size == "1Gi");
  const auto time_of_request = [&store] {
    return store.find("pvc-1")->annotations.at("topolvm.io/resize-requested-at");
  };
  const std::string first_time = time_of_request();
  const auto second = expand_volume(store, *store.find("pvc-1"), Quantity{2 * kGi}, long_limit());
  CHECK(second.error().message.contains("attempt 2"));
  CHECK(time_of_request() != first_time);
  store.reconciler = FakeObjects::wait;
  CHECK(code_of(expand_volume(store, *store.find("pvc-1"), Quantity{2 * kGi}, no_time())) ==
        "DEADLINE_EXCEEDED");
}

TEST_CASE("expansion reports a failure that recurs after it was cleared [C-WAIT-4]",
          "[csi][controller]") {
  const auto refuse = [](LogicalVolume& object) {
    object.status.code = static_cast<std::uint32_t>(Code::kResourceExhausted);
    object.status.message = "no space";
    object.status.observed_generation = object.generation;
    return true;
  };
  FakeObjects store;
  LogicalVolume failed = sample_volume();
  failed.spec.size = "2Gi";
  refuse(failed);
  store.add(failed);
  store.reconciler = [](LogicalVolume& object) {
    object.status.code = 0;
    object.status.message.clear();
    return true;
  };
  store.afterwards = {refuse};
  const CallLimit limit{.deadline = std::chrono::steady_clock::now() + std::chrono::seconds{5}};
  const auto grown = expand_volume(store, *store.find("pvc-1"), Quantity{2 * kGi}, limit);
  REQUIRE_FALSE(grown);
  CHECK(grown.error().message.contains("no space"));
}

TEST_CASE("a volume is deleted once its object is gone [C-DELETE-1]", "[csi][controller]") {
  FakeObjects store;
  store.add(with_finalizer(sample_volume()));
  CHECK(remove(store, *store.find("pvc-1"), long_limit()));
  CHECK_FALSE(store.find("pvc-1"));
  store.add(sample_volume());
  const LogicalVolume object = *store.find("pvc-1");
  CHECK(remove(store, object, long_limit()));
  CHECK(remove(store, object, long_limit()));
}

TEST_CASE("a new object of the same name is not deleted [C-DELETE-1]", "[csi][controller]") {
  FakeObjects store;
  store.add(sample_volume());
  LogicalVolume older = *store.find("pvc-1");
  older.uid = "older";
  CHECK(remove(store, older, long_limit()));
  CHECK(store.find("pvc-1"));
}

TEST_CASE("a volume stays while another object has its handle [C-DELETE-3]", "[csi][controller]") {
  for (const auto& [wishes, is_removed] : {std::pair{std::vector<bool>{}, true},
                                           {{false}, true},
                                           {{true, true}, true},
                                           {{true, false}, false},
                                           {{false, true, true}, false},
                                           {{false, false}, false}}) {
    CAPTURE(wishes);
    FakeObjects store;
    store.add(sample_volume());
    const LogicalVolume object = *store.find("pvc-1");
    for (const bool wish : wishes) store.users[object.volume_id()].push_back({"an object", wish});
    CHECK(code_of(remove(store, object, long_limit())) ==
          (is_removed ? "OK" : "FAILED_PRECONDITION"));
    CHECK(store.find("pvc-1").has_value() != is_removed);
  }
}

TEST_CASE("a volume in use is FAILED_PRECONDITION [C-DELETE-2]", "[csi][controller]") {
  FakeObjects store;
  store.add(with_finalizer(sample_volume()));
  store.reconciler = refuse_removal;
  CHECK(code_of(remove(store, *store.find("pvc-1"), long_limit())) == "FAILED_PRECONDITION");
  // The failure is of the first call: the second one waits.
  CHECK(code_of(remove(store, *store.find("pvc-1"), no_time())) == "DEADLINE_EXCEEDED");
  store.drop("pvc-1");
}

namespace {

// The volume pvc-1 with two limits, on a node that sets limits at once.
struct LimitedVolume {
  FakeObjects store;

  LimitedVolume() {
    store.known_nodes.put("n1", {.name = "n1", .features = {"io-limits"}});
    store.reconciler = [](LogicalVolume& object) {
      object.status.observed_generation = object.generation;
      object.status.io_limits = object.spec.io_limits;
      return true;
    };
    LogicalVolume object = sample_volume();
    object.spec.io_limits = object.status.io_limits = "riops=100,wiops=200";
    store.add(object);
  }

  Status modify(const std::string& name, const std::string& value,
                const CallLimit& limit = long_limit(), const std::string& id = "uid-of-pvc-1") {
    csi_v1::ControllerModifyVolumeRequest request;
    request.set_volume_id(id);
    (*request.mutable_mutable_parameters())[name] = value;
    return handle(request, store, limit);
  }

  std::string limits() { return store.find("pvc-1").value().spec.io_limits; }
};

}  // namespace

TEST_CASE("a modification changes only the limits that it names [C-ATTR-3]", "[csi][controller]") {
  LimitedVolume volume;
  CHECK(volume.modify("topolvm.io/write-iops", "200"));
  CHECK(volume.store.requests == Requests{"read pvc-1"});
  volume.store.failures.insert({"set_io_limits", make_error(Code::kAborted, "it has changed")});
  CHECK(volume.modify("topolvm.io/write-iops", "50"));
  CHECK(volume.limits() == "riops=100,wiops=50");
  CHECK(volume.modify("topolvm.io/read-iops", "unlimited"));
  CHECK(volume.limits() == "wiops=50");
  CHECK(volume.modify("topolvm.io/write-iops", "unlimited"));
  CHECK(volume.limits() == "unlimited");
}

TEST_CASE("a modification that is refused changes nothing [C-ATTR-2, C-ATTR-3]",
          "[csi][controller]") {
  LimitedVolume volume;
  for (const char* const name : {"topolvm.io/iops", "topolvm.io/encrypted", "write-iops",
                                 "topolvm.io/device-class", "example.com/write-iops"}) {
    const Status refused = volume.modify(name, "50");
    REQUIRE(code_of(refused) == "INVALID_ARGUMENT");
    CHECK(refused.error().message.contains(name));
  }
  const std::string writes = "topolvm.io/write-iops";
  CHECK(code_of(volume.modify(writes, "many")) == "INVALID_ARGUMENT");
  CHECK(code_of(volume.modify(writes, "50", long_limit(), "")) == "INVALID_ARGUMENT");
  CHECK(code_of(volume.modify(writes, "50", long_limit(), "other")) == "NOT_FOUND");
  volume.store.add(sample_snapshot());
  CHECK(code_of(volume.modify(writes, "50", long_limit(), "uid-of-snapshot-1")) == "NOT_FOUND");
  volume.store.set_nodes({{.name = "n1", .capacities = {{"00default", kGi}}}});
  CHECK(code_of(volume.modify(writes, "50")) == "FAILED_PRECONDITION");
  CHECK(volume.limits() == "riops=100,wiops=200");
}

TEST_CASE("a modification succeeds only after the node has set the limits [C-ATTR-3]",
          "[csi][controller]") {
  LimitedVolume volume;
  const std::string writes = "topolvm.io/write-iops";
  volume.store.reconciler = FakeObjects::wait;
  for (int call = 0; call < 2; ++call)
    CHECK(code_of(volume.modify(writes, "50", no_time())) == "DEADLINE_EXCEEDED");
  volume.store.change("pvc-1", [](LogicalVolume& object) {
    object.status.code = static_cast<std::uint32_t>(Code::kInternal);
    object.status.message = "lvchange failed";
    object.status.observed_generation = object.generation;
  });
  const Status failed = volume.modify(writes, "50");
  REQUIRE(code_of(failed) == "UNAVAILABLE");
  CHECK(failed.error().message.contains("lvchange failed"));
  // A failure that remains is that of an expansion.
  volume.store.change(
      "pvc-1", [](LogicalVolume& object) { object.status.io_limits = object.spec.io_limits; });
  CHECK(volume.modify(writes, "50"));
}

TEST_CASE("the node expands a raw block volume only if it is encrypted [C-ATTR-1]",
          "[csi][controller]") {
  const bool encrypted = GENERATE(false, true);
  LogicalVolume object = sample_volume();
  if (encrypted) object.spec.attributes.encryption = "luks2";
  FakeObjects store;
  store.add(object);
  csi_v1::ControllerExpandVolumeRequest request;
  request.set_volume_id("uid-of-pvc-1");
  request.mutable_capacity_range()->set_required_bytes(2 * kGi);
  *request.mutable_volume_capability() = block_capability();
  csi_v1::ControllerExpandVolumeResponse response;
  REQUIRE(handle(request, response, store, long_limit()));
  CHECK(response.node_expansion_required() == encrypted);
}

TEST_CASE("a btrfs volume is expanded to a size that the kernel accepts [C-SIZE-5]",
          "[csi][controller]") {
  constexpr std::int64_t kMebibyte = 1 << 20;
  const auto [required, size] = GENERATE(table<int, int>({{200, 200}, {220, 256}, {300, 300}}));
  LogicalVolume object = sample_volume();
  object.spec.size = "200Mi";
  object.status.current_size = lvmd::api::Quantity{200 * kMebibyte};
  FakeObjects store;
  store.add(object);
  csi_v1::ControllerExpandVolumeRequest request;
  request.set_volume_id("uid-of-pvc-1");
  request.mutable_capacity_range()->set_required_bytes(required * kMebibyte);
  request.mutable_volume_capability()->mutable_mount()->set_fs_type("btrfs");
  csi_v1::ControllerExpandVolumeResponse response;
  REQUIRE(handle(request, response, store, long_limit()));
  CHECK(response.capacity_bytes() == size * kMebibyte);
}
