// Implements csi.v1.Controller by reading and writing LogicalVolume objects. See
// docs/internals/csi.md.
#pragma once

#include <utility>

#include "csi.grpc.pb.h"
#include "csi_controller/service/call_runner.hpp"
#include "csi_controller/service/driver.hpp"
#include "csi_controller/service/object_store.hpp"

namespace lvmd::controller {

struct ControllerOptions {
  Driver driver{};
  // Serve ControllerPublishVolume and ControllerUnpublishVolume (attachRequired: true)
  // [C-ATTACH-1].
  bool attach_required = false;
};

// Methods that are not overridden here return UNIMPLEMENTED [C-CALL-2].
class ControllerService final : public csi_v1::Controller::Service {
 public:
  // The references must outlive the service.
  ControllerService(CallRunner& runner, ObjectStore& store, ControllerOptions options)
      : runner_(runner), store_(store), options_(std::move(options)) {}

  grpc::Status CreateVolume(grpc::ServerContext* context,
                            const csi_v1::CreateVolumeRequest* request,
                            csi_v1::CreateVolumeResponse* response) override;
  grpc::Status DeleteVolume(grpc::ServerContext* context,
                            const csi_v1::DeleteVolumeRequest* request,
                            csi_v1::DeleteVolumeResponse* response) override;
  grpc::Status ControllerPublishVolume(grpc::ServerContext* context,
                                       const csi_v1::ControllerPublishVolumeRequest* request,
                                       csi_v1::ControllerPublishVolumeResponse* response) override;
  grpc::Status ControllerUnpublishVolume(
      grpc::ServerContext* context, const csi_v1::ControllerUnpublishVolumeRequest* request,
      csi_v1::ControllerUnpublishVolumeResponse* response) override;
  grpc::Status ValidateVolumeCapabilities(
      grpc::ServerContext* context, const csi_v1::ValidateVolumeCapabilitiesRequest* request,
      csi_v1::ValidateVolumeCapabilitiesResponse* response) override;
  grpc::Status ListVolumes(grpc::ServerContext* context, const csi_v1::ListVolumesRequest* request,
                           csi_v1::ListVolumesResponse* response) override;
  grpc::Status GetCapacity(grpc::ServerContext* context, const csi_v1::GetCapacityRequest* request,
                           csi_v1::GetCapacityResponse* response) override;
  grpc::Status ControllerGetCapabilities(
      grpc::ServerContext* context, const csi_v1::ControllerGetCapabilitiesRequest* request,
      csi_v1::ControllerGetCapabilitiesResponse* response) override;
  grpc::Status ControllerExpandVolume(grpc::ServerContext* context,
                                      const csi_v1::ControllerExpandVolumeRequest* request,
                                      csi_v1::ControllerExpandVolumeResponse* response) override;
  grpc::Status ControllerModifyVolume(grpc::ServerContext* context,
                                      const csi_v1::ControllerModifyVolumeRequest* request,
                                      csi_v1::ControllerModifyVolumeResponse* response) override;
  grpc::Status ControllerGetVolume(grpc::ServerContext* context,
                                   const csi_v1::ControllerGetVolumeRequest* request,
                                   csi_v1::ControllerGetVolumeResponse* response) override;
  grpc::Status ControllerListVolumeHealth(
      grpc::ServerContext* context, const csi_v1::ControllerListVolumeHealthRequest* request,
      csi_v1::ControllerListVolumeHealthResponse* response) override;
  grpc::Status ControllerGetVolumeHealth(
      grpc::ServerContext* context, const csi_v1::ControllerGetVolumeHealthRequest* request,
      csi_v1::ControllerGetVolumeHealthResponse* response) override;
  grpc::Status CreateSnapshot(grpc::ServerContext* context,
                              const csi_v1::CreateSnapshotRequest* request,
                              csi_v1::CreateSnapshotResponse* response) override;
  grpc::Status DeleteSnapshot(grpc::ServerContext* context,
                              const csi_v1::DeleteSnapshotRequest* request,
                              csi_v1::DeleteSnapshotResponse* response) override;
  grpc::Status ListSnapshots(grpc::ServerContext* context,
                             const csi_v1::ListSnapshotsRequest* request,
                             csi_v1::ListSnapshotsResponse* response) override;
  grpc::Status GetSnapshot(grpc::ServerContext* context, const csi_v1::GetSnapshotRequest* request,
                           csi_v1::GetSnapshotResponse* response) override;

 private:
  // Runs `handle` if the store is ready.
  template <typename Handle>
  [[nodiscard]] grpc::Status run(const grpc::ServerContext& context, const CallInfo& call,
                                 const Handle& handle);

  CallRunner& runner_;
  ObjectStore& store_;
  const ControllerOptions options_;
};

}  // namespace lvmd::controller
