// Implements lvmd.v1.StatusService, which describes the volume groups, device classes and volumes
// [P-STATUS-*].
#pragma once

#include "lvmd/server/host.hpp"
#include "lvmd/v1/status.grpc.pb.h"
#include "lvmd/volumes/service/backend.hpp"

namespace lvmd::volumes {

// Sets all fields but the device class and the origin.
void fill_volume(v1::VolumeStatus& status, const model::LogicalVolume& lv);

class StatusService final : public v1::StatusService::CallbackService {
 public:
  // `backend` and `host` must outlive the service.
  StatusService(Backend& backend, server::Host& host) : backend_(backend), host_(host) {}

  server::UnaryReactor* GetStatus(server::Context* context, const v1::GetStatusRequest* request,
                                  v1::NodeStatus* response) override;

 private:
  Backend& backend_;
  server::Host& host_;
};

}  // namespace lvmd::volumes
