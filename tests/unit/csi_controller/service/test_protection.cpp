// What csi-controller copies from PersistentVolumes and contents to their objects.
#include "csi_controller/service/changes.hpp"
#include "csi_controller/service/protection.hpp"
#include "tests/catch_runner/catch.hpp"
#include "tests/unit/csi_controller/service/fake_objects.hpp"
#include "tests/unit/csi_controller/service/sample_objects.hpp"

namespace lvmd::controller::test {
namespace {

PersistentVolumeSpec& add_persistent_volume(FakeObjects& store, const std::string& name) {
  return store.persistent_volumes[name] = {.handle = "uid-of-pvc-1",
                                           .claim = {.namespace_name = "shop", .name = name},
                                           .node = "n1",
                                           .record = {.name = name, .content = "ext4"}};
}

}  // namespace

TEST_CASE("an object records the PersistentVolume that has a claim [C-KEEP-1, C-KEEP-2]",
          "[controller]") {
  FakeObjects store;
  Protector protector{store};
  PersistentVolumeSpec& first = add_persistent_volume(store, "first");
  store.failures.insert({"set_metadata", make_error(Code::kAborted, "conflict")});
  // A restore creates the PersistentVolume first.
  protector.observe(first);
  protector.run_once({});
  CHECK(store.requests.empty());
  store.add(sample_volume());
  protector.run_once({});
  protector.run_once(Protector::Time{std::chrono::minutes{1}});
  CHECK(is_protected(*store.find("pvc-1")));
  store.requests.clear();
  protector.observe(first);
  CHECK(store.requests.empty());

  first.record.released = "true";
  protector.observe(add_persistent_volume(store, "second"));
  protector.observe(first);
  CHECK(annotated_claim(*store.find("pvc-1")) == "shop/second");
}

TEST_CASE("only a snapshot that has a content becomes protected [C-KEEP-1]", "[controller]") {
  FakeObjects store;
  store.add(sample_snapshot());
  store.add(sample_snapshot("by-hand"));
  store.recorded["snapshot-1"] = "uid-of-snapshot-1";
  Protector protector{store};
  protector.run_once({});
  CHECK(is_protected(*store.find("snapshot-1")));
  CHECK_FALSE(is_protected(*store.find("by-hand")));
  store.requests.clear();
  protector.run_once(Protector::Time{std::chrono::hours{1}});
  CHECK(store.requests.empty());
}

TEST_CASE("a PersistentVolume gets an object when a call needs its data [C-KEEP-3]",
          "[controller]") {
  FakeObjects store;
  const std::string handle = add_persistent_volume(store, "static").handle;
  CHECK(find_volume(store, handle).error().code == Code::kNotFound);
  const auto object = require_volume(store, handle, long_limit());
  REQUIRE(object);
  CHECK(object->status.volume_id == handle);
  CHECK(is_protected(*object));
  CHECK(find_volume(store, object->uid).error().code == Code::kNotFound);
}

}  // namespace lvmd::controller::test
