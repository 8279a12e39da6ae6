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

namespace lvmd::supervisor {

struct SocketSpec {
  // The lvmd.yaml key that sets the path. Used in messages.
  std::string key = "socket-name";
  std::string path;
  // The Unix group that may connect. If unset, only root may connect.
  std::optional<gid_t> group;
  // The mode for missing parent directories. If 0, lvmd does not create them.
  mode_t directory_mode = 0;
};

// Creates a listening socket with mode 0660, and replaces a stale socket file. Returns
// FailedPrecondition if another process listens on the path or the file is not a socket.
[[nodiscard]] Result<UniqueFd> listen_on(const SocketSpec& spec);

// Returns one socket per spec, in order. Uses the socket that systemd passed for the path
// (LISTEN_FDS), or else calls listen_on(). Logs a warning about unexpected sockets. Call it once.
[[nodiscard]] Result<std::vector<UniqueFd>> open_listening_sockets(
    std::span<const SocketSpec> specs);

}  // namespace lvmd::supervisor
