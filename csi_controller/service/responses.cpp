#include "csi_controller/service/responses.hpp"

#include <google/protobuf/util/time_util.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "csi_controller/service/desired_object.hpp"
#include "lib/api/condition.hpp"
#include "lib/api/names.hpp"

namespace lvmd::controller {
namespace {

using api::LogicalVolume;

constexpr std::string_view kAfter = "after:";

const std::string& name_of(const LogicalVolume& object) { return object.key.name; }

}  // namespace

Result<ListPage> page_of(std::vector<LogicalVolume> objects, std::int32_t max_entries,
                         const std::string& starting_token) {
  if (max_entries < 0)
    return fail(Code::kInvalidArgument, "max_entries {} is negative", max_entries)
        .about("max_entries", max_entries);
  std::ranges::sort(objects, {}, name_of);
  auto begin = objects.begin();
  if (!starting_token.empty()) {
    const std::string last = starting_token.substr(std::min(kAfter.size(), starting_token.size()));
    if (!starting_token.starts_with(kAfter) || !api::is_object_name(last))
      return fail(Code::kAborted,
                  "starting_token \"{}\" is not a next_token of this driver: start again without "
                  "a token",
                  starting_token)
          .about("starting_token", starting_token);
    begin = std::ranges::upper_bound(objects, last, {}, name_of);
  }
  objects.erase(objects.begin(), begin);
  const std::size_t most =
      max_entries == 0 ? kMaxEntries : std::min(kMaxEntries, static_cast<std::size_t>(max_entries));
  ListPage page{.objects = std::move(objects)};
  if (page.objects.size() > most) {
    page.objects.erase(page.objects.begin() + static_cast<std::ptrdiff_t>(most),
                       page.objects.end());
    page.next_token = std::string{kAfter} + name_of(page.objects.back());
  }
  return page;
}

using api::Condition;
using api::Operation;
using api::SnapshotPhase;

namespace {

bool is_online(const LogicalVolume& snapshot) {
  const auto mode = snapshot.annotations.find(kSnapshotModeAnnotation);
  return snapshot.status.snapshot.has_value() ||
         (mode != snapshot.annotations.end() && mode->second == kOnlineMode);
}

// Null if the volume has no problem.
const Condition* problem_of(const LogicalVolume& object) {
  const Condition* const ready = api::find_condition(object.status.conditions, api::kReadyType);
  return ready != nullptr && ready->status == api::kFalse ? ready : nullptr;
}

}  // namespace

csi_v1::Volume to_volume(const LogicalVolume& object, const Driver& driver) {
  csi_v1::Volume volume;
  volume.set_volume_id(object.status.volume_id);
  volume.set_capacity_bytes(size_of(object).value);
  (*volume.add_accessible_topology()->mutable_segments())[driver.topology_key()] =
      object.spec.node_name;
  return volume;
}

csi_v1::VolumeCondition condition_of(const LogicalVolume& object) {
  csi_v1::VolumeCondition result;
  const Condition* const problem = problem_of(object);
  result.set_abnormal(problem != nullptr);
  result.set_message(problem != nullptr ? problem->message : "the volume exists");
  return result;
}

csi_v1::VolumeHealth health_of(const LogicalVolume& object) {
  csi_v1::VolumeHealth result;
  result.set_volume_id(object.status.volume_id);
  const Condition* const problem = problem_of(object);
  if (problem == nullptr) return result;
  auto& status = *result.add_health_statuses();
  status.set_status(object.removal_wanted ? csi_v1::DEGRADED : csi_v1::INACCESSIBLE);
  status.set_reason(problem->reason);
  status.set_message(problem->message);
  return result;
}

std::string source_volume(const LogicalVolume& snapshot, const LogicalVolume* source) {
  const auto recorded = snapshot.annotations.find(kSourceVolumeAnnotation);
  if (recorded != snapshot.annotations.end()) return recorded->second;
  if (source != nullptr && !source->status.volume_id.empty()) return source->status.volume_id;
  return snapshot.spec.source;
}

bool is_ready(const LogicalVolume& snapshot) {
  if (snapshot.status.volume_id.empty()) return false;
  if (!is_online(snapshot)) return true;
  const auto& backup = snapshot.status.snapshot;
  return backup && backup->operation == Operation::kBackup &&
         backup->phase == SnapshotPhase::kSucceeded;
}

Status check_backup(const LogicalVolume& snapshot) {
  const auto& backup = snapshot.status.snapshot;
  if (!backup || backup->operation != Operation::kBackup ||
      backup->phase != SnapshotPhase::kFailed || (backup->error && backup->error->transient))
    return {};
  return fail(Code::kInternal,
              "the backup of snapshot {} failed: {}. To retry after you have corrected the cause, "
              "set the annotation {} of LogicalVolume {} to a new value",
              snapshot.status.volume_id, backup->error ? backup->error->message : backup->message,
              api::kRetryAnnotation, snapshot.key.name);
}

csi_v1::Snapshot to_snapshot(const LogicalVolume& snapshot, const std::string& source_volume) {
  csi_v1::Snapshot result;
  result.set_snapshot_id(snapshot.status.volume_id);
  result.set_source_volume_id(source_volume);
  result.set_size_bytes(size_of(snapshot).value);
  result.set_ready_to_use(is_ready(snapshot));
  // The API server writes a valid time.
  google::protobuf::util::TimeUtil::FromString(snapshot.creation_timestamp,
                                               result.mutable_creation_time());
  return result;
}

}  // namespace lvmd::controller
