#include "reconciler/moves/tls.hpp"

#include <fmt/format.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/x509.h>
#include <poll.h>
#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <future>
#include <list>

#include "lib/base/log.hpp"
#include "lib/base/parse_number.hpp"
#include "lib/kube/http_client.hpp"

namespace lvmd::reconciler {
namespace {

constexpr std::chrono::seconds kHandshakeTimeout{20};
constexpr std::size_t kMostHandshakes = 32;
constexpr int kMoveConnectSeconds = 5;
// The listener checks this often whether it must stop.
constexpr int kAcceptPollMilliseconds = 1000;
constexpr std::size_t kFingerprintBytes = 32;  // The size of a SHA-256 digest.
constexpr std::size_t kTlsReadAheadBytes = std::size_t{128} << 10U;

using Address = UniqueC<addrinfo, &freeaddrinfo>;

// Parses IP:PORT. Another node chooses the text, so no host name is resolved. With `any`, the
// result is the wildcard address of the IP's family, on which a listener accepts all connections.
Result<Address> parse_address(const std::string& text, bool any = false) {
  const std::size_t colon = text.rfind(':');
  std::string host = text.substr(0, colon);
  const std::string port = colon == std::string::npos ? "" : text.substr(colon + 1);
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  if (any) host = host.contains(':') ? "::" : "0.0.0.0";
  addrinfo hints{};
  hints.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (parse_number<std::uint16_t>(port).value_or(0) == 0 ||
      ::getaddrinfo(host.c_str(), port.c_str(), &hints, &found) != 0)
    return fail(Code::kInvalidArgument, "\"{}\" is not IP:PORT", text);
  return Address{found};
}

Failure tls_error(std::string_view what) {
  const char* const reason = ERR_reason_error_string(ERR_get_error());
  ERR_clear_error();
  return fail(Code::kUnavailable, "{}: {}", what,
              reason != nullptr ? reason : "the connection was lost");
}

std::string fingerprint_of(const X509* certificate) {
  std::array<unsigned char, kFingerprintBytes> digest{};
  if (X509_digest(certificate, EVP_sha256(), digest.data(), nullptr) != 1) return {};
  return fmt::format("{:02x}", fmt::join(digest, ""));
}

class TlsChannel final : public client::Channel {
 public:
  TlsChannel(SSL_CTX* context, UniqueFd socket, TlsIdentity::Authorize authorize)
      : socket_(std::move(socket)), ssl_(SSL_new(context)), authorize_(std::move(authorize)) {}

  // Replaces OpenSSL's check of the chain. OpenSSL still checks that the peer has the key.
  static int verify(X509_STORE_CTX* store, void* /*unused*/) {
    const auto* const ssl =
        static_cast<SSL*>(X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx()));
    auto& self = *static_cast<TlsChannel*>(SSL_get_app_data(ssl));
    const char* const name = SSL_get_servername(ssl, TLSEXT_NAMETYPE_host_name);
    const std::string fingerprint = fingerprint_of(X509_STORE_CTX_get0_cert(store));
    self.is_authorized_ =
        !fingerprint.empty() && self.authorize_(name != nullptr ? name : "", fingerprint);
    if (!self.is_authorized_) X509_STORE_CTX_set_error(store, X509_V_ERR_CERT_REJECTED);
    return self.is_authorized_ ? 1 : 0;
  }

  // The client passes the id of its move, which it sends as the server name. The server passes "".
  Status shake_hands(const std::string& id, const client::Proceed& proceed) {
    const int on = 1;
    const int off = 0;
    client::set_channel_timeouts(socket_.get());
    // Keepalive finds a dead peer. The user timeout would also end a stream that waits for a disk.
    if (!kube::set_tcp_timeouts(socket_.get()) ||
        ::setsockopt(socket_.get(), IPPROTO_TCP, TCP_USER_TIMEOUT, &off, sizeof off) != 0 ||
        ::setsockopt(socket_.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) != 0)
      return fail_errno(errno, "setsockopt");
    std::string name = id;
    if (!ssl_ || SSL_set_fd(ssl_.get(), socket_.get()) != 1 ||
        SSL_set_app_data(ssl_.get(), this) != 1 ||
        (!id.empty() && SSL_ctrl(ssl_.get(), SSL_CTRL_SET_TLSEXT_HOSTNAME,
                                 TLSEXT_NAMETYPE_host_name, name.data()) != 1))
      return tls_error("TLS");
    const auto deadline = std::chrono::steady_clock::now() + kHandshakeTimeout;
    while (std::chrono::steady_clock::now() < deadline) {
      RETURN_IF_ERROR(proceed());
      ERR_clear_error();
      const int result = id.empty() ? SSL_accept(ssl_.get()) : SSL_connect(ssl_.get());
      if (result == 1 && is_authorized_) return {};
      if (!is_waiting(result)) return tls_error("the TLS handshake has failed");
    }
    return fail(Code::kUnavailable, "the TLS handshake has timed out");
  }

  Result<std::size_t> read(std::span<char> bytes) override {
    // Each call returns one record of 16 KiB.
    std::size_t total = 0;
    do {
      std::size_t count = 0;
      ERR_clear_error();
      const int result = SSL_read_ex(ssl_.get(), &bytes[total], bytes.size() - total, &count);
      if (result != 1 && total == 0) return outcome(result);
      if (result != 1) break;
      total += count;
    } while (total < bytes.size() && SSL_has_pending(ssl_.get()) == 1);
    return total;
  }

  Result<std::size_t> write(std::span<const char> bytes) override {
    std::size_t count = 0;
    ERR_clear_error();
    const int result = SSL_write_ex(ssl_.get(), bytes.data(), bytes.size(), &count);
    return result == 1 ? count : outcome(result);
  }

 private:
  [[nodiscard]] bool is_waiting(int result) const {
    const int error = SSL_get_error(ssl_.get(), result);
    return error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE;
  }

  [[nodiscard]] Result<std::size_t> outcome(int result) const {
    if (is_waiting(result)) return 0;
    if (SSL_get_error(ssl_.get(), result) == SSL_ERROR_ZERO_RETURN)
      return fail(Code::kOutOfRange, "the other node has closed the connection");
    return tls_error("TLS");
  }

  UniqueFd socket_;
  UniqueC<SSL, &SSL_free> ssl_;
  TlsIdentity::Authorize authorize_;
  bool is_authorized_ = false;
};

void accept_connections(const std::stop_token& stop, const UniqueFd& listener,
                        const TlsIdentity& identity, const TlsIdentity::Authorize& authorize,
                        const TlsListener::Deliver& deliver) {
  const client::Proceed proceed = [&stop]() -> Status {
    if (stop.stop_requested()) return fail(Code::kCancelled, "the listener is closed");
    return {};
  };
  std::list<std::future<void>> handshakes;
  while (!stop.stop_requested()) {
    pollfd polled{.fd = listener.get(), .events = POLLIN, .revents = 0};
    if (::poll(&polled, 1, kAcceptPollMilliseconds) <= 0) continue;
    UniqueFd socket{::accept4(listener.get(), nullptr, nullptr, SOCK_CLOEXEC)};
    handshakes.remove_if([](const auto& one) {
      return one.wait_for(std::chrono::seconds{0}) == std::future_status::ready;
    });
    if (!socket || handshakes.size() >= kMostHandshakes) continue;
    handshakes.push_back(std::async(std::launch::async, [&, socket = std::move(socket)]() mutable {
      std::string id;
      auto channel = identity.accept(std::move(socket), authorize, id, proceed);
      if (channel)
        deliver(id, *std::move(channel));
      else
        log::debug("refused a connection for a move: " + channel.error().message);
    }));
  }
}

}  // namespace

Status check_move_address(const std::string& address) {
  RETURN_IF_ERROR(parse_address(address));
  return {};
}

Result<TlsIdentity> TlsIdentity::generate() {
  const UniqueC<EVP_PKEY, &EVP_PKEY_free> key{EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256")};
  const UniqueC<X509, &X509_free> certificate{X509_new()};
  TlsIdentity identity;
  identity.context_.reset(SSL_CTX_new(TLS_method()));
  SSL_CTX* const context = identity.context_.get();
  // Nothing checks the times, but a certificate must have them.
  if (!key || !certificate || context == nullptr ||
      X509_gmtime_adj(X509_getm_notBefore(certificate.get()), 0) == nullptr ||
      X509_gmtime_adj(X509_getm_notAfter(certificate.get()), 0) == nullptr ||
      X509_set_pubkey(certificate.get(), key.get()) != 1 ||
      X509_sign(certificate.get(), key.get(), EVP_sha256()) == 0 ||
      SSL_CTX_use_certificate(context, certificate.get()) != 1 ||
      SSL_CTX_use_PrivateKey(context, key.get()) != 1 ||
      SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION) != 1 ||
      SSL_CTX_set_num_tickets(context, 0) != 1)
    return tls_error("cannot create a key for moves");
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
  SSL_CTX_set_cert_verify_callback(context, &TlsChannel::verify, nullptr);
  // The stream of a mover marks its own end, so the receiver detects a truncation without TLS.
  SSL_CTX_set_options(context, SSL_OP_IGNORE_UNEXPECTED_EOF);
  SSL_CTX_set_read_ahead(context, 1);
  SSL_CTX_set_default_read_buffer_len(context, kTlsReadAheadBytes);
  identity.fingerprint_ = fingerprint_of(certificate.get());
  return identity;
}

TlsIdentity::Connected TlsIdentity::connect(const std::string& address, const std::string& id,
                                            const std::string& peer_fingerprint,
                                            const client::Proceed& proceed) const {
  ASSIGN_OR_RETURN(const auto peer, parse_address(address));
  UniqueFd socket{::socket(peer->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0)};
  const timeval timeout{.tv_sec = kMoveConnectSeconds, .tv_usec = 0};
  if (::setsockopt(socket.get(), SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout) != 0 ||
      ::connect(socket.get(), peer->ai_addr, peer->ai_addrlen) != 0)
    return fail(
        Code::kUnavailable, "{}: check that the network permits it",
        errno_error(errno == EINPROGRESS ? ETIMEDOUT : errno, "connect to " + address).message);
  auto channel = std::make_unique<TlsChannel>(
      context_.get(), std::move(socket),
      [peer_fingerprint](const std::string& /*id*/, const std::string& found) {
        return found == peer_fingerprint;
      });
  RETURN_IF_ERROR(channel->shake_hands(id, proceed));
  return channel;
}

TlsIdentity::Connected TlsIdentity::accept(UniqueFd socket, const Authorize& authorize,
                                           std::string& id, const client::Proceed& proceed) const {
  // TLS 1.3 has no second handshake, so these references are not used later.
  auto channel = std::make_unique<TlsChannel>(
      context_.get(), std::move(socket), [&](const std::string& named, const std::string& found) {
        id = named;
        return authorize(id, found);
      });
  RETURN_IF_ERROR(channel->shake_hands("", proceed));
  return channel;
}

Result<std::shared_ptr<TlsListener>> TlsListener::open(const TlsIdentity& identity,
                                                       const std::string& address,
                                                       TlsIdentity::Authorize authorize,
                                                       Deliver deliver) {
  ASSIGN_OR_RETURN(const auto own, parse_address(address, /*any=*/true));
  UniqueFd socket{::socket(own->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0)};
  const int on = 1;
  if (::setsockopt(socket.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0 ||
      ::bind(socket.get(), own->ai_addr, own->ai_addrlen) != 0 ||
      ::listen(socket.get(), SOMAXCONN) != 0)
    return fail_errno(errno, "listen on the port of " + address);
  auto listener = std::make_shared<TlsListener>();
  listener->thread_ = std::jthread{accept_connections, std::move(socket), std::cref(identity),
                                   std::move(authorize), std::move(deliver)};
  return listener;
}

}  // namespace lvmd::reconciler
