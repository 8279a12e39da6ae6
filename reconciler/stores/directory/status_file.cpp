#include "reconciler/stores/directory/status_file.hpp"

#include <fmt/format.h>
#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "lib/api/transfer.hpp"
#include "lib/base/log.hpp"
#include "reconciler/stores/directory/yaml_text.hpp"

namespace lvmd::reconciler::directory {
namespace {

constexpr StringFields<LocationName, 2> kStorageTexts{{
    {"passwordFile", &LocationName::password_file},
    {"credentialsFile", &LocationName::credentials_file},
}};

template <typename T, std::size_t kSize>
void put_texts(YAML::Emitter& out, const StringFields<T, kSize>& fields, const T& value) {
  for (const auto& [field, member] : fields)
    if (const std::string& text = value.*member; !text.empty()) put(out, field, text);
}

void emit_snapshot(YAML::Emitter& out, const SnapshotStatus& snapshot) {
  out << YAML::BeginMap;
  put(out, "operation", std::string{to_string(snapshot.operation)});
  put(out, "phase", std::string{to_string(snapshot.phase)});
  put_texts(out, kSnapshotStringFields, snapshot);
  put_texts(out, kStorageTexts, snapshot.storage);
  put(out, "attempts", snapshot.attempts);
  if (const auto& progress = snapshot.progress) {
    out << YAML::Key << "progress" << YAML::Value << YAML::BeginMap;
    put(out, "totalBytes", progress->total_bytes);
    put(out, "bytesDone", progress->done_bytes);
    put(out, "percentage", percentage_of(*progress));
    out << YAML::EndMap;
  }
  if (const auto& error = snapshot.error) {
    out << YAML::Key << "error" << YAML::Value << YAML::BeginMap;
    put_texts(out, kErrorStringFields, *error);
    put(out, "transient", error->transient);
    out << YAML::EndMap;
  }
  out << YAML::EndMap;
}

Result<std::optional<SnapshotStatus>> parse_snapshot(const YAML::Node& node) {
  if (!node || node.IsNull()) return std::nullopt;
  if (!node.IsMap()) return fail(Code::kInvalidArgument, "status.snapshot is not a mapping");
  MappingReader in{node, "status.snapshot"};
  const std::string operation = in.text("operation");
  const std::string phase = in.text("phase");
  const auto known_operation = parse_operation(operation);
  const auto known_phase = parse_snapshot_phase(phase);
  if (!known_operation || !known_phase)
    in.add_error("status.snapshot has an unknown operation or phase: \"{}\", \"{}\"", operation,
                 phase);
  SnapshotStatus snapshot{.operation = known_operation.value_or(Operation::kBackup),
                          .phase = known_phase.value_or(SnapshotPhase::kPending)};
  in.read_strings(kSnapshotStringFields, snapshot);
  in.read_strings(kStorageTexts, snapshot.storage);
  if (!in.status()) return std::unexpected(in.status().error());
  snapshot.attempts = node["attempts"].as<std::uint32_t>(0);
  if (const YAML::Node progress = node["progress"]; progress && progress.IsMap())
    snapshot.progress = TransferProgress{.total_bytes = progress["totalBytes"].as<std::uint64_t>(0),
                                         .done_bytes = progress["bytesDone"].as<std::uint64_t>(0)};
  if (const YAML::Node error = node["error"]; error && error.IsMap()) {
    MappingReader in_error{error, "status.snapshot"};
    snapshot.error.emplace().transient = error["transient"].as<bool>(false);
    in_error.read_strings(kErrorStringFields, *snapshot.error);
    if (!in_error.status()) return std::unexpected(in_error.status().error());
  }
  return snapshot;
}

constexpr std::string_view kStatusSuffix = ".status.yaml";

void put_conditions(YAML::Emitter& out, const Conditions& conditions) {
  out << YAML::Key << "conditions" << YAML::Value << YAML::BeginSeq;
  for (const Condition& condition : conditions) {
    out << YAML::BeginMap;
    for (const auto& [field, member] : kConditionStringFields) put(out, field, condition.*member);
    out << YAML::EndMap;
  }
  out << YAML::EndSeq;
}

Result<Conditions> parse_conditions(const YAML::Node& list) {
  Conditions conditions;
  if (!list) return conditions;
  if (!list.IsSequence()) return fail(Code::kInvalidArgument, "status.conditions is not a list");
  for (const YAML::Node& node : list) {
    if (!node.IsMap())
      return fail(Code::kInvalidArgument, "an entry of status.conditions is not a mapping");
    MappingReader in{node, "status.conditions[]"};
    in.read_strings(kConditionStringFields, conditions.emplace_back());
    if (!in.status()) return std::unexpected(in.status().error());
  }
  return conditions;
}

void put_csi(YAML::Emitter& out, const CsiStatus& csi) {
  put(out, "csiStatus", csi.state);
  put(out, "csiPublications", csi.publications);
  if (!csi.failure) return;
  out << YAML::Key << "csiFailure" << YAML::Value << YAML::BeginMap;
  for (const auto& [field, member] : kCsiFailureStringFields)
    put(out, field, (*csi.failure).*member);
  out << YAML::EndMap;
}

Result<std::optional<CsiStatus>> parse_csi(const YAML::Node& status) {
  MappingReader in{status, "status"};
  CsiStatus csi{.state = in.text("csiStatus")};
  if (!in.status()) return std::unexpected(in.status().error());
  if (csi.state.empty()) return std::nullopt;
  csi.publications = status["csiPublications"].as<std::uint32_t>(0);
  if (const YAML::Node failure = status["csiFailure"]; failure && failure.IsMap()) {
    MappingReader in_failure{failure, "status.csiFailure"};
    in_failure.read_strings(kCsiFailureStringFields, csi.failure.emplace());
    if (!in_failure.status()) return std::unexpected(in_failure.status().error());
  }
  return csi;
}

}  // namespace

std::string status_file_name(const Key& key) {
  if (key.group == Group::kTopolvm) return fmt::format("{}{}", key.name, kStatusSuffix);
  return fmt::format("{}.{}{}", to_string(key.group), key.name, kStatusSuffix);
}

std::optional<Key> key_of_status_file(std::string_view name) {
  if (!name.ends_with(kStatusSuffix)) return std::nullopt;
  name.remove_suffix(kStatusSuffix.size());
  Key key{.group = Group::kTopolvm, .name = std::string{name}};
  if (const std::string prefix = fmt::format("{}.", to_string(Group::kLegacy));
      name.starts_with(prefix))
    key = {.group = Group::kLegacy, .name = std::string{name.substr(prefix.size())}};
  if (!is_valid_name(key)) return std::nullopt;
  return key;
}

std::string format_status(const Key& key, const std::string& uid, const VolumeStatus& status) {
  YAML::Emitter out;
  out << YAML::BeginMap;
  put(out, "apiVersion", fmt::format("{}/{}", to_string(key.group), kVersion));
  put(out, "kind", std::string{kKind});
  out << YAML::Key << "metadata" << YAML::Value << YAML::BeginMap;
  put(out, "name", key.name);
  put(out, "uid", uid);
  out << YAML::EndMap;
  out << YAML::Key << "status" << YAML::Value << YAML::BeginMap;
  put(out, "volumeID", status.volume_id);
  put(out, "code", status.code);
  put(out, "message", status.message);
  if (status.current_size) put(out, "currentSize", format_quantity(*status.current_size));
  if (!status.io_limits.empty()) put(out, "ioLimits", status.io_limits);
  if (!status.revert_to.empty()) {
    put(out, "revertTo", status.revert_to);
    put(out, "revertRequestedAt", status.revert_requested_at);
  }
  if (!status.conditions.empty()) put_conditions(out, status.conditions);
  if (status.snapshot) {
    out << YAML::Key << "snapshot" << YAML::Value;
    emit_snapshot(out, *status.snapshot);
  }
  if (status.csi) put_csi(out, *status.csi);
  out << YAML::EndMap << YAML::EndMap << YAML::Newline;
  return out.c_str();
}

Result<VolumeStatus> parse_status(const std::string& text) {
  ASSIGN_OR_RETURN(const auto document, parse_mapping(text));
  const YAML::Node node = document["status"];
  if (!node || !node.IsMap()) return fail(Code::kInvalidArgument, "status is not a mapping");
  MappingReader in{node, "status"};
  VolumeStatus status{.volume_id = in.text("volumeID")};
  status.message = in.text("message");
  status.code = in.value<std::uint32_t>("code", "a number");
  status.io_limits = in.text("ioLimits");
  status.revert_to = in.text("revertTo");
  status.revert_requested_at = in.text("revertRequestedAt");
  if (!in.status()) return std::unexpected(in.status().error());
  if (const YAML::Node size = node["currentSize"]; size && size.IsScalar()) {
    ASSIGN_OR_RETURN(status.current_size, parse_quantity(size.Scalar()));
  }
  ASSIGN_OR_RETURN(status.conditions, parse_conditions(node["conditions"]));
  ASSIGN_OR_RETURN(status.snapshot, parse_snapshot(node["snapshot"]));
  ASSIGN_OR_RETURN(status.csi, parse_csi(node));
  return status;
}

std::string format_directory_status(const DirectoryStatus& status) {
  YAML::Emitter out;
  out << YAML::BeginMap;
  put(out, "trusted", status.untrusted_reason.empty());
  put(out, "reason", status.untrusted_reason);
  out << YAML::Key << "files" << YAML::Value;
  if (status.problems.empty()) out << YAML::Flow;
  out << YAML::BeginSeq;
  for (const FileProblem& problem : status.problems) {
    out << YAML::BeginMap;
    put(out, "name", problem.name);
    put(out, "line", problem.line);
    put(out, "code", static_cast<std::uint32_t>(Code::kInvalidArgument));
    put(out, "message", problem.message);
    out << YAML::EndMap;
  }
  out << YAML::EndSeq << YAML::EndMap << YAML::Newline;
  return out.c_str();
}

void ProblemLog::report(const DirectoryScan& reading, const DirectoryStatus& status) {
  if (status.untrusted_reason != reported_.untrusted_reason) {
    if (status.untrusted_reason.empty())
      log::notice("the manifest directory is trusted again");
    else
      log::error(fmt::format("{}. Until this is fixed, no volume is removed for a missing manifest",
                             status.untrusted_reason));
  }
  for (const FileProblem& problem : status.problems)
    if (!std::ranges::contains(reported_.problems, problem))
      log::error(
          fmt::format("{}:{}: {}. The file is ignored; until it is repaired no volume is removed "
                      "for a missing manifest",
                      problem.name, problem.line, problem.message));
  for (const std::string& name : reading.skipped_in)
    if (reported_skipped_.insert(name).second)
      log::notice(fmt::format("{}: documents whose kind is not LogicalVolume are skipped", name));
  reported_ = status;
}

}  // namespace lvmd::reconciler::directory
