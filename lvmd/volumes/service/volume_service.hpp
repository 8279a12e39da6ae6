// Implements lvmd.v1.VolumeService: attributes, IO limits, revert and removed volumes
// [P-CRYPT-1, P-MKFS-2, P-IO-1, P-REVERT-1, P-KEEP-6, P-KEEP-7].
#pragma once

#include "lvmd/server/host.hpp"
#include "lvmd/server/rpc.hpp"
#include "lvmd/v1/volume.grpc.pb.h"
#include "lvmd/volumes/service/backend.hpp"
#include "lvmd/volumes/service/request_checks.hpp"

namespace lvmd::volumes {

class VolumeService final : public v1::VolumeService::CallbackService {
 public:
  // `backend` and `host` must outlive the service.
  VolumeService(Backend& backend, server::Host& host) : backend_(backend), host_(host) {}

  server::UnaryReactor* CreateVolume(server::Context* context,
                                     const v1::CreateVolumeRequest* request,
                                     v1::CreateVolumeResponse* response) override;
  server::UnaryReactor* SetIoLimits(server::Context* context, const v1::SetIoLimitsRequest* request,
                                    v1::SetIoLimitsResponse* response) override;
  server::UnaryReactor* RevertVolume(server::Context* context,
                                     const v1::RevertVolumeRequest* request,
                                     v1::RevertVolumeResponse* response) override;
  server::UnaryReactor* UndeleteVolume(server::Context* context,
                                       const v1::UndeleteVolumeRequest* request,
                                       v1::UndeleteVolumeResponse* response) override;
  server::UnaryReactor* ReleaseVolume(server::Context* context,
                                      const v1::ReleaseVolumeRequest* request,
                                      v1::ReleaseVolumeResponse* response) override;

 private:
  Backend& backend_;
  server::Host& host_;
};

}  // namespace lvmd::volumes
