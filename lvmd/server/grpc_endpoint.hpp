// Accepts connections on Unix sockets, checks the peer's credentials, and passes them to gRPC.
#pragma once

#include <grpcpp/server.h>

#include <cstddef>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "lib/base/result.hpp"
#include "lib/base/unique_fd.hpp"
#include "lvmd/server/metrics.hpp"
#include "lvmd/server/peer_table.hpp"

namespace lvmd::server {

// Accepts connections on one listening socket, on a dedicated thread. The thread keeps running
// after connection errors and when the process runs out of file descriptors.
class ConnectionAcceptor {
 public:
  // Starts accepting on `socket`. `path` is used only in messages. Root and members of the
  // `allowed` Unix groups may connect. The acceptor makes each connection non-blocking, registers
  // it in `peers`, and calls `connected` on its own thread.
  [[nodiscard]] static Result<std::unique_ptr<ConnectionAcceptor>> open(
      UniqueFd socket, std::string path, std::vector<gid_t> allowed, PeerTable& peers,
      Metrics& metrics, std::function<void(UniqueFd)> connected);
  ConnectionAcceptor(const ConnectionAcceptor&) = delete;
  ConnectionAcceptor& operator=(const ConnectionAcceptor&) = delete;
  // Stops accepting. Connections in the backlog stay there for the next server process.
  ~ConnectionAcceptor();

 private:
  ConnectionAcceptor(UniqueFd socket, UniqueFd wakeup, std::string path, std::vector<gid_t> allowed,
                     PeerTable& peers, Metrics& metrics, std::function<void(UniqueFd)> connected);
  void run();
  // Fails only if the listening socket is broken or the process is out of descriptors or memory.
  [[nodiscard]] Status accept_one();
  void admit(UniqueFd connection);
  void refuse(const PeerCredentials& peer);
  void refuse_over_limit(uid_t uid, const Error& error);

  const UniqueFd socket_;
  const UniqueFd wakeup_;
  const std::string path_;
  const std::vector<gid_t> allowed_;
  PeerTable& peers_;
  Metrics& metrics_;
  const std::function<void(UniqueFd)> connected_;
  std::set<uid_t> refused_;
  std::set<uid_t> over_limit_;
  std::thread thread_;
};

// A gRPC server that serves connections accepted elsewhere. Thread-safe.
//
// It has no shutdown method, because gRPC's shutdown fails the remaining calls with CANCELLED,
// which lvmd reserves for cancellation by the caller [P-STOP-4]. Destroy an endpoint only if it has
// no connections. Otherwise, terminate the process with _Exit().
class GrpcEndpoint {
 public:
  // Serves `services` and gRPC reflection. The services must outlive the endpoint. A request larger
  // than `request_bytes` fails with ResourceExhausted [P-SOCK-20].
  [[nodiscard]] static Result<std::unique_ptr<GrpcEndpoint>> start(
      const std::vector<grpc::Service*>& services, std::size_t request_bytes);

  // Serves `connection`, a non-blocking stream socket.
  void add(UniqueFd connection);

  // Calls grpc.health.v1.Health.Check in-process. Returns whether it succeeds within `limit`.
  [[nodiscard]] bool is_responsive(std::chrono::milliseconds limit);

 private:
  explicit GrpcEndpoint(std::unique_ptr<grpc::Server> server);

  std::unique_ptr<grpc::Server> server_;
  // Reused for every probe, because gRPC 1.51 leaks memory with each in-process channel.
  std::shared_ptr<grpc::Channel> self_channel_;
};

}  // namespace lvmd::server
