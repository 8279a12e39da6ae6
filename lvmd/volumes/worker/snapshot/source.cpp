#include "lvmd/volumes/worker/snapshot/source.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/sysmacros.h>

#include <cerrno>
#include <filesystem>
#include <fstream>
#include <system_error>

#include "lib/base/files.hpp"
#include "lvmd/filesystem/mount_table/mount_table.hpp"

namespace lvmd::volumes::worker {
namespace {

// Returns the name of the subdirectory of `directory` that contains `path`, or "".
std::string subdirectory_with(const char* directory, const std::string& path) {
  std::error_code error;
  for (std::filesystem::directory_iterator entry{directory, error};
       !error && entry != std::filesystem::directory_iterator{}; entry.increment(error))
    if (std::error_code ignored; std::filesystem::exists(entry->path() / path, ignored))
      return entry->path().filename();
  return {};
}

// Looks up the mount of `fd` in /proc. stat(2) cannot identify the file system, because btrfs has
// another device number for each subvolume.
bool is_on_file_system(int fd, filesystem::DeviceNumber file_system) {
  std::ifstream descriptor{fmt::format("/proc/self/fdinfo/{}", fd)};
  std::string mount_id;
  for (std::string key; key != "mnt_id:";)
    if (!(descriptor >> key >> mount_id)) return false;
  std::ifstream mounts{"/proc/self/mountinfo"};
  for (std::string id, parent, number, rest; std::getline(mounts >> id >> parent >> number, rest);)
    if (id == mount_id) return number == fmt::format("{}:{}", file_system.major, file_system.minor);
  return false;
}

}  // namespace

dev_t top_device(dev_t lv) {
  const dev_t holder = holder_or_self(lv);
  const std::string uuid =
      first_line(fmt::format("/sys/dev/block/{}:{}/dm/uuid", major(holder), minor(holder)));
  return uuid.starts_with("CRYPT-") ? holder : lv;
}

std::string mounted_type(dev_t device) {
  const std::string name = fmt::format("dm-{}", minor(device));
  if (!subdirectory_with("/sys/fs/btrfs", "devices/" + name).empty()) return "btrfs";
  return subdirectory_with("/sys/fs", name);
}

Result<UniqueFd> open_file_system(dev_t device) {
  ASSIGN_OR_RETURN(const auto table, filesystem::read_mount_table());
  for (const filesystem::MountPoint& mount : table) {
    if (!mount.device || filesystem::to_dev_t(*mount.device) != device) continue;
    UniqueFd root{::open(mount.target.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)};
    if (!root && errno == EIO) return fail_errno(EIO, mount.target);
    // After an unmount, the same path leads to a file system of the host, which must not be frozen.
    if (root && is_on_file_system(root.get(), mount.file_system)) return root;
  }
  return UniqueFd{};
}

}  // namespace lvmd::volumes::worker
