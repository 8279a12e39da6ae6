#include "lvmd/lvm/state/vg_discovery.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <ranges>
#include <span>
#include <sstream>
#include <utility>

#include "lib/base/log.hpp"
#include "lib/base/parse_number.hpp"
#include "lib/base/reason.hpp"
#include "lib/base/run_program.hpp"
#include "lib/base/split.hpp"
#include "lvmd/lvm/state/disk_identity.hpp"
#include "lvmd/lvm/state/group_identity.hpp"
#include "lvmd/lvm/state/hidden_devices.hpp"
#include "lvmd/model/device_filter.hpp"
#include "lvmd/model/lvm_messages.hpp"

namespace lvmd::state {
namespace {

// `devices`: settings that restrict the devices and turn hints off.
std::vector<std::string> as_query(std::vector<std::string> arguments, const std::string& devices) {
  // --nolocking: a worker of a killed lvmd may still hold the lock, and reads must not wait for it
  // [P-RUN-10]. During a commit, vgs sees either the old or the new state.
  // No hints: with --nolocking, LVM rewrites the hints file even during a vgcreate. The file then
  // lacks the new VG, and no LVM command finds that VG until another device appears.
  // backup=0: vgs would refresh an outdated metadata backup, which needs the lock (P-RUN-24).
  arguments.insert(arguments.end(), {"--config",
                                     "global{wait_for_locks=0}backup{backup=0}" + devices +
                                         model::kDefaultReportFormat,
                                     "--nolocking"});
  return arguments;
}

bool has_timed_out(const Result<ProgramOutput>& printed) {
  return !printed && printed.error().code == Code::kDeadlineExceeded;
}

}  // namespace

Result<ProgramOutput> VgDiscovery::run_lvm(std::vector<std::string> arguments,
                                           std::chrono::milliseconds limit,
                                           const std::vector<std::string>& environment) const {
  arguments.insert(arguments.begin(), std::next(lvm_.begin()), lvm_.end());
  return run_program(lvm_.front(), arguments, limit, environment);
}

Result<std::vector<HostDevice>> VgDiscovery::find_host_devices(
    const std::string& configuration, std::chrono::milliseconds limit) const {
  DeviceStack stack{hidden_};
  const bool with_volumes = setting_in(configuration, "scan_lvs") != "0";
  // Each iteration resolves one level of VGs that are stacked on LVs. Most hosts have none.
  for (;;) {
    std::vector<HostDevice> devices = stack.host_devices(probe_.block_devices(), with_volumes);
    const auto unresolved = stack.pop_unresolved_groups();
    if (unresolved.empty()) return devices;
    for (const auto& [group, nodes] : unresolved) {
      const auto only = model::only_devices(nodes);
      if (!only) continue;
      auto printed = run_lvm(as_query(lvs_tags_command(), *only), limit);
      if (!has_timed_out(printed) && (!printed || printed->out.empty())) {
        // The metadata may be on other PVs of the group.
        printed =
            run_query({.configuration = configuration, .devices = devices, .unresponsive = hidden_},
                      lvs_tags_command(), limit);
      }
      if (has_timed_out(printed)) return std::unexpected(printed.error());
      if (printed)
        stack.add_volumes(printed->out);
      else
        log::warning(fmt::format("cannot read the LV tags of the volume group with UUID {}, so "
                                 "lvmd hides the devices on its LVs from LVM: {}",
                                 group, printed.error().message),
                     {{log::kVg, volume_group_}});
    }
  }
}

Result<ProgramOutput> VgDiscovery::run_lvmconfig(std::chrono::milliseconds limit) {
  // Whole sections, because lvmconfig fails for a key that its version does not have.
  auto printed =
      run_lvm({"lvmconfig", "--type", "full", "devices", "global", "backup", "activation"}, limit);
  if (!printed) return printed;
  const auto value = [&printed](std::string_view key) {
    return without_quotes(setting_in(printed->out, key));
  };
  settings_ = {};
  if (!value("locking_dir").empty()) settings_.locking_dir = value("locking_dir");
  if (value("archive") != "0") settings_.archive_dir = value("archive_dir");
  settings_.autoextend_percent =
      parse_number<unsigned>(value("thin_pool_autoextend_threshold")).value_or(100);
  settings_.has_bare_thin_check = setting_in(printed->out, "thin_check_options") == R"(["-q"])";
  return printed;
}

Status VgDiscovery::refresh_settings() {
  const auto printed = run_lvmconfig(kDiscoveryTimeout);
  return printed ? Status{} : std::unexpected(printed.error());
}

Result<HostScan> VgDiscovery::scan_host(std::chrono::milliseconds limit) {
  ASSIGN_OR_RETURN(auto unresponsive, probe_.unresponsive());
  if (unresponsive != hidden_ && !unresponsive.empty())
    log::warning(
        fmt::format("hiding devices that do not respond: {}", fmt::join(unresponsive, ", ")),
        {{log::kVg, volume_group_}});
  hidden_ = std::move(unresponsive);
  ASSIGN_OR_RETURN(const auto configuration, run_lvmconfig(limit));
  ASSIGN_OR_RETURN(auto devices, find_host_devices(configuration.out, limit));
  return HostScan{
      .configuration = configuration.out, .devices = std::move(devices), .unresponsive = hidden_};
}

Result<ProgramOutput> VgDiscovery::run_query(const HostScan& host,
                                             std::vector<std::string> arguments,
                                             std::chrono::milliseconds limit) const {
  ASSIGN_OR_RETURN(const auto hidden,
                   HiddenDevices::all_but(host.devices, host.unresponsive, host.configuration));
  return run_lvm(as_query(std::move(arguments), hidden.settings()), limit, hidden.environment());
}

Result<ProgramOutput> VgDiscovery::run_vgs(const HostScan& host,
                                           std::chrono::milliseconds limit) const {
  ASSIGN_OR_RETURN(const auto hidden,
                   HiddenDevices::all_but(host.devices, host.unresponsive, host.configuration));
  std::vector<std::string> arguments = as_query(
      {"vgs", "--noheadings", "-o", "pv_name,pv_uuid,vg_uuid,vg_systemid"}, hidden.settings());
  arguments.push_back(volume_group_);
  auto named = run_lvm(arguments, limit, hidden.environment());
  if (named || has_timed_out(named) || !recorded_) return named;
  // LVM rejects a name that two VGs share, so retry by UUID. --select is only the fallback, because
  // it reads all VGs and does not report why it skips one.
  arguments.back() = "--select";
  arguments.push_back(fmt::format(R"(vg_uuid="{}"&&vg_name="{}")", *recorded_, volume_group_));
  auto selected = run_lvm(arguments, limit, hidden.environment());
  if (has_timed_out(selected) || (selected && !selected->out.empty())) return selected;
  return named;
}

Result<model::VgAccess> VgDiscovery::identify(const ProgramOutput& printed, const HostScan& host,
                                              bool may_record) {
  auto access = parse_access(printed, volume_group_);
  if (!access) return access;
  const std::vector<HostDevice>& devices = host.devices;
  if (printed.out.contains("[unknown]") && devices_file(host.configuration))
    access->hidden = find_pvs(volume_group_, devices);
  for (std::string& path : access->devices) {
    const dev_t number = device_number_of(path);
    // The reader reports a device that has disappeared.
    if (number == 0) continue;
    const auto device = std::ranges::find(devices, number, &HostDevice::number);
    if (device == devices.end() || device->backing != backing_of(path))
      return fail(Code::kDeadlineExceeded,
                  "volume group {}: the device {} changed during the LVM query: lvmd will retry",
                  volume_group_, path);
    // LVM may prefer a name that no filter can express, or that a copy of the PV can take.
    if (path.contains("/lvm-pv-uuid-") || !model::only_devices(std::span{&path, 1}))
      path = device->node;
    if (!device->backing.empty()) access->backings[path] = device->backing;
  }
  std::ranges::sort(access->devices);
  if (!recorded_ && may_record) {
    if (const auto written = record_uuid(record_, access->uuid); !written) {
      unrecorded_ = access->uuid;
      log::warning(fmt::format("cannot record the UUID of volume group {} yet: {}", volume_group_,
                               written.error().message),
                   {{log::kVg, volume_group_}});
    }
    recorded_ = recorded_uuid(record_);
  }
  auto same = check_uuid(volume_group_, recorded_.value_or(access->uuid), access->uuid);
  if (same) return access;
  // The recorded VG may be on a device that does not respond.
  if (!hidden_.empty()) same.error().code = Code::kDeadlineExceeded;
  return std::unexpected(same.error());
}

Result<model::VgAccess> VgDiscovery::find_group(const HostScan& host,
                                                std::chrono::milliseconds limit) {
  recorded_ = recorded_uuid(record_);
  ASSIGN_OR_RETURN(const auto printed, run_vgs(host, limit));
  return identify(printed, host, /*may_record=*/false);
}

Status VgDiscovery::check_not_hidden(const HostScan& host) const {
  if (!devices_file(host.configuration)) return {};
  const auto found = find_pvs(volume_group_, host.devices);
  if (found.empty()) return {};
  return fail(Code::kUnavailable,
              "LVM's devices file hides volume group {0} on {1}, as it does after the ids of the "
              "disks have changed: import the devices with `lvm vgimportdevices --yes {0}`, or, if "
              "that reports a missing PV, each with `lvm lvmdevices --yes --adddev DISK`",
              volume_group_, fmt::join(std::views::values(found), ", "));
}

bool VgDiscovery::record_has_changed() const { return recorded_uuid(record_) != recorded_; }

void VgDiscovery::retry_record() {
  if (!unrecorded_.empty() && record_uuid(record_, unrecorded_)) unrecorded_.clear();
}

Result<model::VgAccess> VgDiscovery::query(std::chrono::milliseconds limit) {
  recorded_ = recorded_uuid(record_);
  unrecorded_.clear();
  // While the same devices hang, LVM's result is the same.
  if (failure_ && !hidden_.empty() && probe_.still_unresponsive() == hidden_)
    return std::unexpected(*failure_);
  failure_.reset();
  const auto host = scan_host(limit);
  const auto printed = host ? run_vgs(*host, limit) : std::unexpected(host.error());
  next_limit_ =
      has_timed_out(printed) ? std::min(2 * next_limit_, 8 * kDiscoveryTimeout) : kDiscoveryTimeout;
  if (printed) return identify(*printed, *host, /*may_record=*/true);
  Error error =
      make_error(Code::kUnavailable, "LVM finds no volume group {} that this host may use: {}",
                 volume_group_, printed.error().message);
  if (printed.error().code == Code::kDeadlineExceeded)
    error =
        make_error(Code::kDeadlineExceeded,
                   "LVM did not report the devices of volume group {} within {} s: a device does "
                   "not respond, or the host is overloaded",
                   volume_group_, std::chrono::duration_cast<std::chrono::seconds>(limit).count());
  else if (!hidden_.empty())
    error =
        make_error(Code::kDeadlineExceeded,
                   "volume group {} was not found on any responsive device. Devices that do not "
                   "respond: {}. Check them in the kernel's log; lvmd continues when they respond",
                   volume_group_, fmt::join(hidden_, ", "));
  else if (const Status shown = host ? check_not_hidden(*host) : Status{}; !shown)
    error = shown.error();
  else if (recorded_ && model::reports_absent_group(printed.error().message))
    error.message +=
        ". Its disks are missing: attach them again, or run `lvmctl disk list` and `lvmctl disk "
        "replace OLD NEW`";
  failure_ =
      std::move(error).because(reason::kVolumeGroupUnavailable).with(key::kVg, volume_group_);
  return std::unexpected(*failure_);
}

Result<model::VgAccess> parse_access(const ProgramOutput& printed, std::string_view volume_group) {
  model::VgAccess access;
  std::map<std::string, std::string> device_by_pv;
  for (const std::string& line : split(printed.out)) {
    std::istringstream fields{line};
    // Device names, ids and system IDs contain no blanks.
    std::string device;
    std::string pv_id;
    fields >> device >> pv_id >> access.uuid >> access.system_id;
    // The device of a missing PV is "[unknown]".
    if (!device.starts_with('/')) continue;
    device_by_pv[pv_id] = device;
    access.devices.push_back(std::move(device));
  }
  if (access.devices.empty())
    return fail(Code::kUnavailable, "volume group {} has no device: all its PVs are missing",
                volume_group);
  // lvmd's own commands use only the devices of the group, so LVM would not detect a duplicate and
  // refuse a change there.
  for (const std::string& line : split(printed.errors)) {
    const auto duplicate = model::reported_duplicate(line);
    if (!duplicate) continue;
    const auto used = device_by_pv.find(duplicate->pv_id);
    if (used == device_by_pv.end()) continue;
    return fail(Code::kFailedPrecondition,
                "volume group {}: the devices {} and {} have the same PV id {}: hide one of them "
                "from LVM",
                volume_group, used->second, duplicate->device, duplicate->pv_id);
  }
  std::ranges::sort(access.devices);
  return access;
}

}  // namespace lvmd::state
