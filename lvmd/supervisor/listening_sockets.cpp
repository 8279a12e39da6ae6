#include "lvmd/supervisor/listening_sockets.hpp"

#include <fmt/format.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <systemd/sd-daemon.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <map>
#include <ranges>
#include <system_error>
#include <utility>

#include "lib/base/log.hpp"

namespace lvmd::supervisor {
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
  const UniqueFd probe{::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0)};
  if (!probe) return fail_errno(errno, "socket");
  if (::connect(probe.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0 ||
      errno == EAGAIN)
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

void warn_of_unused(const std::map<std::string, UniqueFd>& passed,
                    std::span<const SocketSpec> specs) {
  for (const std::string& path : std::views::keys(passed))
    if (!std::ranges::contains(specs, path, &SocketSpec::path))
      log::warning(
          fmt::format("systemd listens on {}, which lvmd.yaml does not use, so clients of that "
                      "socket get no response: run `lvmd check-config` to see what to change",
                      path));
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
  warn_of_unused(passed, specs);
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
