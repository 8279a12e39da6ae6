#include "lib/api/logical_volume.hpp"

#include <fmt/format.h>

#include "lib/api/backup_location.hpp"
#include "lib/api/names.hpp"
#include "lib/api/snapshot_class.hpp"
#include "lib/api/text_limit.hpp"

namespace lvmd::inline api {
namespace {

constexpr Names<Group, 2> kGroups{
    {{Group::kTopolvm, "topolvm.io"}, {Group::kLegacy, "topolvm.cybozu.com"}}};

}  // namespace

std::string_view to_string(Group group) { return name_of(kGroups, group); }

std::optional<Group> parse_group(std::string_view text) { return value_of(kGroups, text); }

std::string to_string(const Key& key) {
  return fmt::format("{}/{}", to_string(key.group), key.name);
}

std::string finalizer_of(Group group) { return fmt::format("{}/logicalvolume", to_string(group)); }

bool is_pending_deletion(const LogicalVolume& volume) {
  return volume.annotations.contains(
      fmt::format("{}/pendingdeletion", to_string(volume.key.group)));
}

std::string annotation_of(const LogicalVolume& volume, std::string_view key) {
  const auto found = volume.annotations.find(std::string{key});
  return found == volume.annotations.end() ? std::string{} : found->second;
}

std::string label_of(const LogicalVolume& volume, std::string_view key) {
  const auto found = volume.labels.find(std::string{key});
  return found == volume.labels.end() ? std::string{} : found->second;
}

bool is_abandoned(const LogicalVolume& volume) {
  return annotation_of(volume, kAbandonAnnotation) == "true";
}

std::string retry_request(const LogicalVolume& volume) {
  return truncate_text(annotation_of(volume, kRetryAnnotation), kStatusFieldBytes);
}

std::string annotated_claim(const LogicalVolume& volume) {
  const std::string claim = annotation_of(volume, kClaimAnnotation);
  return is_claim(claim) ? claim : std::string{};
}

bool is_snapshot(const LogicalVolume& object) {
  return !object.spec.source.empty() && object.spec.access_type == "ro";
}

bool is_protected(const LogicalVolume& volume) {
  // Objects of the directory store have no resource version. They are never protected, because
  // nobody could add the confirming annotation to a manifest that was removed.
  if (volume.resource_version.empty()) return false;
  if (volume.annotations.contains(kProtectedAnnotation))
    return annotation_of(volume, kProtectedAnnotation) != "false";
  // An object that an older csi-controller created lacks the annotation, and the reconciler may
  // start before a newer csi-controller has added it.
  const std::string& name = volume.key.name;
  return is_uuid(name.substr(name.find('-') + 1)) &&
         (!annotated_claim(volume).empty() || volume.annotations.contains(kSourceVolumeAnnotation));
}

bool needs_confirmation(const LogicalVolume& volume) {
  return is_protected(volume) && (has_volume(volume) || volume.is_imported()) &&
         annotation_of(volume, kDestroyAnnotation) != volume.uid;
}

std::string spare_of(const LogicalVolume& volume) {
  const bool is_confirmed = annotation_of(volume, kDestroyAnnotation) == volume.uid;
  return is_confirmed ? std::string{} : annotation_of(volume, kSpareAnnotation);
}

std::string to_string(const BackupReference& backup) {
  return fmt::format("{}/{},{}", backup.storage.namespace_name, backup.storage.name, backup.path);
}

std::optional<BackupReference> backup_of(const LogicalVolume& volume) {
  std::string text = annotation_of(volume, kBackupAnnotation);
  if (const auto& snapshot = volume.status.snapshot; snapshot && !snapshot->repository.empty()) {
    if (!is_written_by_lvmd(*snapshot) || snapshot->operation == Operation::kRestore)
      return std::nullopt;
    text = to_string(BackupReference{.storage = snapshot->storage,
                                     .path = path_of_repository(snapshot->repository)});
  }
  const std::size_t comma = text.find(',');
  if (!may_have_snapshot_class(volume) || comma == std::string::npos ||
      !is_claim(text.substr(0, comma)) || !is_repository_path(text.substr(comma + 1)))
    return std::nullopt;
  const std::size_t slash = text.find('/');
  return BackupReference{.storage = {.namespace_name = text.substr(0, slash),
                                     .name = text.substr(slash + 1, comma - slash - 1)},
                         .path = text.substr(comma + 1)};
}

bool has_volume(const LogicalVolume& volume) {
  return volume.created || !volume.status.volume_id.empty();
}

bool is_backed_up(const LogicalVolume& volume) {
  const auto& snapshot = volume.status.snapshot;
  return snapshot && is_written_by_lvmd(*snapshot) &&
         (snapshot->operation == Operation::kDelete || is_restorable_backup(*snapshot));
}

bool wants_backup(const LogicalVolume& object) {
  return is_snapshot(object) &&
         (object.spec.backup || annotation_of(object, kSnapshotModeAnnotation) == kOnlineMode);
}

bool may_lack_volume(const LogicalVolume& object) {
  const auto& snapshot = object.status.snapshot;
  return is_backed_up(object) || (snapshot && snapshot->operation == Operation::kBackup &&
                                  snapshot->phase == SnapshotPhase::kFailed);
}

bool may_have_snapshot_class(const LogicalVolume& object) { return !object.spec.source.empty(); }

const std::string& source_name(const LogicalVolume& object) {
  const VolumeSpec& spec = object.spec;
  return spec.source.empty() && spec.restore_from ? spec.restore_from->backup : spec.source;
}

bool same_request(const LogicalVolume& a, const LogicalVolume& b) {
  LogicalVolume copy = a;
  copy.status = b.status;
  copy.resource_version = b.resource_version;
  // The store derives this field. It is not part of the request.
  copy.created = b.created;
  // The reconciler itself sets this field and these annotations.
  copy.restore_from = b.restore_from;
  for (const std::string_view ours : {kRestoreFromAnnotation, kDeviceClassAnnotation}) {
    copy.annotations.erase(std::string{ours});
    if (const auto kept = b.annotations.find(std::string{ours}); kept != b.annotations.end())
      copy.annotations.insert(*kept);
  }
  return copy == b;
}

}  // namespace lvmd::inline api
