// lvmd-inspect gives lvmctl the view of LVM that lvmd has, also while lvmd is down [P-STATE-13].
//
//   lvmd-inspect group NAME [DISK...]   prints the volume group and the disks as JSON
//   lvmd-inspect exposed                prints as JSON what LVM reads without lvmd's filter
//   lvmd-inspect users MAJOR MINOR      prints what uses a block device
//   lvmd-inspect query ARGUMENT...      runs an LVM command that changes nothing
//   lvmd-inspect thin-metadata DEVICE POOL
//                                       prints the mappings of a damaged pool, or exits with 3 if
//                                       it finds none
//   lvmd-inspect thin-compare ORIGINAL REPAIRED POOL
//                                       exits with 3 if a repair has dropped volumes or mappings
//   lvmd-inspect thin-correct REPAIRED  corrects the space maps that a repair has just written
//
// POOL is TRANSACTION CHUNK_SECTORS CHUNKS THIN_ID...
// lvmctl/lvm.hpp describes the fields. After a failure, the JSON has only the field "error".
#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <algorithm>
#include <cstdio>
#include <iostream>
#include <map>
#include <nlohmann/json.hpp>
#include <span>
#include <sstream>

#include "lib/base/disks.hpp"
#include "lib/base/parse_number.hpp"
#include "lib/base/split.hpp"
#include "lib/base/state_directory.hpp"
#include "lvmd/filesystem/mount_table/users.hpp"
#include "lvmd/lvm/metadata/thin_block.hpp"
#include "lvmd/lvm/metadata/thin_metadata.hpp"
#include "lvmd/lvm/state/disk_identity.hpp"
#include "lvmd/lvm/state/hidden_devices.hpp"
#include "lvmd/lvm/state/vg_discovery.hpp"
#include "lvmd/lvm/state/vg_reader.hpp"
#include "lvmd/model/condition.hpp"
#include "lvmd/model/device_filter.hpp"
#include "lvmd/model/erasure.hpp"
#include "lvmd/model/health.hpp"
#include "lvmd/model/membership.hpp"
#include "lvmd/model/tags.hpp"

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

Json describe_condition(const model::Condition& condition) {
  return {{"state", to_string(condition.state)},
          {"reason", condition.reason},
          {"message", condition.message}};
}

Json describe_volume(const model::VolumeGroup& group, const model::LogicalVolume& lv) {
  const model::DeviceState device = lv.device.value_or(model::DeviceState{});
  return {{"uuid", lv.id},
          {"type", lv.segment_type},
          {"tags", lv.tags},
          {"size_bytes", lv.size.value},
          {"pool", lv.pool},
          {"part_of", lv.part_of},
          {"claim", model::claim_of(lv.tags).value_or("")},
          {"disks", lv.disks},
          {"attr", lv.attr},
          {"device", makedev(device.major, device.minor)},
          {"is_visible", lv.is_visible()},
          {"is_managed", model::is_managed(lv)},
          {"is_being_erased", model::erasure_of(lv).has_value()},
          {"is_lost", lv.disk_access == model::DiskAccess::kMissing},
          {"pool_state", model::state_of_pool(lv)},
          {"condition", describe_condition(condition_of(group, lv))}};
}

Json describe_pv(const model::VolumeGroup& group, const model::PhysicalVolume& pv) {
  std::vector<std::string> others;
  others.reserve(group.physical_volumes.size());
  for (const model::PhysicalVolume& other : group.physical_volumes)
    others.push_back(other.missing || &other == &pv ? kStandInPrefix + other.id : other.device);
  return {{"id", pv.id},
          {"device", pv.device},
          {"paths", pv.paths},
          {"serial", pv.paths.empty() ? "" : identify_disk(pv.paths.front()).serial},
          {"extents", pv.size.value},
          {"free_extents", pv.free.value},
          {"is_allocatable", pv.allocatable},
          {"tags", pv.tags},
          {"settings_without", model::only_devices(others).value_or("")},
          {"condition", describe_condition(condition_of(group, pv))}};
}

Json describe_group(const model::VolumeGroup& group, const model::VgAccess& access) {
  Json volumes = Json::object();
  for (const model::LogicalVolume& lv : group.logical_volumes)
    volumes[lv.name] = describe_volume(group, lv);
  Json pvs = Json::array();
  for (const model::PhysicalVolume& pv : group.physical_volumes)
    pvs.push_back(describe_pv(group, pv));
  return Json{{"uuid", access.uuid},
              {"size_bytes", group.size().value},
              {"free_bytes", group.free().value},
              {"extent_bytes", group.extent_size.value},
              {"devices", access.devices},
              {"pvs", pvs},
              {"tags", group.tags},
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
    ASSIGN_OR_RETURN(const auto group, VgReader(name, kLvm).read(*access).group);
    result["group"] = describe_group(group, *access);
    devices = access->devices;
  } else if (!host.unresponsive.empty()) {
    return fail(
        Code::kUnavailable,
        "volume group {} may be on a device that does not respond ({}): check the kernel's log",
        name, fmt::join(host.unresponsive, ", "));
  } else if (std::ranges::any_of(pvs, [&name](const auto& pv) { return pv.second == name; })) {
    return std::unexpected(access.error());
  } else {
    RETURN_IF_ERROR(discovery.check_not_hidden(host));
    if (const auto last =
            read_backup(without_quotes(setting_in(host.configuration, "backup_dir")), name))
      result["last_known"] = describe_group(*last, {});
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

int print_users(const std::string& major_text, const std::string& minor_text) {
  const filesystem::DeviceNumber device{
      .major = parse_number<std::uint32_t>(major_text).value_or(0),
      .minor = parse_number<std::uint32_t>(minor_text).value_or(0)};
  auto users = filesystem::describe_device_uses(device.major, device.minor)
                   .value_or(std::vector<std::string>{});
  if (const std::string processes = filesystem::describe_processes_of(device); !processes.empty())
    users.push_back("held by " + processes);
  fmt::print("{}", fmt::join(users, ", "));
  return 0;
}

metadata::ThinPoolFacts parse_pool(std::span<const std::string> words) {
  std::vector<std::uint64_t> numbers;
  numbers.reserve(words.size());
  for (const std::string& word : words)
    numbers.push_back(parse_number<std::uint64_t>(word).value_or(0));
  return {.transaction_id = numbers.at(0),
          .chunk_sectors = numbers.at(1),
          .chunks = numbers.at(2),
          .thin_ids = {numbers.begin() + 3, numbers.end()}};
}

Status run_on_thin_metadata(std::span<const std::string> words) {
  const auto device = [words](std::size_t at, int mode) {
    return UniqueFd{::open(words[at].c_str(), mode | O_CLOEXEC)};
  };
  if (words[0] == "thin-metadata" && words.size() >= 5)
    return metadata::recover_thin_metadata(device(1, O_RDONLY).get(), parse_pool(words.subspan(2)),
                                           std::cout);
  if (words[0] == "thin-compare" && words.size() >= 6)
    return metadata::check_repaired_metadata(device(1, O_RDONLY).get(), device(2, O_RDONLY).get(),
                                             parse_pool(words.subspan(3)));
  if (words[0] == "thin-correct" && words.size() == 2)
    return metadata::correct_space_maps(device(1, O_RDWR).get());
  return fail(Code::kInvalidArgument, "lvmd-inspect is started by lvmctl. See lvmctl(8).");
}

int exit_code_of(const Status& status) {
  if (status) return 0;
  fmt::print(stderr, "{}\n", status.error().message);
  return status.error().code == Code::kNotFound ? 3 : 1;
}

int run(const std::vector<std::string>& words) {
  const std::string verb = words.empty() ? "" : words.front();
  if (verb.starts_with("thin-")) return exit_code_of(run_on_thin_metadata(words));
  if (verb == "users" && words.size() == 3) return print_users(words[1], words[2]);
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
