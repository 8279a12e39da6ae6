// lvmd-inspect gives lvmctl the view of LVM that lvmd has, also while lvmd is down [P-STATE-13].
//
//   lvmd-inspect group NAME [DISK...]   prints the volume group and the disks as JSON
//   lvmd-inspect exposed                prints as JSON what LVM reads without lvmd's filter
//   lvmd-inspect query ARGUMENT...      runs an LVM command that changes nothing
//
// lvmctl/lvm.hpp describes the fields. After a failure, the JSON has only the field "error".
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/stat.h>

#include <algorithm>
#include <cstdio>
#include <map>
#include <nlohmann/json.hpp>
#include <span>
#include <sstream>

#include "lib/base/split.hpp"
#include "lib/base/state_directory.hpp"
#include "lvmd/lvm/state/hidden_devices.hpp"
#include "lvmd/lvm/state/vg_discovery.hpp"
#include "lvmd/lvm/state/vg_reader.hpp"
#include "lvmd/model/device_filter.hpp"

namespace lvmd::state {
namespace {

using Json = nlohmann::json;

constexpr const char* kLvm = "lvm";
constexpr std::chrono::seconds kLimit{45};

// A busy or sleeping disk can miss the timeout of one probe.
Result<HostScan> scan_patiently(VgDiscovery& discovery) {
  constexpr int kAttempts = 5;
  for (int attempt = 1;; ++attempt) {
    auto host = discovery.scan_host(kLimit);
    if (!host || host->unresponsive.empty() || attempt == kAttempts) return host;
  }
}

// Maps each PV of the host to the name of its volume group, which may be empty.
Result<std::multimap<dev_t, std::string>> read_pvs(const VgDiscovery& discovery,
                                                   const HostScan& host) {
  ASSIGN_OR_RETURN(
      const auto printed,
      discovery.run_query(
          host, {"pvs", "--foreign", "--shared", "--noheadings", "-o", "pv_name,vg_name"}, kLimit));
  std::multimap<dev_t, std::string> pvs;
  for (const std::string& line : split(printed.out)) {
    std::string device;
    std::string group;
    std::istringstream{line} >> device >> group;
    pvs.emplace(device_number_of(device), group);
  }
  return pvs;
}

Result<Json> describe_group(const std::string& name, const model::VgAccess& access) {
  ASSIGN_OR_RETURN(const auto group, VgReader(name, kLvm).read(access).group);
  Json volumes = Json::object();
  for (const model::LogicalVolume& lv : group.logical_volumes)
    volumes[lv.name] = {{"uuid", lv.id}, {"type", lv.segment_type}, {"tags", lv.tags}};
  return Json{{"uuid", access.uuid},
              {"size_bytes", group.size().value},
              {"free_bytes", group.free().value},
              {"extent_bytes", group.extent_size.value},
              {"devices", access.devices},
              {"missing_disks",
               std::ranges::count(group.physical_volumes, true, &model::PhysicalVolume::missing)},
              {"volumes", volumes}};
}

Result<Json> describe_storage(VgDiscovery& discovery, const HostScan& host, const std::string& name,
                              std::span<const std::string> disks) {
  const auto access = discovery.find_group(host, kLimit);
  Json result{{"disks", Json::object()}};
  std::vector<std::string> devices;
  std::multimap<dev_t, std::string> pvs;
  if (!access || !disks.empty()) {
    ASSIGN_OR_RETURN(pvs, read_pvs(discovery, host));
  }
  if (access) {
    ASSIGN_OR_RETURN(result["group"], describe_group(name, *access));
    devices = access->devices;
  } else if (!host.unresponsive.empty()) {
    return fail(
        Code::kUnavailable,
        "volume group {} may be on a device that does not respond ({}): check the kernel's log",
        name, fmt::join(host.unresponsive, ", "));
  } else if (std::ranges::any_of(pvs, [&name](const auto& pv) { return pv.second == name; })) {
    return std::unexpected(access.error());
  }
  // LVM creates the file for the first PV of a host, because it would hide any other one.
  result["needs_devices_file"] =
      devices_file(host.configuration).has_value() ||
      (!access && pvs.empty() && setting_in(host.configuration, "use_devicesfile") == "1" &&
       !without_quotes(setting_in(host.configuration, "devicesfile")).empty());
  for (const std::string& disk : disks) {
    const auto device =
        std::ranges::find(host.devices, device_number_of(disk), &HostDevice::number);
    if (device == host.devices.end()) continue;
    const auto pv = pvs.find(device->number);
    result["disks"][disk] = {{"node", device->node},
                             {"is_pv", pv != pvs.end()},
                             {"group", pv != pvs.end() ? pv->second : ""}};
    devices.push_back(device->node);
  }
  const auto settings = model::only_devices(devices, model::Hints::kAsConfigured);
  if (!settings) return fail(Code::kInternal, "cannot build an LVM filter from the device names");
  result["settings"] = *settings;
  return result;
}

int run(const std::vector<std::string>& words) {
  const std::string verb = words.empty() ? "" : words.front();
  if (verb != "exposed" && (words.size() < 2 || (verb != "group" && verb != "query"))) {
    fmt::print(stderr, "lvmd-inspect is started by lvmctl. See lvmctl(8).\n");
    return 2;
  }
  // HiddenDevices needs the runtime directory, which systemd creates only when lvmd starts.
  static_cast<void>(::mkdir("/run/lvmd", 0711));
  const std::string name = verb == "group" ? words[1] : "";
  VgDiscovery discovery{name, {kLvm}, vg_uuid_file(kStateDirectory, name)};
  const auto host = scan_patiently(discovery);
  if (verb == "query") {
    const auto printed = host ? discovery.run_query(*host, {words.begin() + 1, words.end()}, kLimit)
                              : std::unexpected(host.error());
    if (printed) fmt::print("{}", printed->out);
    fmt::print(stderr, "{}\n", printed ? printed->errors : printed.error().message);
    return printed ? 0 : 1;
  }
  const auto answer = [&]() -> Result<Json> {
    RETURN_IF_ERROR(host);
    if (verb == "group")
      return describe_storage(discovery, *host, name, std::span{words}.subspan(2));
    return Json{
        {"exposed", exposed_devices(host->devices, host->unresponsive, host->configuration)}};
  }();
  const Json document = answer ? *answer : Json{{"error", answer.error().message}};
  fmt::print("{}\n", document.dump(-1, ' ', false, Json::error_handler_t::replace));
  return 0;
}

}  // namespace
}  // namespace lvmd::state

int main(int argc, char** argv) try {
  const std::span arguments{argv, static_cast<std::size_t>(argc)};
  return lvmd::state::run({arguments.begin() + 1, arguments.end()});
} catch (const std::exception& error) {
  static_cast<void>(std::fprintf(stderr, "%s\n", error.what()));
  return 1;
}
