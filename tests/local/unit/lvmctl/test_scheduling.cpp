#include "lvmctl/cluster/scheduling.hpp"
#include "tests/support/catch_runner/catch.hpp"

namespace lvmd::cli {

TEST_CASE("a target must be able to run the pod [C-MOVE-8]", "[lvmctl]") {
  const Json node = Json::parse(R"({"metadata": {"name": "b", "labels": {"host": "b", "gen": "7"}},
    "spec": {"taints": [{"key": "db", "value": "yes", "effect": "NoSchedule"}]},
    "status": {"allocatable": {"pods": "9", "cpu": "2", "memory": "1Gi"}}})");
  const Json neighbour = Json::parse(R"({"metadata": {"name": "db-1", "labels": {"app": "db"}},
    "spec": {"nodeName": "b", "containers": [{"resources": {"requests": {"cpu": "1500m"}}}]}})");
  const auto why = [&](std::string_view spec) {
    Json pod = Json::parse(
        R"({"metadata": {"name": "p"}, "spec": {"tolerations": [{"key": "db", "operator": "Exists"}]}})");
    pod["spec"].update(Json::parse(spec));
    return why_unschedulable(pod, node, {neighbour}, {{"b", node}});
  };
  const auto affinity = [&](std::string_view kind, std::string_view value) {
    return why(fmt::format(
        R"({{"affinity": {{"{}": {{"requiredDuringSchedulingIgnoredDuringExecution": {}}}}}}})",
        kind, value));
  };
  CHECK(why(R"({"nodeSelector": {"host": "b"}})").empty());
  CHECK(why(R"({"nodeSelector": {"host": "a"}})").contains("other nodes"));
  CHECK(why(R"({"tolerations": [{"key": "db", "value": "no"}]})").contains("taint db"));
  CHECK(why(R"({"containers": [{"resources": {"requests": {"cpu": "500m"}}}]})").empty());
  CHECK(why(R"({"containers": [{"resources": {"requests": {"cpu": "1"}}}]})").contains("cpu"));
  CHECK(why(R"({"containers": [{"resources": {"requests": {"a.io/gpu": "1"}}}]})").contains("gpu"));
  CHECK(
      affinity(
          "nodeAffinity",
          R"({"nodeSelectorTerms": [{"matchExpressions": [{"key": "gen", "operator": "Gt", "values": ["6"]}]}]})")
          .empty());
  CHECK(
      affinity(
          "nodeAffinity",
          R"({"nodeSelectorTerms": [{"matchFields": [{"key": "metadata.name", "operator": "NotIn", "values": ["b"]}]}]})")
          .contains("other nodes"));
  const std::string_view term =
      R"([{"topologyKey": "host", "labelSelector": {"matchLabels": {"app": "db"}}}])";
  CHECK(affinity("podAntiAffinity", term).contains("db-1"));
  CHECK(affinity("podAffinity", term).empty());
}

}  // namespace lvmd::cli
