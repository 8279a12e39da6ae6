// A minimal HTTP/1 server for health probes and metrics.
// docs/internals/adr/0007-metrics-endpoint.md explains why lvmd does not use a library.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "lib/base/result.hpp"
#include "lib/base/unique_fd.hpp"

namespace lvmd::http {

// The content type of Prometheus' text format.
inline constexpr std::string_view kMetricsContentType = "text/plain; version=0.0.4; charset=utf-8";

struct Page {
  // Selects the HTTP status: 200 if true, 503 if false.
  bool is_ok = true;
  // The body; ends with a newline.
  std::string text;
  std::string_view type = "text/plain; charset=utf-8";
};

// Maps each path ("/healthz") to a handler, which is called for every request.
using Pages = std::map<std::string, std::function<Page()>, std::less<>>;

// Returns a complete response with status 500.
[[nodiscard]] std::string internal_error_response();

// Returns the complete response to a request. `head` is the request line, the headers and the empty
// line. GET and HEAD of a known path return the page. Other requests get status 400, 404 or 405.
// The response has "Connection: close". Exceptions from the handler propagate.
[[nodiscard]] std::string http_response(std::string_view head, const Pages& pages);

struct ListeningSocket {
  UniqueFd fd;
  std::uint16_t port = 0;
};

// Opens a listening TCP socket. `address` is "IP:PORT", "[::1]:PORT", or ":PORT" for all
// interfaces. Port 0 selects a free port. Returns InvalidArgument for any other form. If the port
// cannot be opened, the message begins with `what` and the address.
[[nodiscard]] Result<ListeningSocket> listen_at(const std::string& address,
                                                std::string_view what = "cannot listen on");

// The server. One thread serves all connections with non-blocking I/O, so a slow client delays no
// other. While kMaxConnections are open, further ones wait in the listen backlog.
class Endpoint {
 public:
  static constexpr std::size_t kMaxConnections = 64;
  static constexpr std::size_t kMaxHeaderBytes = 8192;
  // Measured from accept() to the last byte of the response.
  static constexpr std::chrono::seconds kConnectionTimeout{3};

  // `socket` must be listening. The server's thread calls the handlers in `pages`. If one throws,
  // the server logs it and responds with status 500. Returns Internal if the setup fails.
  [[nodiscard]] static Result<std::unique_ptr<Endpoint>> open(UniqueFd socket, Pages pages);
  Endpoint(const Endpoint&) = delete;
  Endpoint& operator=(const Endpoint&) = delete;
  // Closes all connections and joins the thread.
  ~Endpoint();

 private:
  using Clock = std::chrono::steady_clock;

  struct Connection {
    UniqueFd fd;
    Clock::time_point deadline;
    std::string head{};
    // The unsent part of the response. Empty until the request headers are complete.
    std::string response{};
  };

  Endpoint(UniqueFd socket, UniqueFd wakeup, Pages pages);
  void run();
  [[nodiscard]] int timeout() const;
  void accept_one();
  // False if the connection has ended.
  [[nodiscard]] bool advance(Connection& connection) const;
  [[nodiscard]] bool receive(Connection& connection) const;
  [[nodiscard]] static bool send(Connection& connection);

  const UniqueFd socket_;
  const UniqueFd wakeup_;
  const Pages pages_;
  std::vector<Connection> connections_;
  // True if accept() failed, for example with EMFILE. The thread retries after the next poll().
  bool paused_ = false;
  std::thread thread_;
};

}  // namespace lvmd::http
