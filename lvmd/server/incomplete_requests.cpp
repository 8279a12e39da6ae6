#include "lvmd/server/incomplete_requests.hpp"

#include <fcntl.h>

#include <algorithm>

#include "lib/base/log.hpp"

namespace lvmd::server {
namespace {

// RFC 9113, section 6.
constexpr std::uint8_t kData = 0;
constexpr std::uint8_t kHeaders = 1;
constexpr std::uint8_t kResetStream = 3;
constexpr std::uint8_t kEndStream = 1;

// gRPC uses about 12 KiB for a stream and its call (measured with 3,750 streams).
constexpr std::size_t kBytesPerStream = std::size_t{16} << 10U;

}  // namespace

void RequestFrames::consume(std::span<const std::byte> bytes) {
  while (!bytes.empty()) {
    std::size_t taken = std::min(skip_, bytes.size());
    skip_ -= taken;
    if (taken == 0) {
      taken = std::min(kHeaderBytes - header_bytes_, bytes.size());
      for (const std::byte byte : bytes.first(taken))
        header_.at(header_bytes_++) = std::to_integer<std::uint8_t>(byte);
      if (header_bytes_ == kHeaderBytes) parse_header();
    }
    bytes_since_first_ = incomplete_.empty() ? 0 : bytes_since_first_ + taken;
    bytes = bytes.subspan(taken);
  }
}

std::size_t RequestFrames::held_bytes() const {
  return bytes_since_first_ + incomplete_.size() * kBytesPerStream;
}

void RequestFrames::parse_header() {
  const auto number = [this](std::size_t at, std::size_t size) {
    std::uint32_t value = 0;
    for (std::size_t i = at; i < at + size; ++i) value = value << 8U | header_.at(i);
    return value;
  };
  header_bytes_ = 0;
  skip_ = number(0, 3);
  const auto type = header_.at(3);
  const bool ends = (header_.at(4) & kEndStream) != 0;
  // The first bit is reserved.
  const std::uint32_t stream = number(5, 4) & 0x7fffffffU;
  if (type == kHeaders && !ends) incomplete_.insert(stream);
  if (type == kResetStream || ((type == kHeaders || type == kData) && ends))
    incomplete_.erase(stream);
}

namespace {

std::atomic<IncompleteRequests*>& installed_object() {
  static std::atomic<IncompleteRequests*> object;
  return object;
}

}  // namespace

IncompleteRequests::~IncompleteRequests() {
  IncompleteRequests* self = this;
  installed_object().compare_exchange_strong(self, nullptr);
}

void IncompleteRequests::begin(int connection, const Limit& limit) {
  const std::lock_guard lock{mutex_};
  // gRPC does not report closed connections, so an earlier one may still be counted.
  if (const auto earlier = connections_.find(connection); earlier != connections_.end())
    release(earlier->second);
  Socket& socket = sockets_.try_emplace(limit.path, Socket{limit}).first->second;
  connections_.insert_or_assign(connection, Connection{.socket = &socket, .frames = {}});
}

void IncompleteRequests::received(int connection, const msghdr& message, std::size_t size) {
  for (const Ended& ended : count(connection, message, size)) ended_(ended);
}

std::vector<IncompleteRequests::Ended> IncompleteRequests::count(int connection,
                                                                 const msghdr& message,
                                                                 std::size_t size) {
  const std::lock_guard lock{mutex_};
  const auto found = connections_.find(connection);
  if (found == connections_.end() || found->second.ended) return {};
  verified_ = true;
  auto& [socket, frames, held, ended] = found->second;
  if (size == 0) {
    release(found->second);
    connections_.erase(found);
    return {};
  }
  for (const iovec& part : std::span{message.msg_iov, message.msg_iovlen}) {
    const std::size_t taken = std::min(part.iov_len, size);
    frames.consume({static_cast<const std::byte*>(part.iov_base), taken});
    size -= taken;
  }
  socket->held += frames.held_bytes() - held;
  held = frames.held_bytes();
  return enforce(*socket);
}

bool IncompleteRequests::has_ended(int connection) const {
  const std::lock_guard lock{mutex_};
  const auto found = connections_.find(connection);
  return found != connections_.end() && found->second.ended;
}

void IncompleteRequests::verify_counting() {
  if (!verified_.exchange(true))
    log::warning(
        "lvmd's override of recvmsg() has no effect on this gRPC library, so partially received "
        "requests are bounded only by the memory limit of lvmd-server");
}

void IncompleteRequests::install() { installed_object() = this; }

IncompleteRequests* IncompleteRequests::installed() { return installed_object(); }

void IncompleteRequests::release(Connection& connection) {
  connection.socket->held -= connection.held;
  connection.held = 0;
}

std::vector<IncompleteRequests::Ended> IncompleteRequests::enforce(Socket& socket) {
  std::vector<Ended> all;
  while (socket.held > socket.limit.bytes) {
    const auto most = std::ranges::max_element(connections_, {}, [&](const auto& entry) {
      return entry.second.socket == &socket ? entry.second.held : 0;
    });
    const Ended ended{.connection = most->first, .bytes = most->second.held, .limit = socket.limit};
    release(most->second);
    if (::fcntl(ended.connection, F_GETFD) < 0) continue;
    most->second.ended = true;
    ::shutdown(ended.connection, SHUT_RDWR);
    all.push_back(ended);
  }
  return all;
}

}  // namespace lvmd::server
