#include "lvmd/mounts/mounter/btrfs.hpp"

#include <endian.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <linux/btrfs.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <string>

#include "lvmd/base/files.hpp"

namespace lvmd::mounts::mounter::btrfs {
namespace {

struct Member {
  std::uint64_t id = 0;
  FileSystemSize size;
};

// The volume among the devices of the file system.
Result<Member> member(const MountedFileSystem& mounted) {
  btrfs_ioctl_fs_info_args file_system{};
  if (::ioctl(mounted.directory, BTRFS_IOC_FS_INFO, &file_system) != 0)
    return fail_errno(errno, "devices of the btrfs on volume " + mounted.volume.name);
  for (std::uint64_t id = 1; id <= file_system.max_id; ++id) {
    btrfs_ioctl_dev_info_args device{};
    device.devid = id;
    // The numbers of removed devices are missing.
    if (::ioctl(mounted.directory, BTRFS_IOC_DEV_INFO, &device) != 0) continue;
    const std::string path{reinterpret_cast<const char*>(device.path)};
    if (mounts::block_device_at(path) == mounted.volume.number)
      return Member{.id = id,
                    .size = {.bytes = device.total_bytes, .block = file_system.sectorsize}};
  }
  return fail(Code::kInternal, "the btrfs of volume {} does not name it among its devices",
              mounted.volume.name);
}

// Offsets in the superblock, from "On-disk Format" of the btrfs documentation.
constexpr off_t kSuperblock = 0x10000;
constexpr std::size_t kSuperblockSize = 0x1000;
constexpr std::size_t kFsid = 0x20;
constexpr std::size_t kDeviceCount = 0x88;
constexpr std::size_t kIncompatibleFeatures = 0xbc;
constexpr std::size_t kMetadataUuid = 0x23b;

// The CRC-32C, in the byte order of the disk.
std::string checksum(std::string_view bytes) {
  std::uint32_t crc = ~0U;
  for (const char byte : bytes) {
    crc ^= static_cast<unsigned char>(byte);
    for (int bit = 0; bit < 8; ++bit) crc = (crc >> 1U) ^ ((crc & 1U) != 0 ? 0x82f63b78U : 0U);
  }
  crc = htole32(~crc);
  return {reinterpret_cast<const char*>(&crc), sizeof crc};
}

std::uint64_t number_at(const std::string& superblock, std::size_t offset) {
  std::uint64_t value = 0;
  std::memcpy(&value, &superblock[offset], sizeof value);
  return le64toh(value);
}

// `uuid` ends with the 32 random characters of the LV's UUID.
std::string fsid_for(std::string_view uuid) {
  std::string fsid;
  for (std::size_t left_out = 0; fsid.size() < BTRFS_FSID_SIZE; left_out += 8)
    fsid += checksum(uuid.substr(0, uuid.size() - left_out));
  return fsid;
}

}  // namespace

// As `btrfstune -m`, but without a transaction, after which the kernel would refuse the log tree
// that the snapshot of a mounted btrfs can have. The kernel updates the other superblocks.
Result<bool> set_fsid(const OpenVolume& volume, NewFsid kind) {
  if (volume.read_only || volume.uuid.size() < 32) return false;
  const UniqueFd fd{::open(volume.path.c_str(), O_RDWR | O_EXCL | O_CLOEXEC)};
  if (!fd && errno == EBUSY) return false;
  if (!fd) return fail_errno(errno, volume.path);
  ASSIGN_OR_RETURN(auto read, read_at(fd.get(), kSuperblock, kSuperblockSize, volume.path));
  std::string& superblock = read;
  std::string fsid = fsid_for(volume.uuid);
  if (kind == NewFsid::kRandom && ::getentropy(fsid.data(), fsid.size()) != 0)
    return fail_errno(errno, "getentropy");
  if (superblock.size() != kSuperblockSize ||
      !superblock.starts_with(checksum(superblock.substr(kFsid))) ||
      number_at(superblock, kDeviceCount) != 1 || superblock.substr(kFsid, fsid.size()) == fsid)
    return false;
  // The blocks of the trees keep the first fsid, as the "metadata UUID".
  if (const std::uint64_t features = number_at(superblock, kIncompatibleFeatures);
      (features & BTRFS_FEATURE_INCOMPAT_METADATA_UUID) == 0) {
    superblock.replace(kMetadataUuid, fsid.size(), superblock.substr(kFsid, fsid.size()));
    const std::uint64_t changed = htole64(features | BTRFS_FEATURE_INCOMPAT_METADATA_UUID);
    std::memcpy(&superblock[kIncompatibleFeatures], &changed, sizeof changed);
  }
  superblock.replace(kFsid, fsid.size(), fsid);
  superblock.replace(0, sizeof(std::uint32_t), checksum(superblock.substr(kFsid)));
  RETURN_IF_ERROR(write_all_at(fd.get(), superblock, kSuperblock, volume.path));
  if (::fsync(fd.get()) != 0) return fail_errno(errno, volume.path);
  return true;
}

Result<FileSystemSize> measure(const MountedFileSystem& mounted) {
  ASSIGN_OR_RETURN(const auto found, member(mounted));
  return found.size;
}

int resize(const MountedFileSystem& mounted, std::uint64_t blocks) {
  const auto found = member(mounted);
  if (!found) return EIO;
  btrfs_ioctl_vol_args arguments{};
  // Not "max", which would shrink a file system that is larger than its device.
  fmt::format_to_n(arguments.name, BTRFS_PATH_NAME_MAX, "{}:{}", found->id,
                   blocks * found->size.block);
  const int result = ::ioctl(mounted.directory, BTRFS_IOC_RESIZE, &arguments);
  if (result < 0) return errno;
  if (result == 0) return 0;
  return result == BTRFS_ERROR_DEV_EXCL_RUN_IN_PROGRESS ? EBUSY : EINVAL;
}

Result<std::array<std::uint64_t, kErrorKinds.size()>> device_errors(
    const MountedFileSystem& mounted) {
  static_assert(kErrorKinds.size() == BTRFS_DEV_STAT_VALUES_MAX);
  ASSIGN_OR_RETURN(const auto found, member(mounted));
  btrfs_ioctl_get_dev_stats stats{};
  stats.devid = found.id;
  stats.nr_items = kErrorKinds.size();
  if (::ioctl(mounted.directory, BTRFS_IOC_GET_DEV_STATS, &stats) != 0)
    return fail_errno(errno, "errors of the btrfs on volume " + mounted.volume.name);
  std::array<std::uint64_t, kErrorKinds.size()> errors{};
  std::ranges::copy(stats.values, errors.begin());
  return errors;
}

}  // namespace lvmd::mounts::mounter::btrfs
