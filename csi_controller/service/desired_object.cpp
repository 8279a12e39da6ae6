#include "csi_controller/service/desired_object.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <string_view>

#include "csi_controller/service/placement.hpp"
#include "lib/api/names.hpp"
#include "lib/api/persistent_volume_record.hpp"
#include "lib/base/attributes.hpp"
#include "lib/base/reason.hpp"

namespace lvmd::controller {
namespace {

using api::kBlockSize;
using api::Quantity;

constexpr std::int64_t kMaxSize =
    std::numeric_limits<std::int64_t>::max() / kBlockSize * kBlockSize;

std::int64_t round_down(std::int64_t size) { return size / kBlockSize * kBlockSize; }

}  // namespace

Result<SizeRange> parse_range(const csi_v1::CapacityRange& range) {
  if (range.required_bytes() < 0)
    return fail(Code::kInvalidArgument, "capacity_range.required_bytes {} is negative",
                range.required_bytes())
        .about("capacity_range.required_bytes", range.required_bytes());
  if (range.limit_bytes() < 0)
    return fail(Code::kInvalidArgument, "capacity_range.limit_bytes {} is negative",
                range.limit_bytes())
        .about("capacity_range.limit_bytes", range.limit_bytes());
  const SizeRange parsed{.required = range.required_bytes(), .limit = range.limit_bytes()};
  if (parsed.limit != 0 && parsed.required > parsed.limit)
    return fail(Code::kInvalidArgument,
                "capacity_range.limit_bytes {} is below capacity_range.required_bytes {}",
                parsed.limit, parsed.required)
        .about("capacity_range.limit_bytes", parsed.limit);
  return parsed;
}

Result<Quantity> wanted_size(const SizeRange& range, std::optional<Quantity> source,
                             std::int64_t minimum) {
  const std::int64_t least = source ? source->value : minimum;
  if (range.limit != 0 && range.limit < least)
    return fail(Code::kOutOfRange, "capacity_range.limit_bytes {} is below {} ({} bytes)",
                range.limit,
                source ? "the size of the source" : "the minimum size of the file system", least)
        .because(source ? reason::kSmallerThanSource : reason::kInvalidSize);
  std::int64_t size = std::max(range.required, least);
  if (range.required == 0 && !source)
    size = range.limit == 0 ? kDefaultSize : std::min(kDefaultSize, round_down(range.limit));
  if (size > kMaxSize)
    return fail(Code::kOutOfRange, "capacity_range.required_bytes {} is above the maximum, {}",
                range.required, kMaxSize)
        .because(reason::kInvalidSize);
  const std::int64_t rounded = size % kBlockSize == 0 ? size : round_down(size) + kBlockSize;
  if (rounded == 0 || (range.limit != 0 && rounded > range.limit))
    return fail(Code::kOutOfRange,
                "capacity_range.limit_bytes {} is too small: the size must be a multiple of {} "
                "bytes and at least {}",
                range.limit, kBlockSize, std::max(rounded, kBlockSize))
        .because(reason::kInvalidSize);
  return Quantity{rounded};
}

namespace {

using api::Key;
using api::LogicalVolume;
using api::VolumeSpec;

Failure differs(const Key& key, std::string_view what) {
  return fail(Code::kAlreadyExists,
              "LogicalVolume {} already exists and does not match the request: {}", key.name, what)
      .because(reason::kVolumeDiffers);
}

std::string quoted(const std::string& text) { return fmt::format("\"{}\"", text); }

// The default class has a name, too, which the request may or may not use.
bool may_be_same_class(const std::string& one, const std::string& other) {
  return one.empty() || other.empty() || one == other;
}

Status check_content(const std::string& existing, const std::string& requested) {
  if (existing.empty() || requested == existing || requested == api::kBlockContent) return {};
  if (existing == api::kBlockContent)
    return fail(Code::kInvalidArgument,
                "the source is a raw block volume, and lvmd does not mount the bytes that a pod "
                "wrote: set volumeMode: Block in the claim")
        .about("volume_capabilities", "mount");
  if (requested.empty()) return {};
  return fail(Code::kInvalidArgument,
              "the source has the file system {0}, but the StorageClass requests {1}: use a "
              "StorageClass with csi.storage.k8s.io/fstype: {0}",
              existing, requested)
      .because(reason::kInvalidFileSystem)
      .about("volume_capability.mount.fs_type", requested);
}

std::string source_content(const VolumeRequest& request) {
  return request.source ? annotation_of(*request.source, api::kContentAnnotation) : std::string{};
}

std::string class_for(const VolumeRequest& request) {
  const std::string& requested = request.parameters.device_class;
  if (!requested.empty() || can_use_any_node(request)) return requested;
  return request.source->spec.device_class;
}

}  // namespace

Result<std::string> object_name(const std::string& name, std::string_view field) {
  if (name.empty()) return fail(Code::kInvalidArgument, "{} is empty", field).about(field, name);
  std::string lower = name;
  std::ranges::transform(lower, lower.begin(), [](char c) {
    return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  });
  if (!api::is_object_name(lower))
    return fail(Code::kInvalidArgument,
                "{} \"{}\" cannot be the name of a LogicalVolume: use at most {} letters, digits, "
                "\"-\" and \".\", with a letter or digit at both ends of each part",
                field, name, api::kMaxObjectNameLength)
        .because(reason::kInvalidName)
        .about(field, name);
  return lower;
}

api::PersistentVolumeRecord record_of(const api::LogicalVolume& object) {
  return api::parse_persistent_volume_record(
      annotation_of(object, api::kPersistentVolumeAnnotation));
}

api::StringMap initial_annotations(const std::string& content, const std::string& secret) {
  api::StringMap annotations{{api::kProtectedAnnotation, "true"}};
  if (!content.empty()) annotations[api::kContentAnnotation] = content;
  if (!secret.empty())
    annotations[api::kPersistentVolumeAnnotation] =
        to_string(api::PersistentVolumeRecord{.secret = secret});
  return annotations;
}

Quantity size_of(const LogicalVolume& object) {
  if (object.status.current_size) return *object.status.current_size;
  return api::parse_quantity(object.spec.size).value_or(Quantity{});
}

bool can_use_any_node(const VolumeRequest& request) {
  return !request.source || (is_snapshot(*request.source) && api::is_backed_up(*request.source));
}

Result<Quantity> size_for(const VolumeRequest& request) {
  std::optional<Quantity> least;
  if (request.source) least = size_of(*request.source);
  return wanted_size(request.range, least, request.minimum_size);
}

Status check_source(const VolumeRequest& request) {
  if (const bool encrypted = request.parameters.attributes.is_encrypted();
      request.source && request.source->spec.attributes.is_encrypted() != encrypted)
    return fail(Code::kInvalidArgument,
                "the source is {0}, but the StorageClass is {1}: a copy has the bytes of its "
                "source, so use a StorageClass that is {0}",
                encrypted ? "not encrypted" : "encrypted",
                encrypted ? "encrypted" : "not encrypted")
        .about("parameters", "encrypted");
  RETURN_IF_ERROR(check_content(source_content(request), request.content));
  if (can_use_any_node(request) || request.parameters.allows_full_copy) return {};
  const std::string& requested = request.parameters.device_class;
  const std::string& existing = request.source->spec.device_class;
  if (may_be_same_class(requested, existing)) return {};
  return fail(Code::kInvalidArgument,
              "device class {} differs from the source's device class {}: a clone shares the "
              "blocks of its source, so use a StorageClass with the class of the source, or with "
              "topolvm.io/allow-full-copy",
              requested, existing)
      .about("parameters", requested)
      .with(key::kExisting, existing);
}

NewObject desired_volume(const VolumeRequest& request, const std::string& node, Quantity size) {
  const std::string source = request.source_name();
  NewObject object{.key = request.key,
                   .spec = {.name = request.key.name,
                            .node_name = node,
                            .size = api::format_quantity(size),
                            .device_class = class_for(request),
                            .lvcreate_option_class = request.parameters.lvcreate_option_class,
                            .source = source,
                            .access_type = source.empty() ? std::string{} : std::string{kReadWrite},
                            .attributes = request.parameters.attributes},
                   .annotations = initial_annotations(
                       request.content.empty() ? source_content(request) : request.content)};
  if (!request.parameters.io_limits.is_unlimited())
    object.spec.io_limits = to_string(request.parameters.io_limits);
  if (!request.parameters.claim.empty())
    object.annotations[std::string{api::kClaimAnnotation}] = request.parameters.claim;
  return object;
}

NewObject desired_snapshot(const SnapshotRequest& request) {
  const LogicalVolume& source = request.source;
  NewObject object{.key = request.key,
                   .spec = {.name = request.key.name,
                            .node_name = source.spec.node_name,
                            .size = api::format_quantity(size_of(source)),
                            .device_class = source.spec.device_class,
                            .source = source.key.name,
                            .access_type = std::string{kReadOnly},
                            .attributes = {.encryption = source.spec.attributes.encryption}},
                   .annotations = initial_annotations(
                       annotation_of(source, api::kContentAnnotation), record_of(source).secret)};
  object.annotations[kSourceVolumeAnnotation] = source.status.volume_id;
  if (request.is_online) object.annotations[kSnapshotModeAnnotation] = kOnlineMode;
  return object;
}

Status check_matches_request(const LogicalVolume& object, const VolumeRequest& request) {
  const VolumeSpec& spec = object.spec;
  if (is_snapshot(object)) return differs(object.key, "it is a snapshot");
  const std::string origin = spec.source + annotation_of(object, api::kCopyOfAnnotation);
  // The claim of the source may have moved since the first call.
  const bool has_moved =
      request.source && !origin.empty() && origin == request.source->spec.move_from;
  if (const std::string source = request.source_name(); origin != source && !has_moved)
    return differs(object.key,
                   fmt::format("its source is {}, not {}", quoted(origin), quoted(source)));
  if (!may_be_same_class(spec.device_class, request.parameters.device_class))
    return differs(object.key, fmt::format("its device class is {}, not {}", spec.device_class,
                                           request.parameters.device_class));
  if (spec.lvcreate_option_class != request.parameters.lvcreate_option_class)
    return differs(object.key, fmt::format("its lvcreate option class is {}, not {}",
                                           quoted(spec.lvcreate_option_class),
                                           quoted(request.parameters.lvcreate_option_class)));
  for (const AttributeKind& kind : kAttributeKinds) {
    const std::string actual = kind.text(spec.attributes);
    const std::string requested = kind.text(request.parameters.attributes);
    if (actual == requested) continue;
    if (kind.is_boolean())
      return differs(object.key, (actual == "true" ? "it is " : "it is not ") + kind.name(' '));
    return differs(object.key, fmt::format("its {} is {}, not {}", kind.name(' '), quoted(actual),
                                           quoted(requested)));
  }
  if (const Quantity size = size_of(object); !request.range.contains(size))
    return differs(object.key,
                   fmt::format("its size {} is not in the range from {} to {} (0: no limit)",
                               size.value, request.range.required, request.range.limit));
  if (!object.status.volume_id.empty() && !permits(request.permitted, spec.node_name))
    return differs(object.key, fmt::format("it is on node {}, which accessibility_requirements "
                                           "does not permit",
                                           spec.node_name));
  return {};
}

Status check_matches_request(const LogicalVolume& object, const SnapshotRequest& request) {
  if (!is_snapshot(object)) return differs(object.key, "it is a volume");
  const std::string& source = request.source.key.name;
  if (object.spec.source != source)
    return differs(object.key, fmt::format("its source is {}, not {}", object.spec.source, source));
  return {};
}

}  // namespace lvmd::controller
