// What csi-controller copies from PersistentVolumes and contents to their objects.
#include "csi_controller/controllers/protection.hpp"
#include "csi_controller/service/changes.hpp"
#include "csi_controller/service/creation.hpp"
#include "tests/local/unit/csi_controller/service/fake_objects.hpp"
#include "tests/local/unit/csi_controller/service/sample_objects.hpp"
#include "tests/support/catch_runner/catch.hpp"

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

  protector.observe(add_persistent_volume(store, "second"));
  for (const int hours : {1, 2, 3}) {
    store.requests.clear();
    protector.run_once(Protector::Time{std::chrono::hours{hours}});
  }
  CHECK(store.requests.empty());
  CHECK(annotated_claim(*store.find("pvc-1")) == "shop/first");
  first.record.released = "true";
  protector.observe(first);
  protector.run_once({});
  protector.observe(first);
  CHECK(annotated_claim(*store.find("pvc-1")) == "shop/second");
}

TEST_CASE("only a snapshot with a VolumeSnapshotContent is protected [C-KEEP-1]", "[controller]") {
  FakeObjects store;
  store.add(sample_snapshot());
  store.add(sample_snapshot("by-hand"));
  add_persistent_volume(store, "pvc-1");
  store.recorded["snapshot-1"] = "uid-of-snapshot-1";
  store.failures.insert({"read_volume", make_error(Code::kUnavailable, "timeout")});
  Protector protector{store};
  protector.run_once({});
  protector.run_once(Protector::Time{std::chrono::minutes{1}});
  CHECK(is_protected(*store.find("snapshot-1")));
  CHECK(annotation_of(*store.find("snapshot-1"), api::kContentAnnotation) == "ext4");
  CHECK_FALSE(is_protected(*store.find("by-hand")));
  store.requests.clear();
  protector.run_once(Protector::Time{std::chrono::hours{1}});
  CHECK(store.requests.empty());
}

TEST_CASE("an imported object is protected under any name [C-KEEP-1]", "[controller]") {
  FakeObjects store;
  api::LogicalVolume object = sample_volume("other-name");
  object.imported_id = object.status.volume_id = add_persistent_volume(store, "pvc-1").handle;
  store.add(object);
  Protector{store}.run_once({});
  CHECK(is_protected(*store.find("other-name")));
}

TEST_CASE("an encrypted copy needs the Secret of its source [C-KEEP-4]", "[controller]") {
  for (const std::string name : {"", "other", "key", "${pvc.name}"}) {
    FakeObjects store;
    store.set_nodes({{.name = "n1", .features = {"encryption"}}});
    store.secret_names["shop/copy"] = name;
    VolumeRequest request{
        .key = {.name = "copy"},
        .parameters = {.claim = "shop/copy", .attributes = {.encryption = "luks2"}},
        .source = sample_snapshot()};
    request.source->annotations = initial_annotations("", "shop/key");
    CAPTURE(name);
    CHECK(create_volume(store, request, long_limit()).has_value() ==
          (!name.empty() && name != "other"));
  }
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
