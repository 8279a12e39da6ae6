// The socket on which lvmd serves its metrics.
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>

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

}  // namespace lvmd::supervisor
