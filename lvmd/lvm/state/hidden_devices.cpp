#include "lvmd/lvm/state/hidden_devices.hpp"

#include <fmt/format.h>
#include <libdevmapper.h>
#include <stdlib.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <fstream>
#include <iomanip>
#include <iterator>
#include <map>
#include <set>
#include <span>
#include <sstream>
#include <string_view>
#include <system_error>
#include <utility>

#include "lib/base/files.hpp"
#include "lib/base/split.hpp"
#include "lib/base/unique_c.hpp"
#include "lvmd/lvm/state/device_probe.hpp"
#include "lvmd/model/device_filter.hpp"

namespace lvmd::state {
namespace {

constexpr std::string_view kDefaultFilter = R"(["a|.*|"])";
// The types of ids in a devices file that a device on a volume can have, besides "devname".
constexpr std::array<std::string_view, 5> kVirtualIds{"loop_file", "lvmlv_uuid", "crypt_uuid",
                                                      "md_uuid", "mpath_uuid"};
constexpr const char* kCopy = "/run/lvmd/lvm-XXXXXX";

std::vector<std::string> strings_in(const std::string& value) {
  std::vector<std::string> strings;
  std::istringstream text{value};
  for (char c = 0; text.get(c);) {
    if (c != '"') continue;
    text.unget();
    text >> std::quoted(strings.emplace_back());
  }
  return strings;
}

std::filesystem::path system_directory() {
  const char* const configured = std::getenv("LVM_SYSTEM_DIR");  // NOLINT(concurrency-mt-unsafe)
  return configured != nullptr ? configured : "/etc/lvm";
}

// The ids by which a devices file can identify the device.
std::vector<std::string> ids_of(const std::string& device) {
  std::vector<std::string> ids;
  const std::filesystem::path directory = std::filesystem::path{"/sys/block"} / device;
  for (const char* const name : {"wwid", "device/wwid", "serial", "device/serial", "dm/uuid",
                                 "md/uuid", "loop/backing_file"})
    if (std::string id = first_line(directory / name); !id.empty()) ids.push_back(std::move(id));
  return ids;
}

// Versions of LVM differ in how they write the blanks of an id.
std::string comparable_id(std::string id) {
  std::erase_if(id, [](char c) { return c == ' ' || c == '_'; });
  return id;
}

// The value of `key` ("PVID=") in an entry of a devices file.
std::string entry_field(const std::string& line, std::string_view key) {
  std::istringstream fields{line};
  for (std::string field; fields >> field;)
    if (field.starts_with(key)) return field.substr(key.size());
  return {};
}

// The id of the PV that udev has found on the device, without hyphens.
std::string pv_id_on(const HostDevice& device) {
  std::string id = setting_in(read_text("/run/udev/data/b" + first_line(device.directory / "dev")),
                              "E:ID_FS_UUID");
  std::erase(id, '-');
  return id;
}

using NamesByNumber = std::map<dev_t, std::vector<std::string>>;

// Like LVM, does not follow symlinks to directories or enter other file systems.
void add_names(const std::filesystem::path& directory, NamesByNumber& names) {
  struct stat own{};
  if (::stat(directory.c_str(), &own) != 0) return;
  std::error_code error;
  for (std::filesystem::directory_iterator entry{directory, error};
       !error && entry != std::filesystem::directory_iterator{}; entry.increment(error)) {
    const std::string path = entry->path().string();
    struct stat status{};
    if (const dev_t number = device_number_of(path); number != 0)
      names[number].push_back(path);
    else if (::lstat(path.c_str(), &status) == 0 && S_ISDIR(status.st_mode) &&
             status.st_dev == own.st_dev)
      add_names(entry->path(), names);
  }
}

// Returns one path for each device that the host's filters accept. LVM cannot combine a filter with
// a list of devices, because it uses a device if the filter accepts any of its paths.
std::vector<std::string> accepted_nodes(const std::vector<HostDevice>& devices,
                                        const std::string& configuration) {
  std::vector<std::string> filters{setting_in(configuration, "global_filter"),
                                   setting_in(configuration, "filter")};
  std::erase_if(filters, [](const std::string& filter) {
    return filter.empty() || filter == kDefaultFilter;
  });
  const std::vector<std::string> directories = strings_in(setting_in(configuration, "scan"));
  NamesByNumber names;
  if (filters.empty() && std::ranges::contains(directories, std::string{"/dev"})) {
    for (const HostDevice& device : devices) names[device.number].push_back(device.node);
  } else {
    for (const std::string& directory : directories) add_names(directory, names);
  }
  std::vector<std::string> nodes;
  for (const HostDevice& device : devices) {
    std::vector<std::string>& own = names[device.number];
    const auto accepts = [&own](const std::string& filter) { return filter_accepts(filter, own); };
    if (!std::ranges::all_of(filters, accepts)) continue;
    std::erase_if(
        own, [](const std::string& name) { return !model::only_devices(std::span{&name, 1}); });
    if (!own.empty())
      nodes.push_back(std::ranges::contains(own, device.node) ? device.node : own.front());
  }
  return nodes;
}

bool host_accepts(const std::string& configuration, const std::vector<std::string>& names) {
  return filter_accepts(setting_in(configuration, "global_filter"), names) &&
         filter_accepts(setting_in(configuration, "filter"), names);
}

// Tries the host's filters on the names that the devices of a future claim will have.
std::vector<std::string> exposed_kinds(const std::vector<HostDevice>& devices,
                                       const std::string& configuration) {
  std::vector<std::string> kinds;
  if (!std::ranges::contains(strings_in(setting_in(configuration, "scan")), std::string{"/dev"}))
    return kinds;
  // kubelet takes the first free loop device.
  constexpr int kLoopDevices = 128;
  for (int i = 0; i < kLoopDevices && kinds.empty(); ++i)
    if (const std::string loop = fmt::format("/dev/loop{}", i);
        !std::ranges::contains(devices, loop, &HostDevice::node) &&
        host_accepts(configuration, {loop, fmt::format("/dev/block/7:{}", i)}))
      kinds.emplace_back("kubelet's loop devices");
  const auto accepts_mapped = [&configuration](const std::string& name) {
    return host_accepts(configuration,
                        {"/dev/dm-999", "/dev/mapper/" + name, "/dev/disk/by-id/dm-name-" + name});
  };
  const std::string volume = "vg-00000000--0000--4000--8000--000000000000";
  if (accepts_mapped(volume + "-lvmdcrypt")) kinds.emplace_back("open encrypted volumes");
  if (setting_in(configuration, "scan_lvs") != "0" && accepts_mapped(volume))
    kinds.emplace_back("active volumes");
  return kinds;
}

}  // namespace

std::optional<std::filesystem::path> devices_file(const std::string& configuration) {
  const std::string name = without_quotes(setting_in(configuration, "devicesfile"));
  std::filesystem::path file = system_directory() / "devices" / name;
  std::error_code error;
  if (setting_in(configuration, "use_devicesfile") != "1" || name.empty() ||
      !std::filesystem::exists(file, error))
    return std::nullopt;
  return file;
}

std::vector<std::string> exposed_devices(const std::vector<HostDevice>& devices,
                                         const std::vector<std::string>& unresponsive,
                                         const std::string& configuration) {
  const auto file = devices_file(configuration);
  std::vector<std::string> exposed;
  if (!file) exposed = exposed_kinds(devices, configuration);
  if (!exposed.empty()) return exposed;
  const std::string entries = file ? devices_file_without(read_text(*file), {}, {}) : "";
  const bool scans_volumes = setting_in(configuration, "scan_lvs") != "0";
  NamesByNumber names;
  for (const std::string& directory : strings_in(setting_in(configuration, "scan")))
    add_names(directory, names);
  for (const auto& [number, paths] : names) {
    std::error_code error;
    const auto directory = std::filesystem::canonical(directory_of(number), error);
    const std::string name = directory.filename();
    if (error || first_line(directory / "size") == "0" ||
        std::ranges::contains(devices, number, &HostDevice::number) ||
        std::ranges::contains(unresponsive, name) ||
        std::ranges::contains(unresponsive, directory.parent_path().filename().string()) ||
        (!scans_volumes && first_line(directory / "dm/uuid").starts_with("LVM-")))
      continue;
    if (file ? devices_file_without(entries, paths, ids_of(name)) != entries
             : host_accepts(configuration, paths))
      exposed.push_back("/dev/" + name);
  }
  return exposed;
}

std::string without_quotes(std::string text) {
  std::erase(text, '"');
  return text;
}

std::string setting_in(const std::string& configuration, std::string_view key) {
  const std::string start = fmt::format("{}=", key);
  std::istringstream lines{configuration};
  for (std::string line; std::getline(lines >> std::ws, line);)
    if (line.starts_with(start)) return line.substr(start.size());
  return {};
}

bool filter_accepts(const std::string& filter, const std::vector<std::string>& names) {
  const UniqueC<dm_pool, &dm_pool_destroy> pool{dm_pool_create("filter", 1024)};
  if (!pool) return false;
  // The first pattern that matches a name decides on that name.
  std::vector<std::string> undecided = names;
  for (const std::string& pattern : strings_in(filter)) {
    // 'a' or 'r', and an expression between two separators.
    if (pattern.size() < 3) return false;
    const std::string expression = pattern.substr(2, pattern.size() - 3);
    const char* const text = expression.c_str();
    dm_regex* const regex = dm_regex_create(pool.get(), &text, 1);
    if (regex == nullptr) return false;
    const auto matched = std::erase_if(undecided, [regex](const std::string& name) {
      return dm_regex_match(regex, name.c_str()) >= 0;
    });
    if (matched != 0 && pattern.front() == 'a') return true;
  }
  return undecided.size() == names.size();
}

std::string restrict_devices_file(const std::string& text, const std::vector<HostDevice>& devices,
                                  bool search) {
  std::set<std::string> ids;
  std::multimap<std::string, std::string> nodes_by_pv;
  for (const HostDevice& device : devices) {
    for (const std::string& id : ids_of(device.directory.filename().string()))
      ids.insert(comparable_id(id));
    if (const std::string pv = pv_id_on(device); search && !pv.empty())
      nodes_by_pv.emplace(pv, device.node);
  }
  std::string kept;
  for (std::string& line : split(text)) {
    const std::string type = entry_field(line, "IDTYPE=");
    const std::string name = entry_field(line, "IDNAME=");
    const std::string pv = entry_field(line, "PVID=");
    if (type == "devname") {
      const std::string node = nodes_by_pv.count(pv) == 1 ? nodes_by_pv.find(pv)->second : name;
      if (!std::ranges::contains(devices, device_number_of(node), &HostDevice::number)) continue;
      const std::string part = entry_field(line, "PART=");
      line = fmt::format("IDTYPE=devname IDNAME={0} DEVNAME={0} PVID={1}", node, pv);
      if (!part.empty()) line += " PART=" + part;
    } else if (std::ranges::contains(kVirtualIds, std::string_view{type}) &&
               !ids.contains(comparable_id(name))) {
      continue;
    }
    kept += line + '\n';
  }
  return kept;
}

std::string devices_file_without(const std::string& text, const std::vector<std::string>& paths,
                                 const std::vector<std::string>& ids) {
  const auto is_of = [](const std::string& line, std::string_view key,
                        const std::vector<std::string>& values) {
    std::istringstream fields{line};
    for (std::string field; fields >> field;)
      if (field.starts_with(key) && std::ranges::contains(values, field.substr(key.size())))
        return true;
    return false;
  };
  std::string kept;
  for (const std::string& line : split(text))
    if (!is_of(line, "DEVNAME=", paths) && !is_of(line, "IDNAME=", paths) &&
        !is_of(line, "IDNAME=", ids))
      kept += line + '\n';
  return kept;
}

Status HiddenDevices::copy_configuration(const std::string& file_name, const std::string& text) {
  std::string name = kCopy;
  if (::mkdtemp(name.data()) == nullptr) return fail_errno(errno, name);
  directory_ = name;
  const std::filesystem::path system = system_directory();
  std::error_code error;
  for (std::filesystem::directory_iterator entry{system, error};
       !error && entry != std::filesystem::directory_iterator{}; entry.increment(error))
    if (entry->path().filename() != "devices")
      std::filesystem::create_symlink(entry->path(), directory_ / entry->path().filename(), error);
  if (!error) std::filesystem::create_directory(directory_ / "devices", error);
  if (error) return fail(Code::kInternal, "{}: {}", name, error.message());
  const std::filesystem::path copy = directory_ / "devices" / file_name;
  std::ofstream file{copy};
  file << text;
  file.close();
  if (!file) return fail(Code::kInternal, "cannot write {}", copy.string());
  environment_.push_back(fmt::format("LVM_SYSTEM_DIR={}", name));
  return {};
}

Result<HiddenDevices> HiddenDevices::all_but(const std::vector<HostDevice>& devices,
                                             const std::vector<std::string>& unresponsive,
                                             const std::string& configuration) {
  HiddenDevices hidden;
  const auto file = devices_file(configuration);
  if (!file) {
    auto settings = model::only_devices(accepted_nodes(devices, configuration));
    if (!settings) return fail(Code::kInternal, "cannot build an LVM filter from the device names");
    hidden.settings_ = std::move(*settings);
    return hidden;
  }
  std::vector<std::string> paths;
  std::vector<std::string> ids;
  for (const std::string& device : unresponsive) {
    std::ranges::copy(paths_of(device), std::back_inserter(paths));
    std::ranges::copy(ids_of(device), std::back_inserter(ids));
  }
  const bool search = without_quotes(setting_in(configuration, "search_for_devnames")) != "none";
  const std::string text =
      devices_file_without(restrict_devices_file(read_text(*file), devices, search), paths, ids);
  RETURN_IF_ERROR(hidden.copy_configuration(file->filename(), text));
  // LVM would search all devices for the PV of an entry that matches none.
  hidden.settings_ = R"(devices{hints="none"}devices{search_for_devnames="none"})";
  if (!setting_in(configuration, "device_ids_refresh").empty())
    hidden.settings_ += "devices{device_ids_refresh=0}";
  return hidden;
}

HiddenDevices::~HiddenDevices() {
  std::error_code ignored;
  if (!directory_.empty()) std::filesystem::remove_all(directory_, ignored);
}

}  // namespace lvmd::state
