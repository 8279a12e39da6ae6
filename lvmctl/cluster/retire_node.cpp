// `lvmctl retire-node` creates the VolumeMoves that empty a node. It reaches the cluster through
// kubectl, which supports every kind of kubeconfig.
#include <fmt/format.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cerrno>
#include <fstream>
#include <thread>

#include "lib/api/logical_volume.hpp"
#include "lib/base/process.hpp"
#include "lib/cli/plan.hpp"
#include "lib/cli/terminal.hpp"
#include "lvmctl/cluster/retirement.hpp"
#include "lvmctl/cluster/scheduling.hpp"

namespace lvmd::cli {
namespace {

constexpr const char* kVolumeMoves = "volumemoves.lvmd.io";

// kubectl writes its own errors.
Result<Json> kubectl(const RetireOptions& options, const std::vector<std::string>& words,
                     const Json& input = {}) {
  const UniqueFd in{::memfd_create("input", MFD_CLOEXEC)};
  const UniqueFd out{::memfd_create("output", MFD_CLOEXEC)};
  const std::string text = input.dump();
  if (!in || !out || ::pwrite(in.get(), text.data(), text.size(), 0) < 0)
    return fail_errno(errno, "memfd");
  ProcessSpec spec{.arguments = {"kubectl", "--output=json"},
                   .environment = std::nullopt,
                   .input = in.get(),
                   .output = out.get()};
  if (!options.kubeconfig.empty()) spec.arguments.push_back("--kubeconfig=" + options.kubeconfig);
  spec.arguments.insert(spec.arguments.end(), words.begin(), words.end());
  auto process = Process::start(spec);
  if (!process)
    return fail(Code::kFailedPrecondition, "this command needs kubectl in PATH: {}",
                process.error().message);
  ASSIGN_OR_RETURN(const auto ended, process->wait());
  std::ifstream output{fmt::format("/proc/self/fd/{}", out.get())};
  Json result = Json::parse(output, nullptr, /*allow_exceptions=*/false);
  if (ended.succeeded() && result.is_object()) return result;
  return fail(Code::kUnavailable, "`kubectl {}` has failed", fmt::join(words, " "));
}

Result<std::vector<Json>> list_objects(const RetireOptions& options,
                                       std::vector<std::string> words) {
  words.insert(words.begin(), "get");
  ASSIGN_OR_RETURN(auto list, kubectl(options, words));
  return std::vector<Json>(std::make_move_iterator(list["items"].begin()),
                           std::make_move_iterator(list["items"].end()));
}

Result<std::map<std::string, Json>> objects_by_name(const RetireOptions& options,
                                                    const std::string& kind) {
  ASSIGN_OR_RETURN(auto items, list_objects(options, {kind}));
  std::map<std::string, Json> objects;
  for (Json& item : items) {
    const std::string name = text_at(item, "/metadata/name");
    objects[name] = std::move(item);
  }
  return objects;
}

Result<ClusterObjects> read_cluster(const RetireOptions& options) {
  const std::string& name = options.node;
  ClusterObjects cluster;
  ASSIGN_OR_RETURN(cluster.nodes, objects_by_name(options, "nodes"));
  if (!cluster.nodes.contains(name)) return fail(Code::kNotFound, "there is no Node {}", name);
  for (const std::string& target : options.targets)
    if (!cluster.nodes.contains(target) || target == name)
      return fail(Code::kInvalidArgument, "--to {} is not the name of another Node", target);
  const Json& node = cluster.nodes[name];
  for (const Group group : {Group::kLegacy, Group::kTopolvm})
    if (at(node, "/metadata/labels").contains(fmt::format("topology.{}/node", to_string(group))))
      cluster.driver = to_string(group);
  if (cluster.driver.empty())
    return fail(Code::kFailedPrecondition, "lvmd is not registered on node {}", name);
  if (!at(node, "/metadata/annotations")
           .contains(fmt::format("capacity.{}/00feature-{}", cluster.driver, kMovesFeature)))
    return fail(
        Code::kFailedPrecondition,
        "node {} cannot move volumes: set the chart's value moves.enabled, and upgrade lvmd there",
        name);
  ASSIGN_OR_RETURN(cluster.moves, list_objects(options, {kVolumeMoves}));
  ASSIGN_OR_RETURN(cluster.persistent_volumes, objects_by_name(options, "persistentvolumes"));
  ASSIGN_OR_RETURN(cluster.volumes,
                   list_objects(options, {"logicalvolumes." + cluster.driver,
                                          "--field-selector=spec.nodeName=" + name}));
  ASSIGN_OR_RETURN(
      cluster.pods,
      list_objects(options, {"pods", "--all-namespaces",
                             "--field-selector=status.phase!=Succeeded,status.phase!=Failed"}));
  return cluster;
}

Step creation_step(const RetireOptions& options, const PlannedMove& move,
                   std::vector<std::string>& created) {
  Json spec{
      {"namespace", move.namespace_name}, {"claims", move.claims}, {"targetNode", move.target}};
  const auto rate = static_cast<std::int64_t>(parse_rate_limit(options.rate_limit).value_or(0));
  spec["rateLimit"] = rate == 0 ? "unlimited" : format_quantity(Quantity{rate});
  if (!options.device_class.empty()) spec["deviceClass"] = options.device_class;
  constexpr std::size_t kLongestName = 50;
  std::string prefix = move.claims.front().substr(0, kLongestName);
  if (prefix.ends_with('.')) prefix.pop_back();
  const Json manifest{{"apiVersion", "lvmd.io/v1"},
                      {"kind", "VolumeMove"},
                      {"metadata", {{"generateName", prefix + "-"}}},
                      {"spec", spec}};
  return {
      .description =
          fmt::format("Move {} ({}, in namespace {}, {}) to node {}", fmt::join(move.claims, ", "),
                      format_size(move.size_bytes), move.namespace_name,
                      move.pods.empty() ? "without a pod"
                                        : fmt::format("of pod {}", fmt::join(move.pods, ", ")),
                      move.target),
      .run = [&options, &created, manifest]() -> Status {
        ASSIGN_OR_RETURN(const auto made, kubectl(options, {"create", "--filename=-"}, manifest));
        created.push_back(text_at(made, "/metadata/name"));
        return {};
      }};
}

// Returns when each move is Synced or further, or has ended without success.
Status await_moves(const RetireOptions& options, const std::vector<std::string>& names) {
  std::map<std::string, std::string> shown;
  for (;; std::this_thread::sleep_for(std::chrono::seconds{5})) {
    ASSIGN_OR_RETURN(auto moves, objects_by_name(options, kVolumeMoves));
    std::vector<std::string> failed;
    bool is_waiting = false;
    for (const std::string& name : names) {
      const Json& status = at(moves[name], "/status");
      const MovePhase phase =
          moves[name].is_null()
              ? MovePhase::kCancelled
              : value_of(kMovePhases, text_at(status, "/phase")).value_or(MovePhase::kPending);
      const std::string left = text_at(status, "/timeLeft");
      const std::string line =
          fmt::format("VolumeMove {} is {}: {}{}", name, name_of(kMovePhases, phase),
                      text_at(status, "/message"),
                      phase == MovePhase::kCopying && !left.empty()
                          ? fmt::format(" ({}, {} left)", text_at(status, "/progress"), left)
                          : "");
      if (shown[name] != line) note(printable(line));
      shown[name] = line;
      is_waiting = is_waiting || phase < MovePhase::kSynced;
      if (phase >= MovePhase::kCancelling && phase != MovePhase::kDone) failed.push_back(name);
    }
    if (is_waiting) continue;
    if (failed.empty()) return {};
    return fail(Code::kFailedPrecondition,
                "do not drain the node yet: remove the cause for {}, and repeat this command",
                fmt::join(failed, ", "));
  }
}

}  // namespace

Status retire_node(const GlobalOptions& global, const RetireOptions& options) {
  RETURN_IF_ERROR(parse_rate_limit(options.rate_limit));
  ASSIGN_OR_RETURN(auto cluster, read_cluster(options));
  Retirement plan = plan_retirement(std::move(cluster), options);
  const std::string& node = options.node;
  if (!plan.left.empty()) {
    plan.left.insert(plan.left.begin(), Row{"STAYS ON THE NODE", "WHY"});
    note(table(plan.left));
  }
  if (plan.backups != 0)
    note(
        fmt::format("The {} backup(s) of the node stay in their repositories. You can restore and "
                    "delete them without it.",
                    plan.backups));
  std::vector<Step> steps;
  steps.reserve(plan.moves.size());
  for (const PlannedMove& move : plan.moves)
    steps.push_back(creation_step(options, move, plan.running));
  RETURN_IF_ERROR(cli::apply({global.format, options.yes, options.dry_run}, steps));
  if (!options.dry_run) {
    if (!plan.running.empty())
      note("Waiting for the copies. If you stop this command, they go on, and you can repeat it.");
    RETURN_IF_ERROR(await_moves(options, plan.running));
  }
  if (plan.leaves_claims)
    return fail(Code::kFailedPrecondition,
                "some claims stay on node {}, so a drain would leave their pods Pending", node);
  if (!options.dry_run)
    note(
        fmt::format("Now run `kubectl drain {} --ignore-daemonsets --delete-emptydir-data`. When "
                    "`kubectl get volumemoves` "
                    "shows Done and the pods work, delete the VolumeMoves, and then the Node.",
                    node));
  return {};
}

}  // namespace lvmd::cli
