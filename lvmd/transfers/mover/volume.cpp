#include "lvmd/transfers/mover/volume.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <utility>
#include <vector>

#include "lib/base/files.hpp"
#include "lib/fs_types/fs_type.hpp"
#include "lvmd/filesystem/content/signatures.hpp"
#include "lvmd/filesystem/paths/mount_rules.hpp"
#include "lvmd/model/names.hpp"
#include "lvmd/transfers/mover/restic_command.hpp"
#include "lvmd/transfers/mover/sandbox.hpp"
#include "lvmd/transfers/record/sha256.hpp"

// sysmacros.h defines these macros, but VolumeDevice has fields with the same names.
#undef major
#undef minor

namespace lvmd::transfers::mover {
namespace {

constexpr off_t kMiB = off_t{1} << 20;
constexpr off_t kPage = 4096;

Status zero(int fd, const std::string& path, off_t begin, off_t end) {
  const std::string zeros(static_cast<std::size_t>(std::max(end - begin, off_t{0})), '\0');
  return write_all_at(fd, zeros, begin, fmt::format("write to {}", path));
}

}  // namespace

Result<Volume> open_volume(const internal::VolumeDevice& device, const std::string& block_devices) {
  Volume volume{.path = fmt::format("/dev/dm-{}", device.minor()),
                .name = fmt::format("{}/{}", device.volume_group(), device.name())};
  const auto refuse = [&volume](std::string_view problem) {
    return fail(Code::kFailedPrecondition, "cannot open volume {}: {}: check that it is active",
                volume.name, problem);
  };
  volume.fd.reset(::open(volume.path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!volume.fd) return refuse(errno_error(errno, volume.path).message);
  struct stat status{};
  if (::fstat(volume.fd.get(), &status) != 0) return fail_errno(errno, volume.path);
  if (!S_ISBLK(status.st_mode) || status.st_rdev != makedev(device.major(), device.minor()))
    return refuse(
        fmt::format("{} is not block device {}:{}", volume.path, device.major(), device.minor()));
  const std::string directory =
      fmt::format("{}/{}:{}/dm/", block_devices, device.major(), device.minor());
  const std::string name = first_line(directory + "name");
  const std::string uuid = first_line(directory + "uuid");
  if (name != model::dm_device_name(device.volume_group(), device.name()) ||
      !uuid.starts_with("LVM-"))
    return refuse(fmt::format("device {}:{} now has the device-mapper name \"{}\"", device.major(),
                              device.minor(), name));
  if (uuid != device.uuid())
    return refuse(
        fmt::format("device {}:{} is another volume with that name: its uuid is {} instead of {}",
                    device.major(), device.minor(), uuid, device.uuid()));
  if (::ioctl(volume.fd.get(), BLKGETSIZE64, &volume.size_bytes) != 0)
    return fail_errno(errno, fmt::format("get the size of {}", volume.path));
  unsigned sector_bytes = 0;
  if (::ioctl(volume.fd.get(), BLKSSZGET, &sector_bytes) != 0)
    return fail_errno(errno, fmt::format("get the sector size of {}", volume.path));
  volume.sector_bytes = sector_bytes;
  int read_only = 0;
  if (::ioctl(volume.fd.get(), BLKROGET, &read_only) != 0)
    return fail_errno(errno, fmt::format("get the read-only flag of {}", volume.path));
  volume.read_only = read_only != 0 || !device.writable();
  return volume;
}

UniqueFd open_thin_metadata(const std::string& number) {
  if (number.empty()) return UniqueFd{};
  return UniqueFd{::open(("/dev/dm-" + number.substr(number.find(':') + 1)).c_str(),
                         O_RDONLY | O_DIRECT | O_CLOEXEC)};
}

Result<Contents> contents_of(const std::string& device_path) {
  ASSIGN_OR_RETURN(const auto found, filesystem::leading_signatures(device_path));
  Contents contents;
  if (found.empty()) {
    ASSIGN_OR_RETURN(const auto why, filesystem::find_not_blank_reason(device_path));
    if (why) contents.not_blank_reason = why->reason;
    contents.in_use = why && why->in_use;
    return contents;
  }
  contents.has_signature = true;
  std::vector<std::string> types;
  types.reserve(found.size());
  for (const filesystem::Signature& signature : found) types.push_back(signature.type);
  std::ranges::sort(types);
  types.erase(std::ranges::unique(types).begin(), types.end());
  contents.not_blank_reason = fmt::format("it contains {}", fmt::join(types, " and "));
  if (types.size() != 1 || fs_types::find(types.front()) == nullptr) return contents;
  contents.fs_type = types.front();
  contents.uuid = found.front().uuid;
  return contents;
}

Status erase_restored_content(const std::string& device_path, const std::string& fs_type) {
  {
    const UniqueFd fd{::open(device_path.c_str(), O_RDWR | O_EXCL | O_CLOEXEC)};
    if (!fd) return fail_errno(errno, fmt::format("open {} for writing", device_path));
    const off_t size = ::lseek(fd.get(), 0, SEEK_END);
    const fs_types::FsType* const type = fs_types::find(fs_type);
    const off_t superblock = type != nullptr ? type->superblock_offset : 0;
    RETURN_IF_ERROR(zero(fd.get(), device_path, std::max(size - kMiB, kMiB), size));
    RETURN_IF_ERROR(zero(fd.get(), device_path, 0, superblock));
    RETURN_IF_ERROR(zero(fd.get(), device_path, superblock + kPage, std::min(kMiB, size)));
    if (::fsync(fd.get()) != 0) return fail_errno(errno, fmt::format("flush {}", device_path));
    RETURN_IF_ERROR(zero(fd.get(), device_path, superblock, superblock + kPage));
    if (::fsync(fd.get()) != 0) return fail_errno(errno, fmt::format("flush {}", device_path));
  }
  return filesystem::make_blank(device_path);
}

filesystem::MountSpec read_only_spec(std::string_view fs_type) {
  return {.fs_type = fs_type, .read_only = true, .duplicate_uuid = true};
}

Result<VolumeMount> VolumeMount::make(const filesystem::MountSpec& spec) {
  const filesystem::MountArguments arguments = filesystem::mount_arguments(spec);
  const std::string device = unique_device_path(std::string{kDevicePath});
  const std::string path{kVolumePath};
  const std::string fs_type{spec.fs_type};
  if (::mount(device.c_str(), path.c_str(), fs_type.c_str(), arguments.flags,
              arguments.data.c_str()) != 0)
    return fail_errno(errno, fmt::format("mount the volume as {}", fs_type));
  return VolumeMount{};
}

VolumeMount::VolumeMount(VolumeMount&& other) noexcept
    : mounted_(std::exchange(other.mounted_, false)) {}

VolumeMount::~VolumeMount() {
  // If this fails, the mount ends with the mount namespace.
  if (mounted_) static_cast<void>(unmount());
}

Status VolumeMount::flush() const {
  const std::string path{kVolumePath};
  const UniqueFd directory{::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
  if (!directory || ::syncfs(directory.get()) != 0) return fail_errno(errno, "flush the volume");
  return {};
}

Status VolumeMount::unmount() {
  const std::string path{kVolumePath};
  if (::umount2(path.c_str(), UMOUNT_NOFOLLOW) != 0) return fail_errno(errno, "unmount the volume");
  mounted_ = false;
  return {};
}

Status drop_cache(const std::string& device_path) {
  const UniqueFd fd{::open(device_path.c_str(), O_RDONLY | O_CLOEXEC)};
  if (!fd || ::fsync(fd.get()) != 0 || ::ioctl(fd.get(), BLKFLSBUF) != 0)
    return fail_errno(errno, fmt::format("flush {}", device_path));
  return {};
}

namespace {

constexpr std::size_t kLength = 36;
constexpr std::size_t kBytes = 16;

bool is_dash_position(std::size_t at) { return at == 8 || at == 13 || at == 18 || at == 23; }

bool is_hexadecimal(char c) {
  return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f') || (c >= 'A' && c <= 'F');
}

// The nil UUID is excluded: mkfs programs treat it as no UUID.
bool is_uuid(std::string_view id) {
  if (id.size() != kLength) return false;
  bool nil = true;
  for (std::size_t at = 0; at < kLength; ++at) {
    if (is_dash_position(at) ? id[at] != '-' : !is_hexadecimal(id[at])) return false;
    nil = nil && (is_dash_position(at) || id[at] == '0');
  }
  return !nil;
}

}  // namespace

std::string uuid_of_restore(std::string_view id) {
  std::string uuid;
  if (is_uuid(id)) {
    for (const char c : id) uuid += c >= 'A' && c <= 'F' ? static_cast<char>(c - 'A' + 'a') : c;
    return uuid;
  }
  std::string bytes = transfers::sha256(fmt::format("lvmd.v1.restore:{}", id)).substr(0, kBytes);
  const auto byte = [&bytes](std::size_t at) { return static_cast<unsigned char>(bytes[at]); };
  // Version and variant.
  bytes[6] = static_cast<char>((byte(6) & 0x0FU) | 0x80U);
  bytes[8] = static_cast<char>((byte(8) & 0x3FU) | 0x80U);
  for (std::size_t at = 0; at < kBytes; ++at) {
    if (at == 4 || at == 6 || at == 8 || at == 10) uuid += '-';
    uuid += fmt::format("{:02x}", byte(at));
  }
  return uuid;
}

}  // namespace lvmd::transfers::mover
