#include "lvmd/filesystem/mount_table/users.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <libmount/libmount.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>
#include <new>
#include <optional>
#include <sstream>
#include <string_view>
#include <system_error>

#include "lib/base/files.hpp"
#include "lib/base/parse_number.hpp"
#include "lib/base/unique_c.hpp"

namespace lvmd::filesystem {
namespace {

namespace fs = std::filesystem;

using Devices = std::span<const DeviceNumber>;

std::optional<struct statx> file_at(const fs::path& link) {
  struct statx status{};
  // Uses the cached attributes: an unreachable file server must not block this process.
  if (::statx(AT_FDCWD, link.c_str(), AT_STATX_DONT_SYNC | AT_NO_AUTOMOUNT, STATX_TYPE, &status) !=
      0)
    return std::nullopt;
  return status;
}

bool leads_to(const fs::path& link, Devices devices) {
  const auto file = file_at(link);
  if (!file) return false;
  const DeviceNumber there{.major = file->stx_dev_major, .minor = file->stx_dev_minor};
  return std::ranges::contains(devices, there);
}

bool leads_to_device(const fs::path& link, DeviceNumber device) {
  const auto file = file_at(link);
  return file && S_ISBLK(file->stx_mode) &&
         device == DeviceNumber{.major = file->stx_rdev_major, .minor = file->stx_rdev_minor};
}

template <typename Matches>
bool any_open_file(const fs::path& directory, Matches matches) {
  std::error_code error;
  for (fs::directory_iterator entry{directory, error}; !error && entry != fs::directory_iterator{};
       entry.increment(error))
    if (matches(entry->path())) return true;
  return false;
}

// A line is "start-end rwxp offset major:minor inode path"; the numbers are hexadecimal.
bool any_mapped_file(const fs::path& maps, Devices devices) {
  std::ifstream file{maps};
  for (std::string line; std::getline(file, line);) {
    std::istringstream fields{line};
    std::string range;
    std::string mode;
    std::string offset;
    std::string number;
    if (!(fields >> range >> mode >> offset >> number)) continue;
    if (std::ranges::any_of(devices, [&number](const DeviceNumber& device) {
          return number == fmt::format("{:02x}:{:02x}", device.major, device.minor);
        }))
      return true;
  }
  return false;
}

bool uses(const fs::path& process, Devices devices) {
  for (const char* const link : {"cwd", "root", "exe"})
    if (leads_to(process / link, devices)) return true;
  const auto on_device = [devices](const fs::path& link) { return leads_to(link, devices); };
  return any_open_file(process / "fd", on_device) || any_mapped_file(process / "maps", devices);
}

// `matches` gets the directory of a process in `proc`.
template <typename Matches>
Result<std::vector<Process>> processes(const std::string& proc, Matches matches) {
  std::vector<Process> found;
  std::error_code error;
  fs::directory_iterator entry{proc, error};
  for (; !error && entry != fs::directory_iterator{}; entry.increment(error)) {
    const std::string name = entry->path().filename().string();
    const auto pid = parse_number<pid_t>(name);
    if (pid && matches(entry->path()))
      found.push_back({.pid = *pid, .program = first_line(entry->path() / "comm")});
  }
  if (error) return fail(Code::kInternal, "cannot read {}: {}", proc, error.message());
  std::ranges::sort(found, {}, &Process::pid);
  return found;
}

}  // namespace

Result<std::vector<Process>> processes_using(Devices devices, const std::string& proc) {
  return processes(proc, [devices](const fs::path& process) { return uses(process, devices); });
}

Result<std::vector<Process>> processes_with_device(DeviceNumber device, const std::string& proc) {
  const auto is_device = [device](const fs::path& link) { return leads_to_device(link, device); };
  return processes(proc, [&is_device](const fs::path& process) {
    return any_open_file(process / "fd", is_device);
  });
}

namespace {

namespace fs = std::filesystem;

using Table = UniqueC<libmnt_table, &mnt_unref_table>;
using Iterator = UniqueC<libmnt_iter, &mnt_free_iter>;

template <typename Visit>
Status for_each_swap(const std::string& path, Visit visit) {
  if (!fs::exists(path)) return {};
  const Table table{mnt_new_table()};
  const Iterator iterator{mnt_new_iter(MNT_ITER_FORWARD)};
  if (!table || !iterator) throw std::bad_alloc{};
  if (mnt_table_parse_swaps(table.get(), path.c_str()) != 0)
    return fail(Code::kInternal, "cannot read {}", path);
  libmnt_fs* entry = nullptr;
  while (mnt_table_next_fs(table.get(), iterator.get(), &entry) == 0) visit(entry);
  return {};
}

Result<std::vector<MountPoint>> mounts_in(const std::string& path,
                                          const DeviceAt& device_at = block_device_at) {
  if (!fs::exists(path)) return std::vector<MountPoint>{};
  return read_mount_table(path, device_at);
}

bool is_device_node(const char* path, dev_t device) {
  struct stat status{};
  return path != nullptr && ::stat(path, &status) == 0 &&
         (S_ISBLK(status.st_mode) || S_ISCHR(status.st_mode)) && status.st_rdev == device;
}

std::string directory_of(std::uint32_t major, std::uint32_t minor, const KernelFiles& sources) {
  return fmt::format("{}/{}:{}", sources.block_devices, major, minor);
}

// The device's nodes, relative to the root of devtmpfs. The kernel creates the first one. The
// second one is a symbolic link with udev, and a node that libdevmapper creates without udev.
std::vector<std::string> node_paths(const std::string& directory) {
  constexpr std::string_view kKernelsName = "DEVNAME=";
  std::vector<std::string> paths;
  std::ifstream properties{directory + "/uevent"};
  for (std::string line; std::getline(properties, line);)
    if (line.starts_with(kKernelsName)) paths.push_back("/" + line.substr(kKernelsName.size()));
  if (const std::string mapped = first_line(directory + "/dm/name"); !mapped.empty())
    paths.push_back("/mapper/" + mapped);
  return paths;
}

void add_node_mounts(const std::vector<MountPoint>& mounts, const std::string& directory,
                     std::vector<std::string>& users) {
  const std::vector<std::string> paths = node_paths(directory);
  for (const MountPoint& mount : mounts)
    if (mount.fs_type == "devtmpfs" && std::ranges::contains(paths, mount.root))
      users.push_back(fmt::format("device node mounted at {}", mount.target));
}

void sort_and_deduplicate(std::vector<std::string>& users) {
  std::ranges::sort(users);
  users.erase(std::ranges::unique(users).begin(), users.end());
}

// Adds the devices that are stacked on this one.
Status add_holders(const std::string& directory, std::vector<std::string>& users) {
  std::error_code error;
  fs::directory_iterator holder{directory, error};
  if (error == std::errc::no_such_file_or_directory) return {};
  for (; !error && holder != fs::directory_iterator{}; holder.increment(error))
    users.push_back(fmt::format("part of device {}", holder->path().filename().string()));
  if (error) return fail(Code::kInternal, "cannot read {}: {}", directory, error.message());
  return {};
}

}  // namespace

Result<std::vector<std::string>> describe_device_uses(std::uint32_t major, std::uint32_t minor,
                                                      const KernelFiles& sources) {
  const dev_t device = makedev(major, minor);
  const std::string directory = directory_of(major, minor, sources);
  std::vector<std::string> users;
  ASSIGN_OR_RETURN(const auto mounts, mounts_in(sources.mountinfo));
  for (const MountPoint& mount : mounts)
    if (mount.device == DeviceNumber{.major = major, .minor = minor})
      users.push_back(fmt::format("mounted at {}", mount.target));
  add_node_mounts(mounts, directory, users);
  const auto swaps = for_each_swap(sources.swaps, [&](libmnt_fs* entry) {
    if (is_device_node(mnt_fs_get_source(entry), device)) users.emplace_back("used as swap");
  });
  RETURN_IF_ERROR(swaps);
  RETURN_IF_ERROR(add_holders(directory + "/holders", users));
  sort_and_deduplicate(users);
  return users;
}

Result<std::vector<std::string>> describe_device_node_mounts(std::uint32_t major,
                                                             std::uint32_t minor,
                                                             const KernelFiles& sources) {
  ASSIGN_OR_RETURN(const auto mounts, mounts_in(sources.mountinfo, [](const std::string& /*path*/) {
                     return std::nullopt;
                   }));
  std::vector<std::string> users;
  add_node_mounts(mounts, directory_of(major, minor, sources), users);
  sort_and_deduplicate(users);
  return users;
}

std::string describe_processes_of(DeviceNumber device) {
  const std::string number = fmt::format(" {}:{} /", device.major, device.minor);
  const bool is_mounted_here = read_text("/proc/self/mountinfo").contains(number);
  const auto holds_it = [&](const fs::path& process) {
    return uses(process, std::array{device}) ||
           any_open_file(
               process / "fd",
               [device](const fs::path& link) { return leads_to_device(link, device); }) ||
           (!is_mounted_here && read_text(process / "mountinfo").contains(number));
  };
  constexpr std::size_t kMostNames = 5;
  std::vector<std::string> names;
  for (const Process& each : processes("/proc", holds_it).value_or(std::vector<Process>{}))
    if (each.pid != ::getpid() && names.size() < kMostNames)
      names.push_back(fmt::format("{} (pid {})", each.program, each.pid));
  return fmt::format("{}", fmt::join(names, ", "));
}

}  // namespace lvmd::filesystem
