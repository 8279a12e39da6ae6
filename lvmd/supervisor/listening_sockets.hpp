// Opens lvmd's listening sockets, or receives them from systemd [P-SOCK-1 to P-SOCK-8, P-CSI-1,
// P-CSI-2].
#pragma once

#include <sys/types.h>

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "lib/base/result.hpp"
#include "lib/base/unique_fd.hpp"
#include "lvmd/config/metrics_address.hpp"

namespace lvmd::supervisor {

// Opens the metrics socket for the server, whose sandbox forbids TCP sockets. A Unix socket has
// mode 0660 and belongs to `group`, or to root if that is unset. Any local user can reach a TCP
// port.
[[nodiscard]] Result<UniqueFd> open_metrics_listener(const config::MetricsAddress& address,
                                                     std::optional<gid_t> group);

// The value of TopoLVM's flag --metrics-bind-address (P-CLI-8).
struct MetricsFlag {
  // Unset if the flag disables metrics ("" or "0").
  std::optional<config::MetricsAddress> address;
  // True if the flag had a wildcard address (":8080"), which was replaced with 127.0.0.1.
  bool was_wildcard = false;
};

// Returns InvalidArgument if the value is not an address, or is reachable from other hosts.
[[nodiscard]] Result<MetricsFlag> parse_metrics_flag(const std::string& value);

inline constexpr const char* kCsiSocketUnit = "lvmd-csi.socket";

// Returns the paths on which a systemd socket unit is configured to listen. Returns nullopt if the
// unit does not exist or systemd is not running. Blocks for at most a few seconds.
[[nodiscard]] std::optional<std::vector<std::string>> paths_of_socket_unit(const std::string& unit);

// Checks that `paths`, on which `unit` listens, include all `needed` paths [P-CLI-10]. If not,
// returns a message with the systemd drop-in that corrects the unit. Has no side effects.
[[nodiscard]] std::optional<std::string> compare_with_socket_unit(
    const std::string& unit, const std::vector<std::string>& needed,
    const std::vector<std::string>& paths);

struct SocketSpec {
  // The lvmd.yaml key that sets the path. Used in messages.
  std::string key = "socket-name";
  std::string path;
  // The Unix group that may connect. If unset, only root may connect.
  std::optional<gid_t> group;
  // The systemd unit that must provide this socket. Empty if lvmd may create the socket itself.
  std::string unit{};
  // The mode for missing parent directories. If 0, lvmd does not create them.
  mode_t directory_mode = 0;
};

// Creates a listening socket with mode 0660, and replaces a stale socket file. Returns
// FailedPrecondition if another process listens on the path or the file is not a socket.
[[nodiscard]] Result<UniqueFd> listen_on(const SocketSpec& spec);

// Returns one socket per spec, in order. Uses the socket that systemd passed for the path
// (LISTEN_FDS), or else calls listen_on(). Returns FailedPrecondition if systemd passed sockets,
// but none for a spec that has a `unit`. Logs a warning about unexpected sockets. Call it once.
[[nodiscard]] Result<std::vector<UniqueFd>> open_listening_sockets(
    std::span<const SocketSpec> specs);

}  // namespace lvmd::supervisor
