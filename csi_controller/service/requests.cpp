#include "csi_controller/service/requests.hpp"

#include <set>
#include <utility>

#include "csi_controller/service/capabilities.hpp"
#include "csi_controller/service/changes.hpp"
#include "csi_controller/service/creation.hpp"
#include "csi_controller/service/desired_object.hpp"
#include "csi_controller/service/placement.hpp"
#include "csi_controller/service/responses.hpp"
#include "lib/base/reason.hpp"
#include "lib/fs_types/fs_type.hpp"

namespace lvmd::controller {
namespace {

using api::LogicalVolume;

Result<LogicalVolume> find_source(const csi_v1::VolumeContentSource& source, ObjectStore& store,
                                  const CallLimit& limit) {
  if (!source.has_snapshot() && !source.has_volume())
    return fail(Code::kInvalidArgument,
                "volume_content_source has neither snapshot nor volume: set one");
  if (source.has_volume()) return require_volume(store, source.volume().volume_id(), limit);
  ASSIGN_OR_RETURN(auto snapshot, require_snapshot(store, source.snapshot().snapshot_id(), limit));
  if (snapshot.annotations.contains(api::kContentAnnotation) || snapshot.spec.source.empty())
    return snapshot;
  // An older csi-controller, or TopoLVM, has not recorded the content.
  const auto origin = store.read(snapshot.spec.source);
  if (!origin && origin.error().code != Code::kNotFound) return origin;
  if (origin)
    snapshot.annotations[api::kContentAnnotation] = annotation_of(*origin, api::kContentAnnotation);
  return snapshot;
}

Result<VolumeRequest> check(const csi_v1::CreateVolumeRequest& request, ObjectStore& store,
                            const Driver& driver, const CallLimit& limit) {
  ASSIGN_OR_RETURN(auto name, object_name(request.name(), "name"));
  RETURN_IF_ERROR(check_capabilities(request.volume_capabilities(), driver));

  ASSIGN_OR_RETURN(auto range, parse_range(request.capacity_range()));
  ASSIGN_OR_RETURN(auto parameters, parse_volume_parameters(request.parameters()));
  ASSIGN_OR_RETURN(parameters.io_limits,
                   modified(parameters.io_limits, request.mutable_parameters()));
  ASSIGN_OR_RETURN(auto permitted,
                   permitted_nodes(request.accessibility_requirements(), driver.topology_key()));
  VolumeRequest checked{.key = {.group = driver.group(), .name = std::move(name)},
                        .range = range,
                        .parameters = std::move(parameters),
                        .permitted = std::move(permitted),
                        .prefers_first = !request.accessibility_requirements().preferred().empty(),
                        .minimum_size = minimum_size(request.volume_capabilities()),
                        .content = requested_content(request.volume_capabilities())};
  if (request.has_volume_content_source()) {
    ASSIGN_OR_RETURN(checked.source, find_source(request.volume_content_source(), store, limit));
  }
  RETURN_IF_ERROR(check_source(checked));
  return checked;
}

template <typename VolumeStatus>
void fill(VolumeStatus& status, const ObjectSummary& object, bool attach_required) {
  *status.mutable_volume_condition() = condition_of(object);
  if (attach_required) status.add_published_node_ids(object.node);
}

}  // namespace

Status handle(csi_v1::CreateVolumeRequest& request, csi_v1::CreateVolumeResponse& response,
              ObjectStore& store, const Driver& driver, const CallLimit& limit) {
  ASSIGN_OR_RETURN(const auto checked, check(request, store, driver, limit));
  // With 5,000 nodes it occupies megabytes, and a hundred calls may wait for their nodes.
  request.clear_accessibility_requirements();
  ASSIGN_OR_RETURN(const auto object, create_volume(store, checked, limit));
  *response.mutable_volume() = to_volume(summarize(object), driver);
  if (request.has_volume_content_source())
    *response.mutable_volume()->mutable_content_source() = request.volume_content_source();
  return {};
}

Status handle(const csi_v1::DeleteVolumeRequest& request, ObjectStore& store,
              const CallLimit& limit) {
  const auto object = find_volume(store, request.volume_id());
  if (object) return remove(store, *object, limit);
  if (object.error().code == Code::kNotFound) return {};
  return std::unexpected(object.error());
}

Status handle(const csi_v1::ControllerExpandVolumeRequest& request,
              csi_v1::ControllerExpandVolumeResponse& response, ObjectStore& store,
              const CallLimit& limit) {
  if (!request.has_capacity_range())
    return fail(Code::kInvalidArgument, "capacity_range is missing: set the new size");
  ASSIGN_OR_RETURN(const auto range, parse_range(request.capacity_range()));
  ASSIGN_OR_RETURN(const auto object, require_volume(store, request.volume_id(), limit));
  if (range.limit != 0 && size_of(object).value > range.limit)
    return fail(Code::kOutOfRange,
                "the volume has {} bytes, more than capacity_range.limit_bytes {}, and volumes "
                "never shrink",
                size_of(object).value, range.limit)
        .because(reason::kInvalidSize);
  const auto* const type = fs_types::find(request.volume_capability().mount().fs_type());
  const bool grows = range.required > size_of(object).value;
  constexpr std::int64_t kBytesInMebibyte = std::int64_t{1024} * 1024;
  const std::int64_t minimum =
      grows && type != nullptr ? type->min_expanded_mib * kBytesInMebibyte : 0;
  ASSIGN_OR_RETURN(const auto size, wanted_size(range, std::nullopt, minimum));
  ASSIGN_OR_RETURN(const auto grown, expand_volume(store, object, size, limit));
  response.set_capacity_bytes(size_of(grown).value);
  response.set_node_expansion_required(!request.volume_capability().has_block() ||
                                       grown.spec.attributes.is_encrypted());
  return {};
}

Status handle(const csi_v1::ControllerModifyVolumeRequest& request, ObjectStore& store,
              const CallLimit& limit) {
  RETURN_IF_ERROR(modified({}, request.mutable_parameters()));
  ASSIGN_OR_RETURN(auto object, require_volume(store, request.volume_id(), limit));
  return modify_volume(store, std::move(object), request.mutable_parameters(), limit);
}

Status handle(const csi_v1::ValidateVolumeCapabilitiesRequest& request,
              csi_v1::ValidateVolumeCapabilitiesResponse& response, ObjectStore& store,
              const Driver& driver) {
  if (request.volume_capabilities().empty())
    return fail(Code::kInvalidArgument, "volume_capabilities is empty: at least one is required");
  const auto object = find_volume(store, request.volume_id());
  RETURN_IF_ERROR(object);
  if (const Status checked = check_capabilities(request.volume_capabilities(), driver); !checked) {
    response.set_message(checked.error().message);
    return {};
  }
  if (const auto limits = modified({}, request.mutable_parameters()); !limits) {
    response.set_message(limits.error().message);
    return {};
  }
  auto& confirmed = *response.mutable_confirmed();
  *confirmed.mutable_mutable_parameters() = request.mutable_parameters();
  *confirmed.mutable_volume_context() = request.volume_context();
  *confirmed.mutable_volume_capabilities() = request.volume_capabilities();
  *confirmed.mutable_parameters() = request.parameters();
  return {};
}

Status handle(const csi_v1::GetCapacityRequest& request, csi_v1::GetCapacityResponse& response,
              const ObjectStore& store, const Driver& driver) {
  ASSIGN_OR_RETURN(const auto parameters, parse_volume_parameters(request.parameters()));
  std::optional<std::string> node;
  if (request.has_accessible_topology()) {
    const auto& segments = request.accessible_topology().segments();
    const auto segment = segments.find(driver.topology_key());
    // No node has the empty name.
    node = segment == segments.end() ? std::string{} : segment->second;
  }
  FreeCapacity free =
      free_capacity(node, store.nodes(), parameters.device_class, parameters.features());
  for (std::int64_t* const bytes : {&free.total, &free.largest})
    *bytes -= std::min(*bytes, parameters.overhead());
  const auto& capabilities = request.volume_capabilities();
  if (!capabilities.empty() && !check_capabilities(capabilities, driver)) free = {};
  response.set_available_capacity(free.total);
  response.mutable_maximum_volume_size()->set_value(free.largest);
  return {};
}

Status handle(const csi_v1::ListVolumesRequest& request, csi_v1::ListVolumesResponse& response,
              const ObjectStore& store, const Driver& driver, bool attach_required) {
  const Selection volumes{.matches = [](const ObjectSummary& object) { return !object.snapshot; }};
  ASSIGN_OR_RETURN(
      auto page, page_of(store.cache(), volumes, request.max_entries(), request.starting_token()));
  for (const ObjectSummary& object : page.objects) {
    auto& entry = *response.add_entries();
    *entry.mutable_volume() = to_volume(object, driver);
    fill(*entry.mutable_status(), object, attach_required);
  }
  response.set_next_token(std::move(page.next_token));
  return {};
}

Status handle(const csi_v1::ControllerGetVolumeRequest& request,
              csi_v1::ControllerGetVolumeResponse& response, ObjectStore& store,
              const Driver& driver, bool attach_required) {
  ASSIGN_OR_RETURN(const auto object, find_volume(store, request.volume_id()));
  const ObjectSummary summary = summarize(object);
  *response.mutable_volume() = to_volume(summary, driver);
  fill(*response.mutable_status(), summary, attach_required);
  return {};
}

Status handle(const csi_v1::ControllerListVolumeHealthRequest& request,
              csi_v1::ControllerListVolumeHealthResponse& response, const ObjectStore& store) {
  const Selection abnormal{
      .matches = [](const ObjectSummary& object) { return !object.snapshot && object.problem; }};
  ASSIGN_OR_RETURN(
      auto page, page_of(store.cache(), abnormal, request.max_entries(), request.starting_token()));
  for (const ObjectSummary& object : page.objects) *response.add_entries() = health_of(object);
  response.set_next_token(std::move(page.next_token));
  return {};
}

Status handle(const csi_v1::ControllerGetVolumeHealthRequest& request,
              csi_v1::ControllerGetVolumeHealthResponse& response, ObjectStore& store) {
  ASSIGN_OR_RETURN(const auto object, find_volume(store, request.volume_id()));
  *response.mutable_volume_health() = health_of(summarize(object));
  return {};
}

Status handle(const csi_v1::ControllerPublishVolumeRequest& request, ObjectStore& store,
              const Driver& driver, const CallLimit& limit) {
  if (request.node_id().empty())
    return fail(Code::kInvalidArgument, "node_id is empty").about("node_id", request.node_id());
  if (!request.has_volume_capability())
    return fail(Code::kInvalidArgument, "volume_capability is missing");
  RETURN_IF_ERROR(check_capability(request.volume_capability(), driver));
  ASSIGN_OR_RETURN(const auto object, require_volume(store, request.volume_id(), limit));
  if (!store.nodes().find(request.node_id()))
    return fail(Code::kNotFound, "there is no node \"{}\" with this driver", request.node_id())
        .about("node_id", request.node_id());
  if (object.spec.node_name != request.node_id())
    return fail(Code::kFailedPrecondition,
                "volume {} is on node {} and cannot be attached to node {}", request.volume_id(),
                object.spec.node_name, request.node_id())
        .about("node_id", request.node_id());
  return {};
}

Status handle(const csi_v1::ControllerUnpublishVolumeRequest& request) {
  if (request.volume_id().empty())
    return fail(Code::kInvalidArgument, "volume_id is empty")
        .about("volume_id", request.volume_id());
  return {};
}

namespace {

csi_v1::Snapshot describe_snapshot(const ObjectSummary& object, const ObjectFeed& cache) {
  return to_snapshot(object, source_volume(*object.snapshot, cache));
}

Selection snapshots_of(const csi_v1::ListSnapshotsRequest& request, const ObjectFeed& cache) {
  const std::string& source = request.source_volume_id();
  // The names that source_volume() maps to the requested source.
  std::set<std::string> names{source};
  for (const ObjectSummary& holder : cache.with_handle(source)) names.insert(holder.name);
  std::erase_if(names, [&](const std::string& name) {
    return source_volume({.source_name = name}, cache) != source;
  });
  return {.handle = request.snapshot_id(),
          .matches = [source, names = std::move(names)](const ObjectSummary& object) {
            if (!object.snapshot || source.empty()) return object.snapshot != nullptr;
            const std::string& recorded = object.snapshot->source_handle;
            return recorded.empty() ? names.contains(object.snapshot->source_name)
                                    : recorded == source;
          }};
}

// csi-snapshotter repeats its call until a backup is ready, and a move can replace the source
// meanwhile [C-SNAP-3].
Result<api::LogicalVolume> find_without_source(ObjectStore& store, const std::string& name,
                                               const csi_v1::CreateSnapshotRequest& request,
                                               const Error& error) {
  if (error.code != Code::kNotFound) return std::unexpected(error);
  auto found = store.read(name);
  if (!found && found.error().code != Code::kNotFound) return found;
  if (found && is_snapshot(*found) && has_volume(*found) && !found->removal_wanted &&
      annotation_of(*found, kSourceVolumeAnnotation) == request.source_volume_id())
    return found;
  return std::unexpected(error);
}

}  // namespace

Status handle(const csi_v1::CreateSnapshotRequest& request,
              csi_v1::CreateSnapshotResponse& response, ObjectStore& store, const Driver& driver,
              const CallLimit& limit) {
  ASSIGN_OR_RETURN(const auto name, object_name(request.name(), "name"));
  ASSIGN_OR_RETURN(const auto is_online, wants_online_snapshot(request.parameters()));
  auto source = require_volume(store, request.source_volume_id(), limit, "source_volume_id");
  ASSIGN_OR_RETURN(const auto snapshot,
                   source ? create_snapshot(store,
                                            {.key = {.group = driver.group(), .name = name},
                                             .source = *std::move(source),
                                             .is_online = is_online},
                                            limit)
                          : find_without_source(store, name, request, source.error()));
  RETURN_IF_ERROR(check_backup(snapshot));
  *response.mutable_snapshot() = to_snapshot(summarize(snapshot), request.source_volume_id());
  if (const std::string& node = snapshot.spec.node_name;
      !response.snapshot().ready_to_use() && store.is_node_dead(node).value_or(false))
    return fail(Code::kInternal,
                "the backup of snapshot {} has failed, because node {} is down. It continues if "
                "the node returns",
                snapshot.volume_id(), node);
  return {};
}

Status handle(const csi_v1::DeleteSnapshotRequest& request, ObjectStore& store,
              const CallLimit& limit) {
  const auto object = find_snapshot(store, request.snapshot_id());
  if (object) return remove(store, *object, limit);
  if (object.error().code == Code::kNotFound) return {};
  return std::unexpected(object.error());
}

Status handle(const csi_v1::ListSnapshotsRequest& request, csi_v1::ListSnapshotsResponse& response,
              const ObjectStore& store) {
  ASSIGN_OR_RETURN(auto page, page_of(store.cache(), snapshots_of(request, store.cache()),
                                      request.max_entries(), request.starting_token()));
  for (const ObjectSummary& object : page.objects)
    *response.add_entries()->mutable_snapshot() = describe_snapshot(object, store.cache());
  response.set_next_token(std::move(page.next_token));
  return {};
}

Status handle(const csi_v1::GetSnapshotRequest& request, csi_v1::GetSnapshotResponse& response,
              ObjectStore& store) {
  ASSIGN_OR_RETURN(const auto object, find_snapshot(store, request.snapshot_id()));
  *response.mutable_snapshot() = describe_snapshot(summarize(object), store.cache());
  return {};
}

}  // namespace lvmd::controller
