// `lvmctl retire-node` plans the moves that empty a node, from the objects of its cluster.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "lib/cli/output.hpp"
#include "lvmctl/volumes/move.hpp"

namespace lvmd::cli {

struct RetireOptions {
  std::string node;
  std::vector<std::string> targets;
  std::string device_class;
  std::string kubeconfig;
  std::string rate_limit = kDefaultRateLimit;
  bool yes = false;
  bool dry_run = false;
};
[[nodiscard]] Status retire_node(const GlobalOptions& global, const RetireOptions& options);

struct ClusterObjects {
  // The name of the CSI driver.
  std::string driver{};
  // Nodes and PersistentVolumes by name.
  std::map<std::string, Json> nodes{};
  std::map<std::string, Json> persistent_volumes{};
  // The pods that have not ended.
  std::vector<Json> pods{};
  // The LogicalVolumes of the retiring node, and all VolumeMoves.
  std::vector<Json> volumes{};
  std::vector<Json> moves{};
};

// Claims that have to stay together.
struct PlannedMove {
  std::string namespace_name{};
  std::vector<std::string> claims{};
  std::vector<std::string> pods{};
  std::uint64_t size_bytes = 0;
  std::string target{};
};

struct Retirement {
  std::vector<PlannedMove> moves{};
  // The names of the VolumeMoves that already take claims away from the node.
  std::vector<std::string> running{};
  // What stays on the node, and why.
  std::vector<Row> left{};
  // True if the data of a claim is among that.
  bool leaves_claims = false;
  std::size_t backups = 0;
};

// This pure function uses only `options.node`, `options.targets` and `options.device_class`.
[[nodiscard]] Retirement plan_retirement(ClusterObjects cluster, const RetireOptions& options);

}  // namespace lvmd::cli
