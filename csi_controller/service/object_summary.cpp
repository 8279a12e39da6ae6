#include "csi_controller/service/object_summary.hpp"

#include "csi_controller/service/desired_object.hpp"
#include "lib/api/condition.hpp"

namespace lvmd::controller {
namespace {

bool is_ready_to_use(const api::LogicalVolume& snapshot) {
  if (snapshot.status.volume_id.empty()) return false;
  const auto& backup = snapshot.status.snapshot;
  if (!backup) return annotation_of(snapshot, kSnapshotModeAnnotation) != kOnlineMode;
  return backup->operation == api::Operation::kBackup &&
         backup->phase == api::SnapshotPhase::kSucceeded;
}

}  // namespace

std::size_t hash_record(const std::string& claim, api::PersistentVolumeRecord record) {
  record.labels.clear();
  return std::hash<std::string>{}(claim + " " + to_string(record));
}

bool awaits_lookup(const api::LogicalVolume& object) {
  return object.is_imported() && !has_volume(object) &&
         object.annotations.contains(api::kBackupAnnotation);
}

ObjectSummary summarize(const api::LogicalVolume& object) {
  const std::string& handle = has_volume(object) ? object.status.volume_id : object.volume_id();
  ObjectSummary summary{
      .name = object.key.name,
      .uid = object.uid,
      .foreign_handle = handle == object.uid ? std::string{} : handle,
      .node = object.spec.node_name,
      .size = size_of(object),
      .is_created = has_volume(object),
      .is_being_deleted = object.removal_wanted,
      .has_finalizer = object.has_finalizer,
      .is_imported = object.is_imported(),
      .lacks_volume_id = object.lacks_volume_id,
      .has_protection_annotation = object.annotations.contains(api::kProtectedAnnotation),
      .record_hash = hash_record(annotated_claim(object), record_of(object))};
  if (const auto* const ready = api::find_condition(object.status.conditions, api::kReadyType);
      ready != nullptr && ready->status == api::kFalse)
    summary.problem = std::make_shared<ObjectSummary::Problem>(
        ObjectSummary::Problem{.reason = ready->reason, .message = ready->message});
  if (is_snapshot(object))
    summary.snapshot = std::make_shared<ObjectSummary::Snapshot>(
        ObjectSummary::Snapshot{.source_name = object.spec.source,
                                .source_handle = annotation_of(object, kSourceVolumeAnnotation),
                                .creation_timestamp = object.creation_timestamp,
                                .is_ready = is_ready_to_use(object),
                                .is_stored = api::is_backed_up(object),
                                .awaits_lookup = awaits_lookup(object)});
  return summary;
}

}  // namespace lvmd::controller
