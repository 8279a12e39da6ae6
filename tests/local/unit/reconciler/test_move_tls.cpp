#include <netinet/in.h>
#include <sys/socket.h>

#include <cerrno>
#include <csignal>
#include <system_error>

#include "lvmd/v1/move.pb.h"
#include "reconciler/moves/tls.hpp"
#include "tests/support/catch_runner/catch.hpp"

namespace lvmd::reconciler {
namespace {

std::string unused_loopback_address() {
  const UniqueFd socket{::socket(AF_INET, SOCK_STREAM, 0)};
  if (socket.get() < 0) throw std::system_error{errno, std::generic_category(), "socket"};
  sockaddr_in address{};
  socklen_t size = sizeof address;
  REQUIRE(::listen(socket.get(), 1) == 0);
  REQUIRE(::getsockname(socket.get(), reinterpret_cast<sockaddr*>(&address), &size) == 0);
  return fmt::format("127.0.0.1:{}", be16toh(address.sin_port));
}

}  // namespace

TEST_CASE("each end accepts only the key that it expects [R-MOVE-2]", "[reconciler]") {
  static_cast<void>(std::signal(SIGPIPE, SIG_IGN));
  const TlsIdentity source = TlsIdentity::generate().value();
  const TlsIdentity target = TlsIdentity::generate().value();
  const TlsIdentity stranger = TlsIdentity::generate().value();
  const client::Proceed always = [] { return Status{}; };
  const std::string address = unused_loopback_address();
  const auto listener = TlsListener::open(
      source, address,
      [&](const std::string& id, const std::string& key) {
        return id == "move" && key == target.fingerprint();
      },
      [&](const std::string& /*id*/, std::unique_ptr<client::Channel> channel) {
        v1::RoundOffer offer;
        offer.set_name("secret");
        static_cast<void>(client::send_message(*channel, offer, always));
      });
  REQUIRE(listener);
  const auto fetch = [&](const TlsIdentity& own, const std::string& id, const TlsIdentity& peer) {
    v1::RoundOffer offer;
    if (const auto channel = own.connect(address, id, peer.fingerprint(), always))
      static_cast<void>(client::receive_message(**channel, offer, always));
    return offer.name();
  };
  CHECK(fetch(target, "move", source) == "secret");
  CHECK(fetch(stranger, "move", source).empty());
  CHECK(fetch(target, "another", source).empty());
  CHECK(fetch(target, "move", stranger).empty());
  CHECK_FALSE(check_move_address("example.com:8083"));
  CHECK(check_move_address("[10.0.0.1]:8083"));
}

}  // namespace lvmd::reconciler
