#include "lvmd/lvm/devmapper/uevent_listener.hpp"

#include <linux/netlink.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <charconv>
#include <cstddef>
#include <cstring>

#include "lib/base/files.hpp"

namespace lvmd::devmapper {
namespace {

// Returns 0 if the text is not a number.
template <typename Number>
Number number_of(std::string_view text) {
  Number number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

constexpr std::string_view kDev{"/dev/"};
constexpr std::string_view kUdevPrefix{"libudev\0", 8};

// The start of udev's header, in the byte order of the host, except for the magic number.
struct UdevHeader {
  std::array<char, kUdevPrefix.size()> prefix;
  std::array<unsigned char, 4> magic;
  std::uint32_t header_size;
  std::uint32_t properties_offset;
  std::uint32_t properties_size;
};
constexpr std::array<unsigned char, 4> kUdevMagic{0xfe, 0xed, 0xca, 0xfe};

// Returns the "KEY=value" strings, or nothing if the message has an unknown format.
std::string_view properties_of(std::string_view message) {
  if (!message.starts_with(kUdevPrefix)) {
    const std::size_t head = message.find('\0');
    // Skip "action@path", which the properties repeat.
    const bool is_kernels = head != std::string_view::npos && message.substr(0, head).contains('@');
    return is_kernels ? message.substr(head + 1) : std::string_view{};
  }
  UdevHeader header{};
  if (message.size() < sizeof header) return {};
  std::memcpy(&header, message.data(), sizeof header);
  if (header.magic != kUdevMagic || header.properties_offset > message.size()) return {};
  return message.substr(header.properties_offset, header.properties_size);
}

void set(BlockEvent& event, std::string_view key, std::string_view value) {
  if (key == "ACTION") event.action = value;
  // udev includes the prefix "/dev/", but the kernel does not.
  if (key == "DEVNAME") event.devname = value.substr(value.starts_with(kDev) ? kDev.size() : 0);
  if (key == "DM_NAME") event.dm_name = value;
  if (key == "DM_UUID") event.dm_uuid = value;
  if (key == "MAJOR") event.major = number_of<std::uint32_t>(value);
  if (key == "MINOR") event.minor = number_of<std::uint32_t>(value);
  if (key == "SEQNUM") event.seqnum = number_of<std::uint64_t>(value);
}

}  // namespace

std::optional<BlockEvent> parse_uevent(std::string_view message) {
  BlockEvent event;
  bool is_block = false;
  event.handled = message.starts_with(kUdevPrefix);
  for (std::string_view rest = properties_of(message); !rest.empty();) {
    const std::string_view field = rest.substr(0, rest.find('\0'));
    rest.remove_prefix(field.size() < rest.size() ? field.size() + 1 : rest.size());
    const std::size_t equals = field.find('=');
    if (equals == std::string_view::npos) continue;
    const std::string_view key = field.substr(0, equals);
    const std::string_view value = field.substr(equals + 1);
    if (key == "SUBSYSTEM") is_block = value == "block";
    set(event, key, value);
  }
  if (!is_block || event.action.empty() || event.devname.empty()) return std::nullopt;
  return event;
}

namespace {

// The kernel sends to group 1. udev sends its processed events to group 2, later.
constexpr std::uint32_t kKernelGroup = 1;
constexpr std::uint32_t kUdevGroup = 2;
constexpr int kReceiveBuffer = 4 << 20;
// A message of the kernel has at most 2 KiB of keys, and a path.
constexpr std::size_t kMaxMessage = 16384;

void complete_from_sysfs(BlockEvent& event) {
  if (!event.is_device_mapper()) return;
  const std::string directory = "/sys/block/" + event.devname + "/dm/";
  if (event.dm_name.empty()) event.dm_name = first_line(directory + "name");
  if (event.dm_uuid.empty()) event.dm_uuid = first_line(directory + "uuid");
}

}  // namespace

Result<UeventListener> UeventListener::open(EventSource source) {
  UniqueFd fd{
      ::socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_KOBJECT_UEVENT)};
  if (!fd) return fail_errno(errno, "open a socket for uevents");
  // Exceeding the system's limit needs a privilege. A smaller buffer only overflows sooner.
  if (::setsockopt(fd.get(), SOL_SOCKET, SO_RCVBUFFORCE, &kReceiveBuffer, sizeof kReceiveBuffer) !=
      0)
    static_cast<void>(
        ::setsockopt(fd.get(), SOL_SOCKET, SO_RCVBUF, &kReceiveBuffer, sizeof kReceiveBuffer));
  sockaddr_nl address{};
  address.nl_family = AF_NETLINK;
  address.nl_groups = source == EventSource::kKernel ? kKernelGroup : kKernelGroup | kUdevGroup;
  if (::bind(fd.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0)
    return fail_errno(errno, "listen to uevents");
  return UeventListener{std::move(fd), source};
}

Result<BlockEvents> UeventListener::drain() {
  BlockEvents result;
  std::array<char, kMaxMessage> buffer{};
  while (true) {
    sockaddr_nl sender{};
    socklen_t sender_size = sizeof sender;
    const ssize_t size = ::recvfrom(socket_.get(), buffer.data(), buffer.size(), 0,
                                    reinterpret_cast<sockaddr*>(&sender), &sender_size);
    if (size < 0 && errno == EINTR) continue;
    if (size < 0 && (errno == EAGAIN || errno == EWOULDBLOCK)) return result;
    if (size < 0 && errno == ENOBUFS) {
      result.lost = true;
      continue;
    }
    if (size < 0) return fail_errno(errno, "receive uevents");
    if (sender_size < sizeof sender) continue;
    auto event = parse_uevent(std::string_view{buffer.data(), static_cast<std::size_t>(size)});
    // Privileged processes can send to the groups, too. Only the kernel sends from port 0.
    if (!event || event->handled != (sender.nl_pid != 0)) continue;
    if (source_ == EventSource::kKernel) complete_from_sysfs(*event);
    result.events.push_back(*std::move(event));
  }
}

bool udev_is_busy() { return ::access("/run/udev/queue", F_OK) == 0; }

}  // namespace lvmd::devmapper
