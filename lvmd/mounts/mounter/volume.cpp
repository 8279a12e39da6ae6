#include "lvmd/mounts/mounter/volume.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/mount.h>

#include <cerrno>
#include <chrono>
#include <cstddef>
#include <system_error>
#include <thread>

#include "lib/base/files.hpp"
#include "lib/base/reason.hpp"
#include "lvmd/ipc/convert.hpp"
#include "lvmd/lvm/devmapper/crypt_mapping.hpp"
#include "lvmd/lvm/devmapper/write_errors.hpp"

namespace lvmd::mounts::mounter {
namespace {

using namespace std::chrono_literals;

constexpr auto kLockTimeout = 10s;
constexpr auto kInterval = 50ms;

}  // namespace

Status lock(int fd, std::string_view what) {
  const auto end = std::chrono::steady_clock::now() + kLockTimeout;
  while (::flock(fd, LOCK_EX | LOCK_NB) != 0) {
    if (errno != EWOULDBLOCK && errno != EINTR) return fail_errno(errno, "flock");
    if (std::chrono::steady_clock::now() >= end)
      return fail(Code::kAborted,
                  "another mount operation has locked {} for more than {} s: try again", what,
                  kLockTimeout.count())
          .because(reason::kMountUnderWay);
    std::this_thread::sleep_for(kInterval);
  }
  return {};
}

namespace {

// "LVM-", the VG's id and the LV's id. The uuids of hidden layers have a suffix.
constexpr std::size_t kVolumeUuidLength = 4 + 32 + 32;

bool is_device(const std::string& path, filesystem::DeviceNumber number) {
  return filesystem::block_device_at(path) == number;
}

Failure not_active(const OpenVolume& volume, std::string_view problem) {
  return fail(Code::kFailedPrecondition, "volume {} is not active as device {}:{} ({}): try again",
              volume.name, volume.number.major, volume.number.minor, problem)
      .because(reason::kVolumeInactive);
}

}  // namespace

std::optional<model::VolumeName> volume_of(filesystem::DeviceNumber device,
                                           const std::string& block_devices) {
  const std::string directory =
      fmt::format("{}/{}:{}/dm/", block_devices, device.major, device.minor);
  const std::string uuid = first_line(directory + "uuid");
  if (uuid.starts_with("CRYPT-")) return model::parse_mapping_name(first_line(directory + "name"));
  if (!uuid.starts_with("LVM-") || uuid.size() != kVolumeUuidLength) return std::nullopt;
  return model::parse_dm_device_name(first_line(directory + "name"));
}

Result<OpenVolume> open_logical_volume(const internal::VolumeDevice& device) {
  OpenVolume volume{.name = fmt::format("{}/{}", device.volume_group(), device.name()),
                    .number = {.major = device.major(), .minor = device.minor()},
                    .read_only = !device.writable(),
                    .snapshot = device.snapshot(),
                    .content = {.fs_type = device.recorded_fs_type()},
                    .record_first = device.record_first(),
                    .adopted = device.adopted(),
                    .may_hold_old_data = device.may_hold_old_data(),
                    .uuid = device.uuid(),
                    .attributes = ipc::attributes_from(device.attribute_tags())};
  if (device.mode() == internal::VolumeDevice::BLOCK)
    volume.content.mode = model::VolumeMode::kBlock;
  const std::string mapped =
      "/dev/mapper/" + model::dm_device_name(device.volume_group(), device.name());
  const std::string numbered =
      fmt::format("/dev/block/{}:{}", volume.number.major, volume.number.minor);
  // Prefers the path that is readable in mount tables, if udev has created it.
  volume.path = is_device(mapped, volume.number) ? mapped : numbered;
  volume.fd.reset(::open(volume.path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!volume.fd) return not_active(volume, std::generic_category().message(errno));
  if (!is_device(fmt::format("/proc/self/fd/{}", volume.fd.get()), volume.number))
    return not_active(volume, fmt::format("{} is another device", volume.path));
  // The kernel cannot reuse the device number while the device is open, so this check is reliable.
  const auto found = volume_of(volume.number);
  if (found != model::VolumeName{.volume_group = device.volume_group(), .volume = device.name()})
    return not_active(volume, found ? fmt::format("that device is volume {}/{}",
                                                  found->volume_group, found->volume)
                                    : std::string{"that device is not a logical volume"});
  devmapper::forget_write_errors_if_unused(volume.fd.get(), filesystem::to_dev_t(volume.number));
  int read_only = 0;
  if (::ioctl(volume.fd.get(), BLKROGET, &read_only) == 0 && read_only != 0)
    volume.read_only = true;
  return volume;
}

Result<OpenVolume> open_volume(const internal::VolumeDevice& device) {
  ASSIGN_OR_RETURN(auto volume, open_logical_volume(device));
  if (!device.encrypted()) return volume;
  ASSIGN_OR_RETURN(const auto mapping,
                   devmapper::CryptMapping::find(device.volume_group(), device.name()));
  if (!mapping || !mapping->state().live_table)
    return fail(Code::kFailedPrecondition,
                "encrypted volume {} is not open: stage or mount it with its passphrase",
                volume.name)
        .because(reason::kNotMounted);
  volume.number = {.major = mapping->state().major, .minor = mapping->state().minor};
  const std::string mapped =
      "/dev/mapper/" + model::mapping_name(device.volume_group(), device.name());
  volume.path =
      is_device(mapped, volume.number) ? mapped : fmt::format("/dev/dm-{}", volume.number.minor);
  volume.fd.reset(::open(volume.path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!volume.fd ||
      volume_of(volume.number) != model::VolumeName{device.volume_group(), device.name()})
    return not_active(volume, "its mapping was removed");
  volume.read_only = volume.read_only || mapping->state().read_only;
  return volume;
}

fs_types::Device OpenVolume::device() const {
  return {.fd = fd.get(),
          .path = path,
          .name = name,
          .uuid = uuid,
          .number = filesystem::to_dev_t(number),
          .read_only = read_only};
}

Result<std::uint64_t> device_bytes(const OpenVolume& volume) {
  std::uint64_t bytes = 0;
  if (::ioctl(volume.fd.get(), BLKGETSIZE64, &bytes) != 0)
    return fail_errno(errno, "get the size of " + volume.path);
  return bytes;
}

}  // namespace lvmd::mounts::mounter
