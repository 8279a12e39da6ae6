// A gRPC connection to lvmd that tracks its calls in progress, so that a shutdown can cancel them.
#pragma once

#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>
#include <grpcpp/support/status.h>

#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "lib/base/result.hpp"
#include "lib/client/volume_service.hpp"

namespace lvmd::client {

// Metadata of the calls that create volumes [P-OWNER-2, P-TAG-10, P-XFER-25, P-SNAP-16].
inline constexpr const char* kOwnerKey = "lvmd-owner";
inline constexpr const char* kClaimKey = "lvmd-claim";
inline constexpr const char* kRestoreKey = "lvmd-restore";
inline constexpr const char* kBackupKey = "lvmd-backup";
// Metadata of RemoveLV [P-MOVE-9].
inline constexpr const char* kSpareKey = "lvmd-spare-of";

// Thread-safe. A failed call returns lvmd's code, message, reason and metadata. If the connection
// fails, the call returns Unavailable with the reason LVMD_UNREACHABLE.
class Connection {
 public:
  using Exchange = std::function<grpc::Status(grpc::ClientContext&)>;

  // Connects on first use and reconnects automatically. `timeout` applies to each call.
  Connection(std::string socket_path, std::chrono::milliseconds timeout);

  template <typename Service>
  [[nodiscard]] std::unique_ptr<typename Service::Stub> stub() const {
    return Service::NewStub(channel_);
  }

  // gRPC request metadata. An entry with an empty value is not sent.
  using Metadata = std::vector<std::pair<std::string, std::string>>;

  // Makes a unary call.
  template <typename Stub, typename Request, typename Response>
  [[nodiscard]] Result<Response> call(Stub& stub,
                                      grpc::Status (Stub::*method)(grpc::ClientContext*,
                                                                   const Request&, Response*),
                                      const Request& request, const Metadata& metadata = {}) {
    Response response;
    const Status called = exchange([&](grpc::ClientContext& context) {
      for (const auto& [key, value] : metadata)
        if (!value.empty()) context.AddMetadata(key, value);
      return (stub.*method)(&context, request, &response);
    });
    RETURN_IF_ERROR(called);
    return response;
  }

  // Runs a function that makes any kind of call, with the connection's timeout.
  [[nodiscard]] Status exchange(const Exchange& exchange);

  // Like exchange(), but without a timeout. Use it for long-lived streams.
  [[nodiscard]] Status exchange_without_timeout(const Exchange& exchange);

  // Like exchange_without_timeout(), and calls `callback` with each message of the stream that
  // `open` returns, and with the context that cancels the stream. Returns Unavailable if the first
  // message, which lvmd sends at once [P-WATCH-1], takes more than 30 s.
  template <typename Message, typename Open, typename Callback>
  [[nodiscard]] Status watch_stream(const Open& open, const Callback& callback) {
    bool is_first = true;
    const Status ended = exchange_without_timeout([&](grpc::ClientContext& context) {
      const auto stream = open(context);
      std::jthread deadline = start_first_message_timer(context);
      for (Message state; stream->Read(&state);) {
        if (std::exchange(is_first, false)) deadline.request_stop();
        callback(state, context);
      }
      deadline.request_stop();
      return stream->Finish();
    });
    return is_first ? map_first_message_timeout(ended) : ended;
  }

  // Makes all current and future calls return Cancelled.
  void cancel_all();
  [[nodiscard]] bool is_cancelled() const;

  [[nodiscard]] const std::string& socket_path() const { return socket_path_; }

 private:
  [[nodiscard]] Status run(grpc::ClientContext& context, const Exchange& exchange);
  // Starts a thread that cancels the call after 30 s unless it is stopped. `context` must outlive
  // it.
  [[nodiscard]] static std::jthread start_first_message_timer(grpc::ClientContext& context);
  // Converts the cancellation by that thread to Unavailable. Returns any other status unchanged.
  [[nodiscard]] Status map_first_message_timeout(const Status& ended) const;

  const std::string socket_path_;
  const std::chrono::milliseconds timeout_;
  const std::shared_ptr<grpc::Channel> channel_;
  mutable std::mutex mutex_;
  std::set<grpc::ClientContext*> active_;
  bool cancelled_ = false;
};

// Returns a request in which the name and the device class of the volume are set.
template <typename Request>
[[nodiscard]] Request make_volume_request(const VolumeName& volume) {
  Request request;
  request.set_name(volume.name);
  request.set_device_class(volume.device_class);
  return request;
}

// Returns the actual size. Without attributes it calls CreateLV, which every lvmd has. Otherwise it
// calls CreateVolume, for which an older lvmd returns Unimplemented.
[[nodiscard]] Result<Quantity> create_volume(Connection& lvmd, const NewVolume& wanted);

}  // namespace lvmd::client
