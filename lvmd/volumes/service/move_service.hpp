// Implements lvmd.v1.MoveService: the snapshots, the seal and the checkpoint of a move [P-MOVE-*].
#pragma once

#include "lvmd/server/host.hpp"
#include "lvmd/server/rpc.hpp"
#include "lvmd/v1/move.grpc.pb.h"
#include "lvmd/volumes/service/backend.hpp"

namespace lvmd::volumes {

class MoveService final : public v1::MoveService::CallbackService {
 public:
  // `backend` and `host` must outlive the service.
  MoveService(Backend& backend, server::Host& host) : backend_(backend), host_(host) {}

  server::UnaryReactor* GetMove(server::Context* context, const v1::GetMoveRequest* request,
                                v1::MoveState* response) override;
  server::UnaryReactor* UpdateMove(server::Context* context, const v1::UpdateMoveRequest* request,
                                   v1::UpdateMoveResponse* response) override;

 private:
  Backend& backend_;
  server::Host& host_;
};

}  // namespace lvmd::volumes
