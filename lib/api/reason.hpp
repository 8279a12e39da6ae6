// The reasons that lvmd-reconciler adds to those in lib/base/reason.hpp. Conditions show them in
// CamelCase. The section "Reasons" of docs/internals/reconciler.md defines them.
#pragma once

#include <string_view>

namespace lvmd::inline api::reconciler_reason {

// Values of Error::reason. "Source" is the object to copy or restore from, and "storage" is a
// SnapshotBackupStorage.
inline constexpr std::string_view kLvmdUnreachable = "LVMD_UNREACHABLE";
// The object names a volume that it may not take over.
inline constexpr std::string_view kForeignVolumeId = "FOREIGN_VOLUME_ID";
inline constexpr std::string_view kDeletionNotConfirmed = "DELETION_NOT_CONFIRMED";
inline constexpr std::string_view kInvalidAccessType = "INVALID_ACCESS_TYPE";
inline constexpr std::string_view kInvalidSource = "INVALID_SOURCE";
inline constexpr std::string_view kNoSourceObject = "NO_SOURCE_OBJECT";
inline constexpr std::string_view kSourceNotReady = "SOURCE_NOT_READY";
inline constexpr std::string_view kSourceOnOtherNode = "SOURCE_ON_OTHER_NODE";
inline constexpr std::string_view kSmallerThanSource = "SMALLER_THAN_SOURCE";
// No device class, or more than one, matches spec.vgName.
inline constexpr std::string_view kNoClassInVg = "NO_CLASS_IN_VG";
inline constexpr std::string_view kAmbiguousVg = "AMBIGUOUS_VG";
inline constexpr std::string_view kClassNotUsable = "CLASS_NOT_USABLE";
// A VolumeSnapshotClass, PersistentVolume, storage or Secret could not be read.
inline constexpr std::string_view kLookUpFailed = "LOOK_UP_FAILED";
inline constexpr std::string_view kNoPersistentVolume = "NO_PERSISTENT_VOLUME";
// The PersistentVolume is not bound to a PVC.
inline constexpr std::string_view kNoClaim = "NO_CLAIM";
inline constexpr std::string_view kNoStorage = "NO_STORAGE";
inline constexpr std::string_view kInvalidStorage = "INVALID_STORAGE";
inline constexpr std::string_view kNoCredentials = "NO_CREDENTIALS";
// status.snapshot.repository is outside the configured storage.
inline constexpr std::string_view kForeignRepository = "FOREIGN_REPOSITORY";
// The source was deleted and created again after the restore began.
inline constexpr std::string_view kSourceReplaced = "SOURCE_REPLACED";
inline constexpr std::string_view kSourceDeleted = "SOURCE_DELETED";
// The backup of the source has not succeeded.
inline constexpr std::string_view kSourceNotStored = "SOURCE_NOT_STORED";
// status.snapshot was removed, so it is unknown whether the restore has finished.
inline constexpr std::string_view kRestoreUnknown = "RESTORE_UNKNOWN";
// Another operator wrote status.snapshot.
inline constexpr std::string_view kForeignSnapshot = "FOREIGN_SNAPSHOT";
inline constexpr std::string_view kOnlineSnapshotsOff = "ONLINE_SNAPSHOTS_OFF";

// Reasons of conditions whose status is True or Unknown.
inline constexpr std::string_view kProvisioned = "Provisioned";
inline constexpr std::string_view kSizeReached = "SizeReached";
inline constexpr std::string_view kPending = "Pending";
inline constexpr std::string_view kBackupRunning = "BackupRunning";
inline constexpr std::string_view kBackupSucceeded = "BackupSucceeded";
inline constexpr std::string_view kRestoreRunning = "RestoreRunning";
inline constexpr std::string_view kRestoreSucceeded = "RestoreSucceeded";
inline constexpr std::string_view kVolumeRemoved = "VolumeRemoved";
inline constexpr std::string_view kRevertSucceeded = "RevertSucceeded";
inline constexpr std::string_view kDeleteRunning = "SnapshotDeleteRunning";
inline constexpr std::string_view kDeleteSucceeded = "SnapshotDeleteSucceeded";

}  // namespace lvmd::inline api::reconciler_reason
