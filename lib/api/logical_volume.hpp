// The LogicalVolume object, which requests a volume and reports its status
// (docs/internals/reconciler.md, R-OBJ-*). Objects come from a store: the kube store reads the
// Kubernetes API, and the directory store reads YAML files. `api` is an inline namespace so that
// code can use its types unqualified.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/api/condition.hpp"
#include "lib/api/csi_status.hpp"
#include "lib/api/move.hpp"
#include "lib/api/quantity.hpp"
#include "lib/api/snapshot_class.hpp"
#include "lib/api/transfer.hpp"
#include "lib/base/attributes.hpp"
#include "lib/base/error.hpp"

namespace lvmd::inline api {

// The Kubernetes API groups of LogicalVolume. Both can be in use at once [R-OBJ-1].
enum class Group : std::uint8_t {
  kTopolvm,  // topolvm.io
  kLegacy,   // topolvm.cybozu.com
};

[[nodiscard]] std::string_view to_string(Group group);
[[nodiscard]] std::optional<Group> parse_group(std::string_view text);

inline constexpr std::string_view kVersion = "v1";
inline constexpr std::string_view kKind = "LogicalVolume";

// An object's identity [R-OBJ-2].
struct Key {
  Group group = Group::kTopolvm;
  std::string name{};

  friend auto operator<=>(const Key&, const Key&) = default;
};

// Returns "<group>/<name>".
[[nodiscard]] std::string to_string(const Key& key);

using StringMap = std::map<std::string, std::string>;

// spec.backup (directory store only): back up the snapshot to a restic repository [R-ONLINE-12].
struct BackupSpec {
  std::string repository{};
  LocationName storage{};
  CopyMode mode = CopyMode::kAuto;
  bool verify = false;

  friend bool operator==(const BackupSpec&, const BackupSpec&) = default;
};

// spec.restoreFrom (directory store only): restore the volume from a repository [R-ONLINE-12].
struct RestoreSpec {
  std::string repository{};
  LocationName storage{};
  // Set one of these: a restic snapshot ID, or the name of the object whose backup is restored.
  std::string snapshot_id{};
  std::string backup{};

  friend bool operator==(const RestoreSpec&, const RestoreSpec&) = default;
};

// The size is kept as text, so that an error message can quote an invalid value.
struct VolumeSpec {
  std::string name{};
  std::string node_name{};
  std::string size{};
  std::string device_class{};
  std::string lvcreate_option_class{};
  std::string source{};
  std::string access_type{};
  // Older objects name a volume group instead of a device class [R-OBJ-17].
  std::string vg_name{};
  VolumeAttributes attributes{};  // [R-ATTR-1]
  // As parse_io_limits() reads it. Empty means unlimited [R-ATTR-2].
  std::string io_limits{};
  // The name of the object whose data fills this volume, and the reverse [R-MOVE-1].
  std::string move_from{};
  std::optional<MoveTo> move_to{};
  // Only in the directory store.
  std::optional<BackupSpec> backup{};
  std::optional<RestoreSpec> restore_from{};

  friend bool operator==(const VolumeSpec&, const VolumeSpec&) = default;
};

struct VolumeStatus {
  std::string volume_id{};
  // A gRPC status code. It is not a Code, because another controller can write any number.
  std::uint32_t code = 0;
  std::string message{};
  std::optional<Quantity> current_size{};
  // The value of spec.ioLimits that lvmd last accepted [R-ATTR-2].
  std::string io_limits{};
  // The two annotations of the revert whose result is in the condition Reverted [R-REVERT-1].
  std::string revert_to{};
  std::string revert_requested_at{};
  // The generation that the status describes, or 0 if the store has no generations.
  std::int64_t observed_generation = 0;
  // Includes the conditions of other controllers [R-OBJ-25].
  Conditions conditions{};
  // The last backup or restore, if there was one [R-ONLINE-7].
  std::optional<SnapshotStatus> snapshot{};
  // Unset if lvmd's CSI driver is disabled or has reported nothing yet [R-CSI-2].
  std::optional<CsiStatus> csi{};
  MoveStatus move{};

  friend bool operator==(const VolumeStatus&, const VolumeStatus&) = default;
};

struct LogicalVolume {
  Key key;
  // Empty until the directory store has assigned it.
  std::string uid;
  std::string resource_version;
  // metadata.generation, or 0 if the store has no generations.
  std::int64_t generation = 0;
  // RFC 3339; empty in a store that does not record it.
  std::string creation_timestamp;
  std::string deletion_timestamp;
  std::vector<std::string> finalizers;
  StringMap labels;
  StringMap annotations;
  VolumeSpec spec;
  VolumeStatus status;

  // The store computes the remaining fields (docs/internals/reconciler.md, section 2).
  // True if the object has the finalizer, label and annotations that the reconciler adds.
  bool has_metadata = false;
  // True if the object has the finalizer or, in the directory store, a state file.
  bool has_finalizer = false;
  // True if the store knows, independently of the status, that the volume was created.
  bool created = false;
  // True if the deletion of the object was requested.
  bool removal_wanted = false;
  // True if that request is persisted, so that the removal finishes even after a restart.
  bool removal_begun = false;
  // The ID of the backup that the volume is restored from. Never changes once set [R-ONLINE-2].
  std::string restore_from;
  // Set if the object is invalid and cannot be reconciled.
  std::optional<Error> defect;
  // The volume ID if it is not the UID, because the object names an existing volume [R-IMPORT-1].
  std::string imported_id;
  // True if the object seems to come from a backup that has lost its volume ID [R-IMPORT-4].
  bool lacks_volume_id = false;

  [[nodiscard]] bool is_imported() const { return !imported_id.empty(); }
  // The CSI handle, the name of the LV, and the ID of the backup [R-OBJ-3].
  [[nodiscard]] const std::string& volume_id() const { return is_imported() ? imported_id : uid; }

  friend bool operator==(const LogicalVolume&, const LogicalVolume&) = default;
};

// Returns "<group>/logicalvolume" [R-OBJ-4].
[[nodiscard]] std::string finalizer_of(Group group);

inline constexpr std::string_view kCreatedByLabel = "app.kubernetes.io/created-by";
inline constexpr std::string_view kCreatedByValue = "topolvm-controller";

inline constexpr std::string_view kAbandonAnnotation = "lvmd.io/abandon";

// The kube store persists LogicalVolume::restore_from in this annotation [R-ONLINE-2].
inline constexpr std::string_view kRestoreFromAnnotation = "lvmd.io/restore-from";
// Pins the device class before the volume is created. Empty means the default class [R-CREATE-8].
inline constexpr std::string_view kDeviceClassAnnotation = "lvmd.io/device-class";
// A new value requests a retry of a failed backup, restore or backup deletion [R-ONLINE-6].
inline constexpr std::string_view kRetryAnnotation = "lvmd.io/retry-requested-at";
// Together they request a revert: the name or the volume ID of a snapshot, and a time [R-REVERT-1].
inline constexpr std::string_view kRevertAnnotation = "lvmd.io/revert-to";
inline constexpr std::string_view kRevertTimeAnnotation = "lvmd.io/revert-requested-at";
// "NAMESPACE/NAME" of the PersistentVolumeClaim of the volume [C-OBJ-7].
inline constexpr std::string_view kClaimAnnotation = "lvmd.io/claim";

// The volume ID. Unlike the UID and the status, it survives a restore of the object [R-IMPORT-1].
inline constexpr const char* kVolumeIdLabel = "lvmd.io/volume-id";
// The data of a protected object is removed only if kDestroyAnnotation is its UID [R-DELETE-6].
inline constexpr const char* kProtectedAnnotation = "lvmd.io/protected";
inline constexpr const char* kDestroyAnnotation = "lvmd.io/destroy";
// The id of a move. It permits the removal only if the volume is a spare copy of it [R-MOVE-7].
inline constexpr const char* kSpareAnnotation = "lvmd.io/spare-of";
// A time. The node answers in status.move.confirmed once it has seen the volume [R-MOVE-6].
inline constexpr const char* kConfirmAnnotation = "lvmd.io/confirm-requested-at";
// A BackupReference [R-IMPORT-5].
inline constexpr const char* kBackupAnnotation = "lvmd.io/backup";
// A PersistentVolumeRecord [C-KEEP-2].
inline constexpr const char* kPersistentVolumeAnnotation = "lvmd.io/persistent-volume";
// On an online snapshot: a PersistentVolumeRecord of its claim, for the index [C-SNAP-6].
inline constexpr const char* kIndexAnnotation = "lvmd.io/index-entry";
// kBlockContent, or the type of the file system [C-KEEP-4].
inline constexpr const char* kContentAnnotation = "lvmd.io/volume-content";
// The annotations of a snapshot's object: the volume ID of its source, and kOnlineMode for an
// online snapshot. ListSnapshots needs them after the source is deleted.
inline constexpr const char* kSourceVolumeAnnotation = "lvmd.io/source-volume";
inline constexpr const char* kSnapshotModeAnnotation = "lvmd.io/snapshot-mode";

// On a full copy: the name of the object that CreateVolume named as the source [C-COPY-1].
inline constexpr const char* kCopyOfAnnotation = "lvmd.io/copy-of";

// Returns status.move if it describes the move `id`, and an empty status otherwise.
[[nodiscard]] inline MoveStatus move_status(const LogicalVolume& volume, std::string_view id) {
  return volume.status.move.id == id ? volume.status.move : MoveStatus{};
}

// Both return an empty string if the object has no such key.
[[nodiscard]] std::string annotation_of(const LogicalVolume& volume, std::string_view key);
[[nodiscard]] std::string label_of(const LogicalVolume& volume, std::string_view key);

// An object is a snapshot if it has a source and is read-only. Every other object is a volume.
[[nodiscard]] bool is_snapshot(const LogicalVolume& object);

// True for the object of a claim or a VolumeSnapshot [R-DELETE-6].
[[nodiscard]] bool is_protected(const LogicalVolume& volume);

// True if a deletion of the object must not remove its data yet [R-DELETE-6].
[[nodiscard]] bool needs_confirmation(const LogicalVolume& volume);

// Returns kSpareAnnotation, or an empty string if kDestroyAnnotation permits any removal.
[[nodiscard]] std::string spare_of(const LogicalVolume& volume);

// Names the repository of a backup: a SnapshotBackupStorage, and a repository_path() within it.
struct BackupReference {
  LocationName storage;
  std::string path;
};

// Returns "NAMESPACE/STORAGE,PATH".
[[nodiscard]] std::string to_string(const BackupReference& backup);

// Reads status.snapshot if it has a repository, and kBackupAnnotation otherwise. Returns nullopt if
// no backup of the object can have started.
[[nodiscard]] std::optional<BackupReference> backup_of(const LogicalVolume& volume);

// True if the pendingdeletion annotation tells the reconciler to ignore the object [R-OBJ-5].
[[nodiscard]] bool is_pending_deletion(const LogicalVolume& volume);

// True if kAbandonAnnotation permits deleting the object without removing its LV [R-DELETE-5].
[[nodiscard]] bool is_abandoned(const LogicalVolume& volume);

// Returns the value of kRetryAnnotation, or an empty string.
[[nodiscard]] std::string retry_request(const LogicalVolume& volume);

// Returns the value of kClaimAnnotation, or an empty string if it is missing or invalid.
[[nodiscard]] std::string annotated_claim(const LogicalVolume& volume);

// True if the volume was ever created. The reconciler never creates it again [R-RUN-4].
[[nodiscard]] bool has_volume(const LogicalVolume& volume);

// True if the snapshot was backed up to a repository. Its LV is then no longer needed, is never
// expanded, and is not reported as missing [R-ONLINE-5].
[[nodiscard]] bool is_backed_up(const LogicalVolume& volume);

// True if the object is a snapshot that was created in order to be backed up [R-ONLINE-17].
[[nodiscard]] bool wants_backup(const LogicalVolume& object);
// True if the object's LV need not exist: it was backed up, or its backup has failed, after which
// lvmd removes a thick snapshot.
[[nodiscard]] bool may_lack_volume(const LogicalVolume& object);

// True if the object has spec.source, and so may have a VolumeSnapshotClass.
[[nodiscard]] bool may_have_snapshot_class(const LogicalVolume& object);

// Returns the name of the object from whose volume or backup this volume is created. Empty for a
// blank volume, and if spec.restoreFrom has a restic snapshot ID.
[[nodiscard]] const std::string& source_name(const LogicalVolume& object);

// True if the objects differ only in resourceVersion, status and what the reconciler itself sets
// [R-FAIL-5].
[[nodiscard]] bool same_request(const LogicalVolume& a, const LogicalVolume& b);

}  // namespace lvmd::inline api
