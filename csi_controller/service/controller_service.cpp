#include "csi_controller/service/controller_service.hpp"

#include <grpcpp/server_context.h>

#include <string>

#include "csi_controller/service/requests.hpp"

namespace lvmd::controller {
namespace {

using Rpc = csi_v1::ControllerServiceCapability::RPC;

CallInfo about(std::string_view method, const std::string& subject) {
  return {.method = method, .subject = subject};
}

// For calls that change nothing.
CallInfo quiet(std::string_view method, const std::string& subject = {}) {
  return {.method = method, .subject = subject, .priority = log::Priority::kDebug};
}

Status check_attach(const ControllerOptions& options) {
  if (options.attach_required) return {};
  return fail(Code::kUnimplemented,
              "csi-controller runs without --attach-required, so the CSIDriver must have "
              "attachRequired: false");
}

}  // namespace

template <typename Handle>
grpc::Status ControllerService::run(const grpc::ServerContext& context, const CallInfo& call,
                                    const Handle& handle) {
  return runner_.run(context, call, [&](const CallLimit& limit) -> Status {
    if (!store_.is_ready())
      return fail(Code::kUnavailable,
                  "the object cache is not in sync: the API server is unreachable, or the initial "
                  "list is incomplete");
    return handle(limit);
  });
}

grpc::Status ControllerService::CreateVolume(grpc::ServerContext* context,
                                             const csi_v1::CreateVolumeRequest* request,
                                             csi_v1::CreateVolumeResponse* response) {
  return run(*context, about("CreateVolume", request->name()), [&](const CallLimit& limit) {
    // The request is not a constant: gRPC has created it for this call, and only destroys it.
    return handle(const_cast<csi_v1::CreateVolumeRequest&>(*request), *response, store_,
                  options_.driver, limit);
  });
}

grpc::Status ControllerService::DeleteVolume(grpc::ServerContext* context,
                                             const csi_v1::DeleteVolumeRequest* request,
                                             csi_v1::DeleteVolumeResponse* /*response*/) {
  return run(*context, about("DeleteVolume", request->volume_id()),
             [&](const CallLimit& limit) { return handle(*request, store_, limit); });
}

grpc::Status ControllerService::ControllerPublishVolume(
    grpc::ServerContext* context, const csi_v1::ControllerPublishVolumeRequest* request,
    csi_v1::ControllerPublishVolumeResponse* /*response*/) {
  return run(*context, about("ControllerPublishVolume", request->volume_id()),
             [&](const CallLimit& limit) -> Status {
               RETURN_IF_ERROR(check_attach(options_));
               return handle(*request, store_, options_.driver, limit);
             });
}

grpc::Status ControllerService::ControllerUnpublishVolume(
    grpc::ServerContext* context, const csi_v1::ControllerUnpublishVolumeRequest* request,
    csi_v1::ControllerUnpublishVolumeResponse* /*response*/) {
  return run(*context, about("ControllerUnpublishVolume", request->volume_id()),
             [&](const CallLimit&) -> Status {
               RETURN_IF_ERROR(check_attach(options_));
               return handle(*request);
             });
}

grpc::Status ControllerService::ValidateVolumeCapabilities(
    grpc::ServerContext* context, const csi_v1::ValidateVolumeCapabilitiesRequest* request,
    csi_v1::ValidateVolumeCapabilitiesResponse* response) {
  return run(
      *context, quiet("ValidateVolumeCapabilities", request->volume_id()),
      [&](const CallLimit&) { return handle(*request, *response, store_, options_.driver); });
}

grpc::Status ControllerService::ListVolumes(grpc::ServerContext* context,
                                            const csi_v1::ListVolumesRequest* request,
                                            csi_v1::ListVolumesResponse* response) {
  return run(*context, quiet("ListVolumes"), [&](const CallLimit&) {
    return handle(*request, *response, store_, options_.driver, options_.attach_required);
  });
}

grpc::Status ControllerService::GetCapacity(grpc::ServerContext* context,
                                            const csi_v1::GetCapacityRequest* request,
                                            csi_v1::GetCapacityResponse* response) {
  return run(*context, quiet("GetCapacity"), [&](const CallLimit&) {
    return handle(*request, *response, store_, options_.driver);
  });
}

grpc::Status ControllerService::ControllerGetCapabilities(
    grpc::ServerContext* context, const csi_v1::ControllerGetCapabilitiesRequest* /*request*/,
    csi_v1::ControllerGetCapabilitiesResponse* response) {
  return runner_.run(*context, quiet("ControllerGetCapabilities"), [&](const CallLimit&) -> Status {
    const auto add = [response](Rpc::Type type) {
      response->add_capabilities()->mutable_rpc()->set_type(type);
    };
    for (const auto type :
         {Rpc::CREATE_DELETE_VOLUME, Rpc::LIST_VOLUMES, Rpc::GET_CAPACITY,
          Rpc::CREATE_DELETE_SNAPSHOT, Rpc::LIST_SNAPSHOTS, Rpc::CLONE_VOLUME, Rpc::EXPAND_VOLUME,
          Rpc::VOLUME_CONDITION, Rpc::GET_VOLUME, Rpc::SINGLE_NODE_MULTI_WRITER, Rpc::GET_SNAPSHOT,
          Rpc::GET_VOLUME_HEALTH, Rpc::LIST_VOLUME_HEALTH, Rpc::MODIFY_VOLUME})
      add(type);
    if (options_.attach_required)
      for (const auto type : {Rpc::PUBLISH_UNPUBLISH_VOLUME, Rpc::LIST_VOLUMES_PUBLISHED_NODES})
        add(type);
    return {};
  });
}

grpc::Status ControllerService::ControllerExpandVolume(
    grpc::ServerContext* context, const csi_v1::ControllerExpandVolumeRequest* request,
    csi_v1::ControllerExpandVolumeResponse* response) {
  return run(*context, about("ControllerExpandVolume", request->volume_id()),
             [&](const CallLimit& limit) { return handle(*request, *response, store_, limit); });
}

grpc::Status ControllerService::ControllerModifyVolume(
    grpc::ServerContext* context, const csi_v1::ControllerModifyVolumeRequest* request,
    csi_v1::ControllerModifyVolumeResponse* /*response*/) {
  return run(*context, about("ControllerModifyVolume", request->volume_id()),
             [&](const CallLimit& limit) { return handle(*request, store_, limit); });
}

grpc::Status ControllerService::ControllerGetVolume(
    grpc::ServerContext* context, const csi_v1::ControllerGetVolumeRequest* request,
    csi_v1::ControllerGetVolumeResponse* response) {
  return run(*context, quiet("ControllerGetVolume", request->volume_id()), [&](const CallLimit&) {
    return handle(*request, *response, store_, options_.driver, options_.attach_required);
  });
}

grpc::Status ControllerService::ControllerListVolumeHealth(
    grpc::ServerContext* context, const csi_v1::ControllerListVolumeHealthRequest* request,
    csi_v1::ControllerListVolumeHealthResponse* response) {
  return run(*context, quiet("ControllerListVolumeHealth"),
             [&](const CallLimit&) { return handle(*request, *response, store_); });
}

grpc::Status ControllerService::ControllerGetVolumeHealth(
    grpc::ServerContext* context, const csi_v1::ControllerGetVolumeHealthRequest* request,
    csi_v1::ControllerGetVolumeHealthResponse* response) {
  return run(*context, quiet("ControllerGetVolumeHealth", request->volume_id()),
             [&](const CallLimit&) { return handle(*request, *response, store_); });
}

grpc::Status ControllerService::CreateSnapshot(grpc::ServerContext* context,
                                               const csi_v1::CreateSnapshotRequest* request,
                                               csi_v1::CreateSnapshotResponse* response) {
  return run(*context, about("CreateSnapshot", request->name()), [&](const CallLimit& limit) {
    return handle(*request, *response, store_, options_.driver, limit);
  });
}

grpc::Status ControllerService::DeleteSnapshot(grpc::ServerContext* context,
                                               const csi_v1::DeleteSnapshotRequest* request,
                                               csi_v1::DeleteSnapshotResponse* /*response*/) {
  return run(*context, about("DeleteSnapshot", request->snapshot_id()),
             [&](const CallLimit& limit) { return handle(*request, store_, limit); });
}

grpc::Status ControllerService::ListSnapshots(grpc::ServerContext* context,
                                              const csi_v1::ListSnapshotsRequest* request,
                                              csi_v1::ListSnapshotsResponse* response) {
  return run(*context, quiet("ListSnapshots"),
             [&](const CallLimit&) { return handle(*request, *response, store_); });
}

grpc::Status ControllerService::GetSnapshot(grpc::ServerContext* context,
                                            const csi_v1::GetSnapshotRequest* request,
                                            csi_v1::GetSnapshotResponse* response) {
  return run(*context, quiet("GetSnapshot", request->snapshot_id()),
             [&](const CallLimit&) { return handle(*request, *response, store_); });
}

}  // namespace lvmd::controller
