#include "lvmd/filesystem/mount_table/mount_table.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <libmount/libmount.h>
#include <poll.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <algorithm>
#include <cerrno>
#include <new>

#include "lib/base/files.hpp"
#include "lib/base/split.hpp"
#include "lib/base/unique_c.hpp"
#include "lib/fs_types/fs_type.hpp"
#include "lvmd/filesystem/paths/mount_rules.hpp"

namespace lvmd::filesystem {
namespace {

using Table = UniqueC<libmnt_table, &mnt_unref_table>;
using Iterator = UniqueC<libmnt_iter, &mnt_free_iter>;

DeviceNumber number_of(dev_t device) { return {.major = major(device), .minor = minor(device)}; }

void add_options(const char* list, std::vector<std::string>& options) {
  // Both lists contain ro or rw.
  for (const std::string& option : split(list == nullptr ? "" : list, ','))
    if (!std::ranges::contains(options, option)) options.push_back(option);
}

MountPoint mount_point(libmnt_fs* entry, const DeviceAt& device_at) {
  const auto text = [](const char* value) { return std::string{value == nullptr ? "" : value}; };
  MountPoint mount{.target = text(mnt_fs_get_target(entry)),
                   .file_system = number_of(mnt_fs_get_devno(entry)),
                   .fs_type = fs_types::driver_of(text(mnt_fs_get_fstype(entry))),
                   .root = text(mnt_fs_get_root(entry)),
                   .source = text(mnt_fs_get_source(entry))};
  add_options(mnt_fs_get_vfs_options(entry), mount.options);
  add_options(mnt_fs_get_fs_options(entry), mount.options);
  mount.read_only = std::ranges::contains(mount.options, "ro");
  if (mount.file_system.major != 0)
    mount.device = mount.file_system;
  else if (mount.source.starts_with("/dev/"))
    // Other paths can be on a file system that hangs, for example the source of a FUSE mount.
    mount.device = device_at(mount.source);
  return mount;
}

}  // namespace

dev_t to_dev_t(DeviceNumber number) { return makedev(number.major, number.minor); }

std::optional<DeviceNumber> block_device_at(const std::string& path) {
  struct stat status{};
  if (::stat(path.c_str(), &status) != 0 || !S_ISBLK(status.st_mode)) return std::nullopt;
  return number_of(status.st_rdev);
}

Result<std::vector<MountPoint>> read_mount_table(const std::string& mountinfo,
                                                 const DeviceAt& device_at) {
  const Table table{mnt_new_table()};
  const Iterator iterator{mnt_new_iter(MNT_ITER_FORWARD)};
  if (!table || !iterator) throw std::bad_alloc{};
  if (mnt_table_parse_file(table.get(), mountinfo.c_str()) != 0)
    return fail(Code::kInternal, "cannot read {}", mountinfo);
  std::vector<MountPoint> mounts;
  libmnt_fs* entry = nullptr;
  while (mnt_table_next_fs(table.get(), iterator.get(), &entry) == 0)
    mounts.push_back(mount_point(entry, device_at));
  return mounts;
}

Result<std::shared_ptr<const std::vector<MountPoint>>> CachedMountTable::read() {
  pollfd changes{.fd = changes_.get(), .events = POLLPRI, .revents = 0};
  if (mounts_ && ::poll(&changes, 1, 0) == 0) return mounts_;
  if (!changes_) changes_.reset(::open(mountinfo_.c_str(), O_RDONLY | O_CLOEXEC));
  if (!changes_) return fail_errno(errno, mountinfo_);
  mounts_.reset();
  ASSIGN_OR_RETURN(auto mounts, read_mount_table(mountinfo_));
  mounts_ = std::make_shared<const std::vector<MountPoint>>(std::move(mounts));
  return mounts_;
}

std::vector<MountPoint> mounts_below(const std::vector<MountPoint>& table,
                                     std::string_view directory) {
  std::vector<MountPoint> below;
  for (const MountPoint& mount : table)
    if (mount.target.size() > directory.size() && mount.target.starts_with(directory) &&
        mount.target[directory.size()] == '/')
      below.insert(std::ranges::upper_bound(below, mount.target, {}, &MountPoint::target), mount);
  return below;
}

const MountPoint* mounted_at(const std::vector<MountPoint>& table, std::string_view target) {
  const MountPoint* found = nullptr;
  for (const MountPoint& mount : table)
    if (mount.target == target) found = &mount;
  return found;
}

namespace {

constexpr std::string_view kDev = "/dev";
constexpr std::string_view kMapped = "/mapper/";
constexpr std::string_view kNumbered = "dm-";

std::optional<model::VolumeName> volume_named(std::string_view name) {
  auto encrypted = model::parse_mapping_name(name);
  return encrypted ? encrypted : model::parse_dm_device_name(name);
}

std::optional<model::VolumeName> volume_at(const std::filesystem::path& device) {
  return volume_named(first_line(device / "dm" / "name"));
}

// `node` is relative to /dev. The kernel appends "//deleted" to the path of a removed node.
std::optional<model::VolumeName> volume_of_node(std::string_view node,
                                                const std::filesystem::path& sysfs) {
  const std::string_view name = node.substr(node.rfind('/') + 1);
  if (node == fmt::format("{}{}", kMapped, name)) return volume_named(name);
  if (node == fmt::format("/{}", name) && name.starts_with(kNumbered))
    return volume_at(sysfs / "block" / name);
  return std::nullopt;
}

// btrfs keeps the path by which mkfs or a scan named the device, which can be LVM's link "/VG/LV".
// Other links look the same, but their directory is not one of lvmd's volume groups.
std::optional<model::VolumeName> volume_of_link(std::string_view node) {
  const std::size_t slash = node.find('/', 1);
  if (slash == std::string_view::npos || node.starts_with(kMapped)) return std::nullopt;
  const std::string_view group = node.substr(1, slash - 1);
  const std::string_view volume = node.substr(slash + 1);
  if (group.empty() || volume.empty() || volume.contains('/')) return std::nullopt;
  return model::VolumeName{.volume_group = std::string{group}, .volume = std::string{volume}};
}

}  // namespace

std::optional<model::VolumeName> volume_of(const MountPoint& mount,
                                           const std::filesystem::path& sysfs) {
  const DeviceNumber number = mount.file_system;
  if (number.major != 0)
    return volume_at(sysfs / "dev" / "block" / fmt::format("{}:{}", number.major, number.minor));
  if (mount.fs_type == "devtmpfs") return volume_of_node(mount.root, sysfs);
  // A file system with its own device number, such as btrfs.
  const std::string_view source = mount.source;
  if (!source.starts_with(kDev)) return std::nullopt;
  const std::string_view node = source.substr(kDev.size());
  auto volume = volume_of_node(node, sysfs);
  return volume ? volume : volume_of_link(node);
}

}  // namespace lvmd::filesystem
