// Plans the run of a backup schedule [C-SCHED]. All functions are pure.
//
// A backup consists of three objects. A tenant can change or delete its VolumeSnapshot, so that
// object does not prove that the backup exists. Its VolumeSnapshotContent has the schedule's
// record. Its LogicalVolume says whether a node has stored it.
// Times are in seconds since 1970, and a claim's key is "NAMESPACE/NAME".
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "csi_controller/controllers/schedule/schedule.hpp"

namespace lvmd::controller::backups {

struct Claim {
  std::string key{};
  std::string uid{};
  // The name of its PersistentVolume.
  std::string volume{};
  std::int64_t time = 0;
  // It is bound, and has the schedule's labels and one of its namespaces.
  bool is_selected = false;
  bool is_being_deleted = false;
};

// A VolumeSnapshot.
struct Snapshot {
  std::string namespace_name{};
  std::string name{};
  std::string uid{};
  // The key of its source.
  std::string claim{};
  std::string snapshot_class{};
  std::int64_t time = 0;
  // It has the label of this schedule.
  bool has_label = false;
  bool is_ready = false;
  bool is_being_deleted = false;
  std::string error{};
};

// What a schedule knows about a backup. It outlives the claim and its namespace.
struct Record {
  std::string claim{};
  // The backups with one value form a series, to which the retention applies.
  std::string claim_uid{};
  std::int64_t time = 0;
  // The name of its VolumeSnapshot.
  std::string snapshot{};
  // A run has seen the backup stored, and has compared its listing with the objects.
  bool is_compared = false;
  // The short IDs in that listing that had no object.
  std::vector<std::string> unknown{};
  // The short IDs that had no object either, but had one at the previous comparison. These backups
  // may have been deleted just after the listing was made.
  std::vector<std::string> doubtful{};
  // The listing of a later backup lacks this one.
  bool is_lost = false;
  // On the newest backup of a deleted claim: how long runs have missed the claim, and until when.
  std::int64_t absent_seconds = 0;
  std::int64_t absent_until = 0;

  friend bool operator==(const Record&, const Record&) = default;
};

// A VolumeSnapshotContent of the driver.
struct Content {
  std::string name{};
  std::string uid{};
  std::string resource_version{};
  std::string snapshot_uid{};
  // The ID of its backup. Empty until the snapshot is taken.
  std::string handle{};
  bool has_label = false;
  // Its deletion policy is Retain.
  bool retains = false;
  // The schedule has set that policy, and so may change it back. A user's Retain never changes.
  bool is_retained_by_schedule = false;
  bool is_being_deleted = false;
  // A content with a record but no label has left its schedule for good.
  std::optional<Record> record{};
};

// The LogicalVolume of a snapshot that is to be stored.
struct Volume {
  enum class Phase : std::uint8_t { kWithoutBackup, kUnderWay, kStored, kFailed, kBeingDeleted };

  std::string name{};
  std::string id{};
  Phase phase = Phase::kUnderWay;
  // The name of the source's object, and the UID of its claim if csi-controller has recorded it.
  std::string source{};
  std::string claim_uid{};
  std::string node{};
  // Only known while the backup is under way.
  bool is_node_dead = false;
  // The name of its storage, and the address that its repository had when it was last used.
  std::string storage{};
  std::string repository{};
  // The short IDs of the backups that the repository had after this one [R-ONLINE-18].
  std::vector<std::string> listing{};
  // Why it has failed or, if it is stored, why the index lacks it.
  std::string message{};
};

struct Observed {
  std::int64_t now = 0;
  std::vector<Claim> claims{};
  std::vector<Snapshot> snapshots{};
  std::vector<Content> contents{};
  std::vector<Volume> volumes{};
};

// What one run remembers between its passes.
struct Run {
  bool is_first_pass = true;
  // The UIDs of the VolumeSnapshots that it has created, by the key of the claim.
  std::map<std::string, std::string> started{};
  // The short IDs of all backups that have had an object. A listing can be older than a deletion.
  std::set<std::string> seen{};
  // The IDs of the backups whose listings it has compared with the objects.
  std::set<std::string> compared{};
};

struct Step {
  enum class Kind : std::uint8_t {
    // Of `snapshot`.
    kCreateSnapshot,
    kDeleteSnapshot,
    // Writes the label, the record and the policy of `content`.
    kWriteContent,
    // Sets the policy Delete, and deletes `content`. Only this step destroys a stored backup.
    kDeleteContent,
  };

  Kind kind = Kind::kCreateSnapshot;
  std::string claim{};
  Snapshot snapshot{};
  Content content{};
  // A clause for the log, if the step is worth a line.
  std::string why{};
};

// What the metrics say about a claim [C-SCHED-3].
struct Health {
  // The claim is selected, and is not being deleted.
  bool is_scheduled = false;
  // The time of the backup that the retention keeps in any case.
  std::optional<std::int64_t> newest{};
  // The numbers of backups that lack their data or their LogicalVolume, and that have no object.
  std::size_t lost = 0;
  std::size_t unknown = 0;
  // The newest backup could not update the index.
  bool is_unindexed = false;
};

struct Finding {
  std::string claim{};
  std::string text{};
};

struct Plan {
  // In order. After a step has failed, the later ones of its claim must wait for the next pass.
  std::vector<Step> steps{};
  // The findings of the last pass count. An error makes the run fail.
  std::vector<Finding> errors{};
  std::vector<Finding> notices{};
  // Errors of an earlier pass that count too, such as a claim for which no backup could start.
  std::vector<Finding> refusals{};
  // A backup that this run has started has not ended.
  bool awaits_backup = false;
  // A content can be deleted as soon as its VolumeSnapshot is gone.
  bool awaits_deletion = false;
  // What this pass adds to Run::compared.
  std::set<std::string> compared{};
  // By the key of the claim.
  std::map<std::string, Health> health{};
};

// Returns the steps of one pass. The caller executes them, observes again, and repeats that until
// nothing is left. Runs can be killed at any step, and can be concurrent.
[[nodiscard]] Plan plan_pass(const Schedule& schedule, const Observed& observed, const Run& run);

}  // namespace lvmd::controller::backups
