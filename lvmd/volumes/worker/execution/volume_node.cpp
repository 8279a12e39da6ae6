#include "lvmd/volumes/worker/execution/volume_node.hpp"

#include <fmt/format.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <fstream>
#include <thread>

#include "lib/base/log.hpp"
#include "lvmd/model/names.hpp"
#include "lvmd/volumes/worker/execution/udev.hpp"

namespace lvmd::volumes::worker {
namespace {

using Clock = std::chrono::steady_clock;
using std::chrono_literals::operator""ms;
using std::chrono_literals::operator""s;

// On a busy host udev takes seconds. If udevd hangs, lvmd continues without it. LVM may have waited
// for 30 s before (P-RUN-23), and callers wait for a minute.
constexpr auto kUdevWait = 15s;
// udevd takes milliseconds to receive an event. If it stays idle for longer, it is not running.
constexpr auto kIdleWait = 1s;
// udev handles an event in less than a second, also on a busy host.
constexpr auto kNoProgress = 3s;
// After this timeout, the health status reports the step (P-HEALTH-7).
constexpr auto kUdevTimeout = 10s;
constexpr auto kPause = 2ms;

// Also returns true for a dangling symlink.
bool is_present(const std::filesystem::path& path) {
  struct stat status{};
  return ::lstat(path.c_str(), &status) == 0 || errno != ENOENT;
}

// Returns true if the path is a dangling symlink or points to `device`.
bool is_stale_link(const std::filesystem::path& path, const model::DeviceState& device) {
  struct stat status{};
  return is_present(path) && (::stat(path.c_str(), &status) != 0 ||
                              status.st_rdev == makedev(device.major, device.minor));
}

Status make_link(const std::filesystem::path& path, const model::DeviceState& device) {
  const std::string target = fmt::format("../dm-{}", device.minor);
  int error = 0;
  // Meanwhile udev may make the same link, remove an old one, or remove the empty directory.
  for (int attempt = 0; attempt < 5; ++attempt) {
    if (resolves_to(path, device)) return {};
    static_cast<void>(::mkdir(path.parent_path().c_str(), 0755));
    if (::symlink(target.c_str(), path.c_str()) == 0) return {};
    error = errno;
    if (error == EEXIST && !resolves_to(path, device)) static_cast<void>(::unlink(path.c_str()));
  }
  return fail_errno(error, fmt::format("cannot create the symlink {}", path.string()));
}

}  // namespace

Result<std::string> kernel_node(const model::DeviceState& device) {
  std::string path = fmt::format("/dev/dm-{}", device.minor);
  if (resolves_to(path, device)) return path;
  return fail(Code::kInternal, "{} is not the node of device {}:{}", path, device.major,
              device.minor);
}

Result<model::Bytes> device_size(const model::DeviceState& device) {
  const std::string path = fmt::format("/sys/dev/block/{}:{}/size", device.major, device.minor);
  std::ifstream file{path};
  std::uint64_t sectors = 0;
  if (!(file >> sectors)) return fail(Code::kInternal, "cannot read {}", path);
  return model::Bytes{sectors * model::kSectorSize};
}

bool resolves_to(const std::string& path, const model::DeviceState& device) {
  struct stat status{};
  return ::stat(path.c_str(), &status) == 0 && S_ISBLK(status.st_mode) &&
         status.st_rdev == makedev(device.major, device.minor);
}

VolumeLinks links_of(std::string_view volume_group, std::string_view volume,
                     const std::filesystem::path& dev) {
  return {dev / volume_group / volume,
          dev / "mapper" / model::dm_device_name(volume_group, volume)};
}

Status make_links(const VolumeLinks& links, const model::DeviceState& device) {
  for (const std::filesystem::path& path : links) RETURN_IF_ERROR(make_link(path, device));
  return {};
}

void remove_links(const VolumeLinks& links, const model::DeviceState& removed) {
  for (const std::filesystem::path& path : links)
    if (is_stale_link(path, removed)) static_cast<void>(::unlink(path.c_str()));
}

void remove_links(const model::LogicalVolume& removed, LvmExecutor& executor) {
  if (!removed.device) return;
  remove_links(links_of(executor.volume_group(), removed.name), *removed.device);
  executor.udev_backlog().add_removed(removed.name, *removed.device);
}

void limit_backlog(std::string_view volume, LvmExecutor& executor) {
  UdevBacklog& backlog = executor.udev_backlog();
  std::size_t size = backlog.size();
  if (size <= backlog.limit()) return;
  const auto step =
      executor.report_step("wait for udev to catch up before changing", volume, kUdevTimeout);
  const auto begin = Clock::now();
  auto handled_at = begin;
  while (size > backlog.limit(Clock::now() - begin)) {
    std::this_thread::sleep_for(kPause);
    const auto now = Clock::now();
    const std::size_t size_now = backlog.size();
    if (size_now < size) handled_at = now;
    size = size_now;
    if (now - handled_at > kNoProgress) {
      log::notice(fmt::format("udev has {} pending events and has handled none for {} s, so lvmd "
                              "stops waiting for it. Check that systemd-udevd is running",
                              size, kNoProgress.count()),
                  {{log::kVg, executor.volume_group()}, {log::kLv, std::string{volume}}});
      return backlog.forget_events();
    }
    if (now - begin > kUdevWait) return;
  }
}

void await_removals(const model::LogicalVolume& lv, LvmExecutor& executor) {
  if (!executor.udev_backlog().has_pending_removal(lv)) return;
  const auto step =
      executor.report_step("wait for udev before creating the symlinks to", lv.name, kUdevTimeout);
  const auto begin = Clock::now();
  auto busy_at = begin;
  while (executor.udev_backlog().has_pending_removal(lv)) {
    const auto now = Clock::now();
    if (devmapper::udev_is_busy()) busy_at = now;
    if (now - busy_at > kIdleWait || now - begin > kUdevWait) {
      log::notice(fmt::format("udev has not handled the remove events of earlier devices and may "
                              "still delete the symlinks to {}: lvmd continues without waiting",
                              lv.path),
                  {{log::kVg, executor.volume_group()}, {log::kLv, lv.name}});
      return;
    }
    std::this_thread::sleep_for(kPause);
  }
}

}  // namespace lvmd::volumes::worker
