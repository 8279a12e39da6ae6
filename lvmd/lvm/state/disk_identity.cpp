#include "lvmd/lvm/state/disk_identity.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>

#include "lib/base/disks.hpp"
#include "lib/base/files.hpp"
#include "lib/base/split.hpp"
#include "lvmd/lvm/metadata/metadata_reader.hpp"
#include "lvmd/lvm/state/hidden_devices.hpp"

namespace lvmd::state {

DiskIdentity identify_disk(const std::string& path) {
  std::error_code error;
  const std::string node = std::filesystem::canonical(path, error);
  const std::string data =
      read_text("/run/udev/data/b" + directory_of(device_number_of(path)).filename().string());
  DiskIdentity disk{.serial = setting_in(data, "E:ID_SERIAL_SHORT"),
                    .paths = {error || path.starts_with("/dev/mapper/") ? path : node},
                    .is_pv = setting_in(data, "E:ID_FS_TYPE") == "LVM2_member"};
  if (setting_in(data, "E:ID_FS_TYPE") == "linux_raid_member")
    disk.array_id = setting_in(data, "E:ID_FS_UUID");
  std::erase(disk.array_id, '-');
  if (disk.serial.empty()) disk.serial = setting_in(data, "E:ID_SERIAL");
  for (const std::string& line : split(data))
    if (line.starts_with("S:")) disk.paths.push_back("/dev/" + line.substr(2));
  std::sort(disk.paths.begin() + 1, disk.paths.end());
  return disk;
}

Status record_disks(const model::VolumeGroup& group) {
  const std::filesystem::path directory = disk_records(group.name);
  for (const model::PhysicalVolume& pv : group.physical_volumes) {
    if (pv.missing) continue;
    const DiskIdentity disk = identify_disk(pv.device);
    std::vector<std::string> paths = disk.paths;
    for (const model::Array& array : pv.arrays)
      for (const std::string& link : identify_disk(array.device).paths)
        if (link.starts_with(kArrayLinkPrefix) && !std::ranges::contains(paths, link))
          paths.push_back(link);
    const std::string text = fmt::format("{}\n{}\n", disk.serial, fmt::join(paths, "\n"));
    const std::string known = read_text(directory / pv.id);
    // udev knows nothing about a disk that is just leaving or arriving.
    if (text == known || (!known.empty() && disk.paths.size() == 1)) continue;
    std::error_code ignored;
    std::filesystem::create_directories(directory, ignored);
    RETURN_IF_ERROR(write_durably(
        {.path = directory / pv.id, .temporary = directory / fmt::format(".{}", ::getpid())},
        text));
  }
  return {};
}

std::map<std::string, std::string> find_pvs(const std::string& volume_group,
                                            const std::vector<HostDevice>& devices) {
  std::vector<std::string> nodes;
  for (const HostDevice& device : devices)
    if (identify_disk(device.node).is_pv) nodes.push_back(device.node);
  std::map<std::string, std::string> found;
  if (const auto group = metadata::MetadataReader{volume_group}.read(nodes))
    for (const model::PhysicalVolume& pv : (*group)->physical_volumes)
      if (!pv.paths.empty()) found[pv.id] = pv.paths.front();
  return found;
}

}  // namespace lvmd::state
