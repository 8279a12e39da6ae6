// Owners of volumes: set at creation or later, and listed on the full socket.
#include <algorithm>

#include "lib/base/reason.hpp"
#include "lib/client/lvmd_client.hpp"
#include "lvmd/model/tags.hpp"
#include "tests/local/rpc/rig.hpp"
#include "tests/support/catch_runner/catch.hpp"
#include "tests/support/contract/scratch.hpp"

using namespace lvmd;
using namespace lvmd::contract;
using namespace lvmd::rpc;

namespace {

const std::string kOwner = "kube/0f8c1a52-3b9d-4e6f-a1b2-0123456789ab";

v1::SetOwnerRequest owner_request(const std::string& owner, const std::string& name = "one",
                                  const std::string& device_class = "thick") {
  v1::SetOwnerRequest request;
  request.set_name(name);
  request.set_device_class(device_class);
  request.set_owner(owner);
  return request;
}

struct Fixture {
  std::unique_ptr<fakes::FakeNode> node = start_node();
  Client client{node->socket()};
  std::unique_ptr<client::VolumeService> service = client::make_lvmd_client(node->socket());

  // The volume as in ListVolumes; an empty name when it is not listed.
  v1::OwnedVolume listed(const std::string& name = "one") {
    const auto all = client.list_volumes();
    REQUIRE(all.ok());
    const auto found = std::ranges::find(all.response.volumes(), name,
                                         [](const auto& volume) { return volume.name(); });
    return found == all.response.volumes().end() ? v1::OwnedVolume{} : *found;
  }
  std::vector<std::string> tags(const std::string& name = "one") const {
    std::vector<std::string> tags;
    REQUIRE(node->by_hand("vg_thick",
                          [&](fakes::FakeGroup& group) { tags = group.group().find(name)->tags; }));
    return tags;
  }
};

}  // namespace

TEST_CASE("an owner is set, replaced and cleared, and each call can be repeated [P-OWNER-1]",
          "[rpc]") {
  Fixture fixture;
  REQUIRE(fixture.client.create(create_request("thick", "one", kExtent)).ok());
  CHECK(fixture.listed().owner().empty());
  for (const std::string& owner :
       {kOwner, kOwner, std::string{"kube/other"}, std::string{}, std::string{}, kOwner}) {
    CAPTURE(owner);
    CHECK(fixture.client.set_owner(owner_request(owner)).ok());
    CHECK(fixture.listed().owner() == owner);
  }
  const auto tags = fixture.tags();
  CHECK(std::ranges::count_if(
            tags, [](const std::string& tag) { return model::private_key(tag) == "owner"; }) == 1);
}

TEST_CASE("a volume is created with its owner in one command [P-OWNER-2]", "[rpc]") {
  Fixture fixture;
  REQUIRE(fixture.service->create({.volume = {"one", "thin"}, .size = {kExtent}, .owner = kOwner}));
  CHECK(fixture.listed().owner() == kOwner);
  REQUIRE(fixture.service->create_snapshot({.name = "two", .device_class = "thin"}, "one",
                                           client::AccessType{"ro"}, {kExtent},
                                           client::OwnerId{kOwner}));
  CHECK(fixture.listed("two").owner() == kOwner);
  // One change each; TopoLVM's protocol does not show the owner.
  CHECK(fixture.node->worker("vg_thick").requests() == 2);
  CHECK(listed(fixture.client, "thin", "one").tags().empty());
}

TEST_CASE("the idempotency check ignores the owner [P-OWNER-3, P-IDEM-3]", "[rpc]") {
  Fixture fixture;
  const client::VolumeName one{.name = "one", .device_class = "thick"};
  REQUIRE(fixture.service->create({.volume = one, .size = {kExtent}, .owner = kOwner}));
  CHECK(fixture.service->create({.volume = one, .size = {kExtent}}));
  CHECK(fixture.service->create({.volume = one, .size = {kExtent}, .owner = "kube/other"}));
  CHECK(fixture.listed().owner() == kOwner);
}

TEST_CASE("an invalid owner, and a volume that does not exist, are refused [P-OWNER-1, P-OWNER-2]",
          "[rpc]") {
  Fixture fixture;
  REQUIRE(fixture.client.create(create_request("thick", "one", kExtent)).ok());
  for (const std::string& wrong :
       {std::string{"two words"}, std::string{"@a"}, std::string(257, 'a')}) {
    CAPTURE(wrong);
    const auto refused = fixture.client.set_owner(owner_request(wrong));
    CHECK(refused.code == Code::kInvalidArgument);
    CHECK(refused.reason == reason::kInvalidTag);
  }
  const auto made = fixture.service->create(
      {.volume = {"two", "thick"}, .size = {kExtent}, .owner = "two words"});
  REQUIRE_FALSE(made);
  CHECK(made.error().code == Code::kInvalidArgument);
  CHECK(made.error().message.contains("lvmd-owner"));
  CHECK(fixture.client.set_owner(owner_request(kOwner, "nobody")).reason ==
        reason::kVolumeNotFound);
  CHECK(fixture.client.set_owner(owner_request(kOwner, "one", "gold")).reason ==
        reason::kUnknownDeviceClass);
  CHECK(fixture.listed().owner().empty());
}

TEST_CASE("SetOwner also replaces the claim and the PersistentVolume [P-TAG-11]", "[rpc]") {
  Fixture fixture;
  const client::VolumeName one{.name = "one", .device_class = "thick"};
  REQUIRE(fixture.service->create(
      {.volume = one, .size = {kExtent}, .owner = kOwner, .claim = "shop/first"}));
  REQUIRE(fixture.service->set_owner(one, kOwner, "shop/second", "name=a&options=b#2cc"));
  REQUIRE(fixture.service->set_owner(one, ""));
  CHECK(fixture.service->set_owner(one, kOwner, "shop/third", "a,b").error().reason ==
        reason::kInvalidTag);
  CHECK(fixture.listed().status().claim() == "shop/second");
  CHECK(fixture.listed().status().persistent_volume() == "name=a&options=b#2cc");
}

TEST_CASE("a volume keeps the claim of its creation, and copies do not inherit it [P-TAG-10]",
          "[rpc]") {
  Fixture fixture;
  const auto claim_of = [&fixture](const std::string& name) {
    const auto tags = fixture.tags(name);
    return std::string{model::claim_of(tags).value_or("none")};
  };
  const auto thin = [](const char* name) {
    return client::VolumeName{.name = name, .device_class = "thin"};
  };
  const std::string longest = std::string(63, 's') + "/" + std::string(253, 'n');
  REQUIRE(fixture.service->create(
      {.volume = thin("one"), .size = {kExtent}, .owner = kOwner, .claim = longest}));
  REQUIRE(fixture.service->create_snapshot(thin("clone"), "one", client::AccessType{"rw"},
                                           {kExtent}, client::OwnerId{kOwner},
                                           client::ClaimName{"shop/copy"}));
  REQUIRE(fixture.service->create_snapshot(thin("frozen"), "one", client::AccessType{"ro"},
                                           {kExtent}, client::OwnerId{kOwner}));
  CHECK(fixture.node->worker("vg_thick").requests() == 3);

  CHECK(fixture.service->create({.volume = thin("one"), .size = {kExtent}, .owner = kOwner}));
  CHECK(fixture.service->create(
      {.volume = thin("one"), .size = {kExtent}, .owner = kOwner, .claim = "shop/other"}));
  CHECK(fixture.service->create_snapshot(thin("frozen"), "one", client::AccessType{"ro"}, {kExtent},
                                         client::OwnerId{kOwner}, client::ClaimName{"shop/late"}));
  CHECK(claim_of("one") == longest);
  CHECK(claim_of("clone") == "shop/copy");
  CHECK(claim_of("frozen") == "none");

  const auto refused = fixture.service->create(
      {.volume = thin("two"), .size = {kExtent}, .owner = kOwner, .claim = "shop/a b"});
  REQUIRE_FALSE(refused);
  CHECK(refused.error().reason == reason::kInvalidTag);
  CHECK(refused.error().message.contains("lvmd-claim"));
}

TEST_CASE("all classes are listed, with the problem of an unusable one [P-OWNER-4]", "[rpc]") {
  Fixture fixture;
  REQUIRE(fixture.client.create(create_request("thick", "b", kExtent)).ok());
  REQUIRE(fixture.client.create(create_request("striped", "a", 2 * kExtent)).ok());
  REQUIRE(fixture.client.create(create_request("thin", "a-thin", kExtent)).ok());
  const auto all = fixture.client.list_volumes();
  REQUIRE(all.ok());
  std::vector<std::string> classes;
  for (const v1::ClassState& state : all.response.classes())
    classes.push_back(state.name() + " " + state.volume_group() +
                      (state.is_default() ? " default" : "") +
                      (state.problem().empty() ? "" : " !"));
  CHECK(std::ranges::count(classes, "thick vg_thick default") == 1);
  CHECK(std::ranges::count(classes, "thin vg_thick") == 1);
  CHECK(std::ranges::count(classes, "absent vg_absent !") == 1);
  std::vector<std::string> paths;
  for (const v1::OwnedVolume& volume : all.response.volumes()) paths.push_back(volume.path());
  CHECK(paths ==
        std::vector<std::string>{"/dev/vg_striped/a", "/dev/vg_thick/a-thin", "/dev/vg_thick/b"});
  CHECK(fixture.listed("b").device_class() == "thick");
  CHECK(fixture.listed("b").size_bytes() == kExtent);
}

TEST_CASE("each group is listed with its health and its degraded volumes [P-OWNER-6]", "[rpc]") {
  Fixture fixture;
  const auto condition = [&](const std::string& name) {
    const auto inventory = fixture.service->inventory();
    REQUIRE(inventory.has_value());
    return inventory->groups.at(name);
  };
  REQUIRE(fixture.client.create(create_request("thick", "one", kExtent)).ok());
  CHECK(eventually([&] { return condition("vg_thick").is_serving; }));
  CHECK(condition("vg_thick").degraded_volumes == 0);
  CHECK_FALSE(condition("vg_absent").is_serving);
  REQUIRE(fixture.node->by_hand("vg_thick", [](fakes::FakeGroup& group) { group.degrade("one"); }));
  CHECK(eventually([&] { return condition("vg_thick").degraded_volumes == 1; }));
  // The volumes of a group whose disk hangs can still be listed.
  REQUIRE(fixture.node->announce_observer_step("vg_thick", "read /dev/sdx", std::chrono::seconds{7},
                                               std::chrono::seconds{8}));
  CHECK(eventually([&] { return !condition("vg_thick").is_serving; }));
}

TEST_CASE("the read-only socket does not serve the owner calls [P-OWNER-5]", "[rpc]") {
  Fixture fixture;
  Client reader{fixture.node->read_only_socket()};
  CHECK(reader.list_volumes().code == Code::kUnimplemented);
  CHECK(reader.set_owner(owner_request(kOwner)).code == Code::kUnimplemented);
}

TEST_CASE(
    "the reconciler gets the default class, and the classes that lvmd can't list [R-DELETE-2, "
    "R-CREATE-8]",
    "[rpc]") {
  Fixture fixture;
  REQUIRE(
      fixture.service->create({.volume = {"one", "thick"}, .size = {kExtent}, .owner = kOwner}));
  const auto inventory = fixture.service->inventory();
  REQUIRE(inventory.has_value());
  CHECK(inventory->is_complete);
  REQUIRE(inventory->volumes.size() == 1);
  CHECK(inventory->volumes.front().owner == kOwner);
  CHECK(inventory->classes == std::set<std::string>{"", "thick", "thin", "striped"});
  CHECK(std::ranges::count(inventory->unusable, "absent", &api::UnusableClass::name) == 1);
  CHECK(fixture.service->default_class() == "thick");
  REQUIRE(fixture.service->set_owner({.name = "one", .device_class = "thick"}, ""));
  CHECK(fixture.service->inventory()->volumes.front().owner.empty());
}
