// The metrics endpoint as a scraper uses it.
#include <sys/socket.h>

#include <array>

#include "lib/base/unique_fd.hpp"
#include "tests/local/rpc/rig.hpp"
#include "tests/local/rpc/transfer_fixture.hpp"
#include "tests/support/catch_runner/catch.hpp"
#include "tests/support/contract/scratch.hpp"

using namespace lvmd;
using namespace lvmd::contract;
using namespace lvmd::rpc;
using namespace std::chrono_literals;

namespace {

bool has_line(const std::string& text, const std::string& line) {
  return text.contains("\n" + line + "\n");
}

}  // namespace

TEST_CASE("a scrape has the metrics of groups, calls and restarts [P-METRIC-1]", "[rpc]") {
  const auto node = start_node_with_metrics();
  Client client{node->socket()};
  REQUIRE(client.create(create_request("thick", "pvc-1", kExtent)).ok());
  CHECK(client.create(create_request("thick", "a/b", kExtent)).code == Code::kInvalidArgument);
  REQUIRE(node->worker("vg_thick").announce_busy("lvcreate vg_thick/other", 2s));
  REQUIRE(node->worker("vg_thick").announce_idle());
  REQUIRE(node->by_hand("vg_thick", [](fakes::FakeGroup& vg) {
    vg.set_usage("pool", {.data_percent = 12.5, .metadata_percent = 3.25});
  }));
  REQUIRE(node->send_restarts("lvmd-worker vg_thick", 3));
  std::string text;
  REQUIRE(eventually([&] {
    text = scrape(node->metrics_socket());
    return text.contains(R"(device_class="thin"} 3.25)") &&
           has_line(text, R"(lvmd_child_restarts_total{child="lvmd-worker vg_thick"} 3)") &&
           text.contains(R"(command="lvcreate",volume_group="vg_thick"} 1)");
  }));
  INFO(text);
  CHECK(text.starts_with("HTTP/1.1 200 OK\r\n"));
  CHECK(has_line(text, R"(lvmd_rpc_total{code="OK",method="CreateLV"} 1)"));
  CHECK(has_line(text, R"(lvmd_rpc_total{code="INVALID_ARGUMENT",method="CreateLV"} 1)"));
  CHECK(has_line(text, R"(lvmd_volume_group_usable{volume_group="vg_absent"} 0)"));
  CHECK(has_line(text, R"(lvmd_volume_group_logical_volumes{volume_group="vg_thick"} 2)"));
  CHECK(text.contains(R"(device_class="thin"} 12.5)"));
  CHECK(text.contains(R"(device_class="thin"} 3.25)"));
  CHECK_FALSE(text.contains("pvc-1"));
}

TEST_CASE("idle and broken scrapers delay neither other scrapers nor shutdown [P-METRIC-1]",
          "[rpc]") {
  const auto measure = [] {
    const auto node = start_node_with_metrics();
    const UniqueFd silent = connect_to(node->metrics_socket());
    const UniqueFd large = connect_to(node->metrics_socket());
    const std::string endless(20'000, 'x');
    CHECK(::send(large.get(), endless.data(), endless.size(), MSG_NOSIGNAL) > 0);
    CHECK(scrape(node->metrics_socket()).starts_with("HTTP/1.1 200 OK\r\n"));
    const auto connected = std::chrono::steady_clock::now();
    const UniqueFd silent_again = connect_to(node->metrics_socket());
    REQUIRE(node->send_stop());
    CHECK(node->wait_for_exit(kLimit) == 0);
    return std::chrono::steady_clock::now() - connected;
  };
  CHECK(takes_less_than(2s, measure));
}

TEST_CASE("transfers are counted by operation and phase [P-METRIC-5, P-METRIC-6]", "[rpc]") {
  TransferFixture fixture{start_node_with_metrics()};
  REQUIRE(fixture.client.start_backup(backup_request()).ok());
  const std::string text = scrape(fixture.node->metrics_socket());
  CHECK(has_line(text, R"(lvmd_transfers{operation="backup",phase="pending"} 1)"));
  CHECK(has_line(text, R"(lvmd_transfers{operation="backup",phase="failed"} 0)"));
  CHECK(has_line(text, R"(lvmd_transfers{operation="delete",phase="running"} 0)"));
  CHECK(has_line(text, R"(lvmd_transfers{operation="check",phase="succeeded"} 0)"));
  CHECK_FALSE(text.contains("snap"));
}
