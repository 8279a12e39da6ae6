// StatusService, on both sockets.
#include <algorithm>
#include <string>

#include "lib/client/connection.hpp"
#include "lvmd/v1/status.grpc.pb.h"
#include "tests/local/rpc/rig.hpp"
#include "tests/support/catch_runner/catch.hpp"
#include "tests/support/contract/scratch.hpp"

using namespace lvmd;
using namespace lvmd::contract;
using namespace lvmd::rpc;

namespace {

v1::NodeStatus get_node_status(const std::string& socket, bool with_volumes) {
  lvmd::client::Connection connection{socket, kLimit};
  v1::GetStatusRequest request;
  request.set_volumes(with_volumes);
  const auto status = connection.call(*connection.stub<v1::StatusService>(),
                                      &v1::StatusService::Stub::GetStatus, request);
  REQUIRE(status.has_value());
  return *status;
}

template <typename Entries>
auto entry_named(const Entries& entries, const std::string& name) {
  const auto found = std::find_if(entries.begin(), entries.end(),
                                  [&name](const auto& entry) { return entry.name() == name; });
  REQUIRE((found != entries.end()));
  return *found;
}

}  // namespace

TEST_CASE("both sockets report classes, groups and volumes [P-STATUS-1, P-STATUS-2]", "[rpc]") {
  const auto node = start_node();
  Client client{node->socket()};
  REQUIRE(client.create(create_request("thin", "source", kExtent)).ok());
  REQUIRE(client.snapshot(snapshot_request("thin", "copy", "source", "ro")).ok());
  for (const std::string& socket : {node->socket(), node->read_only_socket()}) {
    CAPTURE(socket);
    const auto status = get_node_status(socket, true);
    CHECK(entry_named(status.device_classes(), "thick").is_default());
    const auto thin = entry_named(status.device_classes(), "thin");
    CHECK(thin.volume_count() == 2U);
    CHECK(static_cast<std::int64_t>(thin.provisioned_bytes()) == 2 * kExtent);
    CHECK(static_cast<std::int64_t>(thin.available_bytes()) == free_bytes(client, "thin"));
    const auto group = entry_named(status.volume_groups(), "vg_thick");
    CHECK(group.healthy());
    CHECK(group.disks_size() == 1);
    CHECK(entry_named(group.thin_pools(), "pool").provisioned_bytes() == thin.provisioned_bytes());
    REQUIRE(group.volumes_size() == 2);
    CHECK(group.volumes(0).name() == "copy");
    CHECK(group.volumes(0).origin() == "source");
    CHECK(group.volumes(0).read_only());
    CHECK(group.volumes(0).tags_size() == 0);
    const auto brief = get_node_status(socket, false);
    CHECK(entry_named(brief.volume_groups(), "vg_thick").volumes_size() == 0);
    CHECK(entry_named(brief.device_classes(), "thin").volume_count() == 2U);
  }
}

TEST_CASE("the status has the reason for an unusable group or pool [P-STATUS-3]", "[rpc]") {
  const auto node = start_node();
  REQUIRE(node->set_trouble("vg_thick", make_error(Code::kUnavailable, "the group is exported")));
  REQUIRE(eventually([&] {
    return Client{node->socket()}.health("vg/vg_thick").response == Health::kNotServing;
  }));
  const auto status = get_node_status(node->socket(), true);
  const auto group = entry_named(status.volume_groups(), "vg_thick");
  CHECK_FALSE(group.healthy());
  CHECK(group.message().contains("exported"));
  CHECK(group.disks_size() == 0);
  CHECK(entry_named(status.device_classes(), "thick").problem().contains("exported"));
  CHECK(entry_named(status.device_classes(), "poolless").problem().contains("no_pool"));
  CHECK(entry_named(status.device_classes(), "striped").problem().empty());
  CHECK(entry_named(status.volume_groups(), "vg_striped").disks_size() == 2);
}
