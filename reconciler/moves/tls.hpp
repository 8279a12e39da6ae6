// TLS 1.3 between two reconcilers. Each end accepts only a certificate whose fingerprint it has
// read from the API server, so there is no authority and no Secret [R-MOVE-2]. The process must
// ignore SIGPIPE.
#pragma once

#include <openssl/ssl.h>

#include <functional>
#include <memory>
#include <string>
#include <thread>

#include "lib/base/unique_c.hpp"
#include "lib/base/unique_fd.hpp"
#include "lib/client/move_client.hpp"

namespace lvmd::reconciler {

// Returns InvalidArgument unless the text is "IP:PORT" or "[IP]:PORT".
[[nodiscard]] Status check_move_address(const std::string& address);

// A key that exists only in memory, and its self-signed certificate. Thread-safe.
class TlsIdentity {
 public:
  // Decides whether the peer with this fingerprint may take part in the move `id`.
  using Authorize = std::function<bool(const std::string& id, const std::string& fingerprint)>;
  using Connected = Result<std::unique_ptr<client::Channel>>;

  [[nodiscard]] static Result<TlsIdentity> generate();

  // The SHA-256 of the certificate, in hexadecimal.
  [[nodiscard]] const std::string& fingerprint() const { return fingerprint_; }

  // Both return Unavailable unless the handshake succeeds within 20 s. The client names the move in
  // the handshake, and accept() stores that in `id`.
  [[nodiscard]] Connected connect(const std::string& address, const std::string& id,
                                  const std::string& peer_fingerprint,
                                  const client::Proceed& proceed) const;
  [[nodiscard]] Connected accept(UniqueFd socket, const Authorize& authorize, std::string& id,
                                 const client::Proceed& proceed) const;

 private:
  TlsIdentity() = default;

  UniqueC<SSL_CTX, &SSL_CTX_free> context_;
  std::string fingerprint_;
};

// Accepts connections on all addresses of the pod until its destruction.
class TlsListener {
 public:
  using Deliver = std::function<void(const std::string& id, std::unique_ptr<client::Channel>)>;

  // Uses the port and the family of `address`. `identity` must outlive the listener. Several
  // threads call the two functions at the same time.
  [[nodiscard]] static Result<std::shared_ptr<TlsListener>> open(const TlsIdentity& identity,
                                                                 const std::string& address,
                                                                 TlsIdentity::Authorize authorize,
                                                                 Deliver deliver);

 private:
  std::jthread thread_;
};

}  // namespace lvmd::reconciler
