// A channel is one end of a socketpair that carries protobuf messages and file descriptors between
// two processes of lvmd.
//
// Each message is sent as a frame: a 4-byte little-endian length, then the message. File
// descriptors accompany the first byte of a frame. After any error, the channel is unusable. A
// frame can contain credentials, so the channel zeroes its buffer after sending or parsing one.
#pragma once

#include <google/protobuf/message_lite.h>

#include <chrono>
#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "lib/base/result.hpp"
#include "lib/base/this_process.hpp"
#include "lib/base/unique_fd.hpp"
#include "lvmd/v1/transfer.pb.h"

namespace lvmd::ipc {

// Zeroes and clears a secret after its last use [P-XFER-5]. Does not affect copies.
void wipe(std::string& text);
void wipe(v1::Credentials& credentials);

// The limits of one frame. The state of a volume group with 10,000 volumes takes about 3 MB.
inline constexpr std::size_t kMaxFrameSize = std::size_t{64} << 20U;
inline constexpr std::size_t kMaxFdsPerFrame = 8;

struct Frame {
  std::string payload;
  std::vector<UniqueFd> fds;
};

// One thread can send while another one receives.
class Channel {
 public:
  Channel() = default;
  // `socket` is a connected SOCK_STREAM socket of AF_UNIX, blocking or non-blocking.
  explicit Channel(UniqueFd socket) : socket_(std::move(socket)) {}

  // For poll(): readable if data has arrived or the peer has closed its end.
  [[nodiscard]] int fd() const { return socket_.get(); }
  [[nodiscard]] explicit operator bool() const { return static_cast<bool>(socket_); }
  [[nodiscard]] UniqueFd release() { return std::move(socket_); }

  // Blocks until the frame is sent. Returns Unavailable if the peer has closed its end. The caller
  // still owns `fds`.
  [[nodiscard]] Status send(const google::protobuf::MessageLite& message,
                            std::span<const int> fds = {});

  // Blocks until a whole frame is received. Returns nullopt if the peer closed its end between two
  // frames, and Unavailable if it did so in the middle of one. Returns InvalidArgument if the frame
  // is too long or has too many file descriptors.
  [[nodiscard]] Result<std::optional<Frame>> receive_frame();

  template <typename Message>
  struct Received {
    Message message;
    std::vector<UniqueFd> fds;
  };
  // Like receive_frame(), but also parses the payload. Returns InvalidArgument if that fails.
  template <typename Message>
  [[nodiscard]] Result<std::optional<Received<Message>>> receive();

  // Blocks for at most `limit`. Returns true if data has arrived or the peer has closed its end.
  [[nodiscard]] Result<bool> wait_readable(std::chrono::milliseconds limit) const;

  // Shuts down both directions. A thread that is blocked in receive() sees the end of the stream.
  void shutdown();

 private:
  UniqueFd socket_;
};

[[nodiscard]] bool is_socket(int fd);

// Creates two connected channels. Their file descriptors are close-on-exec.
[[nodiscard]] Result<std::pair<Channel, Channel>> make_pair();

template <typename Message>
Result<std::optional<Channel::Received<Message>>> Channel::receive() {
  ASSIGN_OR_RETURN(auto frame, receive_frame());
  if (!frame) return std::nullopt;
  Received<Message> received{.message = {}, .fds = std::move(frame->fds)};
  const std::size_t size = frame->payload.size();
  const bool parsed = received.message.ParseFromString(frame->payload);
  wipe(frame->payload);
  if (!parsed)
    return fail(Code::kInvalidArgument, "a frame of {} bytes is not a valid {} message", size,
                Message().GetTypeName());
  return received;
}

// Like Channel::receive(), but returns free heap memory to the kernel if the channel stays idle.
template <typename Message>
[[nodiscard]] auto receive_or_trim(Channel& channel) {
  if (const auto readable = channel.wait_readable(kIdleBeforeTrim); readable && !*readable)
    trim_heap();
  return channel.receive<Message>();
}

}  // namespace lvmd::ipc
