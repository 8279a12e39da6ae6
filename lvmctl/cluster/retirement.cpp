#include "lvmctl/cluster/retirement.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <set>

#include "lib/api/logical_volume.hpp"
#include "lib/base/parse_number.hpp"
#include "lvmctl/cluster/scheduling.hpp"

namespace lvmd::cli {
namespace {

// The CRD of VolumeMove permits this many entries in spec.claims.
constexpr std::size_t kMostClaimsOfMove = 64;

struct ClaimGroup {
  PlannedMove move{};
  std::vector<const Json*> volumes{};
  std::vector<Json*> pods{};
};

std::uint64_t size_of_object(const Json& volume) {
  const Json& size = at(volume, "/status/currentSize");
  return static_cast<std::uint64_t>(
      parse_quantity(size.is_number() ? size.dump() : text_at(size, ""))
          .value_or(Quantity{})
          .value);
}

std::set<std::string> claims_of(const Json& pod) {
  std::set<std::string> claims;
  for (const Json& volume : at(pod, "/spec/volumes"))
    if (const std::string name = text_at(volume, "/persistentVolumeClaim/claimName"); !name.empty())
      claims.insert(fmt::format("{}/{}", text_at(pod, "/metadata/namespace"), name));
  return claims;
}

std::string bound_claim(const Json& volume) {
  if (text_at(volume, "/status/phase") != "Bound") return {};
  return fmt::format("{}/{}", text_at(volume, "/spec/claimRef/namespace"),
                     text_at(volume, "/spec/claimRef/name"));
}

class RetirementPlanner {
 public:
  RetirementPlanner(ClusterObjects cluster, const RetireOptions& options)
      : cluster_(std::move(cluster)), options_(options) {}

  Retirement run() {
    for (const auto& [name, volume] : cluster_.persistent_volumes) {
      if (text_at(volume, "/spec/csi/driver") == cluster_.driver)
        by_handle_[text_at(volume, "/spec/csi/volumeHandle")] = &volume;
      by_claim_[bound_claim(volume)] = &volume;
    }
    for (const Json& move : cluster_.moves)
      if (!is_final(
              value_of(kMovePhases, text_at(move, "/status/phase")).value_or(MovePhase::kPending)))
        add_running(move);
    for (const Json& pod : cluster_.pods)
      for (const Json& volume : at(pod, "/spec/volumes"))
        if (volume.contains("ephemeral"))
          ephemeral_.insert(fmt::format("{}/{}-{}", text_at(pod, "/metadata/namespace"),
                                        text_at(pod, "/metadata/name"), text_at(volume, "/name")));
    for (const Json& volume : cluster_.volumes) classify(volume);
    auto all = groups();
    std::ranges::stable_sort(all, std::greater{},
                             [](const ClaimGroup& group) { return group.move.size_bytes; });
    for (ClaimGroup& group : all) place(group);
    return std::move(plan_);
  }

 private:
  void add_running(const Json& move) {
    const bool arrives = text_at(move, "/spec/targetNode") == options_.node;
    for (const Json& name : at(move, "/spec/claims")) {
      const std::string claim =
          fmt::format("{}/{}", text_at(move, "/spec/namespace"), text_at(name, ""));
      moving_[claim] = &move;
      if (arrives)
        leave(claim, fmt::format("VolumeMove {} has this node as its target, and must end first",
                                 text_at(move, "/metadata/name")));
    }
    for (const Json& volume : at(move, "/status/volumes"))
      if (arrives) arriving_.insert(text_at(volume, "/target"));
  }

  void classify(const Json& volume) {
    const std::string name = text_at(volume, "/metadata/name");
    if (arriving_.contains(name)) return;
    const auto bound = by_handle_.find(text_at(volume, "/status/volumeID"));
    const std::string claim = bound == by_handle_.end() ? "" : bound_claim(*bound->second);
    const auto move = moving_.find(claim);
    if (!at(volume, "/metadata/deletionTimestamp").is_null() && claim.empty()) return;
    if (text_at(volume, "/spec/accessType") == "ro") {
      if (text_at(volume, "/status/snapshot/phase") == "Succeeded")
        ++plan_.backups;
      else if (!at(volume, "/status/snapshot").is_null())
        plan_.left.push_back({name, "an unfinished backup: let it end before you delete the node"});
      else
        plan_.left.push_back(
            {name, "a local snapshot: back it up, or make a claim from it and move that"});
    } else if (text_at(volume, "/spec/moveTo/action") == "Retire") {
      plan_.left.push_back(
          {name, "the old copy of VolumeMove " + text_at(volume, "/spec/moveTo/volumeMove")});
    } else if (claim.empty()) {
      plan_.left.push_back({name, "a volume without a claim"});
    } else if (ephemeral_.contains(claim)) {
      plan_.left.push_back({claim, "an ephemeral volume, which is deleted with its pod"});
    } else if (move == moving_.end()) {
      claims_[claim] = &volume;
    } else if (const std::string running = text_at(*move->second, "/metadata/name");
               text_at(*move->second, "/spec/targetNode") != options_.node &&
               !std::ranges::contains(plan_.running, running)) {
      plan_.running.push_back(running);
    }
  }

  void leave(const std::string& claim, const std::string& why) {
    plan_.left.push_back({claim, why});
    plan_.leaves_claims = true;
  }

  // Claims that share a pod, directly or through other claims, must move together. Maps each claim
  // to the one claim that represents its group, or to "" if no pod uses it.
  [[nodiscard]] std::map<std::string, std::string> find_leaders() const {
    std::map<std::string, std::string> leaders;
    for (const auto& [claim, volume] : claims_) leaders[claim] = "";
    for (const Json& pod : cluster_.pods) {
      std::set<std::string> joined;
      for (const std::string& claim : claims_of(pod))
        if (const auto found = leaders.find(claim); found != leaders.end()) {
          if (found->second.empty()) found->second = claim;
          joined.insert(found->second);
        }
      if (joined.size() < 2) continue;
      for (auto& [claim, leader] : leaders)
        if (joined.contains(leader)) leader = *joined.begin();
    }
    return leaders;
  }

  // The unused claims of a namespace form one group, because a pod that does not run now may need
  // all of them.
  std::vector<ClaimGroup> groups() {
    auto leaders = find_leaders();
    std::map<std::string, ClaimGroup> by_leader;
    for (auto& [claim, leader] : leaders) {
      const std::size_t slash = claim.find('/');
      if (leader.empty()) leader = claim.substr(0, slash);
      ClaimGroup& group = by_leader[leader];
      group.move.namespace_name = claim.substr(0, slash);
      group.move.claims.push_back(claim.substr(slash + 1));
      group.volumes.push_back(claims_[claim]);
      group.move.size_bytes += size_of_object(*claims_[claim]);
    }
    for (Json& pod : cluster_.pods)
      for (const std::string& claim : claims_of(pod))
        if (leaders.contains(claim)) {
          by_leader[leaders[claim]].pods.push_back(&pod);
          by_leader[leaders[claim]].move.pods.push_back(text_at(pod, "/metadata/name"));
          break;
        }
    std::vector<ClaimGroup> all;
    all.reserve(by_leader.size());
    for (auto& [leader, group] : by_leader) all.push_back(std::move(group));
    return all;
  }

  [[nodiscard]] std::string capacity_key(const std::string& suffix) const {
    return fmt::format("capacity.{}/{}", cluster_.driver, suffix.empty() ? "00default" : suffix);
  }

  // Subtracts the volumes from the capacities in `annotations`. Returns why that is impossible, or
  // "".
  [[nodiscard]] std::string reserve(const ClaimGroup& group, Json& annotations) const {
    for (const Json* const volume : group.volumes) {
      VolumeAttributes attributes;
      for (const AttributeKind& kind : kAttributeKinds)
        attributes.*kind.member = text_at(at(*volume, "/spec"), fmt::format("/{}", kind.field));
      auto features = features_of(attributes, !text_at(*volume, "/spec/ioLimits").empty());
      features.push_back(kMovesFeature);
      for (const std::string_view feature : features)
        if (!annotations.contains(capacity_key(fmt::format("00feature-{}", feature))))
          return fmt::format("it lacks the feature {}", feature);
      std::string name = options_.device_class;
      if (name.empty())
        name = at(*volume, "/metadata/annotations").is_object()
                   ? at(*volume, "/metadata/annotations").value(kDeviceClassAnnotation, "")
                   : "";
      if (name.empty()) name = text_at(*volume, "/spec/deviceClass");
      if (!annotations.contains(capacity_key(name))) return "it has no device class " + name;
      Json& free = annotations[capacity_key(name)];
      const auto bytes = parse_number<std::uint64_t>(text_at(free, "")).value_or(0);
      const std::uint64_t size =
          size_of_object(*volume) + (attributes.is_encrypted() ? kLuksHeaderBytes : 0);
      if (bytes < size) return fmt::format("its device class {} has too little space", name);
      free = std::to_string(bytes - size);
    }
    return {};
  }

  // Returns true if a pod on `node` can use the claim after the running and the planned moves.
  [[nodiscard]] bool will_be_usable_on(const std::string& claim, const Json& node) {
    if (const auto move = moving_.find(claim); move != moving_.end())
      return at(*move->second, "/spec/targetNode") == at(node, "/metadata/name");
    if (claims_.contains(claim) || !by_claim_.contains(claim)) return true;
    return matches_node_selector(at(*by_claim_[claim], "/spec/nodeAffinity/required"), node);
  }

  // Assigns the pods to the node, even if it returns why they cannot run there.
  [[nodiscard]] std::string assign_pods(const ClaimGroup& group, const Json& node) {
    for (Json* const pod : group.pods) (*pod)["spec"]["nodeName"] = at(node, "/metadata/name");
    for (const Json* const pod : group.pods) {
      if (std::string why = why_unschedulable(*pod, node, cluster_.pods, cluster_.nodes);
          !why.empty())
        return why;
      for (const std::string& claim : claims_of(*pod)) {
        if (!will_be_usable_on(claim, node))
          return fmt::format("pod {} also needs the claim {}", text_at(*pod, "/metadata/name"),
                             claim);
      }
    }
    return {};
  }

  // Prefers the node that has received the least, so that the load spreads.
  void place(ClaimGroup& group) {
    const std::vector<std::string>& permitted = options_.targets;
    std::vector<std::string> reasons;
    for (const auto& [name, node] : cluster_.nodes) {
      if (name == options_.node) continue;
      const bool has_lvmd =
          at(node, "/metadata/labels").contains(fmt::format("topology.{}/node", cluster_.driver));
      const bool is_permitted = permitted.empty() || std::ranges::contains(permitted, name);
      if (!has_lvmd || !is_permitted) continue;
      Json annotations = at(node, "/metadata/annotations");
      std::string why = why_unavailable(node);
      if (why.empty()) why = reserve(group, annotations);
      if (why.empty()) why = assign_pods(group, node);
      if (!why.empty())
        reasons.push_back(fmt::format("{}: {}", name, why));
      else if (group.move.target.empty() || received_[name] < received_[group.move.target])
        group.move.target = name;
    }
    if (group.move.target.empty() || group.move.claims.size() > kMostClaimsOfMove) {
      for (Json* const pod : group.pods) (*pod)["spec"]["nodeName"] = options_.node;
      constexpr std::size_t kMostShownReasons = 3;
      reasons.resize(std::min(reasons.size(), kMostShownReasons));
      if (!group.move.target.empty()) reasons = {"one VolumeMove cannot take that many claims"};
      if (reasons.empty()) reasons = {"there is no other node with lvmd"};
      for (const std::string& claim : group.move.claims)
        leave(fmt::format("{}/{}", group.move.namespace_name, claim),
              fmt::format("no node fits: {}", fmt::join(reasons, "; ")));
      return;
    }
    Json& target = cluster_.nodes[group.move.target];
    static_cast<void>(reserve(group, target["metadata"]["annotations"]));
    static_cast<void>(assign_pods(group, target));
    received_[group.move.target] += group.move.size_bytes;
    plan_.moves.push_back(group.move);
  }

  ClusterObjects cluster_;
  const RetireOptions& options_;
  // The PersistentVolumes by handle and by claim. A claim is "NAMESPACE/NAME".
  std::map<std::string, const Json*> by_handle_;
  std::map<std::string, const Json*> by_claim_;
  // By claim: its running VolumeMove, and the LogicalVolume of one that needs a move.
  std::map<std::string, const Json*> moving_;
  std::map<std::string, const Json*> claims_;
  std::set<std::string> ephemeral_;
  // The targets of running moves to this node.
  std::set<std::string> arriving_;
  // The bytes that the plan moves to each node.
  std::map<std::string, std::uint64_t> received_;
  Retirement plan_;
};

}  // namespace

Retirement plan_retirement(ClusterObjects cluster, const RetireOptions& options) {
  return RetirementPlanner{std::move(cluster), options}.run();
}

}  // namespace lvmd::cli
