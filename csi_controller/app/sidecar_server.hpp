// The gRPC server that the CSI sidecars call over a Unix socket.
#pragma once

#include <grpcpp/server.h>

#include <memory>
#include <string>
#include <vector>

#include "lib/base/result.hpp"

namespace lvmd::controller {

// Starts the server. Removes a stale socket at the path, and returns FailedPrecondition if another
// kind of file is there. The services must outlive the server.
[[nodiscard]] Result<std::unique_ptr<grpc::Server>> serve_sidecars(
    const std::string& socket, const std::vector<grpc::Service*>& services);

}  // namespace lvmd::controller
