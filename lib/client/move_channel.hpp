// The byte stream between the two ends of a move, and the messages that precede each round on it.
#pragma once

#include <google/protobuf/message_lite.h>

#include <chrono>
#include <functional>
#include <span>

#include "lib/base/result.hpp"

namespace lvmd::client {

// A stream of bytes. Both functions return 0 if nothing has happened for a second, and OutOfRange
// at the end of the stream. After 0, write() must get the same bytes again.
class Channel {
 public:
  Channel() = default;
  Channel(const Channel&) = delete;
  Channel& operator=(const Channel&) = delete;
  virtual ~Channel() = default;

  [[nodiscard]] virtual Result<std::size_t> read(std::span<char> bytes) = 0;
  [[nodiscard]] virtual Result<std::size_t> write(std::span<const char> bytes) = 0;
};

// Makes the blocking calls on a socket return after a second, as a Channel needs.
void set_channel_timeouts(int socket);

// Called at least once a second during a wait. An error ends the wait.
using Proceed = std::function<Status()>;

// Copies all bytes until `from` ends. Keeps the time of the last ones in `active_at`.
[[nodiscard]] Status relay(Channel& from, Channel& to, const Proceed& proceed,
                           std::chrono::steady_clock::time_point* active_at = nullptr);

// Exchange a RoundRequest or a RoundOffer, with its length before it. A received message is
// untrusted, and has at most 4 KiB.
[[nodiscard]] Status send_message(Channel& to, const google::protobuf::MessageLite& message,
                                  const Proceed& proceed);
[[nodiscard]] Status receive_message(Channel& from, google::protobuf::MessageLite& message,
                                     const Proceed& proceed);

}  // namespace lvmd::client
