// A transfer is a backup of a volume to a restic repository, a restore, or the deletion of a
// backup. These types hold its state as lvmd reports it, and as status.snapshot of a LogicalVolume
// shows it. See docs/internals/reconciler.md, R-ONLINE-*.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace lvmd::inline api {

enum class Operation : std::uint8_t { kBackup, kRestore, kDelete };

[[nodiscard]] std::string_view to_string(Operation operation);
[[nodiscard]] std::optional<Operation> parse_operation(std::string_view text);

// An object without status.snapshot has no phase [R-ONLINE-6].
enum class SnapshotPhase : std::uint8_t { kPending, kRunning, kSucceeded, kFailed };

[[nodiscard]] std::string_view to_string(SnapshotPhase phase);
[[nodiscard]] std::optional<SnapshotPhase> parse_snapshot_phase(std::string_view text);

// Where the credentials of a repository are. Each store uses one pair of members.
struct LocationName {
  // The API server: a SnapshotBackupStorage.
  std::string namespace_name{};
  std::string name{};
  // The directory store: absolute paths. The credentials are optional.
  std::string password_file{};
  std::string credentials_file{};

  [[nodiscard]] bool is_empty() const { return *this == LocationName{}; }
  friend bool operator==(const LocationName&, const LocationName&) = default;
};

struct TransferProgress {
  // 0 while it is unknown.
  std::uint64_t total_bytes = 0;
  std::uint64_t done_bytes = 0;

  friend bool operator==(const TransferProgress&, const TransferProgress&) = default;
};

// Returns 0 to 100, and 0 while the total is unknown.
[[nodiscard]] unsigned percentage_of(const TransferProgress& progress);

struct TransferError {
  // The step that failed, for example "VolumeMountFailed".
  std::string code{};
  // The cause if it is known, for example "RepositoryUnreachable".
  std::string reason{};
  std::string message{};
  // True if a retry can succeed without any change.
  bool transient = false;

  friend bool operator==(const TransferError&, const TransferError&) = default;
};

// status.snapshot [R-ONLINE-7]. Times are RFC 3339, or empty.
struct SnapshotStatus {
  Operation operation = Operation::kBackup;
  SnapshotPhase phase = SnapshotPhase::kPending;
  std::string start_time{};
  std::string completion_time{};
  // For example "1h2m3s".
  std::string duration{};
  std::optional<TransferProgress> progress{};
  std::string message{};
  std::optional<TransferError> error{};
  // The repository and the source of its credentials. Both are saved before the transfer starts, so
  // that the backup can be deleted even after the VolumeSnapshotClass and the PVC are gone.
  std::string repository{};
  LocationName storage{};
  // The ID of the restic snapshot.
  std::string snapshot_id{};
  // The volume ID of the object that requested the backup.
  std::string backup_id{};
  // After a backup: the short IDs of the newest kMaxListedBackups backups in its repository, with
  // commas between them. Empty if they are unknown [R-ONLINE-18].
  std::string listing{};
  // The format of the stored data.
  std::string version{};
  // The number of times that the phase became Pending. A manual retry resets it.
  std::uint32_t attempts = 0;
  // The last handled value of the annotation lvmd.io/retry-requested-at [R-ONLINE-6].
  std::string retry_requested_at{};

  friend bool operator==(const SnapshotStatus&, const SnapshotStatus&) = default;
};

// With this number, status.snapshot.listing has less than 4,096 bytes.
inline constexpr std::size_t kMaxListedBackups = 450;

// The first group of a UUID, which tells the backups of one repository apart.
[[nodiscard]] inline std::string short_backup_id(const std::string& id) {
  return id.substr(0, id.find('-'));
}

// The format that lvmd writes into repositories, for status.snapshot.version.
inline constexpr std::string_view kBackupFormatVersion = "lvmd.v1";

// True if lvmd-reconciler wrote the status, and not another operator [R-ONLINE-13].
[[nodiscard]] bool is_written_by_lvmd(const SnapshotStatus& snapshot);

// True if a volume can be restored from this backup: lvmd made it, it succeeded, and the status
// names its repository and snapshot [R-ONLINE-13].
[[nodiscard]] bool is_restorable_backup(const SnapshotStatus& snapshot);

// True if the transfer has failed, and the reconciler does not retry it by itself [R-ONLINE-6].
[[nodiscard]] bool has_given_up(const SnapshotStatus& snapshot);

// Identifies a transfer in lvmd. `id` is the volume ID of the LogicalVolume.
struct TransferName {
  Operation operation = Operation::kBackup;
  std::string id{};

  friend bool operator==(const TransferName&, const TransferName&) = default;
};

enum class TransferPhase : std::uint8_t { kPending, kRunning, kSucceeded, kFailed, kCancelled };

// A backup that lvmd has found in a repository.
struct StoredBackup {
  std::string snapshot_id{};
  // Without the header of an encrypted volume.
  std::int64_t size_bytes = 0;
  bool is_encrypted = false;

  friend bool operator==(const StoredBackup&, const StoredBackup&) = default;
};

// The state of a transfer as lvmd reports it.
struct Transfer {
  TransferPhase phase = TransferPhase::kPending;
  // The current step, for example "copying".
  std::string step{};
  TransferProgress progress{};
  std::optional<TransferError> error{};
  std::optional<std::chrono::system_clock::time_point> start_time{};
  std::optional<std::chrono::system_clock::time_point> completion_time{};
  std::string snapshot_id{};
  // The backup that a check was asked for, if it exists.
  std::optional<StoredBackup> backup{};
  // The size that a restore of this backup needs. 0 if that of the volume is enough.
  std::int64_t restore_size_bytes = 0;
  // The IDs of the backups that the repository has, oldest first, if lvmd has listed them.
  std::vector<std::string> backup_ids{};
  // Why a backup could not update the index.
  std::string index_error{};

  friend bool operator==(const Transfer&, const Transfer&) = default;
};

[[nodiscard]] bool has_ended(const Transfer& transfer);

// Formats a duration as "1h2m3s" or "0s".
[[nodiscard]] std::string format_duration(std::chrono::seconds duration);

}  // namespace lvmd::inline api
