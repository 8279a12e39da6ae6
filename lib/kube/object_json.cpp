#include "lib/kube/object_json.hpp"

#include <algorithm>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <utility>

#include "lib/api/text_limit.hpp"
#include "lib/kube/json_member.hpp"

namespace lvmd::kube {
namespace {

using nlohmann::json;

constexpr StringFields<MoveStatus, 7> kMoveStringFields{{
    {"id", &MoveStatus::id},
    {"message", &MoveStatus::message},
    {"fingerprint", &MoveStatus::fingerprint},
    {"address", &MoveStatus::address},
    {"withoutRounds", &MoveStatus::without_rounds},
    {"dataTime", &MoveStatus::data_time},
    {"confirmed", &MoveStatus::confirmed},
}};
constexpr std::array<std::pair<const char*, std::uint64_t MoveStatus::*>, 4> kMoveCounts{{
    {"rounds", &MoveStatus::rounds},
    {"bytesDone", &MoveStatus::done_bytes},
    {"totalBytes", &MoveStatus::total_bytes},
    {"secondsLeft", &MoveStatus::seconds_left},
}};

std::uint64_t count_member(const json& object, const char* name) {
  return static_cast<std::uint64_t>(std::max<std::int64_t>(integer_member(object, name), 0));
}

json to_json(const std::optional<TransferProgress>& progress) {
  if (!progress) return {};
  return {{"totalBytes", progress->total_bytes},
          {"bytesDone", progress->done_bytes},
          {"percentage", percentage_of(*progress)}};
}

json to_json(const std::optional<TransferError>& error) {
  if (!error) return {};
  json object{{"transient", error->transient}};
  for (const auto& [name, member] : kErrorStringFields) object[name] = (*error).*member;
  object["reason"] = text_or_null(error->reason);
  return object;
}

}  // namespace

std::optional<SnapshotStatus> snapshot_status_from(const json& object) {
  const std::string phase_text = string_member(object, "phase");
  const auto operation = parse_operation(string_member(object, "operation"));
  const auto phase = parse_snapshot_phase(phase_text);
  const bool is_known = operation && phase;
  if (!is_known && phase_text.empty()) return std::nullopt;
  SnapshotStatus snapshot{
      .operation = operation.value_or(Operation::kBackup),
      // "Completed" is another operator's name for Succeeded. It has other names for Running.
      .phase = phase.value_or(phase_text == "Completed" ? SnapshotPhase::kSucceeded
                                                        : SnapshotPhase::kRunning),
      .storage = {.namespace_name = string_member(member(object, "storage"), "namespace"),
                  .name = string_member(member(object, "storage"), "name")},
      .attempts = static_cast<std::uint32_t>(count_member(object, "attempts"))};
  read_string_fields(object, kSnapshotStringFields, snapshot);
  // A status that is not understood completely belongs to another operator [R-ONLINE-13].
  if (!is_known) snapshot.version.clear();
  if (const json& progress = member(object, "progress"); progress.is_object())
    snapshot.progress = TransferProgress{.total_bytes = count_member(progress, "totalBytes"),
                                         .done_bytes = count_member(progress, "bytesDone")};
  if (const json& error = member(object, "error"); error.is_object()) {
    snapshot.error = TransferError{.transient = bool_member(error, "transient")};
    read_string_fields(error, kErrorStringFields, *snapshot.error);
  }
  return snapshot;
}

json to_json(const std::optional<SnapshotStatus>& snapshot) {
  if (!snapshot) return {};
  json object{{"operation", to_string(snapshot->operation)},
              {"phase", to_string(snapshot->phase)},
              {"progress", to_json(snapshot->progress)},
              {"error", to_json(snapshot->error)},
              {"storage", nullptr},
              {"attempts", snapshot->attempts}};
  for (const auto& [name, member] : kSnapshotStringFields)
    object[name] = text_or_null((*snapshot).*member);
  // A VolumeSnapshotClass can put any text here. A name that needs truncation was already invalid.
  if (const LocationName& storage = snapshot->storage; !storage.is_empty())
    object["storage"] = {{"namespace", truncate_text(storage.namespace_name, kStatusFieldBytes)},
                         {"name", truncate_text(storage.name, kStatusFieldBytes)}};
  return object;
}

namespace {

// A quantity can be a JSON number.
std::string quantity_member(const json& object, const char* name) {
  const json& value = member(object, name);
  return value.is_number() ? value.dump() : string_member(object, name);
}

VolumeSpec spec_from(const json& object) {
  VolumeSpec spec{.size = quantity_member(object, "size")};
  read_string_fields(object, kSpecStringFields, spec);
  for (const AttributeKind& kind : kAttributeKinds)
    spec.attributes.*kind.member = string_member(object, kind.field);
  spec.move_from = string_member(object, "moveFrom");
  if (const json& to = member(object, "moveTo"); to.is_object())
    spec.move_to = MoveTo{
        .name = string_member(to, "name"),
        .volume_id = string_member(to, "volumeID"),
        .volume_move = string_member(to, "volumeMove"),
        .action = value_of(kMoveActions, string_member(to, "action")).value_or(MoveAction::kStop),
        .bytes_per_second = count_member(to, "bytesPerSecond")};
  return spec;
}

Condition condition_from(const json& object) {
  Condition condition;
  read_string_fields(object, kConditionStringFields, condition);
  if (member(object, "observedGeneration").is_number_integer())
    condition.observed_generation = integer_member(object, "observedGeneration");
  return condition;
}

std::optional<CsiStatus> csi_status_from(const json& object) {
  CsiStatus csi{.state = string_member(object, "csiStatus")};
  if (csi.state.empty()) return std::nullopt;
  if (const json& count = member(object, "csiPublications"); count.is_number_unsigned())
    csi.publications = count.get<std::uint32_t>();
  if (const json& failure = member(object, "csiFailure"); failure.is_object())
    read_string_fields(failure, kCsiFailureStringFields, csi.failure.emplace());
  return csi;
}

VolumeStatus status_from(const json& object) {
  VolumeStatus status{.volume_id = string_member(object, "volumeID"),
                      .message = string_member(object, "message")};
  if (const json& code = member(object, "code"); code.is_number_unsigned())
    status.code = code.get<std::uint32_t>();
  // A size that cannot be parsed counts as unknown: the next resize returns it.
  if (const auto size = parse_quantity(quantity_member(object, "currentSize")); size)
    status.current_size = *size;
  status.io_limits = string_member(object, "ioLimits");
  status.revert_to = string_member(object, "revertTo");
  status.revert_requested_at = string_member(object, "revertRequestedAt");
  status.observed_generation = integer_member(object, "observedGeneration");
  if (const json& conditions = member(object, "conditions"); conditions.is_array())
    for (const json& condition : conditions) status.conditions.push_back(condition_from(condition));
  status.snapshot = snapshot_status_from(member(object, "snapshot"));
  status.csi = csi_status_from(object);
  const json& move = member(object, "move");
  read_string_fields(move, kMoveStringFields, status.move);
  status.move.state =
      value_of(kMoveStates, string_member(move, "state")).value_or(MoveState::kUnreported);
  for (const auto& [name, field] : kMoveCounts) status.move.*field = count_member(move, name);
  return status;
}

// The device class is fixed before the volume is created. Later changes of the spec do not affect
// it, not even for the removal [R-CREATE-8].
void apply_class(LogicalVolume& volume, const std::string& fixed) {
  const VolumeSpec& spec = volume.spec;
  if (!spec.device_class.empty() && spec.device_class != fixed)
    volume.defect =
        make_error(Code::kFailedPrecondition,
                   "spec.deviceClass is \"{}\", but the volume is in device class \"{}\" "
                   "(annotation {}) and cannot move: change it back",
                   spec.device_class, fixed, kDeviceClassAnnotation);
  volume.spec.device_class = fixed;
}

}  // namespace

Result<LogicalVolume> object_from_json(Group group, const json& object) {
  const json& metadata = member(object, "metadata");
  LogicalVolume volume;
  volume.key = {.group = group, .name = string_member(metadata, "name")};
  volume.uid = string_member(metadata, "uid");
  if (volume.key.name.empty() || volume.uid.empty())
    return fail(Code::kInvalidArgument,
                "a LogicalVolume in API group {} has no metadata.name or no metadata.uid",
                to_string(group));
  volume.resource_version = string_member(metadata, "resourceVersion");
  volume.generation = integer_member(metadata, "generation");
  volume.creation_timestamp = string_member(metadata, "creationTimestamp");
  volume.deletion_timestamp = string_member(metadata, "deletionTimestamp");
  volume.labels = map_member(metadata, "labels");
  volume.annotations = map_member(metadata, "annotations");
  if (const json& finalizers = member(metadata, "finalizers"); finalizers.is_array())
    for (const json& finalizer : finalizers)
      if (finalizer.is_string()) volume.finalizers.push_back(finalizer.get<std::string>());
  volume.spec = spec_from(member(object, "spec"));
  volume.status = status_from(member(object, "status"));

  volume.restore_from = annotation_of(volume, kRestoreFromAnnotation);
  volume.has_finalizer = std::ranges::contains(volume.finalizers, finalizer_of(group));
  const auto fixed_class = volume.annotations.find(std::string{kDeviceClassAnnotation});
  const bool has_class = fixed_class != volume.annotations.end();
  if (has_class) apply_class(volume, fixed_class->second);
  const std::string label = label_of(volume, kVolumeIdLabel);
  if (const std::string& id = label.empty() ? volume.status.volume_id : label; id != volume.uid)
    volume.imported_id = id;
  const bool was_reconciled =
      volume.has_finalizer && label_of(volume, kCreatedByLabel) == kCreatedByValue;
  volume.lacks_volume_id = was_reconciled && label.empty() && volume.status == VolumeStatus{};
  const bool is_class_settled = has_class || (has_volume(volume) && !volume.is_imported());
  volume.has_metadata = was_reconciled && !label.empty() && is_class_settled &&
                        (volume.annotations.contains(kBackupAnnotation) || !backup_of(volume));
  // The API server keeps the timestamp and never removes it.
  volume.removal_wanted = !volume.deletion_timestamp.empty();
  volume.removal_begun = volume.removal_wanted;
  return volume;
}

json to_json(const MoveTo& to) {
  return {{"name", to.name},
          {"volumeID", to.volume_id},
          {"volumeMove", to.volume_move},
          {"action", name_of(kMoveActions, to.action)},
          {"bytesPerSecond", to.bytes_per_second}};
}

json to_json(const MoveStatus& move) {
  json object{{"state", text_or_null(std::string{name_of(kMoveStates, move.state)})}};
  for (const auto& [name, field] : kMoveStringFields) object[name] = text_or_null(move.*field);
  // The other node chooses some of these numbers, so they are limited to the integers that every
  // reader of JSON represents exactly.
  constexpr std::uint64_t kLargestExactInteger = std::uint64_t{1} << 53U;
  for (const auto& [name, field] : kMoveCounts)
    object[name] = std::min<std::uint64_t>(move.*field, kLargestExactInteger);
  return object;
}

Result<LogicalVolume> parse_object(Group group, std::string_view text) {
  ASSIGN_OR_RETURN(const auto object, parse_response(text));
  return object_from_json(group, object);
}

}  // namespace lvmd::kube
