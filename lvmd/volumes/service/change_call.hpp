// Forwards an RPC that changes a volume to the worker, the process that runs the LVM commands.
#pragma once

#include <string_view>

#include "lvmd/model/membership.hpp"
#include "lvmd/server/host.hpp"
#include "lvmd/server/pending_call.hpp"
#include "lvmd/volumes/service/backend.hpp"
#include "lvmd/volumes/service/request_checks.hpp"

namespace lvmd::volumes {

// The call's result is the changed volume, or nullopt after a removal.
using ChangeCall = server::PendingCall<ChangeResult::value_type>;

[[nodiscard]] inline model::Caller caller_of(const server::CallRecord& record) {
  return record.is_from_root() ? model::Caller::kRoot : model::Caller::kUnprivileged;
}

// Queues the change for the worker of its volume group, and completes the call with the result.
// Fails with Unavailable if a reload has removed the volume group or lvmd is shutting down.
// `method` is the name of the RPC, `record` is its entry for the log and the metrics, and `fill`
// builds the response from the result. Thread-safe.
[[nodiscard]] server::UnaryReactor* submit_change(Backend& backend, server::Host& host,
                                                  server::Context& context,
                                                  server::CallRecord record,
                                                  std::string_view method, CheckedChange change,
                                                  ChangeCall::Fill fill);

}  // namespace lvmd::volumes
