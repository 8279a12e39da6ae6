// Implements lvmd.v1.OwnerService, which sets and lists the owners of volumes. An owner is a string
// that a client chooses to identify its volumes. lvmd stores it in an LVM tag [P-TAG-8, P-OWNER-*].
#pragma once

#include <string>
#include <string_view>

#include "internal/worker.pb.h"
#include "lib/base/result.hpp"
#include "lvmd/model/device_class.hpp"
#include "lvmd/server/host.hpp"
#include "lvmd/v1/owner.grpc.pb.h"
#include "lvmd/v1/owner.pb.h"
#include "lvmd/volumes/service/backend.hpp"
#include "lvmd/volumes/service/read_model.hpp"
#include "lvmd/volumes/service/request_checks.hpp"
#include "lvmd/volumes/service/worker_client.hpp"

namespace lvmd::volumes {

// Returns InvalidArgument, naming `field`, if `owner` is not a valid owner [P-OWNER-1].
[[nodiscard]] Status check_owner(std::string_view field, const std::string& owner);

// Lists all device classes, and their volumes with each volume's owner [P-OWNER-4].
[[nodiscard]] v1::ListVolumesResponse list_volumes_with_owners(const model::ClassCatalog& catalog,
                                                               const ReadModel& read_model);

class OwnerService final : public v1::OwnerService::CallbackService {
 public:
  // `backend` and `host` must outlive the service.
  OwnerService(Backend& backend, server::Host& host) : backend_(backend), host_(host) {}

  server::UnaryReactor* SetOwner(server::Context* context, const v1::SetOwnerRequest* request,
                                 v1::SetOwnerResponse* response) override;
  server::UnaryReactor* ListVolumes(server::Context* context, const v1::ListVolumesRequest* request,
                                    v1::ListVolumesResponse* response) override;

 private:
  Backend& backend_;
  server::Host& host_;
};

}  // namespace lvmd::volumes
