#include "lvmd/mounts/mounter/faults.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <linux/fs.h>
#include <sys/ioctl.h>

#include <algorithm>
#include <thread>

#include "lib/base/fault_record.hpp"
#include "lib/base/files.hpp"
#include "lib/base/log.hpp"
#include "lib/base/reason.hpp"
#include "lib/fs_types/repair.hpp"
#include "lvmd/ipc/convert.hpp"
#include "lvmd/lvm/devmapper/group_devices.hpp"
#include "lvmd/mounts/mounter/mounted.hpp"
#include "lvmd/mounts/mounter/unmounting.hpp"

namespace lvmd::mounts::mounter {
namespace {

constexpr std::chrono::seconds kReconnectTimeout{30};
constexpr std::chrono::milliseconds kReconnectInterval{200};

Result<std::vector<filesystem::MountPoint>> mount_points_of(dev_t device) {
  ASSIGN_OR_RETURN(const auto table, mount_table());
  std::vector<filesystem::MountPoint> points;
  for (const filesystem::MountPoint& point : *table)
    if (point.device && filesystem::to_dev_t(*point.device) == device) points.push_back(point);
  return points;
}

bool has_stopped(const filesystem::MountPoint& point) {
  // After an error, the kernel leaves "rw" in the options of a writable mount.
  return (point.read_only && point.options.front() == "rw") ||
         std::ranges::contains(point.options, "emergency_ro") ||
         fs_types::has_shut_down(point.target);
}

Status unstage_if_stopped(const internal::VolumeDevice& device, dev_t lv,
                          const filesystem::KubeletRoot& kubelet) {
  ASSIGN_OR_RETURN(const auto points,
                   mount_points_of(device.encrypted() ? holder_or_self(lv) : lv));
  if (points.empty() || (!device.reconnects() && !has_stopped(points.front()))) return {};
  const auto staging = filesystem::parse_target_suffix(points.front().target, kubelet);
  // If kubelet's directory is a bind mount, the kernel propagates a copy of the staging mount.
  const bool is_alone = std::ranges::all_of(points, [&](const auto& point) {
    return filesystem::parse_target_suffix(point.target, kubelet) == staging;
  });
  if (!staging || staging->kind != filesystem::TargetKind::kStaging || !is_alone) return {};
  log::warning(
      fmt::format("the file system of volume {} has stopped: staging it again", device.name()));
  RETURN_IF_ERROR(unmount(*staging, kubelet));
  if (devmapper::is_closed(lv).value_or(false)) forget_fault(Fault::kLostWrites, dm_uuid_of(lv));
  return {};
}

}  // namespace

Status check_file_system_runs(const OpenVolume& volume) {
  ASSIGN_OR_RETURN(const auto points, mount_points_of(filesystem::to_dev_t(volume.number)));
  if (points.empty() || !has_stopped(points.front())) return {};
  update_fault(Fault::kShutDown, volume.uuid, true);
  return fail(Code::kUnavailable,
              "the file system of volume {} has stopped after an error, and is still mounted at "
              "{}: stop the pods that use it, or unmount it, and try again",
              volume.name, points.back().target)
      .because(reason::kMountRefused);
}

Status recover_volume(const internal::VolumeDevice& device,
                      const filesystem::KubeletRoot& kubelet) {
  const dev_t lv = filesystem::to_dev_t({.major = device.major(), .minor = device.minor()});
  // open_volume() reports a number that has passed to another device.
  if (dm_uuid_of(lv) != device.uuid()) return {};
  if (!kubelet.path.empty()) RETURN_IF_ERROR(unstage_if_stopped(device, lv, kubelet));
  if (!device.reconnects()) return {};
  // The worker reconnects only a closed volume. An open one gets a short wait too, because udev may
  // have opened it briefly.
  constexpr std::chrono::seconds kOpenTimeout{2};
  for (const auto begin = std::chrono::steady_clock::now();;
       std::this_thread::sleep_for(kReconnectInterval)) {
    ASSIGN_OR_RETURN(const bool is_closed, devmapper::is_closed(lv));
    ASSIGN_OR_RETURN(const bool is_connected, devmapper::is_connected(lv));
    if (is_connected) return {};
    if (std::chrono::steady_clock::now() - begin > (is_closed ? kReconnectTimeout : kOpenTimeout))
      return std::unexpected(ipc::from_proto(device.problem()));
  }
}

void thaw_if_abandoned(const filesystem::MountPoint& point, int mount) {
  const auto volume = point.device ? volume_of(*point.device) : std::nullopt;
  if (!volume) return;
  const auto points = mount_points_of(filesystem::to_dev_t(*point.device));
  // If kubelet's directory is a bind mount, the kernel propagates a copy of each mount.
  const std::size_t pod = point.target.rfind("/pods/");
  const std::string own = point.target.substr(pod == std::string::npos ? 0 : pod);
  if (!points || std::ranges::any_of(*points, [&own](const auto& other) {
        return !other.target.ends_with(own) && !other.target.ends_with("/globalmount");
      }))
    return;
  const auto control = devmapper::DmControl::open();
  if (!control) return;
  const auto lv = control->number_of(model::dm_device_name(volume->volume_group, volume->volume))
                      .value_or(std::nullopt);
  // lvmd-flusher records its freeze in this file, and such a freeze is not abandoned.
  if (!lv || !read_text(fmt::format("/run/lvmd/{}.flushes/{}", volume->volume_group, *lv)).empty())
    return;
  // LVM freezes a volume that it suspends.
  if (const auto info = control->info(*lv).value_or(std::nullopt); !info || info->state.suspended)
    return;
  const UniqueFd root{::openat(mount, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
  if (root && ::ioctl(root.get(), FITHAW, 0) == 0)
    log::warning(
        fmt::format("thawed the file system of volume {}/{}, which its last user had left frozen",
                    volume->volume_group, volume->volume));
}

void forget_faults_of_mount(const filesystem::MountPoint& point) {
  const auto volume = point.device ? volume_of(*point.device) : std::nullopt;
  const auto control = devmapper::DmControl::open();
  if (!volume || !control) return;
  if (const auto lv =
          control->number_of(model::dm_device_name(volume->volume_group, volume->volume))
              .value_or(std::nullopt))
    forget_fault(Fault::kShutDown, dm_uuid_of(*lv));
}

}  // namespace lvmd::mounts::mounter
