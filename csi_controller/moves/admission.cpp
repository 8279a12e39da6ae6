// The part of move_pass.hpp that checks a new move, and creates its targets [C-MOVE-1].
#include <fmt/format.h>

#include "csi_controller/moves/move_pass.hpp"
#include "csi_controller/service/changes.hpp"
#include "csi_controller/service/placement.hpp"
#include "lib/kube/json_member.hpp"

namespace lvmd::controller {

using kube::member;
using kube::string_member;

Status MovePass::admit() {
  RETURN_IF_ERROR(set_finalizer(true));
  status_.volumes.clear();
  for (const std::string& claim : move_.claims)
    if (Status admitted = admit_claim(claim); !admitted) {
      admitted.error().message = fmt::format("claim {}: {}", claim, admitted.error().message);
      return admitted;
    }
  status_.phase = status_.volumes.empty() ? MovePhase::kDone : MovePhase::kCopying;
  status_.message =
      status_.volumes.empty() ? "all claims are already there" : "creating the targets";
  return {};
}

Status MovePass::admit_claim(const std::string& claim) {
  ASSIGN_OR_RETURN(const auto object, find(claim_path(claim)));
  if (object.is_null())
    return fail(Code::kFailedPrecondition, "the namespace {} has no such claim",
                move_.namespace_name);
  if (string_member(member(object, "status"), "phase") != "Bound")
    return fail(Code::kFailedPrecondition, "it is not bound, so it has no volume to move");
  const std::string name = string_member(member(object, "spec"), "volumeName");
  ASSIGN_OR_RETURN(const auto bound, store_.read_persistent_volume(name));
  if (bound.handle.empty())
    return fail(Code::kFailedPrecondition, "its volume does not belong to the driver {}",
                driver_.name);
  const CallLimit limit{.deadline = std::chrono::steady_clock::now() + std::chrono::seconds{2}};
  ASSIGN_OR_RETURN(const auto source, require_volume(store_, bound.handle, limit));

  constexpr std::size_t kLongestPrefix = 200;
  std::string prefix = name.substr(0, kLongestPrefix);
  if (prefix.ends_with('.')) prefix.pop_back();
  MovedVolume volume{
      .claim = claim,
      .persistent_volume = name,
      .source = source.key.name,
      .target = fmt::format("{}-{}", prefix, move_.uid.substr(0, move_.uid.find('-'))),
      .source_uid = source.uid,
      .source_id = source.volume_id(),
      .source_node = source.spec.node_name};
  if (source.spec.move_to) return adopt(source, std::move(volume));
  if (source.spec.node_name == move_.target_node &&
      (move_.device_class.empty() || move_.device_class == source.spec.device_class))
    return {};
  RETURN_IF_ERROR(check_nodes(source));
  if (const auto& restore = source.status.snapshot;
      restore && restore->phase != SnapshotPhase::kSucceeded)
    return fail(Code::kUnavailable, "waiting for the end of its restore");
  if (parse_quantity(source.spec.size).value_or(Quantity{}) > size_of(source))
    return fail(Code::kUnavailable, "waiting for the end of its expansion");
  RETURN_IF_ERROR(await_previous_move(source));
  status_.volumes.push_back(std::move(volume));
  return {};
}

// The move that has brought the volume here may still wait for its old node.
Status MovePass::await_previous_move(const LogicalVolume& source) {
  if (source.spec.move_from.empty()) return {};
  ASSIGN_OR_RETURN(const auto old, find_object(source.spec.move_from));
  if (!old || !old->spec.move_to || old->spec.move_to->volume_move == move_.name) return {};
  const std::string& name = old->spec.move_to->volume_move;
  ASSIGN_OR_RETURN(const bool runs, is_running(name));
  if (runs) return fail(Code::kUnavailable, "waiting for the end of VolumeMove {}", name);
  return {};
}

Result<bool> MovePass::is_running(const std::string& name) {
  if (name.empty()) return false;
  ASSIGN_OR_RETURN(const auto other, find(move_path(name)));
  return !other.is_null() && !is_final(volume_move_from(other).status.phase);
}

// The earlier VolumeMove may have been restored without its status, or lost its finalizer.
Status MovePass::adopt(const LogicalVolume& source, MovedVolume volume) {
  MoveTo to = source.spec.move_to.value_or(MoveTo{});
  if (to.action == MoveAction::kRetire)
    return fail(Code::kFailedPrecondition,
                "its volume is the old copy of VolumeMove {}: see \"If the new copy is lost\" in "
                "docs/guides/move-claims.md",
                to.volume_move);
  if (to.volume_move != move_.name) {
    ASSIGN_OR_RETURN(const bool runs, is_running(to.volume_move));
    if (runs) return fail(Code::kFailedPrecondition, "VolumeMove {} is moving it", to.volume_move);
  }
  to.volume_move = move_.name;
  LogicalVolume changed = source;
  RETURN_IF_ERROR(set_move_to(changed, to));
  volume.target = to.name;
  status_.volumes.push_back(std::move(volume));
  ASSIGN_OR_RETURN(const auto target, find_object(to.name));
  if (to.serves() && target && target->spec.node_name == move_.target_node &&
      (move_.device_class.empty() || move_.device_class == target->spec.device_class))
    return {};
  return fail(Code::kFailedPrecondition,
              "an earlier move had to be cancelled first: create this VolumeMove again");
}

// The target's lvmd has the last word, when it creates the volume.
Status MovePass::check_nodes(const LogicalVolume& source) const {
  if (!store_.nodes().find(move_.target_node))
    return fail(Code::kFailedPrecondition, "spec.targetNode: there is no node {} with lvmd",
                move_.target_node);
  auto features = features_of(source.spec.attributes, !source.spec.io_limits.empty());
  features.push_back(kMovesFeature);
  const std::string& node = source.spec.node_name;
  RETURN_IF_ERROR(check_features(store_.nodes().find(node).value_or(StorageNode{.name = node}),
                                 std::array{kMovesFeature}));
  const auto chosen =
      choose_node(std::vector{move_.target_node}, store_.nodes(),
                  move_.device_class.empty() ? source.spec.device_class : move_.device_class,
                  size_of(source), features);
  if (!chosen) return fail(Code::kFailedPrecondition, "{}", chosen.error().message);
  return {};
}

Status MovePass::create_target(Ends& ends) {
  if (!ends.source) return {};
  const VolumeSpec& from = ends.source->spec;
  const bool keeps_class = move_.device_class.empty() || move_.device_class == from.device_class;
  // The claim follows with the new PersistentVolume, so that only one volume has it [C-KEEP-2].
  const NewObject wanted{
      .key = {.name = ends.volume.target},
      .spec = {.name = ends.volume.persistent_volume,
               .node_name = move_.target_node,
               .size = format_quantity(size_of(*ends.source)),
               .device_class = keeps_class ? from.device_class : move_.device_class,
               .lvcreate_option_class = keeps_class ? from.lvcreate_option_class : "",
               .attributes = from.attributes,
               .io_limits = from.io_limits,
               .move_from = ends.volume.source},
      .annotations = initial_annotations(annotation_of(*ends.source, kContentAnnotation))};
  ASSIGN_OR_RETURN(ends.target, store_.create(wanted));
  return {};
}

}  // namespace lvmd::controller
