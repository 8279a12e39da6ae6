// Implements TopoLVM's LVService, the RPCs that change volumes. The service validates each request
// and forwards it to the volume group's worker process, which runs the LVM commands.
#pragma once

#include <string_view>

#include "lvmd.grpc.pb.h"
#include "lvmd/server/host.hpp"
#include "lvmd/volumes/service/backend.hpp"
#include "lvmd/volumes/service/change_call.hpp"
#include "lvmd/volumes/service/worker_client.hpp"

namespace lvmd::volumes {

// Adds the owner, claim and restore tags from the call's metadata to a request that creates a
// volume. Returns InvalidArgument if a value is invalid or repeated.
[[nodiscard]] Status add_mutable_tags(const server::Context& context,
                                      internal::WorkerRequest& request);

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
  template <typename Request>
  server::UnaryReactor* change(std::string_view method, server::Context& context,
                               const Request& request, ChangeCall::Fill fill);

  Backend& backend_;
  server::Host& host_;
};

}  // namespace lvmd::volumes
