// The API server in memory behaves as a real one.

#include "tests/local/unit/csi_controller/service/fake_objects.hpp"
#include "tests/support/catch_runner/catch.hpp"
#include "tests/support/object_store/store_contract.hpp"

using namespace lvmd::controller;
using namespace lvmd::controller::test;
using lvmd::api::LogicalVolume;

namespace {

struct World {
  World() { store.reconciler = {}; }

  FakeObjects store;
  OtherWriters others{
      .hold =
          [this](const std::string& name) {
            store.change(name, [](LogicalVolume& object) {
              object.finalizers = {"topolvm.io/logicalvolume"};
            });
          },
      .release =
          [this](const std::string& name) {
            store.change(name, [](LogicalVolume& object) { object.finalizers.clear(); });
            if (store.find(name)->removal_wanted) store.drop(name);
          },
      .set_handle =
          [this](const std::string& name, const std::string& handle) {
            store.change(name, [&](LogicalVolume& object) { object.status.volume_id = handle; });
          }};
};

}  // namespace

TEST_CASE("objects are created once, read and listed [C-KUBE-1]", "[csi][controller]") {
  World world;
  check_creation(world.store);
}

TEST_CASE("a resize applies only to the version read [C-KUBE-1]", "[csi][controller]") {
  World world;
  check_growth(world.store, world.others);
}

TEST_CASE("the store enforces deletion preconditions [C-KUBE-1]", "[csi][controller]") {
  World world;
  check_removal(world.store, world.others);
}

TEST_CASE("the watch reports what happens to an object, in order [C-KUBE-2]", "[csi][controller]") {
  World world;
  check_reports(world.store, world.others);
}
