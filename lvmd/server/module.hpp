// The interface between lvmd-server and its modules. Each module provides gRPC services for one
// feature, such as volumes or mounts.
#pragma once

#include <grpcpp/impl/service_type.h>
#include <prometheus/metric_family.h>

#include <cstdint>
#include <memory>
#include <vector>

#include "internal/control.pb.h"
#include "lib/base/result.hpp"
#include "lvmd/ipc/channel.hpp"
#include "lvmd/server/health_service.hpp"

namespace lvmd::server {

// A message from the supervisor (the parent process), with the file descriptors that it carries.
using SupervisorFrame = ipc::Channel::Received<internal::ControlFrame>;

// Returns the frame's file descriptor as a channel. Returns InvalidArgument unless the frame
// carries exactly one descriptor.
[[nodiscard]] Result<ipc::Channel> extract_channel(SupervisorFrame& frame);

// The Unix sockets on which the server serves gRPC.
enum class SocketKind : std::uint8_t {
  // The read-write socket, which also offers the calls that make changes.
  kFull,
  // More Unix groups may connect to this socket, so it offers only calls that read.
  kReadOnly,
  // The CSI Node service for kubelet. Only root may connect.
  kCsi,
  // kubelet's plugin registration service. Only root may connect.
  kRegistration,
};

// The server calls handle() and reconfigure() on the thread that reads the supervisor's channel,
// and metrics() on the thread of the metrics endpoint. It calls the other methods on its main
// thread, in the order of their declarations.
class Module {
 public:
  virtual ~Module() = default;

  // Returns the services for a socket of this kind. They live as long as the module.
  [[nodiscard]] virtual std::vector<grpc::Service*> services(SocketKind kind) = 0;

  // Prepares for calls, which may arrive once every module has started. It may block for a bounded
  // time, but not after stop_waiting(). If it returns an error, the server exits.
  [[nodiscard]] virtual Status start() { return {}; }
  // Interrupts start(), because the supervisor is stopping the server or has exited. Thread-safe.
  virtual void stop_waiting() {}

  // Handles the frame and returns true if it belongs to this module.
  [[nodiscard]] virtual Result<bool> handle(SupervisorFrame& /*frame*/) { return false; }
  // Applies the new configuration. Calls in flight keep using the previous one.
  [[nodiscard]] virtual Status reconfigure(const internal::Configuration& /*configuration*/) {
    return {};
  }
  // Called when the supervisor has exited. Pending requests to it will get no response.
  virtual void supervisor_lost() {}

  [[nodiscard]] virtual std::vector<prometheus::MetricFamily> metrics() { return {}; }

  // Called when lvmd shuts down. Fails all streams with `reason`. Also fails the calls that wait
  // for an operation that outlives lvmd, such as a mount.
  virtual void stop(const Error& /*reason*/) {}
  // Fails every pending call with `reason`, because the supervisor has exited.
  virtual void end_calls(const Error& /*reason*/) {}
  // Stops the module's threads and closes its channels. No callback runs after this returns.
  virtual void detach() {}
};

class Host;

// The modules of this server. A module may refer to modules before it.
class Modules {
 public:
  Modules(std::vector<std::unique_ptr<Module>> modules, HealthSource& health)
      : modules_(std::move(modules)), health_(&health) {}
  Modules(const Modules&) = delete;
  Modules& operator=(const Modules&) = delete;
  Modules(Modules&&) = default;
  Modules& operator=(Modules&&) = delete;
  ~Modules() {
    // All modules are detached before any is destroyed, because a callback of one module may call
    // another.
    for (const auto& module : modules_) module->detach();
    while (!modules_.empty()) modules_.pop_back();
  }

  [[nodiscard]] auto begin() const { return modules_.begin(); }
  [[nodiscard]] auto end() const { return modules_.end(); }
  [[nodiscard]] HealthSource& health() const { return *health_; }

 private:
  std::vector<std::unique_ptr<Module>> modules_;
  HealthSource* health_;
};

// Creates the modules. Returns InvalidArgument if `setup` is invalid. `host` must outlive them.
using MakeModules = Result<Modules> (*)(Host& host, const internal::ServerSetup& setup);

// Defined in lvmd/programs/server_modules.cpp.
[[nodiscard]] Result<Modules> make_modules(Host& host, const internal::ServerSetup& setup);

}  // namespace lvmd::server
