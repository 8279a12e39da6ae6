#include "reconciler/stores/directory/manifest.hpp"

#include <fmt/format.h>
#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <optional>
#include <ranges>
#include <string_view>
#include <utility>

#include "lib/base/result.hpp"
#include "reconciler/stores/directory/yaml_text.hpp"

namespace lvmd::reconciler::directory {
namespace {

LocationName read_location(MappingReader& section) {
  LocationName storage;
  storage.password_file = section.path("passwordFile");
  storage.credentials_file = section.path("credentialsFile");
  return storage;
}

Status read_backup(const YAML::Node& node, VolumeSpec& out) {
  MappingReader section{node, "spec.backup"};
  BackupSpec spec;
  spec.repository = section.text("repository");
  spec.storage = read_location(section);
  section.require("repository", spec.repository);
  section.require("passwordFile", spec.storage.password_file);
  const std::string mode = section.text("mode");
  if (const auto known = parse_copy_mode(mode))
    spec.mode = *known;
  else
    section.add_error("spec.backup.mode \"{}\" is not auto, files or blocks", mode);
  spec.verify = section.flag("verify");
  if (out.source.empty() || out.access_type != "ro")
    section.add_error("spec.backup is for snapshots: it needs spec.source, and spec.accessType ro");
  out.backup = std::move(spec);
  return section.status();
}

Status read_restore(const YAML::Node& node, VolumeSpec& out) {
  MappingReader section{node, "spec.restoreFrom"};
  RestoreSpec spec;
  spec.repository = section.text("repository");
  spec.storage = read_location(section);
  spec.snapshot_id = section.text("snapshotID");
  spec.backup = section.text("backup");
  if (spec.snapshot_id.empty() == spec.backup.empty())
    section.add_error("spec.restoreFrom needs exactly one of snapshotID and backup");
  if (spec.backup.empty()) {
    section.require("repository", spec.repository);
    section.require("passwordFile", spec.storage.password_file);
  }
  if (!out.source.empty())
    section.add_error("spec.restoreFrom and spec.source are mutually exclusive");
  out.restore_from = std::move(spec);
  return section.status();
}

using Read = Status (*)(const YAML::Node&, VolumeSpec&);

Status read_section(const YAML::Node& spec, const char* field, Read read, VolumeSpec& out) {
  const YAML::Node node = spec[field];
  if (!node || node.IsNull()) return {};
  if (!node.IsMap())
    return fail(Code::kInvalidArgument, "spec.{} must be a mapping, not {}", field, quote(node));
  return read(node, out);
}

// Reads spec.backup and spec.restoreFrom [R-ONLINE-12]. The other fields must already be set.
Status read_repositories(const YAML::Node& spec, VolumeSpec& out) {
  RETURN_IF_ERROR(read_section(spec, "backup", &read_backup, out));
  return read_section(spec, "restoreFrom", &read_restore, out);
}

constexpr const char* kStateAnnotation = "lvmd.io/state";

Status read_spec(const YAML::Node& spec, VolumeSpec& out) {
  if (!spec || !spec.IsMap())
    return fail(Code::kInvalidArgument, "spec must be a mapping, not {}", quote(spec));
  MappingReader in{spec, "spec"};
  in.read_strings(kSpecStringFields, out);
  for (const AttributeKind& kind : kAttributeKinds)
    out.attributes.*kind.member = in.text(kind.field);
  if (!in.status()) return in.status();
  RETURN_IF_ERROR(read_repositories(spec, out));
  const YAML::Node size = spec["size"];
  if (!size || size.IsNull()) return {};
  if (!size.IsScalar())
    return fail(Code::kInvalidArgument, "spec.size must be a quantity, not {}", quote(size));
  out.size = size.Scalar();
  return {};
}

Status read_string_map(const YAML::Node& metadata, const std::string& field, StringMap& out) {
  const YAML::Node map = metadata[field];
  if (!map || map.IsNull()) return {};
  if (!map.IsMap())
    return fail(Code::kInvalidArgument, "metadata.{} must be a mapping, not {}", field, quote(map));
  for (const auto& entry : map) {
    if (!entry.first.IsScalar() || !is_string(entry.second))
      return fail(Code::kInvalidArgument, "metadata.{}: {} must be a string, not {}", field,
                  quote(entry.first), quote(entry.second));
    out[entry.first.Scalar()] = entry.second.Scalar();
  }
  return {};
}

Status read_state(const StringMap& annotations, bool& absent) {
  const auto state = annotations.find(kStateAnnotation);
  if (state == annotations.end()) return {};
  if (state->second != "absent")
    return fail(Code::kInvalidArgument,
                "annotation {} is \"{}\": the only valid value is \"absent\"", kStateAnnotation,
                state->second);
  absent = true;
  return {};
}

// Reads the spec, labels, annotations and `absent`, and returns the first error [R-DOC-4, R-DOC-6].
Status read_object(const YAML::Node& document, LogicalVolume& object, bool& absent) {
  const YAML::Node metadata = document["metadata"];
  // All parts are read even if one fails: the node's name and the annotations decide whether the
  // failure is reported.
  Status spec = read_spec(document["spec"], object.spec);
  Status labels = read_string_map(metadata, "labels", object.labels);
  Status annotations = read_string_map(metadata, "annotations", object.annotations);
  Status state = read_state(object.annotations, absent);
  for (Status* part : {&spec, &labels, &annotations, &state})
    if (!*part) return std::move(*part);
  return {};
}

constexpr std::size_t kMaxNameLength = 253;
// The status files of the legacy API group have this prefix, so such a name would collide.
constexpr std::string_view kReservedPrefix = "topolvm.cybozu.com.";

bool is_lower_alphanumeric(char c) { return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9'); }

bool is_label(std::string_view label) {
  return !label.empty() && is_lower_alphanumeric(label.front()) &&
         is_lower_alphanumeric(label.back()) &&
         std::ranges::all_of(label, [](char c) { return is_lower_alphanumeric(c) || c == '-'; });
}

FileProblem problem(const std::string& file, const YAML::Node& node, std::string message) {
  return {.name = file, .line = node.Mark().line + 1, .message = std::move(message)};
}

// Returns nullopt for a document whose kind is not LogicalVolume.
std::expected<std::optional<Manifest>, FileProblem> parse_document(const std::string& file,
                                                                   const YAML::Node& document) {
  if (!document.IsMap())
    return std::unexpected(problem(file, document, "the document is not a mapping"));
  const YAML::Node api_version = document["apiVersion"];
  const YAML::Node kind = document["kind"];
  if (!api_version || !api_version.IsScalar() || !kind || !kind.IsScalar())
    return std::unexpected(problem(file, document, "the document has no apiVersion or no kind"));
  const std::string_view version = api_version.Scalar();
  const std::size_t slash = version.find('/');
  const auto group = parse_group(version.substr(0, slash));
  if (kind.Scalar() != kKind || slash == std::string_view::npos || !group) return std::nullopt;

  const YAML::Node metadata = document["metadata"];
  const YAML::Node name = metadata && metadata.IsMap() ? metadata["name"] : YAML::Node{};
  Manifest manifest;
  manifest.file = file;
  manifest.object.key = {.group = *group,
                         .name = name && is_string(name) ? name.Scalar() : std::string{}};
  if (!is_valid_name(manifest.object.key))
    return std::unexpected(
        problem(file, document,
                fmt::format("metadata.name \"{}\" is missing or not a valid name: lower case "
                            "letters, digits, '-' and '.', not beginning with \"{}\"",
                            manifest.object.key.name, kReservedPrefix)));
  manifest.object.has_metadata = true;  // The directory store has no finalizers [R-OBJ-4].
  if (version.substr(slash + 1) != kVersion)
    manifest.object.defect =
        make_error(Code::kInvalidArgument, "apiVersion \"{}\" is not supported: write {}/{}",
                   version, to_string(*group), kVersion);
  else if (auto read = read_object(document, manifest.object, manifest.absent); !read)
    manifest.object.defect = std::move(read.error());
  return manifest;
}

std::expected<ManifestFile, FileProblem> parse_documents(const std::string& name,
                                                         const std::string& text) {
  ManifestFile result;
  for (const YAML::Node& document : YAML::LoadAll(text)) {
    if (document.IsNull()) continue;
    ASSIGN_OR_RETURN(auto manifest, parse_document(name, document));
    if (manifest)
      result.manifests.push_back(std::move(*manifest));
    else
      ++result.skipped;
  }
  return result;
}

}  // namespace

bool is_valid_name(const Key& key) {
  if (key.name.empty() || key.name.size() > kMaxNameLength) return false;
  if (key.group == Group::kTopolvm && key.name.starts_with(kReservedPrefix)) return false;
  std::string_view rest = key.name;
  while (true) {
    const std::size_t dot = rest.find('.');
    if (!is_label(rest.substr(0, dot))) return false;
    if (dot == std::string_view::npos) return true;
    rest.remove_prefix(dot + 1);
  }
}

std::expected<ManifestFile, FileProblem> parse_manifest_file(const std::string& name,
                                                             const std::string& text) {
  // Fields of the document are sent to lvmd, which accepts only UTF-8.
  if (!is_utf8(text))
    return std::unexpected(FileProblem{.name = name, .message = "not YAML in UTF-8"});
  try {
    if (const auto line = line_of_stray_text(text))
      return std::unexpected(FileProblem{
          .name = name, .line = *line, .message = "not YAML: unexpected text outside a document"});
    return parse_documents(name, text);
  } catch (const YAML::Exception& error) {
    return std::unexpected(FileProblem{
        .name = name, .line = error.mark.line + 1, .message = "not YAML: " + error.msg});
  }
}

}  // namespace lvmd::reconciler::directory
