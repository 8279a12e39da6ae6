// Volumes of csi-controller, as the sidecars see it.
#include <chrono>
#include <set>
#include <string>

#include "tests/local/rpc/controller_rig.hpp"
#include "tests/support/catch_runner/catch.hpp"

using namespace lvmd;
using namespace lvmd::rpc;
using namespace lvmd::controller::test;
namespace csi_v1 = lvmd::controller::csi_v1;
using api::LogicalVolume;
using Stub = csi_v1::Controller::Stub;

namespace {

csi_v1::CreateVolumeRequest volume_request(const std::string& name = "pvc-1") {
  csi_v1::CreateVolumeRequest request;
  request.set_name(name);
  request.mutable_capacity_range()->set_required_bytes(kGi);
  *request.add_volume_capabilities() = mount_capability("xfs");
  return request;
}

std::string create(ControllerRig& rig, const std::string& name) {
  const auto created = send(*rig.controller, &Stub::CreateVolume, volume_request(name));
  REQUIRE(created.status.ok());
  return created.response.volume().volume_id();
}

}  // namespace

TEST_CASE("a volume is created, found, grown and deleted by its handle [C-CALL-1, C-VOL-1]",
          "[rpc][csi]") {
  ControllerRig rig;
  csi_v1::CreateVolumeRequest request = volume_request();
  add_node(*request.mutable_accessibility_requirements()->mutable_requisite(), "n1");
  const auto created = send(*rig.controller, &Stub::CreateVolume, request);
  REQUIRE(created.status.ok());
  const csi_v1::Volume& volume = created.response.volume();
  CHECK(volume.capacity_bytes() == kGi);
  CHECK(volume.accessible_topology(0).segments().at("topology.topolvm.io/node") == "n1");
  CHECK_FALSE(volume.has_content_source());

  csi_v1::ControllerGetVolumeRequest get;
  get.set_volume_id(volume.volume_id());
  CHECK(send(*rig.controller, &Stub::ControllerGetVolume, get).response.volume().volume_id() ==
        volume.volume_id());

  csi_v1::ControllerExpandVolumeRequest expand;
  expand.set_volume_id(volume.volume_id());
  CHECK(send(*rig.controller, &Stub::ControllerExpandVolume, expand).code() ==
        Code::kInvalidArgument);
  expand.mutable_capacity_range()->set_required_bytes(2 * kGi);
  const auto grown = send(*rig.controller, &Stub::ControllerExpandVolume, expand);
  REQUIRE(grown.status.ok());
  CHECK(grown.response.capacity_bytes() == 2 * kGi);
  CHECK(grown.response.node_expansion_required());

  csi_v1::DeleteVolumeRequest remove;
  CHECK(send(*rig.controller, &Stub::DeleteVolume, remove).code() == Code::kInvalidArgument);
  remove.set_volume_id(volume.volume_id());
  CHECK(send(*rig.controller, &Stub::DeleteVolume, remove).status.ok());
  CHECK_FALSE(rig.objects.find("pvc-1"));
  CHECK(send(*rig.controller, &Stub::DeleteVolume, remove).status.ok());
  CHECK(send(*rig.controller, &Stub::ControllerGetVolume, get).code() == Code::kNotFound);
}

TEST_CASE("an object names its claim, which a repeated request need not match [C-OBJ-7]",
          "[rpc][csi]") {
  ControllerRig rig;
  const auto claim_after = [&rig](const std::string& volume, const std::string& claim) {
    csi_v1::CreateVolumeRequest request = volume_request(volume);
    (*request.mutable_parameters())["csi.storage.k8s.io/pvc/namespace"] = "shop";
    (*request.mutable_parameters())["csi.storage.k8s.io/pvc/name"] = claim;
    REQUIRE(send(*rig.controller, &Stub::CreateVolume, request).status.ok());
    return annotation_of(*rig.objects.find(volume), api::kClaimAnnotation);
  };
  CHECK(claim_after("pvc-1", "data") == "shop/data");
  CHECK(claim_after("pvc-1", "other") == "shop/data");
  create(rig, "pvc-old");
  CHECK(claim_after("pvc-old", "data").empty());
  CHECK(claim_after("pvc-invalid", "two words").empty());
}

TEST_CASE("a block volume needs no node expansion, and a volume never shrinks [C-GROW-4]",
          "[rpc][csi]") {
  ControllerRig rig;
  csi_v1::ControllerExpandVolumeRequest expand;
  expand.set_volume_id(create(rig, "pvc-1"));
  *expand.mutable_volume_capability() = block_capability();
  expand.mutable_capacity_range()->set_required_bytes(1);
  const auto unchanged = send(*rig.controller, &Stub::ControllerExpandVolume, expand);
  CHECK(unchanged.response.capacity_bytes() == kGi);
  CHECK_FALSE(unchanged.response.node_expansion_required());
  expand.mutable_capacity_range()->set_limit_bytes(kGi - 1);
  CHECK(send(*rig.controller, &Stub::ControllerExpandVolume, expand).code() == Code::kOutOfRange);
  expand.set_volume_id("unknown");
  CHECK(send(*rig.controller, &Stub::ControllerExpandVolume, expand).code() == Code::kNotFound);
}

TEST_CASE("a wrong request creates no object [C-CAP-1, C-PARAM-2, C-SIZE-1]", "[rpc][csi]") {
  ControllerRig rig;
  const auto code_of = [&rig](const csi_v1::CreateVolumeRequest& request) {
    return send(*rig.controller, &Stub::CreateVolume, request).code();
  };
  csi_v1::CreateVolumeRequest request = volume_request("");
  CHECK(code_of(request) == Code::kInvalidArgument);
  request = volume_request();
  request.clear_volume_capabilities();
  CHECK(code_of(request) == Code::kInvalidArgument);
  request = volume_request();
  (*request.mutable_parameters())["topolvm.io/device-clas"] = "ssd";
  CHECK(code_of(request) == Code::kInvalidArgument);
  request = volume_request();
  request.mutable_capacity_range()->set_limit_bytes(1);
  CHECK(code_of(request) == Code::kInvalidArgument);
  request = volume_request();
  (*request.mutable_mutable_parameters())["a"] = "b";
  CHECK(code_of(request) == Code::kInvalidArgument);
  request = volume_request();
  request.mutable_volume_content_source();
  CHECK(code_of(request) == Code::kInvalidArgument);
  request.mutable_volume_content_source()->mutable_snapshot()->set_snapshot_id("unknown");
  CHECK(code_of(request) == Code::kNotFound);
  CHECK(rig.objects.requests == std::vector<std::string>{"list"});
}

TEST_CASE("CreateVolume accepts a volume or a snapshot as content source [C-OBJ-5]", "[rpc][csi]") {
  ControllerRig rig;
  rig.objects.add(sample_volume("origin"));
  rig.objects.add(sample_snapshot("snapshot-1", "origin"));
  csi_v1::CreateVolumeRequest request = volume_request("clone");
  request.mutable_volume_content_source()->mutable_volume()->set_volume_id("uid-of-origin");
  const auto clone = send(*rig.controller, &Stub::CreateVolume, request);
  REQUIRE(clone.status.ok());
  CHECK(clone.response.volume().content_source().volume().volume_id() == "uid-of-origin");
  CHECK(rig.objects.find("clone")->spec.source == "origin");
  request.set_name("restored");
  request.mutable_volume_content_source()->mutable_snapshot()->set_snapshot_id("uid-of-snapshot-1");
  CHECK(send(*rig.controller, &Stub::CreateVolume, request).status.ok());
  CHECK(rig.objects.find("restored")->spec.source == "snapshot-1");
  rig.objects.change("origin", [](LogicalVolume& object) { object.removal_wanted = true; });
  request.set_name("late");
  request.mutable_volume_content_source()->mutable_volume()->set_volume_id("uid-of-origin");
  CHECK(send(*rig.controller, &Stub::CreateVolume, request).code() == Code::kNotFound);
}

TEST_CASE("the capabilities of a volume are confirmed, or refused with the reason [C-VOL-2]",
          "[rpc][csi]") {
  ControllerRig rig;
  csi_v1::ValidateVolumeCapabilitiesRequest request;
  request.set_volume_id(create(rig, "pvc-1"));
  CHECK(send(*rig.controller, &Stub::ValidateVolumeCapabilities, request).code() ==
        Code::kInvalidArgument);
  *request.add_volume_capabilities() = block_capability();
  const auto confirmed = send(*rig.controller, &Stub::ValidateVolumeCapabilities, request);
  CHECK(confirmed.response.confirmed().volume_capabilities_size() == 1);
  *request.mutable_volume_capabilities(0) = mount_capability("ntfs");
  const auto refused = send(*rig.controller, &Stub::ValidateVolumeCapabilities, request);
  REQUIRE(refused.status.ok());
  CHECK_FALSE(refused.response.has_confirmed());
  CHECK(refused.response.message().contains("ntfs"));
  request.set_volume_id("unknown");
  CHECK(send(*rig.controller, &Stub::ValidateVolumeCapabilities, request).code() ==
        Code::kNotFound);
}

TEST_CASE("volumes are listed page by page, without snapshots and unfinished ones [C-LIST-3]",
          "[rpc][csi]") {
  ControllerRig rig;
  std::set<std::string> handles{create(rig, "a"), create(rig, "b"), create(rig, "c")};
  rig.objects.add(sample_snapshot("snapshot-1", "a"));
  LogicalVolume unfinished = sample_volume("d");
  unfinished.status = {};
  rig.objects.add(unfinished);
  csi_v1::ListVolumesRequest request;
  request.set_max_entries(2);
  int pages = 0;
  do {
    const auto page = send(*rig.controller, &Stub::ListVolumes, request);
    REQUIRE(page.status.ok());
    for (const auto& entry : page.response.entries()) {
      CHECK(handles.erase(entry.volume().volume_id()) == 1);
      CHECK_FALSE(entry.status().volume_condition().abnormal());
      CHECK(entry.status().published_node_ids().empty());
    }
    request.set_starting_token(page.response.next_token());
    ++pages;
  } while (!request.starting_token().empty());
  CHECK(pages == 2);
  CHECK(handles.empty());
  request.set_starting_token("invalid-token");
  CHECK(send(*rig.controller, &Stub::ListVolumes, request).code() == Code::kAborted);
}

TEST_CASE("volumes with a problem are listed page by page [C-VOL-4, C-LIST-4]", "[rpc][csi]") {
  ControllerRig rig;
  for (const char* const name : {"a", "b", "c"}) {
    create(rig, name);
    rig.objects.change(name, [](LogicalVolume& object) {
      object.status.conditions = {
          api::make_condition("Ready", "False", "NotFound", "the volume is missing")};
    });
  }
  const std::string sound = create(rig, "sound");
  csi_v1::ControllerListVolumeHealthRequest request;
  request.set_max_entries(2);
  const auto first = send(*rig.controller, &Stub::ControllerListVolumeHealth, request);
  REQUIRE(first.response.entries_size() == 2);
  request.set_starting_token(first.response.next_token());
  const auto second = send(*rig.controller, &Stub::ControllerListVolumeHealth, request);
  REQUIRE(second.response.entries_size() == 1);
  CHECK(second.response.next_token().empty());
  const csi_v1::VolumeHealth& listed = second.response.entries(0);
  REQUIRE(listed.health_statuses_size() == 1);
  CHECK(listed.health_statuses(0).status() == csi_v1::INACCESSIBLE);
  request.set_starting_token("invalid-token");
  CHECK(send(*rig.controller, &Stub::ControllerListVolumeHealth, request).code() == Code::kAborted);

  csi_v1::ControllerGetVolumeHealthRequest one;
  one.set_volume_id(listed.volume_id());
  const auto problem = send(*rig.controller, &Stub::ControllerGetVolumeHealth, one);
  REQUIRE(problem.response.volume_health().health_statuses_size() == 1);
  CHECK(problem.response.volume_health().health_statuses(0).reason() == "NotFound");
  CHECK(problem.response.volume_health().health_statuses(0).message() == "the volume is missing");
  one.set_volume_id(sound);
  const auto healthy = send(*rig.controller, &Stub::ControllerGetVolumeHealth, one);
  REQUIRE(healthy.status.ok());
  CHECK(healthy.response.volume_health().volume_id() == sound);
  CHECK(healthy.response.volume_health().health_statuses().empty());
  one.set_volume_id("unknown");
  CHECK(send(*rig.controller, &Stub::ControllerGetVolumeHealth, one).code() == Code::kNotFound);
}

TEST_CASE("GetCapacity depends on node, class and capabilities [C-CAPA-1, C-CAPA-2]",
          "[rpc][csi]") {
  ControllerRig rig;
  rig.objects.set_nodes({{.name = "n1", .capacities = {{"00default", 7}, {"ssd", 10}}},
                         {.name = "n2", .capacities = {{"00default", 5}, {"ssd", 30}}}});
  csi_v1::GetCapacityRequest request;
  (*request.mutable_parameters())["topolvm.io/device-class"] = "ssd";
  const auto capacity = [&] {
    const auto reply = send(*rig.controller, &Stub::GetCapacity, request);
    REQUIRE(reply.status.ok());
    return std::pair{reply.response.available_capacity(),
                     reply.response.maximum_volume_size().value()};
  };
  CHECK(capacity() == std::pair<std::int64_t, std::int64_t>{40, 30});
  auto& segments = *request.mutable_accessible_topology()->mutable_segments();
  segments["topology.topolvm.io/node"] = "n1";
  CHECK(capacity() == std::pair<std::int64_t, std::int64_t>{10, 10});
  request.mutable_parameters()->clear();
  CHECK(capacity() == std::pair<std::int64_t, std::int64_t>{7, 7});
  *request.add_volume_capabilities() = mount_capability("ntfs");
  CHECK(capacity() == std::pair<std::int64_t, std::int64_t>{0, 0});
  request.clear_volume_capabilities();
  segments.clear();
  segments["zone"] = "a";
  CHECK(capacity() == std::pair<std::int64_t, std::int64_t>{0, 0});
}
