// Implements TopoLVM's LVService, the RPCs that change volumes. The service validates each request
// and forwards it to the volume group's worker process, which runs the LVM commands.
#pragma once

#include "lvmd.grpc.pb.h"
#include "lvmd/server/host.hpp"
#include "lvmd/volumes/service/backend.hpp"
#include "lvmd/volumes/service/change_call.hpp"

namespace lvmd::volumes {

class LvService final : public proto::LVService::CallbackService {
 public:
  // `backend` and `host` must outlive the service.
  LvService(Backend& backend, server::Host& host) : backend_(backend), host_(host) {}

  server::UnaryReactor* CreateLV(server::Context* context, const proto::CreateLVRequest* request,
                                 proto::CreateLVResponse* response) override;
  server::UnaryReactor* RemoveLV(server::Context* context, const proto::RemoveLVRequest* request,
                                 proto::Empty* response) override;
  server::UnaryReactor* ResizeLV(server::Context* context, const proto::ResizeLVRequest* request,
                                 proto::ResizeLVResponse* response) override;
  server::UnaryReactor* CreateLVSnapshot(server::Context* context,
                                         const proto::CreateLVSnapshotRequest* request,
                                         proto::CreateLVSnapshotResponse* response) override;

 private:
  Backend& backend_;
  server::Host& host_;
};

}  // namespace lvmd::volumes
