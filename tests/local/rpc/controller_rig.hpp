// csi-controller's services in this process, on an API server in memory.
#pragma once

#include <grpcpp/create_channel.h>
#include <grpcpp/server.h>
#include <grpcpp/server_builder.h>

#include <chrono>
#include <memory>
#include <string>
#include <utility>

#include "csi.grpc.pb.h"
#include "csi_controller/service/controller_service.hpp"
#include "csi_controller/service/identity_service.hpp"
#include "tests/local/rpc/rig.hpp"
#include "tests/local/unit/csi_controller/service/fake_objects.hpp"
#include "tests/local/unit/csi_controller/service/sample_objects.hpp"

namespace lvmd::rpc {

class ControllerRig {
 public:
  explicit ControllerRig(bool attach_required = false)
      : controller_(runner_, objects, {.attach_required = attach_required}),
        identity_(runner_, objects, {}, "1.2.3") {
    grpc::ServerBuilder builder;
    builder.RegisterService(&controller_);
    builder.RegisterService(&identity_);
    server_ = builder.BuildAndStart();
    const auto channel = server_->InProcessChannel({});
    controller = controller::csi_v1::Controller::NewStub(channel);
    identity = controller::csi_v1::Identity::NewStub(channel);
  }
  ControllerRig(const ControllerRig&) = delete;
  ControllerRig& operator=(const ControllerRig&) = delete;
  ~ControllerRig() {
    objects.stop();
    server_->Shutdown();
  }

  controller::test::FakeObjects objects;
  std::unique_ptr<controller::csi_v1::Controller::Stub> controller;
  std::unique_ptr<controller::csi_v1::Identity::Stub> identity;

 private:
  controller::CallRunner runner_;
  controller::ControllerService controller_;
  controller::IdentityService identity_;
  std::unique_ptr<grpc::Server> server_;
};

// The result of one call.
template <typename Response>
struct Reply {
  grpc::Status status;
  Response response;
  [[nodiscard]] Code code() const { return static_cast<Code>(status.error_code()); }
};

// Calls a method of a stub.
template <typename Stub, typename Request, typename Response>
Reply<Response> send(Stub& stub,
                     grpc::Status (Stub::*method)(grpc::ClientContext*, const Request&, Response*),
                     const std::type_identity_t<Request>& request = {},
                     std::chrono::milliseconds limit = kLimit) {
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + limit);
  Reply<Response> reply;
  reply.status = (stub.*method)(&context, request, &reply.response);
  return reply;
}

}  // namespace lvmd::rpc
