// Implements grpc.health.v1.Health. lvmd does not use gRPC's built-in implementation, because
// reflection cannot describe it and its streams delay shutdown.
#pragma once

#include <string>
#include <string_view>

#include "health.grpc.pb.h"
#include "lib/base/result.hpp"
#include "lvmd/server/broadcast.hpp"
#include "lvmd/server/host.hpp"
#include "lvmd/server/rpc.hpp"

namespace lvmd::server {

using HealthMessage = ::grpc::health::v1::HealthCheckResponse;

struct HealthReport {
  bool serves = false;
  // The reason for NOT_SERVING, or any warnings if the status is SERVING. May be empty.
  std::string reason;
};

// Supplies the health of each service. Thread-safe.
class HealthSource {
 public:
  // Returns NotFound for an unknown service name [P-HEALTH-3].
  [[nodiscard]] virtual Result<HealthReport> check(std::string_view service) const = 0;
  // Returns the stream of status updates for the service, which reports SERVICE_UNKNOWN for an
  // unknown name. The reference is valid for the lifetime of the source.
  [[nodiscard]] virtual Broadcast<HealthMessage>& statuses(std::string_view service) = 0;

 protected:
  ~HealthSource() = default;
};

class HealthService final : public ::grpc::health::v1::Health::CallbackService {
 public:
  // `source` and `host` must outlive the service.
  HealthService(HealthSource& source, Host& host) : source_(source), host_(host) {}

  // Returns HealthReport::reason in the trailing metadata "lvmd-reason" [P-HEALTH-6].
  UnaryReactor* Check(Context* context, const ::grpc::health::v1::HealthCheckRequest* request,
                      HealthMessage* response) override;
  grpc::ServerWriteReactor<HealthMessage>* Watch(
      Context* context, const ::grpc::health::v1::HealthCheckRequest* request) override;

 private:
  HealthSource& source_;
  Host& host_;
};

}  // namespace lvmd::server
