#include <nlohmann/json.hpp>
#include <string>

#include "csi_controller/kube/handlers.hpp"
#include "csi_controller/service/placement.hpp"
#include "tests/support/catch_runner/catch.hpp"

using namespace lvmd;
using namespace lvmd::controller;
using nlohmann::json;

namespace {

json volume(const std::string& name, const std::string& node) {
  return {{"metadata", {{"name", name}, {"uid", "uid-" + name}}}, {"spec", {{"nodeName", node}}}};
}

json node(const std::string& name, const std::string& segment, const std::string& ssd) {
  return {{"metadata",
           {{"name", name},
            {"labels", {{"topology.topolvm.io/node", segment}}},
            {"annotations",
             {{"capacity.topolvm.io/ssd", ssd},
              {"capacity.topolvm.io/00default", "5"},
              {"capacity.topolvm.cybozu.com/ssd", "1"},
              {"other", "2"}}}}}};
}

}  // namespace

TEST_CASE("the objects of all nodes are watched [C-KUBE-2]", "[csi][kube]") {
  ObjectFeed feed;
  VolumesHandler handler{api::Group::kLegacy, feed};
  CHECK(handler.path() == "/apis/topolvm.cybozu.com/v1/logicalvolumes");
  CHECK(handler.field_selector().empty());
  handler.begin_list();
  REQUIRE(handler.add_listed(volume("a", "n1")));
  REQUIRE(handler.add_listed(volume("b", "n2")));
  handler.end_list();
  CHECK(feed.total().volumes == 2);
  CHECK(feed.get("b")->node == "n2");
  REQUIRE(handler.put(volume("c", "n1")));
  REQUIRE(handler.erase(volume("a", "n1")));
  CHECK(feed.get("c"));
  CHECK_FALSE(feed.get("a"));
  CHECK_FALSE(handler.put(json::object()));
}

TEST_CASE("a Node counts while it has the driver's label, with its capacity [C-KUBE-3]",
          "[csi][kube]") {
  NodeCache nodes;
  NodesHandler handler{{}, nodes};
  CHECK(handler.path() == "/api/v1/nodes");
  CHECK(handler.wants_only_metadata());
  handler.begin_list();
  REQUIRE(handler.add_listed(node("n1", "n1", "10")));
  REQUIRE(handler.add_listed(node("n2", "", "20")));
  CHECK(nodes.size() == 0);
  handler.end_list();
  REQUIRE(nodes.size() == 1);
  const StorageNode expected{.name = "n1", .capacities = {{"00default", 5}, {"ssd", 10}}};
  CHECK(nodes.find("n1").value() == expected);
  REQUIRE(handler.put(node("n2", "n2", "20")));
  CHECK(nodes.size() == 2);
  REQUIRE(handler.put(node("renamed", "n2", "20")));
  CHECK(free_capacity("n2", nodes, "ssd").total == 0);
  CHECK(nodes.why_unserved("n2").empty());
  REQUIRE(handler.put(node("renamed", "gone", "20")));
  CHECK(nodes.why_unserved("gone").contains("Node renamed"));
  REQUIRE(handler.erase(node("renamed", "gone", "20")));
  REQUIRE(handler.put(node("n1", "n1", "not a number")));
  CHECK_FALSE(capacity_of(nodes.find("n1").value(), "ssd"));
  REQUIRE(handler.put(node("n1", "", "10")));
  CHECK(nodes.size() == 1);
  REQUIRE(handler.erase(node("n2", "n2", "20")));
  CHECK(nodes.size() == 0);
}

TEST_CASE("the capacity of an older driver has its own annotations [C-OBJ-1, C-KUBE-3]",
          "[csi][kube]") {
  NodeCache nodes;
  NodesHandler handler{{.name = "topolvm.cybozu.com"}, nodes};
  json object = node("n1", "", "10");
  object["metadata"]["labels"]["topology.topolvm.cybozu.com/node"] = "n1";
  REQUIRE(handler.put(object));
  REQUIRE(nodes.size() == 1);
  CHECK(capacity_of(nodes.find("n1").value(), "ssd") == 1);
}
