#include "lvmd/lvm/state/device_stack.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <linux/loop.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <fstream>
#include <iterator>
#include <optional>
#include <sstream>
#include <string_view>
#include <system_error>

#include "lib/base/disks.hpp"
#include "lib/base/files.hpp"
#include "lib/base/parse_number.hpp"
#include "lib/base/split.hpp"
#include "lib/base/unique_fd.hpp"
#include "lvmd/model/device_filter.hpp"
#include "lvmd/model/membership.hpp"
#include "lvmd/model/names.hpp"

namespace lvmd::state {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view kLvmPrefix = "LVM-";
constexpr std::size_t kIdLength = 32;

bool has_entry(const fs::path& directory, const char* name) {
  return ::access((directory / name).c_str(), F_OK) == 0;
}

std::string number_text(dev_t number) { return fmt::format("{}:{}", major(number), minor(number)); }

std::string node_of(const fs::path& directory) {
  std::string node = "/dev/" + directory.filename().string();
  std::ranges::replace(node, '!', '/');
  const std::array<std::string, 1> mapped{"/dev/mapper/" + first_line(directory / "dm/name")};
  const dev_t number = device_number_of(mapped[0]);
  return number != 0 && number == device_number_of(node) && model::only_devices(mapped) ? mapped[0]
                                                                                        : node;
}

// Returns the devices that store a file with an anonymous device number, as on btrfs.
std::vector<fs::path> devices_of_file(const std::string& file, dev_t number) {
  std::size_t longest = 0;
  std::string btrfs_source;
  std::ifstream table{"/proc/self/mountinfo"};
  for (std::string line; std::getline(table, line);) {
    std::istringstream fields{line};
    std::string skipped;
    std::string device;
    std::string target;
    std::string type;
    std::string source;
    fields >> skipped >> skipped >> device >> skipped >> target;
    while (fields && skipped != "-") fields >> skipped;
    fields >> type >> source;
    if (type != "btrfs" && device == number_text(number)) return {};
    if (!target.ends_with('/')) target += '/';
    if (!file.starts_with(target) || target.size() < longest) continue;
    longest = target.size();
    btrfs_source = type == "btrfs" ? source : std::string{};
  }
  // Each subvolume of btrfs has a number of its own, which no table lists.
  struct stat status{};
  if (device_number_of(btrfs_source) != 0 && ::stat(file.c_str(), &status) == 0 &&
      status.st_dev == number)
    return std::vector<fs::path>{directory_of(device_number_of(btrfs_source))};
  // A file that is deleted, or mounted in another namespace, may be on any btrfs.
  std::vector<fs::path> devices;
  for (const fs::path& file_system : entries_of("/sys/fs/btrfs"))
    std::ranges::copy(entries_of(file_system / "devices"), std::back_inserter(devices));
  return devices;
}

// Uses the device number, because the path of the backing file may now refer to another file.
std::optional<std::vector<fs::path>> below_loop(const fs::path& directory) {
  const UniqueFd loop{::open(node_of(directory).c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC)};
  loop_info64 info{};
  if (!loop || ::ioctl(loop.get(), LOOP_GET_STATUS64, &info) != 0) return std::nullopt;
  const auto number = static_cast<dev_t>(info.lo_rdevice != 0 ? info.lo_rdevice : info.lo_device);
  if (major(number) != 0) return std::vector<fs::path>{directory_of(number)};
  return devices_of_file(first_line(directory / "loop/backing_file"), number);
}

// Descends through pools, images and other layers of the same volume group.
void add_physical_volumes(const fs::path& volume, const std::string& group_prefix,
                          std::vector<fs::path>& found) {
  for (const fs::path& lower : entries_of(volume / "slaves")) {
    if (first_line(lower / "dm/uuid").starts_with(group_prefix))
      add_physical_volumes(lower, group_prefix, found);
    else
      found.push_back(lower);
  }
}

}  // namespace

std::vector<std::string> lvs_tags_command() {
  return {"lvs", "--noheadings", "--separator",
          ";",   "-o",           "vg_uuid,lv_uuid,lv_name,lv_role,origin,lv_tags"};
}

DeviceStack::Owner DeviceStack::owner_of(const fs::path& directory) {
  std::error_code error;
  const fs::path device = fs::canonical(directory, error);
  if (error) return Owner::kTenant;
  // An empty device, such as a free loop device, can be attached to tenant data at any moment.
  const std::string size = first_line(device / "size");
  if (size.empty() || size == "0") return Owner::kTenant;
  // devices_of_file() can return the btrfs on the loop device itself. Ignore that cycle.
  if (!visiting_.insert(device).second) return Owner::kHost;
  Owner owner = Owner::kTenant;
  if (has_entry(device, "partition")) {
    owner = owner_of(device.parent_path());
  } else if (const std::string uuid = first_line(device / "dm/uuid");
             uuid.starts_with(kLvmPrefix)) {
    owner = owner_of_volume(device, uuid);
  } else if (!device.filename().string().starts_with("loop")) {
    owner = owner_of_all(entries_of(device / "slaves"));
  } else if (responds(device) && !is_kubelet_loop_device(device)) {
    if (const auto lower = below_loop(device)) owner = owner_of_all(*lower);
  }
  visiting_.erase(device);
  return owner;
}

DeviceStack::Owner DeviceStack::owner_of_all(const std::vector<fs::path>& directories) {
  Owner owner = Owner::kHost;
  for (const fs::path& directory : directories) {
    // A failed disk loses its size or disappears. The array or multipath device on it still works.
    const std::string size = first_line(directory / "size");
    const bool has_failed =
        directory.parent_path().filename() == "slaves" && (size.empty() || size == "0");
    if (!has_failed) owner = std::max(owner, owner_of(directory));
  }
  return owner;
}

DeviceStack::Owner DeviceStack::owner_of_volume(const fs::path& directory,
                                                const std::string& uuid) {
  const auto name = model::parse_dm_device_name(first_line(directory / "dm/name"));
  if (!name || model::is_object_uid(name->volume)) return Owner::kTenant;
  const std::string group = uuid.substr(kLvmPrefix.size(), kIdLength);
  if (unresolved_groups_.contains(group)) return Owner::kUnknown;
  if (queried_groups_.contains(group) && !host_volumes_.contains(uuid)) return Owner::kTenant;
  std::vector<fs::path> lower;
  add_physical_volumes(directory, model::dm_device_uuid(group, ""), lower);
  // Check even a known UUID, because a tenant can copy it to an LV inside its volume.
  const Owner owner = owner_of_all(lower);
  if (owner != Owner::kHost || host_volumes_.contains(uuid)) return owner;
  std::vector<std::string>& nodes = unresolved_groups_[group];
  for (const fs::path& device : lower)
    if (responds(device)) nodes.push_back(node_of(device));
  return Owner::kUnknown;
}

bool DeviceStack::responds(const fs::path& directory) const {
  std::error_code ignored;
  const fs::path disk = has_entry(directory, "partition")
                            ? fs::canonical(directory, ignored).parent_path()
                            : directory;
  return !unresponsive_.contains(disk.filename().string());
}

std::vector<HostDevice> DeviceStack::host_devices(const fs::path& block_devices,
                                                  bool with_volumes) {
  std::vector<HostDevice> devices;
  for (const fs::path& disk : entries_of(block_devices)) {
    if (!with_volumes && first_line(disk / "dm/uuid").starts_with(kLvmPrefix)) continue;
    if (!responds(disk) || is_kubelet_loop_device(disk)) continue;
    // A missing disk must stay missing in every view.
    if (("/dev/mapper/" + first_line(disk / "dm/name")).starts_with(kStandInPrefix)) continue;
    const std::string backing = backing_of(node_of(disk));
    if (owner_of(disk) != Owner::kHost) continue;
    const auto add = [&](const fs::path& directory) {
      const std::string node = node_of(directory);
      if (const dev_t number = device_number_of(node); number != 0)
        devices.push_back(
            {.directory = directory, .number = number, .node = node, .backing = backing});
    };
    add(disk);
    for (const fs::path& entry : entries_of(disk))
      if (entry.filename().string().starts_with(disk.filename().string())) add(entry);
  }
  return devices;
}

std::map<std::string, std::vector<std::string>> DeviceStack::pop_unresolved_groups() {
  for (const auto& question : unresolved_groups_) queried_groups_.insert(question.first);
  return std::exchange(unresolved_groups_, {});
}

void DeviceStack::add_volumes(const std::string& printed) {
  // The keys are the VG UUID followed by the LV name.
  std::set<std::string> managed;
  std::map<std::string, std::string> origin_by_uuid;
  std::istringstream lines{printed};
  // No field contains a blank.
  for (std::string line; lines >> line;) {
    std::array<std::string, 6> row;
    std::istringstream fields{line};
    for (std::string& field : row) std::getline(fields, field, ';');
    auto& [group, id, name, role, origin, tags] = row;
    std::erase(group, '-');
    std::erase(id, '-');
    model::LogicalVolume lv;
    lv.name = name;
    lv.tags = split(tags, ',');
    if (model::is_managed(lv))
      managed.insert(group + name);
    else if (role.starts_with("public"))
      origin_by_uuid[model::dm_device_uuid(group, id)] = group + origin;
  }
  for (const auto& [uuid, origin] : origin_by_uuid)
    if (!managed.contains(origin)) host_volumes_.insert(uuid);
}

bool is_kubelet_loop_device(const fs::path& directory) {
  return first_line(directory / "loop/backing_file").contains("/kubernetes.io/csi/volumeDevices/");
}

std::vector<fs::path> entries_of(const fs::path& directory) {
  std::vector<fs::path> entries;
  std::error_code error;
  for (fs::directory_iterator entry{directory, error}, end; !error && entry != end;
       entry.increment(error))
    entries.push_back(entry->path());
  std::ranges::sort(entries);
  return entries;
}

std::uint64_t number_in(const fs::path& file) {
  return parse_number<std::uint64_t>(first_line(file)).value_or(0);
}

dev_t device_number_of(const std::string& node) {
  struct stat status{};
  return ::stat(node.c_str(), &status) == 0 && S_ISBLK(status.st_mode) ? status.st_rdev : dev_t{0};
}

fs::path directory_of(dev_t number) { return fs::path{"/sys/dev/block"} / number_text(number); }

std::string backing_of(const std::string& node) {
  fs::path disk = directory_of(device_number_of(node));
  if (has_entry(disk, "partition")) disk /= "..";
  std::string file = first_line(disk / "loop/backing_file");
  constexpr std::string_view kDeleted = " (deleted)";
  if (file.ends_with(kDeleted)) file.resize(file.size() - kDeleted.size());
  return file + first_line(disk / "dm/uuid");
}

}  // namespace lvmd::state
