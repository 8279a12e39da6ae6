// Implements lvmd.v1.StatusService, which describes the volume groups, device classes and volumes
// [P-STATUS-*].
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "lvmd/server/host.hpp"
#include "lvmd/v1/status.grpc.pb.h"
#include "lvmd/volumes/service/backend.hpp"

namespace lvmd::volumes {

// Sets all fields but the device class and the origin.
void fill_volume(v1::VolumeStatus& status, const model::LogicalVolume& lv);

class StatusService final : public v1::StatusService::CallbackService {
 public:
  // `backend` and `host` must outlive the service.
  // `node_name` is csi.node-name, which may be empty, or nullopt if lvmd is not the CSI driver.
  StatusService(Backend& backend, server::Host& host, std::optional<std::string> node_name)
      : backend_(backend), host_(host), node_name_(std::move(node_name)) {}

  server::UnaryReactor* GetStatus(server::Context* context, const v1::GetStatusRequest* request,
                                  v1::NodeStatus* response) override;

 private:
  Backend& backend_;
  server::Host& host_;
  std::optional<std::string> node_name_;
};

}  // namespace lvmd::volumes
