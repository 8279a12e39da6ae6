#include "csi_controller/controllers/moves/ends.hpp"

#include <fmt/format.h>

#include "csi_controller/service/desired_object.hpp"
#include "lib/base/timestamp.hpp"

namespace lvmd::controller {
namespace {

std::string destruction_of(const LogicalVolume& object) {
  return fmt::format(
      "run `kubectl annotate --overwrite logicalvolumes.{0} {1}={2} && kubectl delete --wait=false "
      "logicalvolumes.{0}`",
      to_string(object.key), kDestroyAnnotation, object.uid);
}

}  // namespace

Ends::Ends(const ClaimObserved& observed) : seen(observed) {
  const MovedVolume& record = seen.record;
  if (seen.source && seen.source->volume_id() == record.source_id) source = &*seen.source;
  // Until the record has the ID of a target, any volume ID matches, unless the claim is cancelled.
  const bool takes_any = record.target_id.empty() && record.phase != MovePhase::kCancelled;
  if (seen.target && seen.target->spec.move_from == record.source &&
      (takes_any || seen.target->volume_id() == record.target_id))
    target = &*seen.target;
  if (source != nullptr && source->spec.move_to &&
      source->spec.move_to->volume_id == record.target_id)
    link = &*source->spec.move_to;
  if (link != nullptr) of_source = move_status(*source, record.target_id);
  if (target != nullptr) of_target = move_status(*target, target->volume_id());
  if (source == nullptr || is_destroyed(*source) || !seen.has_source_node)
    of_source = {.state = MoveState::kLost, .message = "it or its volume was deleted"};
  has_claim = seen.claim && !seen.claim->is_being_deleted &&
              seen.claim->volume_name == record.persistent_volume &&
              (record.claim_uid.empty() || seen.claim->uid == record.claim_uid);
}

bool Ends::is_published() const {
  return source != nullptr && source->status.csi && source->status.csi->publications > 0;
}

bool Ends::is_named(const LogicalVolume* object) const {
  return object != nullptr && seen.volume && seen.volume->handle == object->volume_id();
}

bool Ends::is_refused() const {
  return seen.error && (seen.error->code == Code::kInvalidArgument ||
                        seen.error->code == Code::kFailedPrecondition);
}

bool is_destroyed(const LogicalVolume& object) {
  return object.removal_wanted &&
         (is_abandoned(object) || !needs_confirmation(object) || !spare_of(object).empty());
}

bool is_expanding(const LogicalVolume& object) {
  return parse_quantity(object.spec.size).value_or(Quantity{}) > size_of(object);
}

std::string describe(Remedy remedy, const VolumeMove& move, const Ends& ends) {
  const MovedVolume& record = ends.seen.record;
  switch (remedy) {
    case Remedy::kAcceptTarget:
      return fmt::format(
          "if the old volume is lost for good, run `lvmctl move {} --complete --force` "
          "on node {} to use the copy, which has the data of {}",
          record.target_id, ends.target->spec.node_name,
          parse_time(ends.of_target.data_time)
              ? ends.of_target.data_time
              : "an unknown time, and may mix blocks of two rounds");
    case Remedy::kReturnToSource:
      return fmt::format(
          "if the new volume is lost for good, run `lvmctl move {} --cancel --force` "
          "on node {} to keep the old one",
          record.source_id, record.source_node);
    case Remedy::kDestroyTarget:
      return "to destroy the copy, " + destruction_of(*ends.target);
    case Remedy::kDestroySource:
      return "to use the old volume, see docs/guides/move-recovery.md; to destroy it, " +
             destruction_of(*ends.source);
    case Remedy::kCancel:
      return fmt::format("to give up, run `kubectl delete --wait=false volumemove {}`", move.name);
    case Remedy::kDeleteSourceNode:
      return fmt::format("if node {0} never returns, run `kubectl delete node {0}`",
                         record.source_node);
    case Remedy::kDeletePod:
      // A copy is accepted when the old node is lost. That node never confirms that the pod has
      // stopped, so the deletion needs --force.
      return fmt::format("run `kubectl -n {} delete pod {}{}`", move.namespace_name,
                         ends.seen.stranded_pod,
                         ends.of_target.state == MoveState::kAccepted ? " --force" : "");
  }
  return {};
}

}  // namespace lvmd::controller
