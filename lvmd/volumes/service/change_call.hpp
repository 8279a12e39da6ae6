// Forwards an RPC that changes a volume to the worker, the process that runs the LVM commands.
#pragma once

#include <string_view>

#include "lvmd/model/membership.hpp"
#include "lvmd/server/host.hpp"
#include "lvmd/server/pending_call.hpp"
#include "lvmd/server/rpc.hpp"
#include "lvmd/volumes/service/backend.hpp"
#include "lvmd/volumes/service/request_checks.hpp"

namespace lvmd::volumes {

// The gRPC metadata of CreateLVSnapshot with the id of a backup [P-SNAP-16].
inline constexpr const char* kBackupMetadata = "lvmd-backup";

// The call's result is the changed volume, or nullopt after a removal.
using ChangeCall = server::PendingCall<ChangeResult::value_type>;

[[nodiscard]] inline model::Caller caller_of(const server::CallRecord& record) {
  return record.is_from_root() ? model::Caller::kRoot : model::Caller::kUnprivileged;
}

// Queues the change for the worker of its volume group, and completes the call with the result.
// Fails with Unavailable if a reload has removed the volume group or lvmd is shutting down.
// `method` is the name of the RPC, `record` is its entry for the log and the metrics, and `fill`
// builds the response from the result. A new volume gets the tags in the call's metadata.
// Thread-safe.
[[nodiscard]] server::UnaryReactor* submit_change(Backend& backend, server::Host& host,
                                                  server::Context& context,
                                                  server::CallRecord record,
                                                  std::string_view method, CheckedChange change,
                                                  ChangeCall::Fill fill);

// The whole handler of such an RPC. The overload of check() for `Request` validates it, and also
// gets `extra`.
template <typename Request, typename... Extra>
[[nodiscard]] server::UnaryReactor* handle_change(
    Backend& backend, server::Host& host, std::string_view method, server::Context& context,
    const Request& request, ChangeCall::Fill fill = [](const ChangeResult::value_type&) {},
    Extra... extra) {
  server::CallRecord record = host.record(method, context, log::Priority::kInfo);
  if constexpr (requires { request.name(); }) record.set_volume(request.name());
  return guarded(context, record, [&]() -> server::UnaryReactor* {
    auto checked = check(*backend.catalog(), request, extra...);
    if (!checked) return respond(context, record, std::unexpected(checked.error()));
    return submit_change(backend, host, context, record, method, std::move(*checked),
                         std::move(fill));
  });
}

}  // namespace lvmd::volumes
