#include "lib/client/move_channel.hpp"

#include <sys/socket.h>

#include <array>
#include <vector>

namespace lvmd::client {
namespace {

// In bytes. On the stream, each message follows its length, which has two bytes in big-endian
// order.
constexpr std::size_t kLargestMoveMessage = 4096;
constexpr std::size_t kRelayBufferBytes = std::size_t{128} << 10U;

Status write_fully(Channel& to, std::span<const char> bytes, const Proceed& proceed) {
  while (!bytes.empty()) {
    RETURN_IF_ERROR(proceed());
    ASSIGN_OR_RETURN(const auto count, to.write(bytes));
    bytes = bytes.subspan(count);
  }
  return {};
}

Status read_fully(Channel& from, std::span<char> bytes, const Proceed& proceed) {
  while (!bytes.empty()) {
    RETURN_IF_ERROR(proceed());
    ASSIGN_OR_RETURN(const auto count, from.read(bytes));
    bytes = bytes.subspan(count);
  }
  return {};
}

}  // namespace

void set_channel_timeouts(int socket) {
  const timeval second{.tv_sec = 1, .tv_usec = 0};
  for (const int option : {SO_RCVTIMEO, SO_SNDTIMEO})
    static_cast<void>(::setsockopt(socket, SOL_SOCKET, option, &second, sizeof second));
}

Status relay(Channel& from, Channel& to, const Proceed& proceed,
             std::chrono::steady_clock::time_point* active_at) {
  std::vector<char> buffer(kRelayBufferBytes);
  for (;;) {
    RETURN_IF_ERROR(proceed());
    const auto count = from.read(buffer);
    if (!count && count.error().code == Code::kOutOfRange) return {};
    RETURN_IF_ERROR(count);
    RETURN_IF_ERROR(write_fully(to, std::span{buffer}.first(*count), proceed));
    if (*count != 0 && active_at != nullptr) *active_at = std::chrono::steady_clock::now();
  }
}

Status send_message(Channel& to, const google::protobuf::MessageLite& message,
                    const Proceed& proceed) {
  const std::string bytes = message.SerializeAsString();
  const std::string length{static_cast<char>(bytes.size() >> 8U), static_cast<char>(bytes.size())};
  return write_fully(to, length + bytes, proceed);
}

Status receive_message(Channel& from, google::protobuf::MessageLite& message,
                       const Proceed& proceed) {
  std::array<char, 2> length{};
  RETURN_IF_ERROR(read_fully(from, length, proceed));
  std::string bytes((std::size_t{static_cast<unsigned char>(length[0])} << 8U) |
                        static_cast<unsigned char>(length[1]),
                    '\0');
  if (bytes.size() > kLargestMoveMessage)
    return fail(Code::kUnavailable, "the other node's message is too long");
  RETURN_IF_ERROR(read_fully(from, bytes, proceed));
  if (!message.ParseFromString(bytes))
    return fail(Code::kUnavailable, "the other node's message is invalid");
  return {};
}

}  // namespace lvmd::client
