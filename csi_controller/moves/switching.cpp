// The part of move_pass.hpp that gives the claims their new volumes, and releases the old ones
// [C-MOVE-3, C-MOVE-5].
#include <fmt/format.h>

#include <algorithm>

#include "csi_controller/kube/object_requests.hpp"
#include "csi_controller/moves/move_pass.hpp"
#include "lib/kube/json_member.hpp"

namespace lvmd::controller {

using kube::member;
using kube::string_member;
using nlohmann::json;

namespace {

constexpr const char* kSelectedNodeAnnotation = "volume.kubernetes.io/selected-node";

std::string path_of_volume(const MovedVolume& volume) {
  return fmt::format("{}/{}", kPersistentVolumesPath, volume.persistent_volume);
}

std::string handle_in(const json& volume) {
  return string_member(member(member(volume, "spec"), "csi"), "volumeHandle");
}

bool is_destroyed(const LogicalVolume& object) {
  return object.removal_wanted && (is_abandoned(object) || !needs_confirmation(object));
}

}  // namespace

// A retired source shows that etcd was restored after the switch. If a source is lost, its complete
// target is the only copy. In both cases, not even a cancellation may remove the targets.
bool MovePass::must_switch() const {
  return std::ranges::all_of(
             ends_, [](const Ends& ends) { return ends.is_complete() && ends.has_claim; }) &&
         std::ranges::any_of(ends_,
                             [](const Ends& ends) {
                               return ends.is_source_lost ||
                                      ends.of_source().state == MoveState::kRetired;
                             }) &&
         std::ranges::all_of(ends_, [](const Ends& ends) {
           return ends.is_source_lost ||
                  (ends.is_linked() && ends.source->spec.move_to->action != MoveAction::kUnseal);
         });
}

Status MovePass::begin_switch() {
  for (const Ends& ends : ends_) {
    ASSIGN_OR_RETURN(const auto old, find(path_of_volume(ends.volume)));
    const std::string& handle = ends.target->volume_id();
    if (handle_in(old) != ends.volume.source_id && handle_in(old) != handle)
      return fail(Code::kFailedPrecondition,
                  "claim {}: its PersistentVolume was deleted or replaced", ends.volume.claim);
    ends.volume.replacement =
        replacement_of(old, handle, driver_.topology_key(), ends.target->spec.node_name);
  }
  status_.phase = MovePhase::kSwitching;
  status_.message = "replacing the PersistentVolumes";
  status_.progress = "100%";
  status_.time_left = status_.failure = "";
  return {};
}

Status MovePass::finish_switch() {
  // The source is sealed, so the pod need not wait until that is permanent.
  for (Ends& ends : ends_) RETURN_IF_ERROR(replace_persistent_volume(ends));
  Status bound;
  for (const Ends& ends : ends_)
    if (Status one = bind(ends); !one) bound = std::move(one);
  RETURN_IF_ERROR(bound);
  for (const Ends& ends : ends_)
    if (ends.is_linked() && !ends.is_source_lost && ends.of_source().state != MoveState::kRetired)
      return ends.awaiting_source("retire the old volume; the pod can already start");
  for (MovedVolume& volume : status_.volumes) volume.replacement = nullptr;
  status_.phase = MovePhase::kDone;
  status_.message =
      "the claims have their new volumes; delete this VolumeMove to remove the old ones";
  return {};
}

Status MovePass::replace_persistent_volume(Ends& ends) {
  const std::string path = path_of_volume(ends.volume);
  ASSIGN_OR_RETURN(auto current, find(path));
  // A later move, or the deletion of the claim, may already have taken the target.
  const bool is_usable = ends.target && !is_destroyed(*ends.target);
  const bool is_replaced = handle_in(current) == handle_in(ends.volume.replacement) ||
                           (is_usable ? ends.target->spec.move_to.has_value() : !ends.has_claim);
  if (!is_replaced &&
      (!is_usable || (!current.is_null() && handle_in(current) != ends.volume.source_id)))
    return fail(Code::kFailedPrecondition,
                "claim {}: LogicalVolume {} was deleted, or PersistentVolume {} was replaced, "
                "during the switch",
                ends.volume.claim, ends.volume.target, ends.volume.persistent_volume);
  if (ends.is_linked()) RETURN_IF_ERROR(direct(ends, MoveAction::kRetire));
  if (is_replaced) return {};

  if (!current.is_null()) {
    const json uid{{"uid", member(member(current, "metadata"), "uid")}};
    const auto request = [&](const char* method, const json& body) -> Status {
      const auto response = send(method, path, body);
      if (response || response.error().code == Code::kNotFound) return {};
      // The API server refuses a patch with another UID as invalid.
      const Code code = response.error().code;
      return fail(code == Code::kInvalidArgument ? Code::kUnavailable : code, "{}",
                  response.error().message);
    };
    // With Retain, csi-provisioner leaves the source alone.
    RETURN_IF_ERROR(request(
        "PATCH", {{"metadata", uid}, {"spec", {{"persistentVolumeReclaimPolicy", "Retain"}}}}));
    RETURN_IF_ERROR(request("DELETE", {{"preconditions", uid}}));
    json metadata = uid;
    metadata["finalizers"] = nullptr;
    RETURN_IF_ERROR(request("PATCH", {{"metadata", metadata}}));
  }
  RETURN_IF_ERROR(send("POST", kPersistentVolumesPath, ends.volume.replacement));
  return {};
}

// Kubernetes would bind the Lost claim again only at its next resync, or when the claim changes.
Status MovePass::bind(const Ends& ends) {
  if (!ends.has_claim) return {};
  ASSIGN_OR_RETURN(const auto volume, find(path_of_volume(ends.volume)));
  ASSIGN_OR_RETURN(const auto claim, find(claim_path(ends.volume.claim)));
  if (string_member(member(volume, "status"), "phase") == "Bound") {
    json annotations{{"lvmd.io/logical-volume", ends.volume.target}};
    if (member(member(claim, "metadata"), "annotations").contains(kSelectedNodeAnnotation))
      annotations[kSelectedNodeAnnotation] = move_.target_node;
    RETURN_IF_ERROR(send("PATCH", claim_path(ends.volume.claim),
                         {{"metadata", {{"annotations", annotations}}}}));
    if (string_member(member(claim, "status"), "phase") == "Bound") return {};
  }
  const bool is_recent = to_timestamp(std::chrono::system_clock::now() - std::chrono::minutes{1}) <
                         status_.last_progress_time;
  if (is_recent) next_ = std::chrono::milliseconds{200};
  return fail(Code::kUnavailable, "claim {}: waiting for Kubernetes to bind it", ends.volume.claim);
}

// The claims of a lost node are deleted although their data is wanted, and another machine may
// then take its name.
Result<bool> MovePass::has_kept_target_node() {
  if (!status_.failure.empty()) return false;
  if (store_.nodes().find(move_.target_node)) return true;
  ASSIGN_OR_RETURN(const bool exists, store_.node_exists(move_.target_node));
  if (!exists && std::ranges::any_of(ends_, &Ends::is_linked))
    status_.message = status_.failure = fmt::format(
        "node {} was deleted, so only the deletion of this VolumeMove removes the old volumes",
        move_.target_node);
  return false;
}

Status MovePass::release_sources() {
  ASSIGN_OR_RETURN(const bool has_node, has_kept_target_node());
  bool has_sources = false;
  for (Ends& ends : ends_) {
    if (!ends.is_linked()) continue;
    // A restored object has another UID, and may have been restored before its claim.
    const bool is_restored = ends.source->uid != ends.volume.source_uid;
    if ((ends.has_claim || !has_node || is_restored) && !move_.is_being_deleted) {
      has_sources = true;
      continue;
    }
    ASSIGN_OR_RETURN(const bool is_discarded, discard(ends.volume, *ends.source));
    // A person has returned to the old copy.
    if (!is_discarded) RETURN_IF_ERROR(set_move_to(*ends.source, std::nullopt));
  }
  if (has_sources) {
    next_ = std::chrono::minutes{1};
    return {};
  }
  if (!ends_.empty()) status_.message = "the old volumes are released";
  return set_finalizer(false);
}

Result<bool> MovePass::discard(const MovedVolume& volume, const LogicalVolume& object) {
  if (is_destroyed(object)) return true;
  ASSIGN_OR_RETURN(const auto bound, find(path_of_volume(volume)));
  if (handle_in(bound) == object.volume_id()) return false;
  auto confirmed = store_.set_metadata(object, {.annotations = {{kDestroyAnnotation, object.uid}}});
  const auto removed = confirmed ? store_.remove(*confirmed, DeleteMode::kAlways)
                                 : std::unexpected(confirmed.error());
  if (!removed && removed.error().code != Code::kNotFound) return std::unexpected(removed.error());
  return true;
}

}  // namespace lvmd::controller
