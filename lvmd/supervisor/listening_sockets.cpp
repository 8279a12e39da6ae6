#include "lvmd/supervisor/listening_sockets.hpp"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <systemd/sd-bus.h>
#include <systemd/sd-daemon.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <map>
#include <memory>
#include <ranges>
#include <string_view>
#include <system_error>
#include <utility>

#include "lib/base/log.hpp"

namespace lvmd::supervisor {
namespace {

constexpr int kScrapeBacklog = 16;

struct InetAddress {
  sockaddr_storage storage{};
  socklen_t size = 0;
};

InetAddress inet_address(const config::MetricsAddress& address) {
  InetAddress result;
  auto& v4 = reinterpret_cast<sockaddr_in&>(result.storage);
  if (::inet_pton(AF_INET, address.host.c_str(), &v4.sin_addr) == 1) {
    v4.sin_family = AF_INET;
    v4.sin_port = htons(address.port);
    result.size = sizeof v4;
    return result;
  }
  auto& v6 = reinterpret_cast<sockaddr_in6&>(result.storage);
  // The configuration parser has checked that the address is IPv4 or IPv6.
  static_cast<void>(::inet_pton(AF_INET6, address.host.c_str(), &v6.sin6_addr));
  v6.sin6_family = AF_INET6;
  v6.sin6_port = htons(address.port);
  result.size = sizeof v6;
  return result;
}

Result<UniqueFd> listen_on_port(const config::MetricsAddress& address) {
  const std::string name = fmt::format("metrics-address {}", to_string(address));
  const InetAddress inet = inet_address(address);
  UniqueFd fd{
      ::socket(inet.storage.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, IPPROTO_TCP)};
  if (!fd) return fail_errno(errno, name);
  // A restart must not wait for the previous process's connections to time out.
  const int on = 1;
  if (::setsockopt(fd.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0 ||
      ::bind(fd.get(), reinterpret_cast<const sockaddr*>(&inet.storage), inet.size) != 0 ||
      ::listen(fd.get(), kScrapeBacklog) != 0)
    return fail_errno(errno, name);
  return fd;
}

}  // namespace

Result<UniqueFd> open_metrics_listener(const config::MetricsAddress& address,
                                       std::optional<gid_t> group) {
  if (address.path.empty()) return listen_on_port(address);
  return listen_on({.key = "metrics-address", .path = address.path, .group = group});
}

Result<MetricsFlag> parse_metrics_flag(const std::string& value) {
  if (value.empty() || value == "0") return MetricsFlag{};
  std::string text = value;
  bool was_wildcard = false;
  for (const std::string_view everywhere : {"0.0.0.0:", "[::]:", ":"})
    if (text.starts_with(everywhere)) {
      text = fmt::format("127.0.0.1:{}", text.substr(everywhere.size()));
      was_wildcard = true;
      break;
    }
  auto address = config::parse_metrics_address(text);
  if (!address)
    return fail(Code::kInvalidArgument, "--metrics-bind-address: {}", address.error().message);
  return MetricsFlag{.address = std::move(*address), .was_wildcard = was_wildcard};
}

namespace {

constexpr const char* kService = "org.freedesktop.systemd1";
constexpr const char* kManagerPath = "/org/freedesktop/systemd1";
constexpr const char* kManager = "org.freedesktop.systemd1.Manager";
constexpr const char* kUnit = "org.freedesktop.systemd1.Unit";
constexpr const char* kSocket = "org.freedesktop.systemd1.Socket";

constexpr std::chrono::microseconds kTimeLimit = std::chrono::seconds{3};

using Bus = std::unique_ptr<sd_bus, decltype(&sd_bus_flush_close_unref)>;
using Message = std::unique_ptr<sd_bus_message, decltype(&sd_bus_message_unref)>;

Bus open_bus() {
  sd_bus* bus = nullptr;
  if (sd_bus_open_system(&bus) < 0) return {nullptr, &sd_bus_flush_close_unref};
  sd_bus_set_method_call_timeout(bus, static_cast<std::uint64_t>(kTimeLimit.count()));
  return {bus, &sd_bus_flush_close_unref};
}

// Loads the unit and returns its D-Bus object path, or an empty string without systemd.
std::string load_unit(sd_bus* bus, const std::string& unit) {
  sd_bus_message* raw = nullptr;
  if (sd_bus_call_method(bus, kService, kManagerPath, kManager, "LoadUnit", nullptr, &raw, "s",
                         unit.c_str()) < 0)
    return {};
  const Message reply{raw, &sd_bus_message_unref};
  const char* path = nullptr;
  return sd_bus_message_read(reply.get(), "o", &path) > 0 ? std::string{path} : std::string{};
}

bool is_loaded(sd_bus* bus, const std::string& path) {
  char* state = nullptr;
  if (sd_bus_get_property_string(bus, kService, path.c_str(), kUnit, "LoadState", nullptr, &state) <
      0)
    return false;
  const std::unique_ptr<char, decltype(&std::free)> owned{state, &std::free};
  return std::string_view{state} == "loaded";
}

}  // namespace

std::optional<std::vector<std::string>> paths_of_socket_unit(const std::string& unit) {
  const Bus bus = open_bus();
  if (!bus) return std::nullopt;
  const std::string path = load_unit(bus.get(), unit);
  if (path.empty() || !is_loaded(bus.get(), path)) return std::nullopt;
  sd_bus_message* raw = nullptr;
  if (sd_bus_get_property(bus.get(), kService, path.c_str(), kSocket, "Listen", nullptr, &raw,
                          "a(ss)") < 0)
    return std::nullopt;
  const Message reply{raw, &sd_bus_message_unref};
  if (sd_bus_message_enter_container(reply.get(), 'a', "(ss)") < 0) return std::nullopt;
  std::vector<std::string> paths;
  const char* kind = nullptr;
  const char* address = nullptr;
  while (sd_bus_message_read(reply.get(), "(ss)", &kind, &address) > 0) paths.emplace_back(address);
  return paths;
}

std::optional<std::string> compare_with_socket_unit(const std::string& unit,
                                                    const std::vector<std::string>& needed,
                                                    const std::vector<std::string>& paths) {
  if (std::ranges::all_of(needed, [&paths](const std::string& path) {
        return std::ranges::find(paths, path) != paths.end();
      }))
    return std::nullopt;
  return fmt::format(
      "{0} listens on {1}. Write these lines to /etc/systemd/system/{0}.d/paths.conf, and run "
      "`systemctl daemon-reload` and `systemctl stop lvmd.service {0}` before you start lvmd:\n"
      "[Socket]\nListenStream=\nListenStream={2}",
      unit, fmt::join(paths, " and "), fmt::join(needed, "\nListenStream="));
}

namespace {

constexpr mode_t kUmask = 0117;
constexpr int kBacklog = 128;

Result<sockaddr_un> address_of(const SocketSpec& spec) {
  const std::string& path = spec.path;
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (path.size() >= sizeof address.sun_path)
    return fail(Code::kInvalidArgument, "{} {} is too long for a socket", spec.key, path);
  std::memcpy(address.sun_path, path.data(), path.size());
  return address;
}

std::string path_of(int fd) {
  sockaddr_un address{};
  socklen_t size = sizeof address;
  if (::getsockname(fd, reinterpret_cast<sockaddr*>(&address), &size) != 0) return {};
  if (address.sun_family != AF_UNIX || size <= offsetof(sockaddr_un, sun_path)) return {};
  return address.sun_path;
}

// Removes a stale socket file. Never removes a socket in use or a file that is not a socket.
Status clear_stale(const SocketSpec& spec, const sockaddr_un& address) {
  const std::string& path = spec.path;
  struct stat status{};
  if (::lstat(path.c_str(), &status) != 0)
    return errno == ENOENT ? Status{} : fail_errno(errno, path);
  if (!S_ISSOCK(status.st_mode))
    return fail(Code::kFailedPrecondition,
                "{} exists and is not a socket: remove it or choose another {}", path, spec.key);
  const UniqueFd probe{::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0)};
  if (!probe) return fail_errno(errno, "socket");
  if (::connect(probe.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0)
    return fail(Code::kFailedPrecondition,
                "another process listens on {}: is lvmd running already?", path);
  if (::unlink(path.c_str()) != 0 && errno != ENOENT) return fail_errno(errno, path);
  return {};
}

Result<std::map<std::string, UniqueFd>> systemd_sockets() {
  const int count = sd_listen_fds(/*unset_environment=*/1);
  if (count < 0) return fail_errno(-count, "receive the sockets passed by systemd");
  std::map<std::string, UniqueFd> sockets;
  for (int i = 0; i < count; ++i) {
    UniqueFd fd{SD_LISTEN_FDS_START + i};
    std::string path = path_of(fd.get());
    sockets.insert_or_assign(std::move(path), std::move(fd));
  }
  return sockets;
}

Status make_directories(const SocketSpec& spec) {
  const std::filesystem::path directory = std::filesystem::path{spec.path}.parent_path();
  const mode_t before = ::umask(~spec.directory_mode & ACCESSPERMS);
  std::error_code error;
  std::filesystem::create_directories(directory, error);
  ::umask(before);
  return error ? fail_errno(error.value(), directory.string()) : Status{};
}

// Fails if systemd passed no socket for a spec with a unit. Warns about sockets without a spec.
Status check_passed(const std::map<std::string, UniqueFd>& passed,
                    std::span<const SocketSpec> specs) {
  if (passed.empty()) return {};
  const auto paths = std::views::keys(passed);
  for (const SocketSpec& spec : specs)
    if (!spec.unit.empty() && !passed.contains(spec.path))
      return fail(Code::kFailedPrecondition,
                  "{} is {}, but systemd listens on {}: enable {} and use the same paths in that "
                  "unit and in lvmd.yaml",
                  spec.key, spec.path, fmt::join(paths, ", "), spec.unit);
  for (const std::string& path : paths)
    if (std::ranges::find(specs, path, &SocketSpec::path) == specs.end())
      log::warning(
          fmt::format("systemd listens on {}, which lvmd.yaml does not use, so clients of that "
                      "socket get no response: run `lvmd check-config` to see what to change",
                      path));
  return {};
}

}  // namespace

Result<UniqueFd> listen_on(const SocketSpec& spec) {
  ASSIGN_OR_RETURN(const auto address, address_of(spec));
  if (spec.directory_mode != 0) RETURN_IF_ERROR(make_directories(spec));
  RETURN_IF_ERROR(clear_stale(spec, address));
  UniqueFd fd{::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0)};
  if (!fd) return fail_errno(errno, "socket");
  // The umask sets the mode at bind(), so that no other user can connect before a chmod().
  const mode_t before = ::umask(kUmask);
  const int bound = ::bind(fd.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address);
  const int bind_errno = errno;
  ::umask(before);
  if (bound != 0)
    return fail_errno(bind_errno, fmt::format("{} {} can't be bound", spec.key, spec.path));
  if (spec.group && ::chown(spec.path.c_str(), 0, *spec.group) != 0)
    return fail_errno(errno, spec.path);
  if (::listen(fd.get(), kBacklog) != 0) return fail_errno(errno, spec.path);
  return fd;
}

Result<std::vector<UniqueFd>> open_listening_sockets(std::span<const SocketSpec> specs) {
  ASSIGN_OR_RETURN(auto passed, systemd_sockets());
  RETURN_IF_ERROR(check_passed(passed, specs));
  std::vector<UniqueFd> sockets;
  for (const SocketSpec& spec : specs) {
    const auto found = passed.find(spec.path);
    ASSIGN_OR_RETURN(auto socket, found != passed.end() ? Result<UniqueFd>{std::move(found->second)}
                                                        : listen_on(spec));
    sockets.push_back(std::move(socket));
  }
  return sockets;
}

}  // namespace lvmd::supervisor
