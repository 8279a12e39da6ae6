#include "lvmd/server/serve.hpp"

#include <prometheus/text_serializer.h>
#include <sys/resource.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdlib>
#include <iterator>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "lib/base/log.hpp"
#include "lib/base/reason.hpp"
#include "lib/http/endpoint.hpp"
#include "lvmd/server/control.hpp"
#include "lvmd/server/grpc_endpoint.hpp"
#include "lvmd/server/health_service.hpp"
#include "lvmd/server/host.hpp"
#include "lvmd/server/incomplete_requests.hpp"
#include "lvmd/server/module.hpp"
#include "lvmd/server/peer_log.hpp"
#include "lvmd/server/peer_table.hpp"

namespace lvmd::server {
namespace {

using namespace std::chrono_literals;

// A pause or an overload of the host can use up the timeout of a health check, and the supervisor
// does not repeat its ping. So the attempts together last longer than the supervisor waits.
constexpr auto kSelfCheckTimeout = 4s;
constexpr int kSelfCheckAttempts = 4;
// How often a shutdown that waits for calls checks that the supervisor is still running.
constexpr auto kStopInterval = 500ms;
// How long the server waits for the last responses to be sent before it exits.
constexpr auto kLastResponsesTimeout = 500ms;

constexpr int kWantedConnections = 4096;
// The lower numbers include a channel to each running mounter.
constexpr int kFirstConnectionNumber = 768;

// gRPC's default, set explicitly because it is documented [P-WIRE-7].
constexpr std::size_t kLargestRequest = 4U << 20U;
// For sockets whose requests contain only short names.
constexpr std::size_t kLargestRead = 64U << 10U;
// The memory limits for incomplete requests [P-SOCK-25]. Each socket has its own, so that read-only
// clients cannot disconnect clients that change volumes.
constexpr std::size_t kFullBuffer = 128U << 20U;
constexpr std::size_t kReadOnlyBuffer = 64U << 20U;
// kubelet is one client, with one call for each volume.
constexpr std::size_t kKubeletBuffer = 16U << 20U;

// Reserves as many descriptor numbers for connections as RLIMIT_NOFILE permits. The low numbers
// remain for other uses.
PeerTable make_peer_table() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) limit.rlim_cur = limit.rlim_max = 1024;
  constexpr rlim_t kWanted = kFirstConnectionNumber + kWantedConnections;
  if (limit.rlim_cur < kWanted && limit.rlim_cur < limit.rlim_max) {
    limit.rlim_cur = std::min(kWanted, limit.rlim_max);
    if (::setrlimit(RLIMIT_NOFILE, &limit) != 0) {
      log::warning("the limit of open files can't be raised: " +
                   errno_error(errno, "setrlimit").message);
      ::getrlimit(RLIMIT_NOFILE, &limit);
    }
  }
  const int end = static_cast<int>(std::min(kWanted, limit.rlim_cur));
  return PeerTable{std::min(kFirstConnectionNumber, end / 2), end};
}

// Returns nullopt for a socket that does not serve gRPC, such as the metrics socket.
std::optional<SocketKind> kind_of(internal::ListeningSocket::Kind kind) {
  if (kind == internal::ListeningSocket::FULL) return SocketKind::kFull;
  if (kind == internal::ListeningSocket::READ_ONLY) return SocketKind::kReadOnly;
  if (kind == internal::ListeningSocket::CSI) return SocketKind::kCsi;
  if (kind == internal::ListeningSocket::REGISTRATION) return SocketKind::kRegistration;
  return std::nullopt;
}

struct RequestLimits {
  std::size_t request_bytes = kLargestRequest;
  // The total for the incomplete requests of all connections.
  std::size_t incomplete_bytes = kFullBuffer;
};

RequestLimits limits_of(SocketKind kind) {
  switch (kind) {
    case SocketKind::kFull:
      break;
    case SocketKind::kReadOnly:
      return {.request_bytes = kLargestRead, .incomplete_bytes = kReadOnlyBuffer};
    case SocketKind::kCsi:
      return {.request_bytes = kLargestRequest, .incomplete_bytes = kKubeletBuffer};
    case SocketKind::kRegistration:
      return {.request_bytes = kLargestRead, .incomplete_bytes = kKubeletBuffer};
  }
  return {};
}

// The sockets and services for clients. The order of the members matters for their destruction.
class Frontend {
 public:
  Frontend(Host& host, PeerTable& peers, const Modules& modules)
      : host_(host),
        peers_(peers),
        modules_(modules),
        health_service_(modules.health(), host),
        incomplete_requests_([this](const auto& ended) { connection_ended(ended); }) {
    incomplete_requests_.install();
  }

  // Returns InvalidArgument unless the setup has exactly one socket of kind FULL.
  [[nodiscard]] Status open(Setup setup) {
    const auto& descriptions = setup.message.listening_sockets();
    // All endpoints start before the first connection is accepted.
    for (const internal::ListeningSocket& description : descriptions)
      if (const auto kind = kind_of(description.kind())) RETURN_IF_ERROR(start(*kind));
    if (!endpoints_.contains(SocketKind::kFull))
      return fail(Code::kInvalidArgument, "the server's setup has no read-write socket");
    for (int i = 0; i < descriptions.size(); ++i)
      RETURN_IF_ERROR(
          accept(descriptions[i], std::move(setup.sockets[static_cast<std::size_t>(i)])));
    return {};
  }

  void refuse_new() {
    acceptors_.clear();
    host_.calls().close();
  }

  [[nodiscard]] bool is_responsive() {
    for (int attempt = 0; attempt < kSelfCheckAttempts; ++attempt)
      if (endpoints_.at(SocketKind::kFull)->is_responsive(kSelfCheckTimeout)) return true;
    return false;
  }

 private:
  [[nodiscard]] Status start(SocketKind kind) {
    std::vector<grpc::Service*> services{&health_service_};
    for (const auto& module : modules_)
      std::ranges::copy(module->services(kind), std::back_inserter(services));
    ASSIGN_OR_RETURN(auto endpoint, GrpcEndpoint::start(services, limits_of(kind).request_bytes));
    if (!endpoints_.emplace(kind, std::move(endpoint)).second)
      return fail(Code::kInvalidArgument, "the server's setup has two sockets of one kind");
    return {};
  }

  [[nodiscard]] Status accept(const internal::ListeningSocket& description, UniqueFd socket) {
    if (description.kind() == internal::ListeningSocket::METRICS)
      return open_metrics(std::move(socket));
    const auto kind = kind_of(description.kind());
    if (!kind)
      return fail(Code::kInvalidArgument, "the server's setup has a socket of unknown kind");
    GrpcEndpoint& endpoint = *endpoints_.at(*kind);
    ASSIGN_OR_RETURN(auto acceptor,
                     ConnectionAcceptor::open(
                         std::move(socket), description.path(),
                         {description.group_ids().begin(), description.group_ids().end()}, peers_,
                         host_.metrics(),
                         [this, &endpoint,
                          limit = IncompleteRequests::Limit{
                              .path = description.path(),
                              .bytes = limits_of(*kind).incomplete_bytes}](UniqueFd connection) {
                           incomplete_requests_.begin(connection.get(), limit);
                           endpoint.add(std::move(connection));
                         }));
    acceptors_.push_back(std::move(acceptor));
    return {};
  }

  void connection_ended(const IncompleteRequests::Ended& ended) {
    host_.metrics().connection_refused("memory");
    const auto peer =
        peers_.find(fmt::format("fd:{}", ended.connection)).value_or(PeerCredentials{});
    peer_log::write(
        peer.uid, log::Priority::kWarning,
        fmt::format("{}: closed the connection of pid {}, because its incomplete requests take {} "
                    "bytes and the socket has exceeded its limit of {} bytes",
                    ended.limit.path, peer.pid, ended.bytes, ended.limit.bytes),
        {{log::kPeerPid, fmt::format("{}", peer.pid)},
         {log::kPeerUid, fmt::format("{}", peer.uid)}});
  }

  [[nodiscard]] Status open_metrics(UniqueFd socket) {
    ASSIGN_OR_RETURN(metrics_, http::Endpoint::open(std::move(socket),
                                                    {{"/metrics", [this] {
                                                        return http::Page{
                                                            .text = metrics_text(),
                                                            .type = http::kMetricsContentType};
                                                      }}}));
    return {};
  }

  [[nodiscard]] std::string metrics_text() const {
    auto families = host_.metrics().collect();
    for (const auto& module : modules_)
      std::ranges::move(module->metrics(), std::back_inserter(families));
    return prometheus::TextSerializer{}.Serialize(families);
  }

  Host& host_;
  PeerTable& peers_;
  const Modules& modules_;
  HealthService health_service_;
  IncompleteRequests incomplete_requests_;
  std::map<SocketKind, std::unique_ptr<GrpcEndpoint>> endpoints_;
  std::vector<std::unique_ptr<ConnectionAcceptor>> acceptors_;
  std::unique_ptr<http::Endpoint> metrics_;
};

Status send_ready(Host& host) {
  internal::ChildEvent event;
  event.mutable_ready();
  return host.send(event);
}

// Exits without shutting down gRPC (see GrpcEndpoint). Remaining calls lose their connections,
// which clients report as UNAVAILABLE.
[[noreturn]] void exit_process() {
  peer_log::report_suppressed();
  log::info("stopped");
  std::_Exit(EXIT_SUCCESS);
}

}  // namespace

Status serve(ipc::Channel& control, MakeModules make_modules) {
  ASSIGN_OR_RETURN(auto setup, receive_setup(control));
  PeerTable peers = make_peer_table();
  Host host{control, peers};
  for (const internal::Restarts& child : setup.message.restarts())
    host.metrics().set_restarts(child.child(), child.count());
  ASSIGN_OR_RETURN(auto modules, make_modules(host, setup.message));
  Frontend frontend{host, peers, modules};
  Control control_reader{control, host, modules};
  for (const auto& module : modules) RETURN_IF_ERROR(module->start());
  RETURN_IF_ERROR(frontend.open(std::move(setup)));
  // If the frame cannot be sent, the supervisor has exited, and the state becomes kDisconnected.
  if (send_ready(host)) log::info("serving");
  control_reader.set_liveness_probe([&frontend] { return frontend.is_responsive(); });
  while (control_reader.wait(Control::RunState::kRun, 24h) == Control::RunState::kRun) continue;
  control_reader.set_liveness_probe({});

  frontend.refuse_new();
  const Error stopping =
      make_error(Code::kUnavailable, "lvmd is stopping").because(reason::kStopping);
  for (const auto& module : modules) module->stop(stopping);
  while (!host.calls().wait_until_empty(kStopInterval))
    if (control_reader.wait(Control::RunState::kStop, 0ms) != Control::RunState::kStop) break;
  // Without the supervisor, no process will complete the pending calls.
  if (control_reader.wait(Control::RunState::kStop, 0ms) == Control::RunState::kDisconnected)
    for (const auto& module : modules) module->end_calls(stopping);
  static_cast<void>(host.calls().wait_until_empty(kLastResponsesTimeout));
  static_cast<void>(host.streams().wait_until_empty(kLastResponsesTimeout));
  exit_process();
}

}  // namespace lvmd::server
