#include "lvmd/server/grpc_endpoint.hpp"

#include <fcntl.h>
#include <grpcpp/client_context.h>
#include <grpcpp/ext/proto_server_reflection_plugin.h>
#include <grpcpp/server_builder.h>
#include <grpcpp/server_posix.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <cstdint>
#include <utility>

#include "health.grpc.pb.h"
#include "lib/base/log.hpp"
#include "lvmd/server/peer_log.hpp"

namespace lvmd::server {
namespace {

// The delay before a retry after a transient error, such as running out of descriptors.
constexpr int kPauseMilliseconds = 100;
// Bounds the set of refused users. When the set is full, it is cleared and users are logged again.
constexpr std::size_t kMaxRefusedUids = 1024;

bool is_connection_error(int error) {
  return error == EAGAIN || error == EWOULDBLOCK || error == ECONNABORTED || error == EINTR;
}

}  // namespace

Result<std::unique_ptr<ConnectionAcceptor>> ConnectionAcceptor::open(
    UniqueFd socket, std::string path, std::vector<gid_t> allowed, PeerTable& peers,
    Metrics& metrics, std::function<void(UniqueFd)> connected) {
  // accept4() must not block when a client disconnects between poll() and accept4().
  const int flags = ::fcntl(socket.get(), F_GETFL);
  if (flags < 0 || ::fcntl(socket.get(), F_SETFL, flags | O_NONBLOCK) < 0)
    return fail_errno(errno, "O_NONBLOCK on the socket " + path);
  UniqueFd wakeup{::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)};
  if (!wakeup) return fail_errno(errno, "eventfd");
  return std::unique_ptr<ConnectionAcceptor>{
      new ConnectionAcceptor{std::move(socket), std::move(wakeup), std::move(path),
                             std::move(allowed), peers, metrics, std::move(connected)}};
}

ConnectionAcceptor::ConnectionAcceptor(UniqueFd socket, UniqueFd wakeup, std::string path,
                                       std::vector<gid_t> allowed, PeerTable& peers,
                                       Metrics& metrics, std::function<void(UniqueFd)> connected)
    : socket_(std::move(socket)),
      wakeup_(std::move(wakeup)),
      path_(std::move(path)),
      allowed_(std::move(allowed)),
      peers_(peers),
      metrics_(metrics),
      connected_(std::move(connected)),
      thread_([this] { run(); }) {}

ConnectionAcceptor::~ConnectionAcceptor() {
  const std::uint64_t one = 1;
  // The write can't fail: nothing else adds to this counter.
  [[maybe_unused]] const auto written = ::write(wakeup_.get(), &one, sizeof one);
  thread_.join();
}

void ConnectionAcceptor::run() {
  bool paused = false;
  for (;;) {
    // During a pause only the wake-up descriptor is polled.
    std::array<pollfd, 2> polled{pollfd{.fd = wakeup_.get(), .events = POLLIN, .revents = 0},
                                 pollfd{.fd = socket_.get(), .events = POLLIN, .revents = 0}};
    const int ready =
        ::poll(polled.data(), paused ? 1 : polled.size(), paused ? kPauseMilliseconds : -1);
    if (polled[0].revents != 0) return;
    paused = false;
    if (ready <= 0 || polled[1].revents == 0) continue;
    if (const auto accepted = accept_one(); !accepted) {
      log::warning(
          fmt::format("cannot accept connections at {}, so the server pauses for 100 ms: {}", path_,
                      accepted.error().message));
      paused = true;
    }
  }
}

Status ConnectionAcceptor::accept_one() {
  UniqueFd connection{::accept4(socket_.get(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC)};
  if (connection)
    admit(std::move(connection));
  else if (!is_connection_error(errno))
    return fail_errno(errno, "accept");
  return {};
}

void ConnectionAcceptor::admit(UniqueFd connection) {
  auto peer = peer_credentials(connection.get());
  if (!peer) return log::warning(fmt::format("{}: {}", path_, peer.error().message));
  if (!may_connect(*peer, allowed_)) return refuse(*peer);
  const uid_t uid = peer->uid;
  auto enrolled = peers_.enroll(std::move(connection), path_, std::move(*peer));
  if (!enrolled) return refuse_over_limit(uid, enrolled.error());
  over_limit_.erase(uid);
  connected_(std::move(*enrolled));
}

void ConnectionAcceptor::refuse_over_limit(uid_t uid, const Error& error) {
  metrics_.connection_refused("limit");
  // Logged once until a connection of this user is accepted again.
  if (over_limit_.insert(uid).second)
    peer_log::write(uid, log::Priority::kWarning, fmt::format("{}: {}", path_, error.message),
                    {{log::kPeerUid, fmt::format("{}", uid)}});
}

void ConnectionAcceptor::refuse(const PeerCredentials& peer) {
  metrics_.connection_refused("not_allowed");
  if (!refused_.insert(peer.uid).second) return;
  log::notice(
      fmt::format("refused uid {} (gid {}, pid {}) at {}: the user is neither root nor in a group "
                  "that may use this socket (logged once per uid)",
                  peer.uid, peer.gid, peer.pid, path_),
      {{log::kPeerPid, fmt::format("{}", peer.pid)}, {log::kPeerUid, fmt::format("{}", peer.uid)}});
  if (refused_.size() > kMaxRefusedUids) refused_.clear();
}

namespace {

// The idle timeout. It also closes connections whose client never sends the HTTP/2 preface, because
// gRPC applies no handshake timeout to connections accepted elsewhere. Clients reconnect silently.
constexpr int kMaxIdleMilliseconds = 5 * 60 * 1000;
// The limit applies per connection. The client queues further calls [P-SOCK-21].
constexpr int kMaxConcurrentStreams = 256;
// By default gRPC reads up to 4 MiB at once, and one read can overshoot the memory limit for
// incomplete requests by its own size.
constexpr int kReadChunk = 64 << 10;
// Clients may send keepalive pings this often, with or without a call.
constexpr int kMinPingIntervalMilliseconds = 5 * 1000;

}  // namespace

Result<std::unique_ptr<GrpcEndpoint>> GrpcEndpoint::start(
    const std::vector<grpc::Service*>& services, std::size_t request_bytes) {
  // The linker drops the library's static initialiser unless something refers to it, so the plugin
  // must be registered explicitly. Repeated calls have no effect.
  grpc::reflection::InitProtoReflectionServerBuilderPlugin();
  grpc::ServerBuilder builder;
  for (grpc::Service* const service : services) builder.RegisterService(service);
  // gRPC checks only the size of complete requests. IncompleteRequests limits the others.
  builder.SetMaxReceiveMessageSize(static_cast<int>(request_bytes));
  builder.AddChannelArgument(GRPC_ARG_TCP_MAX_READ_CHUNK_SIZE, kReadChunk);
  builder.AddChannelArgument(GRPC_ARG_HTTP2_BDP_PROBE, 0);
  builder.AddChannelArgument(GRPC_ARG_MAX_CONNECTION_IDLE_MS, kMaxIdleMilliseconds);
  builder.AddChannelArgument(GRPC_ARG_MAX_CONCURRENT_STREAMS, kMaxConcurrentStreams);
  builder.AddChannelArgument(GRPC_ARG_HTTP2_MIN_RECV_PING_INTERVAL_WITHOUT_DATA_MS,
                             kMinPingIntervalMilliseconds);
  builder.AddChannelArgument(GRPC_ARG_KEEPALIVE_PERMIT_WITHOUT_CALLS, 1);
  auto server = builder.BuildAndStart();
  if (server == nullptr) return fail(Code::kInternal, "gRPC could not build a server");
  return std::unique_ptr<GrpcEndpoint>{new GrpcEndpoint{std::move(server)}};
}

GrpcEndpoint::GrpcEndpoint(std::unique_ptr<grpc::Server> server)
    : server_(std::move(server)), self_channel_(server_->InProcessChannel({})) {}

void GrpcEndpoint::add(UniqueFd connection) {
  grpc::AddInsecureChannelFromFd(server_.get(), connection.release());
}

bool GrpcEndpoint::is_responsive(std::chrono::milliseconds limit) {
  const auto stub = ::grpc::health::v1::Health::NewStub(self_channel_);
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + limit);
  ::grpc::health::v1::HealthCheckResponse response;
  return stub->Check(&context, {}, &response).ok();
}

}  // namespace lvmd::server
