#include "lvmd/server/peer_table.hpp"

#include <fcntl.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "lib/base/parse_number.hpp"

namespace lvmd::server {
namespace {

Result<std::vector<gid_t>> peer_groups(int socket) {
  // If the buffer is too small, the kernel returns the required size.
  std::vector<gid_t> groups(32);
  for (;;) {
    auto size = static_cast<socklen_t>(groups.size() * sizeof(gid_t));
    if (::getsockopt(socket, SOL_SOCKET, SO_PEERGROUPS, groups.data(), &size) == 0) {
      groups.resize(size / sizeof(gid_t));
      return groups;
    }
    if (errno != ERANGE || size / sizeof(gid_t) <= groups.size())
      return fail_errno(errno, "SO_PEERGROUPS of a connection");
    groups.resize(size / sizeof(gid_t));
  }
}

}  // namespace

Result<PeerCredentials> peer_credentials(int socket) {
  ucred credentials{};
  socklen_t size = sizeof credentials;
  if (::getsockopt(socket, SOL_SOCKET, SO_PEERCRED, &credentials, &size) != 0)
    return fail_errno(errno, "SO_PEERCRED of a connection");
  ASSIGN_OR_RETURN(auto groups, peer_groups(socket));
  return PeerCredentials{.pid = credentials.pid,
                         .uid = credentials.uid,
                         .gid = credentials.gid,
                         .groups = std::move(groups)};
}

bool may_connect(const PeerCredentials& peer, std::span<const gid_t> allowed) {
  const auto is_allowed = [allowed](gid_t group) { return std::ranges::contains(allowed, group); };
  return peer.uid == 0 || is_allowed(peer.gid) || std::ranges::any_of(peer.groups, is_allowed);
}

std::size_t PeerTable::open_connections(const std::string& socket, uid_t uid) const {
  std::size_t count = 0;
  // gRPC closes the descriptors without notice, so only fcntl() shows which are still open.
  for (const auto& [fd, known] : connections_)
    if (known.peer.uid == uid && known.socket == socket && ::fcntl(fd, F_GETFD) >= 0) ++count;
  return count;
}

Result<UniqueFd> PeerTable::enroll(UniqueFd connection, const std::string& socket,
                                   PeerCredentials peer) {
  const std::lock_guard lock{mutex_};
  if (open_connections(socket, peer.uid) >= per_uid_)
    return fail(Code::kResourceExhausted,
                "uid {} has {} connections open, which is the limit per user and socket: closed "
                "the new connection from pid {}",
                peer.uid, per_uid_, peer.pid);
  // Take the lowest free number from next_ on, and wrap around if there is none.
  for (const int from : {next_, first_}) {
    UniqueFd moved{::fcntl(connection.get(), F_DUPFD_CLOEXEC, from)};
    if (!moved && errno != EMFILE && errno != EINVAL) return fail_errno(errno, "F_DUPFD_CLOEXEC");
    if (!moved || moved.get() >= end_) continue;
    next_ = moved.get() + 1 < end_ ? moved.get() + 1 : first_;
    connections_.insert_or_assign(moved.get(),
                                  Connection{.socket = socket, .peer = std::move(peer)});
    return moved;
  }
  return fail(Code::kResourceExhausted,
              "{} connections are open, which is the limit: closed the new connection",
              end_ - first_);
}

std::optional<PeerCredentials> PeerTable::find(std::string_view name) const {
  constexpr std::string_view kPrefix = "fd:";
  if (!name.starts_with(kPrefix)) return std::nullopt;
  name.remove_prefix(kPrefix.size());
  const auto fd = parse_number<int>(name);
  if (!fd) return std::nullopt;
  const std::lock_guard lock{mutex_};
  const auto found = connections_.find(*fd);
  if (found == connections_.end()) return std::nullopt;
  return found->second.peer;
}

}  // namespace lvmd::server
