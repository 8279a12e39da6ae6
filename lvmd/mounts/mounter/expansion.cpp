#include "lvmd/mounts/mounter/expansion.hpp"

#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <string_view>
#include <system_error>
#include <utility>

#include "lib/base/failpoint.hpp"
#include "lib/base/reason.hpp"
#include "lib/fs_types/fs_type.hpp"
#include "lvmd/mounts/mounter/encryption.hpp"
#include "lvmd/mounts/mounter/mounted.hpp"
#include "lvmd/mounts/mounter/volume.hpp"

namespace lvmd::mounts::mounter {
namespace {

Failure mounted_read_only(const OpenVolume& volume, const std::string& target) {
  if (volume.read_only)
    return fail(Code::kFailedPrecondition,
                "volume {} is read-only, so its file system cannot be expanded", volume.name)
        .because(reason::kVolumeReadOnly);
  return fail(Code::kFailedPrecondition,
              "volume {} is mounted read-only at {}: mount it read-write, then expand it",
              volume.name, target)
      .because(reason::kMountReadOnly)
      .with(key::kTarget, target);
}

Failure expansion_error(const OpenVolume& volume, const ListedMount& mount, int error) {
  if (error == EROFS) return mounted_read_only(volume, mount.target);
  if (error == EBUSY || error == EAGAIN)
    return fail(Code::kAborted,
                "another operation on the {} file system of volume {} is running, such as a resize "
                "or a balance: try again",
                mount.point.fs_type, volume.name)
        .because(reason::kMountUnderWay);
  return fail(Code::kFailedPrecondition,
              "the kernel did not expand the {} file system of volume {} at {}: {}; see the "
              "kernel's log. A file system with errors must be unmounted and repaired first",
              mount.point.fs_type, volume.name, mount.target,
              std::generic_category().message(error))
      .because(reason::kGrowRefused)
      .with(key::kTarget, mount.target);
}

Result<v1::GrowFileSystemResponse> grow(const fs_types::FsType& type, const OpenVolume& volume,
                                        const ListedMount& mount,
                                        std::span<const std::string> roots) {
  ASSIGN_OR_RETURN(const auto root, open_mount(mount, volume, roots));
  const UniqueFd directory{::open(fmt::format("/proc/self/fd/{}", root.get()).c_str(),
                                  O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
  // A file system that the kernel has shut down cannot be opened.
  if (!directory) return expansion_error(volume, mount, errno);
  const fs_types::MountedFileSystem mounted{.directory = directory.get(),
                                            .volume = volume.device()};
  ASSIGN_OR_RETURN(const auto before, type.measure(mounted));
  ASSIGN_OR_RETURN(const auto device, device_bytes(volume));
  if (const std::uint64_t blocks = blocks_to_fill(before, device); blocks != 0) {
    if (std::cmp_less(device >> 20U, type.min_expanded_mib))
      return fail(Code::kOutOfRange,
                  "the kernel expands a {} only to {} MiB or more: expand volume {} to that size",
                  type.name, type.min_expanded_mib, volume.name);
    if (const int error = type.resize(mounted, blocks); error != 0)
      return expansion_error(volume, mount, error);
  }
  ASSIGN_OR_RETURN(const auto after, type.measure(mounted));
  v1::GrowFileSystemResponse grown;
  grown.set_fs_type(mount.point.fs_type);
  grown.set_bytes_before(static_cast<std::int64_t>(before.bytes));
  grown.set_bytes_after(static_cast<std::int64_t>(after.bytes));
  return grown;
}

}  // namespace

std::uint64_t blocks_to_fill(const fs_types::FileSystemSize& size, std::uint64_t device_bytes) {
  const std::uint64_t blocks = device_bytes / size.block;
  return blocks > size.bytes / size.block ? blocks : 0;
}

Result<v1::GrowFileSystemResponse> expand_mount(const OpenVolume& volume, const ListedMount& mount,
                                                std::span<const std::string> roots) {
  const std::string& fs_type = mount.point.fs_type;
  const auto* const type = fs_types::find(fs_type);
  if (type == nullptr)
    return fail(Code::kFailedPrecondition,
                "volume {} contains {}: lvmd expands only {}; use a tool for {}", volume.name,
                fs_type, fs_types::names(), fs_type)
        .because(reason::kOtherContent)
        .with(key::kExisting, fs_type);
  return grow(*type, volume, mount, roots);
}

Result<v1::GrowFileSystemResponse> expand_file_system(const internal::VolumeDevice& device,
                                                      std::span<const std::string> roots) {
  RETURN_IF_ERROR(expand_mapping(device));
  // The mapping of a raw block volume is all that there is to expand, and it need not exist.
  const bool has_only_mapping = device.encrypted() && device.recorded_fs_type().empty();
  if (has_only_mapping && device.mode() == internal::VolumeDevice::BLOCK)
    return v1::GrowFileSystemResponse{};
  ASSIGN_OR_RETURN(const auto volume, open_volume(device));
  RETURN_IF_ERROR(lock(volume.fd.get(), "volume " + volume.name));
  failpoint("mounter.begun");
  ASSIGN_OR_RETURN(const auto below, mounts_below_roots(roots));
  const auto mounts = mounts_of(below, volume.number);
  if (mounts.empty() && has_only_mapping) return v1::GrowFileSystemResponse{};
  if (mounts.empty())
    return fail(Code::kFailedPrecondition,
                "volume {} is not mounted below a mount root or by kubelet: mount it first",
                volume.name)
        .because(reason::kNotMounted);
  const auto writable =
      std::ranges::find_if(mounts, [](const ListedMount& mount) { return !mount.point.read_only; });
  if (writable == mounts.end()) return mounted_read_only(volume, mounts.front().target);
  // Every mount of a volume shows the same file system.
  return expand_mount(volume, *writable, roots);
}

}  // namespace lvmd::mounts::mounter
