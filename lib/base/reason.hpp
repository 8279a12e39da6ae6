// The reasons and metadata keys of google.rpc.ErrorInfo [P-CODE-20]. The section "Reasons" of
// docs/internals/protocol.md defines them, and a test compares the two lists. A reason never
// changes meaning.
#pragma once

#include <string_view>

namespace lvmd {

// The reason of a lvmd.v1.TransferError if the client has closed the stream of a move.
inline constexpr std::string_view kStreamClosedReason = "StreamClosed";

}  // namespace lvmd

namespace lvmd::reason {

// The request itself is invalid.
inline constexpr std::string_view kInvalidName = "INVALID_NAME";
inline constexpr std::string_view kInvalidTag = "INVALID_TAG";
inline constexpr std::string_view kTooManyTags = "TOO_MANY_TAGS";
inline constexpr std::string_view kInvalidSize = "INVALID_SIZE";
inline constexpr std::string_view kInvalidAccessType = "INVALID_ACCESS_TYPE";
// lvmd.yaml has no such option class.
inline constexpr std::string_view kUnknownOptionClass = "UNKNOWN_OPTION_CLASS";
inline constexpr std::string_view kUnknownDeviceClass = "UNKNOWN_DEVICE_CLASS";
// A snapshot was requested in a device class without a thin pool.
inline constexpr std::string_view kThickSnapshot = "THICK_SNAPSHOT";
// A target is the path of a mount point.
inline constexpr std::string_view kInvalidTarget = "INVALID_TARGET";
inline constexpr std::string_view kInvalidFileSystem = "INVALID_FILE_SYSTEM";
inline constexpr std::string_view kInvalidMountOption = "INVALID_MOUNT_OPTION";
// The request has fields that exclude each other, or lacks one that another requires.
inline constexpr std::string_view kInvalidCombination = "INVALID_COMBINATION";
// A transfer is a backup, a restore or the deletion of a backup.
inline constexpr std::string_view kInvalidTransfer = "INVALID_TRANSFER";

// The current state of the volume, volume group, mount or transfer does not permit the request.
inline constexpr std::string_view kVolumeNotFound = "VOLUME_NOT_FOUND";
inline constexpr std::string_view kSourceNotFound = "SOURCE_NOT_FOUND";
inline constexpr std::string_view kSourceNotThin = "SOURCE_NOT_THIN";
inline constexpr std::string_view kSourceInOtherPool = "SOURCE_IN_OTHER_POOL";
inline constexpr std::string_view kSmallerThanSource = "SMALLER_THAN_SOURCE";
// A volume of that name exists, but does not match the request.
inline constexpr std::string_view kVolumeDiffers = "VOLUME_DIFFERS";
// An LV of that name exists, but is not a volume of the device class.
inline constexpr std::string_view kNameTaken = "NAME_TAKEN";
// The LV to remove is not a volume of the device class.
inline constexpr std::string_view kNotOfClass = "NOT_OF_CLASS";
// Several volume groups have an LV of that name.
inline constexpr std::string_view kVolumeAmbiguous = "VOLUME_AMBIGUOUS";
// Neither lvmd nor TopoLVM created the LV.
inline constexpr std::string_view kVolumeForeign = "VOLUME_FOREIGN";
// The volume already has the LVM tag with another value.
inline constexpr std::string_view kMarkDiffers = "MARK_DIFFERS";
inline constexpr std::string_view kVolumeInUse = "VOLUME_IN_USE";
// The volume is the origin of thick snapshots, or the external origin of thin volumes.
inline constexpr std::string_view kVolumeNeeded = "VOLUME_NEEDED";
inline constexpr std::string_view kNotEnoughSpace = "NOT_ENOUGH_SPACE";
// The usage of the thin pool has reached its high-water mark.
inline constexpr std::string_view kPoolAboveMark = "POOL_ABOVE_MARK";
inline constexpr std::string_view kMetadataAreaFull = "METADATA_AREA_FULL";
inline constexpr std::string_view kVolumeInactive = "VOLUME_INACTIVE";
// A blank volume has no file system or other data yet.
inline constexpr std::string_view kVolumeBlank = "VOLUME_BLANK";
inline constexpr std::string_view kVolumeNotBlank = "VOLUME_NOT_BLANK";
// The volume contains something other than the expected file system.
inline constexpr std::string_view kOtherContent = "OTHER_CONTENT";
inline constexpr std::string_view kTargetUnusable = "TARGET_UNUSABLE";
// Something else is mounted at the target.
inline constexpr std::string_view kTargetTaken = "TARGET_TAKEN";
inline constexpr std::string_view kTargetNotEmpty = "TARGET_NOT_EMPTY";
// The access mode permits one pod, and another pod uses the volume.
inline constexpr std::string_view kPublishedElsewhere = "PUBLISHED_ELSEWHERE";
// The volume is already mounted at the target, with other settings.
inline constexpr std::string_view kMountDiffers = "MOUNT_DIFFERS";
inline constexpr std::string_view kMountRefused = "MOUNT_REFUSED";
inline constexpr std::string_view kMountBusy = "MOUNT_BUSY";
// The passphrase of an encrypted volume is missing or does not open it.
inline constexpr std::string_view kWrongPassphrase = "WRONG_PASSPHRASE";
inline constexpr std::string_view kNotMounted = "NOT_MOUNTED";
inline constexpr std::string_view kMountReadOnly = "MOUNT_READ_ONLY";
// The kernel refuses to expand the file system.
inline constexpr std::string_view kGrowRefused = "GROW_REFUSED";
inline constexpr std::string_view kFileSystemDamaged = "FILE_SYSTEM_DAMAGED";
// A backup requires a read-only volume.
inline constexpr std::string_view kVolumeWritable = "VOLUME_WRITABLE";
inline constexpr std::string_view kVolumeReadOnly = "VOLUME_READ_ONLY";
inline constexpr std::string_view kTransferNotFound = "TRANSFER_NOT_FOUND";
// A move has made the volume read-only.
inline constexpr std::string_view kVolumeSealed = "VOLUME_SEALED";
// The LV to revert to is not a snapshot of the volume.
inline constexpr std::string_view kNotOwnSnapshot = "NOT_OWN_SNAPSHOT";
// The revert was requested too long ago, or has been attempted before.
inline constexpr std::string_view kRequestExpired = "REQUEST_EXPIRED";
// A transfer with that ID exists, but does not match the request.
inline constexpr std::string_view kTransferDiffers = "TRANSFER_DIFFERS";
inline constexpr std::string_view kTooManyTransfers = "TOO_MANY_TRANSFERS";
inline constexpr std::string_view kResticUnusable = "RESTIC_UNUSABLE";

// The failure is temporary: a later call may succeed.
inline constexpr std::string_view kVolumeGroupUnavailable = "VOLUME_GROUP_UNAVAILABLE";
inline constexpr std::string_view kPoolUnavailable = "POOL_UNAVAILABLE";
inline constexpr std::string_view kVolumeGroupLocked = "VOLUME_GROUP_LOCKED";
// An LVM command or a read of the volume group has been running for too long.
inline constexpr std::string_view kCommandStuck = "COMMAND_STUCK";
// The worker, the process that changes a volume group, has exited or is not running.
inline constexpr std::string_view kWorkerGone = "WORKER_GONE";
// Too many changes are waiting for the volume group.
inline constexpr std::string_view kQueueFull = "QUEUE_FULL";
inline constexpr std::string_view kTooManyStreams = "TOO_MANY_STREAMS";
// A mounter is a process that performs one mount operation.
inline constexpr std::string_view kTooManyMounters = "TOO_MANY_MOUNTERS";
inline constexpr std::string_view kMounterGone = "MOUNTER_GONE";
inline constexpr std::string_view kMountUnderWay = "MOUNT_UNDER_WAY";
inline constexpr std::string_view kRestoreUnderWay = "RESTORE_UNDER_WAY";
// The thick volume has a temporary snapshot.
inline constexpr std::string_view kBackupUnderWay = "BACKUP_UNDER_WAY";
// The space that a change needs belongs to removed volumes that are being erased.
inline constexpr std::string_view kErasureUnderWay = "ERASURE_UNDER_WAY";
// The mover is the process that copies the data of a transfer.
inline constexpr std::string_view kMoverNotStarted = "MOVER_NOT_STARTED";
// A file system of the host is full or read-only.
inline constexpr std::string_view kHostDiskUnusable = "HOST_DISK_UNUSABLE";
// lvmd.yaml was reloaded during the call.
inline constexpr std::string_view kReloaded = "RELOADED";
inline constexpr std::string_view kStopping = "STOPPING";

// The device-mapper state in the kernel does not match LVM's metadata after a change.
inline constexpr std::string_view kKernelDiffers = "KERNEL_DIFFERS";
// Failures of LVM that no other reason covers.
inline constexpr std::string_view kLvmFailed = "LVM_FAILED";

}  // namespace lvmd::reason

namespace lvmd::key {

// The metadata keys. The first three name a request field, its value and the conflicting existing
// value.
inline constexpr std::string_view kField = "field";
inline constexpr std::string_view kValue = "value";
inline constexpr std::string_view kExisting = "existing";
inline constexpr std::string_view kDeviceClass = "device_class";
inline constexpr std::string_view kVg = "vg";
inline constexpr std::string_view kLv = "lv";
inline constexpr std::string_view kPool = "pool";
inline constexpr std::string_view kTarget = "target";
inline constexpr std::string_view kTransfer = "transfer";
inline constexpr std::string_view kRequested = "requested";
inline constexpr std::string_view kAvailable = "available";
inline constexpr std::string_view kLimit = "limit";
// What uses or locks the volume, mount or volume group.
inline constexpr std::string_view kHolder = "holder";
inline constexpr std::string_view kCommand = "command";
inline constexpr std::string_view kSeconds = "seconds";

}  // namespace lvmd::key
