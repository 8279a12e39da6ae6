#include "lvmd/csi_node/node_service.hpp"

#include <array>
#include <cstdint>
#include <utility>

#include "csi.pb.h"
#include "lib/base/reason.hpp"
#include "lvmd/csi_node/volume_health.hpp"
#include "lvmd/model/tags.hpp"
#include "lvmd/mounts/service/content_record.hpp"
#include "lvmd/mounts/service/mount_checks.hpp"
#include "lvmd/server/rpc.hpp"
#include "lvmd/v1/mount.pb.h"
#include "lvmd/volumes/service/volume_device.hpp"

namespace lvmd::csi_node {
namespace {

using ::csi::v1::VolumeUsage;

void add(::csi::v1::NodeGetVolumeStatsResponse& stats, VolumeUsage::Unit unit,
         const v1::Capacity& capacity) {
  VolumeUsage& usage = *stats.add_usage();
  usage.set_unit(unit);
  usage.set_total(static_cast<std::int64_t>(capacity.total()));
  usage.set_used(static_cast<std::int64_t>(capacity.used()));
  usage.set_available(static_cast<std::int64_t>(capacity.available()));
}

// For a raw block volume, reports only the total size.
::csi::v1::NodeGetVolumeStatsResponse to_stats(const v1::GetUsageResponse& usage) {
  ::csi::v1::NodeGetVolumeStatsResponse stats;
  if (!usage.has_bytes()) {
    VolumeUsage& device = *stats.add_usage();
    device.set_unit(VolumeUsage::BYTES);
    device.set_total(usage.volume_bytes());
    return stats;
  }
  add(stats, VolumeUsage::BYTES, usage.bytes());
  if (usage.has_inodes()) add(stats, VolumeUsage::INODES, usage.inodes());
  return stats;
}

// CSI requires NOT_FOUND for a path without a mount, where MountService uses FAILED_PRECONDITION.
mounts::MountResult as_stats_result(mounts::MountResult result) {
  if (!result && result.error().reason == reason::kNotMounted)
    result.error().code = Code::kNotFound;
  return result;
}

// The health of a volume can be reported even if it is not mounted.
mounts::MountResult as_health_result(mounts::MountResult result) {
  if (!result && result.error().reason == reason::kNotMounted) return internal::MountReply{};
  return result;
}

using ::csi::v1::NodeServiceCapability;
using mounts::CsiCall;

constexpr std::array kCapabilities{NodeServiceCapability::RPC::STAGE_UNSTAGE_VOLUME,
                                   NodeServiceCapability::RPC::GET_VOLUME_STATS,
                                   NodeServiceCapability::RPC::EXPAND_VOLUME,
                                   NodeServiceCapability::RPC::VOLUME_CONDITION,
                                   NodeServiceCapability::RPC::SINGLE_NODE_MULTI_WRITER,
                                   NodeServiceCapability::RPC::GET_VOLUME_HEALTH,
                                   NodeServiceCapability::RPC::GET_STORAGE_HEALTH};

void no_content(const internal::MountReply& /*reply*/) {}

Status check_size(const volumes::ResolvedVolume& volume,
                  const ::csi::v1::NodeExpandVolumeRequest& request) {
  const std::int64_t required = request.capacity_range().required_bytes();
  const std::uint64_t size = model::usable_size(*volume.volume).value;
  if (required <= 0 || size >= static_cast<std::uint64_t>(required)) return {};
  return fail(Code::kUnavailable,
              "volume {} has {} bytes, less than the {} bytes of capacity_range.required_bytes: "
              "retry after the volume has been expanded",
              request.volume_id(), size, required)
      .with(key::kRequested, required)
      .with(key::kAvailable, size);
}

}  // namespace

NodeService::NodeService(const NodeContext& context, const internal::CsiSetup& setup,
                         const server::HealthSource& health, NodeName& name)
    : host_(context.host),
      backend_(context.backend),
      mounters_(context.mounters),
      failures_(context.failures),
      health_(health),
      root_{.path = setup.kubelet_root(),
            .driver = setup.driver_name(),
            .resolved_path = setup.resolved_kubelet_root(),
            .extra_mount_options = {setup.extra_mount_options().begin(),
                                    setup.extra_mount_options().end()}},
      name_(name),
      max_volumes_(setup.max_volumes()) {}

Result<std::optional<volumes::ResolvedVolume>> NodeService::find_volume(NodeCall& call) const {
  // An unmount needs only the target.
  if (call.job.has_unmount()) return std::nullopt;
  ASSIGN_OR_RETURN(auto volume, volumes::volume_by_handle(*backend_.catalog(),
                                                          backend_.read_model(), call.volume));
  if (call.job.has_stage() || call.job.has_publish()) {
    RETURN_IF_ERROR(model::check_restored("volume_id", *volume.volume));
    RETURN_IF_ERROR(model::check_not_sealed("volume_id", *volume.volume));
  }
  if (call.job.has_stage())
    RETURN_IF_ERROR(mounts::check_passphrase(
        volume.device, "the key \"passphrase\" of the node-stage secret", call.job.passphrase()));
  // The expansion of a raw block volume has no job, unless there is a mapping to expand.
  if (call.job.job_case() == internal::MountJob::JOB_NOT_SET && volume.device.encrypted() &&
      volumes::check_accessible(volume.device)) {
    call.job.mutable_grow();
    // The tags of a copy describe how its source was used.
    volume.device.set_mode(internal::VolumeDevice::BLOCK);
    volume.device.clear_recorded_fs_type();
  }
  if (internal::VolumeDevice* const device = device_in(call.job)) {
    // A volume whose disk has returned is not refused here. The mounter closes it if it can, and
    // waits until the worker has reconnected it.
    const bool waits =
        volume.device.reconnects() && (call.job.has_stage() || call.job.has_publish());
    if (!waits) RETURN_IF_ERROR(volumes::check_accessible(volume.device));
    *device = volume.device;
  }
  return std::optional{std::move(volume)};
}

server::UnaryReactor* NodeService::refuse(server::Context& context,
                                          const server::CallRecord& record, CsiCall kind,
                                          const NodeCall& call, const Error& error) {
  failures_.record(call.volume, kind, error);
  return server::respond(context, record, std::unexpected(error));
}

server::UnaryReactor* NodeService::start(server::Context& context, const server::CallRecord& record,
                                         CsiCall kind, NodeCall call, MountCall::Fill fill) {
  if (!calls_->begin(call.volume))
    return server::respond(
        context, record,
        fail(Code::kAborted, "another call for volume {} is in progress: try again", call.volume)
            .because(reason::kMountUnderWay));
  if (auto begun = host_.begin_call(); !begun) {
    calls_->end(call.volume);
    return server::respond(context, record, begun);
  }
  auto* const pending = new MountCall{record, std::move(fill), host_.calls()};
  mounts::submit_and_record(backend_, mounters_, std::move(call.job),
                            [calls = calls_, &failures = failures_, volume = call.volume, kind,
                             respond = pending->completion()](const mounts::MountResult& result) {
                              if (result)
                                failures.succeeded(volume, kind);
                              else
                                failures.record(volume, kind, result.error());
                              // This must precede the response, after which kubelet may call again.
                              calls->end(volume);
                              respond(result);
                            });
  return pending;
}

server::UnaryReactor* NodeService::read_usage(server::Context& context,
                                              const server::CallRecord& record,
                                              internal::MountJob job, MountCall::Fill fill,
                                              mounts::MountResult (*convert)(mounts::MountResult)) {
  if (auto begun = host_.begin_call(); !begun) return server::respond(context, record, begun);
  auto* const pending = new MountCall{record, std::move(fill), host_.calls()};
  mounts::submit_and_record(backend_, mounters_, std::move(job),
                            [respond = pending->completion(), convert](
                                const mounts::MountResult& result) { respond(convert(result)); });
  return pending;
}

template <typename Request>
server::UnaryReactor* NodeService::change(server::Context& context, std::string_view method,
                                          CsiCall kind, const Request& request,
                                          MountCall::Fill fill) {
  server::CallRecord record = host_.record(method, context, log::Priority::kInfo);
  return server::guarded(context, record, [&]() -> server::UnaryReactor* {
    record.set_volume(request.volume_id());
    auto call = check(request, root_);
    if (!call) return server::respond(context, record, std::unexpected(call.error()));
    const auto volume = find_volume(*call);
    if (!volume) return refuse(context, record, kind, *call, volume.error());
    if (*volume) record.set_volume_group((*volume)->group->name);
    return start(context, record, kind, *std::move(call), std::move(fill));
  });
}

server::UnaryReactor* NodeService::NodeStageVolume(
    server::Context* context, const ::csi::v1::NodeStageVolumeRequest* request,
    ::csi::v1::NodeStageVolumeResponse* /*response*/) {
  return change(*context, "NodeStageVolume", CsiCall::kStage, *request, no_content);
}

server::UnaryReactor* NodeService::NodeUnstageVolume(
    server::Context* context, const ::csi::v1::NodeUnstageVolumeRequest* request,
    ::csi::v1::NodeUnstageVolumeResponse* /*response*/) {
  return change(*context, "NodeUnstageVolume", CsiCall::kUnstage, *request, no_content);
}

server::UnaryReactor* NodeService::NodePublishVolume(
    server::Context* context, const ::csi::v1::NodePublishVolumeRequest* request,
    ::csi::v1::NodePublishVolumeResponse* /*response*/) {
  return change(*context, "NodePublishVolume", CsiCall::kPublish, *request, no_content);
}

server::UnaryReactor* NodeService::NodeUnpublishVolume(
    server::Context* context, const ::csi::v1::NodeUnpublishVolumeRequest* request,
    ::csi::v1::NodeUnpublishVolumeResponse* /*response*/) {
  return change(*context, "NodeUnpublishVolume", CsiCall::kUnpublish, *request, no_content);
}

server::UnaryReactor* NodeService::NodeExpandVolume(
    server::Context* context, const ::csi::v1::NodeExpandVolumeRequest* request,
    ::csi::v1::NodeExpandVolumeResponse* response) {
  server::CallRecord record = host_.record("NodeExpandVolume", *context, log::Priority::kInfo);
  return server::guarded(*context, record, [&]() -> server::UnaryReactor* {
    record.set_volume(request->volume_id());
    auto call = check(*request, root_);
    if (!call) return server::respond(*context, record, std::unexpected(call.error()));
    const auto volume = find_volume(*call);
    if (!volume) return refuse(*context, record, CsiCall::kExpand, *call, volume.error());
    record.set_volume_group((*volume)->group->name);
    if (auto grown = check_size(**volume, *request); !grown)
      return refuse(*context, record, CsiCall::kExpand, *call, grown.error());
    const auto bytes = static_cast<std::int64_t>(model::usable_size(*(*volume)->volume).value);
    if (!call->job.has_grow()) {
      failures_.succeeded(call->volume, CsiCall::kExpand);
      response->set_capacity_bytes(bytes);
      return server::respond(*context, record, {});
    }
    return start(*context, record, CsiCall::kExpand, *std::move(call),
                 [response, bytes](const internal::MountReply& /*reply*/) {
                   response->set_capacity_bytes(bytes);
                 });
  });
}

server::UnaryReactor* NodeService::NodeGetVolumeStats(
    server::Context* context, const ::csi::v1::NodeGetVolumeStatsRequest* request,
    ::csi::v1::NodeGetVolumeStatsResponse* response) {
  server::CallRecord record = host_.record("NodeGetVolumeStats", *context, log::Priority::kDebug);
  return server::guarded(*context, record, [&]() -> server::UnaryReactor* {
    record.set_volume(request->volume_id());
    auto call = check(*request, root_);
    if (!call) return server::respond(*context, record, std::unexpected(call.error()));
    const auto volume = find_volume(*call);
    // kubelet only logs an error, but reports an abnormal condition as an event of the pod.
    if (!volume && volume.error().code == Code::kUnavailable) {
      response->add_usage()->set_unit(VolumeUsage::BYTES);
      response->mutable_volume_condition()->set_abnormal(true);
      response->mutable_volume_condition()->set_message(volume.error().message);
      return server::respond(*context, record, {});
    }
    if (!volume) return server::respond(*context, record, std::unexpected(volume.error()));
    record.set_volume_group((*volume)->group->name);
    return read_usage(
        *context, record, std::move(call->job),
        [response, volume = **volume,
         catalog = backend_.catalog()](const internal::MountReply& reply) {
          *response = to_stats(reply.usage());
          *response->mutable_volume_condition() =
              condition_of(health_of(volume, reply.usage(), catalog->io_cgroups));
        },
        as_stats_result);
  });
}

server::UnaryReactor* NodeService::NodeGetVolumeHealth(
    server::Context* context, const ::csi::v1::NodeGetVolumeHealthRequest* request,
    ::csi::v1::NodeGetVolumeHealthResponse* response) {
  server::CallRecord record = host_.record("NodeGetVolumeHealth", *context, log::Priority::kDebug);
  return server::guarded(*context, record, [&]() -> server::UnaryReactor* {
    record.set_volume(request->volume_id());
    auto call = check(*request, root_);
    if (!call) return server::respond(*context, record, std::unexpected(call.error()));
    const auto volume =
        volumes::volume_by_handle(*backend_.catalog(), backend_.read_model(), call->volume);
    if (!volume && volume.error().code == Code::kUnavailable) {
      *response->mutable_volume_health() = health_without_group(call->volume, volume.error());
      return server::respond(*context, record, {});
    }
    if (!volume) return server::respond(*context, record, std::unexpected(volume.error()));
    record.set_volume_group(volume->group->name);
    if (!call->job.has_usage() || !volumes::check_accessible(volume->device)) {
      *response->mutable_volume_health() = health_of(*volume, {}, backend_.catalog()->io_cgroups);
      return server::respond(*context, record, {});
    }
    *device_in(call->job) = volume->device;
    return read_usage(
        *context, record, std::move(call->job),
        [response, volume = *volume,
         catalog = backend_.catalog()](const internal::MountReply& reply) {
          *response->mutable_volume_health() =
              health_of(volume, reply.usage(), catalog->io_cgroups);
        },
        as_health_result);
  });
}

server::UnaryReactor* NodeService::NodeGetStorageHealth(
    server::Context* context, const ::csi::v1::NodeGetStorageHealthRequest* /*request*/,
    ::csi::v1::NodeGetStorageHealthResponse* response) {
  const auto record = host_.record("NodeGetStorageHealth", *context, log::Priority::kDebug);
  return server::guarded(*context, record, [&] {
    *response = storage_health(*backend_.catalog(), backend_.read_model(), health_);
    return server::respond(*context, record, {});
  });
}

server::UnaryReactor* NodeService::NodeGetCapabilities(
    server::Context* context, const ::csi::v1::NodeGetCapabilitiesRequest* /*request*/,
    ::csi::v1::NodeGetCapabilitiesResponse* response) {
  const auto record = host_.record("NodeGetCapabilities", *context, log::Priority::kDebug);
  return server::guarded(*context, record, [&] {
    // kubelet calls this regularly while pods have volumes.
    name_.check_unchanged();
    for (const auto type : kCapabilities)
      response->add_capabilities()->mutable_rpc()->set_type(type);
    return server::respond(*context, record, {});
  });
}

server::UnaryReactor* NodeService::NodeGetInfo(server::Context* context,
                                               const ::csi::v1::NodeGetInfoRequest* /*request*/,
                                               ::csi::v1::NodeGetInfoResponse* response) {
  const auto record = host_.record("NodeGetInfo", *context, log::Priority::kDebug);
  return server::guarded(*context, record, [&] {
    response->set_node_id(name_.get());
    response->set_max_volumes_per_node(max_volumes_);
    auto& segments = *response->mutable_accessible_topology()->mutable_segments();
    segments["topology." + root_.driver + "/node"] = response->node_id();
    return server::respond(*context, record, {});
  });
}

}  // namespace lvmd::csi_node
