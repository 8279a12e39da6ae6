// lvmd-release-staging unmounts the CSI driver's staging mounts, so that a driver without staging
// support can take over. `lvmd csi release-staging` executes it [P-CLI-11].
//
//   lvmd-release-staging KUBELET_ROOT DRIVER_NAME DRIVER_SOCKET
//
// Pod mounts stay. It prints one line for each staging mount, and exits with 0 if none remains.
#include <fmt/format.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <exception>
#include <string>

#include "lib/base/result.hpp"
#include "lib/base/unique_fd.hpp"
#include "lvmd/filesystem/mount_table/mount_table.hpp"
#include "lvmd/filesystem/paths/kubelet_target.hpp"
#include "lvmd/mounts/mounter/mounted.hpp"
#include "lvmd/mounts/mounter/unmounting.hpp"

namespace {

using namespace lvmd;

// Returns true if a process, or systemd for socket activation, listens on the socket.
Result<bool> is_served(const std::string& path) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (path.size() >= sizeof address.sun_path) return false;
  std::memcpy(address.sun_path, path.data(), path.size());
  const UniqueFd fd{::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0)};
  if (!fd) return fail_errno(errno, "socket");
  if (::connect(fd.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0)
    return true;
  if (errno == ENOENT || errno == ECONNREFUSED) return false;
  return fail_errno(errno, path);
}

// Returns false, and prints the reason, if the mount stays.
bool release(const filesystem::MountPoint& point, const filesystem::KubeletTarget& target,
             const filesystem::KubeletRoot& kubelet) {
  const auto volume = filesystem::volume_of(point);
  const std::string of =
      volume ? fmt::format(" of volume {}/{}", volume->volume_group, volume->volume) : "";
  const auto removed = mounts::mounter::unmount(target, kubelet);
  if (!removed) {
    fmt::print(stderr, "{}\n", removed.error().message);
    return false;
  }
  fmt::print("unmounted {}{}\n", point.target, of);
  return true;
}

int release_all(const filesystem::KubeletRoot& kubelet, const std::string& socket) {
  const auto served = is_served(socket);
  if (!served) {
    fmt::print(stderr, "{}\n", served.error().message);
    return 1;
  }
  if (*served) {
    fmt::print(stderr,
               "lvmd still serves kubelet at {}, and kubelet relies on the staging mounts: "
               "first run `systemctl stop lvmd.service lvmd.socket lvmd-ro.socket`\n",
               socket);
    return 1;
  }
  const auto table = mounts::mounter::mounts_below_roots(filesystem::target_directories(kubelet));
  if (!table) {
    fmt::print(stderr, "{}\n", table.error().message);
    return 1;
  }
  int released = 0;
  int left = 0;
  for (const auto& [point, path] : *table) {
    const auto target = filesystem::parse_kubelet_target("target", path, kubelet);
    if (!target || target->kind != filesystem::TargetKind::kStaging) continue;
    ++(release(point, *target, kubelet) ? released : left);
  }
  fmt::print("{} staging mounts of driver {} unmounted, {} left\n", released, kubelet.driver, left);
  return left == 0 ? 0 : 1;
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 4) {
    fmt::print(stderr,
               "usage: lvmd-release-staging KUBELET_ROOT DRIVER_NAME DRIVER_SOCKET; see `lvmd csi "
               "release-staging --help`\n");
    return 2;
  }
  try {
    return release_all({.path = argv[1], .driver = argv[2]}, argv[3]);
  } catch (const std::exception& error) {
    fmt::print(stderr, "unexpected error: {}\n", error.what());
    return 1;
  }
}
