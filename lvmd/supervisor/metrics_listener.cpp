#include "lvmd/supervisor/metrics_listener.hpp"

#include <fmt/format.h>

#include "lib/http/endpoint.hpp"
#include "lvmd/supervisor/listening_sockets.hpp"

namespace lvmd::supervisor {

Result<UniqueFd> open_metrics_listener(const config::MetricsAddress& address,
                                       std::optional<gid_t> group) {
  if (!address.path.empty())
    return listen_on({.key = "metrics-address", .path = address.path, .group = group});
  ASSIGN_OR_RETURN(auto socket, http::listen_at(to_string(address), "metrics-address"));
  return std::move(socket.fd);
}

Result<MetricsFlag> parse_metrics_flag(const std::string& value) {
  if (value.empty() || value == "0") return MetricsFlag{};
  std::string text = value;
  bool was_wildcard = false;
  for (const std::string_view everywhere : {"0.0.0.0:", "[::]:", ":"})
    if (text.starts_with(everywhere)) {
      text = fmt::format("127.0.0.1:{}", text.substr(everywhere.size()));
      was_wildcard = true;
      break;
    }
  auto address = config::parse_metrics_address(text);
  if (!address)
    return fail(Code::kInvalidArgument, "--metrics-bind-address: {}", address.error().message);
  return MetricsFlag{.address = std::move(*address), .was_wildcard = was_wildcard};
}

}  // namespace lvmd::supervisor
