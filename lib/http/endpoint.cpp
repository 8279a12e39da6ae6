#include "lib/http/endpoint.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <netdb.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <exception>
#include <utility>

#include "lib/base/log.hpp"
#include "lib/base/unique_c.hpp"

namespace lvmd::http {
namespace {

std::string response(std::string_view status, const Page& page,
                     std::string_view more_headers = {}) {
  return fmt::format(
      "HTTP/1.1 {}\r\nContent-Type: {}\r\nContent-Length: {}\r\n{}Connection: close\r\n\r\n{}",
      status, page.type, page.text.size(), more_headers, page.text);
}

std::string_view consume_token(std::string_view& line) {
  const std::string_view token = line.substr(0, line.find(' '));
  line.remove_prefix(std::min(line.size(), token.size() + 1));
  return token;
}

}  // namespace

std::string internal_error_response() {
  return response("500 Internal Server Error", {.text = "internal server error\n"});
}

std::string http_response(std::string_view head, const Pages& pages) {
  std::string_view line = head.substr(0, head.find("\r\n"));
  const std::string_view method = consume_token(line);
  const std::string_view target = consume_token(line);
  if (!line.starts_with("HTTP/1.") || target.empty())
    return response("400 Bad Request", {.text = "not an HTTP/1 request\n"});
  if (method != "GET" && method != "HEAD")
    return response("405 Method Not Allowed", {.text = "only GET and HEAD are allowed\n"},
                    "Allow: GET, HEAD\r\n");
  const auto page = pages.find(target.substr(0, target.find('?')));
  if (page == pages.end()) return response("404 Not Found", {.text = "page not found\n"});
  const Page made = page->second();
  std::string whole = response(made.is_ok ? "200 OK" : "503 Service Unavailable", made);
  if (method == "HEAD") whole.resize(whole.find("\r\n\r\n") + 4);
  return whole;
}

namespace {

constexpr int kBacklog = 64;

using Addresses = UniqueC<addrinfo, &freeaddrinfo>;

// The port follows the last colon. Brackets around an IPv6 address are removed.
Result<Addresses> resolve(const std::string& address) {
  const std::size_t colon = address.rfind(':');
  if (colon == std::string::npos)
    return fail(Code::kInvalidArgument, "\"{}\" is not an address: write HOST:PORT or :PORT",
                address);
  std::string host = address.substr(0, colon);
  const std::string port = address.substr(colon + 1);
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  // "::" accepts IPv4, too.
  if (host.empty()) host = "::";
  addrinfo hints{};
  hints.ai_flags = AI_PASSIVE | AI_NUMERICHOST | AI_NUMERICSERV;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (const int error = ::getaddrinfo(host.c_str(), port.c_str(), &hints, &found); error != 0)
    return fail(Code::kInvalidArgument, "\"{}\" is not an address: {}", address,
                gai_strerror(error));
  return Addresses{found};
}

std::uint16_t port_of(int fd) {
  sockaddr_storage bound{};
  socklen_t size = sizeof bound;
  if (::getsockname(fd, reinterpret_cast<sockaddr*>(&bound), &size) != 0) return 0;
  // The port has the same offset in both structures.
  return ntohs(reinterpret_cast<const sockaddr_in*>(&bound)->sin_port);
}

}  // namespace

Result<ListeningSocket> listen_at(const std::string& address, std::string_view what) {
  ASSIGN_OR_RETURN(const auto addresses, resolve(address));
  const addrinfo& to = *addresses;
  UniqueFd fd{::socket(to.ai_family, to.ai_socktype | SOCK_CLOEXEC | SOCK_NONBLOCK, 0)};
  if (!fd) return fail_errno(errno, fmt::format("cannot create a socket for {}", address));
  const int on = 1;
  const int off = 0;
  static_cast<void>(::setsockopt(fd.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on));
  if (to.ai_family == AF_INET6)
    static_cast<void>(::setsockopt(fd.get(), IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off));
  if (::bind(fd.get(), to.ai_addr, to.ai_addrlen) != 0 || ::listen(fd.get(), kBacklog) != 0)
    return fail_errno(errno, fmt::format("{} {}", what, address));
  const std::uint16_t port = port_of(fd.get());
  return ListeningSocket{.fd = std::move(fd), .port = port};
}

namespace {

constexpr std::string_view kEndOfHead = "\r\n\r\n";
// The interval at which deadlines of connections are checked.
constexpr int kPollMilliseconds = 500;

bool is_retry() { return errno == EAGAIN || errno == EWOULDBLOCK || errno == EINTR; }

std::string response_or_error(std::string_view head, const Pages& pages) {
  try {
    return http_response(head, pages);
  } catch (const std::exception& unexpected) {
    log::error(fmt::format("cannot handle an HTTP request: {}", unexpected.what()));
    return internal_error_response();
  }
}

}  // namespace

Result<std::unique_ptr<Endpoint>> Endpoint::open(UniqueFd socket, Pages pages) {
  // accept() must not block the thread if the client disconnects after poll().
  const int flags = ::fcntl(socket.get(), F_GETFL);
  if (flags < 0 || ::fcntl(socket.get(), F_SETFL, flags | O_NONBLOCK) < 0)
    return fail_errno(errno, "cannot make the listening socket non-blocking");
  UniqueFd wakeup{::eventfd(0, EFD_CLOEXEC)};
  if (!wakeup) return fail_errno(errno, "eventfd");
  return std::unique_ptr<Endpoint>{
      new Endpoint{std::move(socket), std::move(wakeup), std::move(pages)}};
}

Endpoint::Endpoint(UniqueFd socket, UniqueFd wakeup, Pages pages)
    : socket_(std::move(socket)),
      wakeup_(std::move(wakeup)),
      pages_(std::move(pages)),
      thread_([this] { run(); }) {}

Endpoint::~Endpoint() {
  // Cannot fail: the counter is far below its maximum.
  static_cast<void>(::eventfd_write(wakeup_.get(), 1));
  thread_.join();
}

void Endpoint::run() {
  while (true) {
    std::vector<pollfd> polled{{.fd = wakeup_.get(), .events = POLLIN, .revents = 0}};
    // poll() ignores negative descriptors.
    const bool can_accept = connections_.size() < kMaxConnections && !paused_;
    polled.push_back({.fd = can_accept ? socket_.get() : -1, .events = POLLIN, .revents = 0});
    for (const Connection& connection : connections_) {
      const short events = connection.response.empty() ? POLLIN : POLLOUT;
      polled.push_back({.fd = connection.fd.get(), .events = events, .revents = 0});
    }
    static_cast<void>(::poll(polled.data(), polled.size(), timeout()));
    if (polled[0].revents != 0) return;
    paused_ = false;
    const auto now = Clock::now();
    std::erase_if(connections_, [&](Connection& connection) {
      return !advance(connection) || now > connection.deadline;
    });
    if (polled[1].revents != 0) accept_one();
  }
}

int Endpoint::timeout() const { return connections_.empty() && !paused_ ? -1 : kPollMilliseconds; }

void Endpoint::accept_one() {
  UniqueFd fd{::accept4(socket_.get(), nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK)};
  if (fd) {
    connections_.push_back({.fd = std::move(fd), .deadline = Clock::now() + kConnectionTimeout});
    return;
  }
  // ECONNABORTED: the client disconnected before it was accepted.
  if (is_retry() || errno == ECONNABORTED) return;
  log::warning("cannot accept an HTTP connection, will try again: " +
               errno_error(errno, "accept").message);
  paused_ = true;
}

bool Endpoint::advance(Connection& connection) const {
  return connection.response.empty() ? receive(connection) : send(connection);
}

bool Endpoint::receive(Connection& connection) const {
  std::array<char, 1024> part{};
  const ssize_t got = ::recv(connection.fd.get(), part.data(), part.size(), 0);
  if (got < 0) return is_retry();
  if (got == 0) return false;
  connection.head.append(part.data(), static_cast<std::size_t>(got));
  if (connection.head.contains(kEndOfHead)) {
    connection.response = response_or_error(connection.head, pages_);
    return send(connection);
  }
  return connection.head.size() < kMaxHeaderBytes;
}

bool Endpoint::send(Connection& connection) {
  std::string& response = connection.response;
  const ssize_t sent = ::send(connection.fd.get(), response.data(), response.size(), MSG_NOSIGNAL);
  if (sent < 0) return is_retry();
  response.erase(0, static_cast<std::size_t>(sent));
  return !response.empty();
}

}  // namespace lvmd::http
