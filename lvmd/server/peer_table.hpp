// Identifies the client of an RPC by its Unix credentials, and decides who may connect [P-SOCK-4].
#pragma once

#include <sys/types.h>

#include <cstddef>
#include <map>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/result.hpp"
#include "lib/base/unique_fd.hpp"

namespace lvmd::server {

// The credentials that the kernel recorded when the client connected.
struct PeerCredentials {
  pid_t pid = 0;
  uid_t uid = 0;
  gid_t gid = 0;
  // The supplementary groups. For a pod, they include its fsGroup and supplementalGroups.
  std::vector<gid_t> groups;

  friend bool operator==(const PeerCredentials&, const PeerCredentials&) = default;
};

// `socket` must be a connected Unix stream socket.
[[nodiscard]] Result<PeerCredentials> peer_credentials(int socket);

// Returns true for root, and for a user whose primary or supplementary group is in `allowed`.
[[nodiscard]] bool may_connect(const PeerCredentials& peer, std::span<const gid_t> allowed);

// The maximum number of open connections per user and listening socket [P-SOCK-22]. Each socket
// counts separately, because kubelet and administrators both connect as root.
inline constexpr std::size_t kMaxConnectionsPerUid = 256;

// Maps connections to credentials. gRPC identifies a connection only as "fd:N", so the table moves
// each connection to a descriptor number that is not reused soon. It keeps one entry per number.
// Thread-safe.
class PeerTable {
 public:
  // Assigns the descriptor numbers in [first, end) round-robin. Nothing else in the process may use
  // descriptors in this range.
  PeerTable(int first, int end, std::size_t per_uid = kMaxConnectionsPerUid)
      : first_(first), end_(end), per_uid_(per_uid), next_(first) {}

  // Moves the connection to a descriptor number in the range and records its peer. `socket` is the
  // path of the listening socket. Returns ResourceExhausted if no number is free, or if the user
  // already has `per_uid` connections to that socket.
  [[nodiscard]] Result<UniqueFd> enroll(UniqueFd connection, const std::string& socket,
                                        PeerCredentials peer);

  // Looks up a connection by the value of grpc::ServerContext::peer(). Returns nullopt if unknown.
  [[nodiscard]] std::optional<PeerCredentials> find(std::string_view name) const;

 private:
  const int first_;
  const int end_;
  const std::size_t per_uid_;
  struct Connection {
    std::string socket;
    PeerCredentials peer;
  };

  [[nodiscard]] std::size_t open_connections(const std::string& socket, uid_t uid) const;

  mutable std::mutex mutex_;
  int next_;
  std::map<int, Connection> connections_;
};

}  // namespace lvmd::server
