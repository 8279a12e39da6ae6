// Helpers for gRPC handlers. They convert errors and exceptions to gRPC statuses.
#pragma once

#include <grpcpp/server_context.h>
#include <grpcpp/support/server_callback.h>
#include <grpcpp/support/status.h>

#include <exception>
#include <optional>

#include "lib/base/error.hpp"
#include "lib/base/result.hpp"
#include "lvmd/server/call_record.hpp"
#include "lvmd/server/peer_table.hpp"

namespace lvmd::server {

using Context = grpc::CallbackServerContext;
using UnaryReactor = grpc::ServerUnaryReactor;

// Converts an Error to a gRPC status with google.rpc.ErrorInfo details [P-CODE-20]. Truncates long
// texts with "…" to fit the 8 KiB of trailing metadata that clients accept by default.
[[nodiscard]] grpc::Status to_status(const Error& error);

// Finishes a unary call immediately with `result`, and logs the call.
[[nodiscard]] UnaryReactor* respond(Context& context, const CallRecord& record,
                                    const Status& result);

// Calls `handle` and returns its reactor. If `handle` throws, fails the call with Internal.
template <typename Handle>
[[nodiscard]] UnaryReactor* guarded(Context& context, const CallRecord& record,
                                    const Handle& handle) {
  try {
    return handle();
  } catch (const std::exception& exception) {
    return respond(context, record, fail(Code::kInternal, "lvmd failed: {}", exception.what()));
  }
}

}  // namespace lvmd::server
