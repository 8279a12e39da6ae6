// Queries LVM for the devices of a volume group, in a separate process with a time limit.
//
// LVM selects the devices with lvm.conf, lvmlocal.conf, the devices file, filters and the system
// ID. Its command reads the label of every selected device. So lvmd first finds the devices that
// respond and lie on no managed volume, and hides all others from the command. If a device hangs
// only after that, the command ends at the time limit.
#pragma once

#include <chrono>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lvmd/base/result.hpp"
#include "lvmd/base/run_program.hpp"
#include "lvmd/model/vg_access.hpp"
#include "lvmd/state/device_probe.hpp"
#include "lvmd/state/device_stack.hpp"

namespace lvmd::state {

// The command that runs the lvm program, from the setup of a worker or an observer.
template <typename Setup>
[[nodiscard]] std::vector<std::string> lvm_program(const Setup& setup) {
  const auto& prefix = setup.lvm_command_prefix();
  if (prefix.empty()) return {setup.lvm_path()};
  return {prefix.begin(), prefix.end()};
}

inline constexpr std::chrono::seconds kDiscoveryLimit{10};

// The settings of the host's lvm.conf(5) that lvmd needs for its own work.
struct LvmSettings {
  std::filesystem::path locking_dir = "/run/lock/lvm";
  // Empty if LVM writes no archives.
  std::filesystem::path archive_dir{};
  // Below 100, LVM creates no thin volume in a pool whose usage is above this percentage.
  unsigned autoextend_percent = 100;
};

// Not thread-safe.
class VgDiscovery {
 public:
  // `lvm`: the program and its arguments before the command, such as {"/usr/sbin/lvm"}. Not empty.
  // `record`: the file with the group's UUID.
  VgDiscovery(std::string volume_group, std::vector<std::string> lvm, std::filesystem::path record,
              DeviceProbe probe = DeviceProbe{})
      : volume_group_(std::move(volume_group)),
        lvm_(std::move(lvm)),
        record_(std::move(record)),
        probe_(std::move(probe)) {}

  // Returns the devices of the group, and records its UUID if none is recorded. Does not take LVM's
  // lock. Blocks for at most DeviceProbe::kPatience, and `limit` for each LVM command. Errors:
  //   Unavailable         LVM finds no such group, or does not allow this host to use it, with
  //                       LVM's reason. Or the group has another UUID than the recorded one.
  //   FailedPrecondition  Two devices have the same PV id, as in parse_access().
  //   DeadlineExceeded    LVM finds no such group and devices do not respond, or LVM's command does
  //                       not end within `limit`. The caller should try again soon.
  [[nodiscard]] Result<model::VgAccess> ask(std::chrono::milliseconds limit = kDiscoveryLimit);

  // The settings at the last ask() or refresh_settings().
  [[nodiscard]] const LvmSettings& settings() const { return settings_; }
  // Reads no device. Keeps the previous settings if LVM fails.
  [[nodiscard]] Status refresh_settings();

  [[nodiscard]] const std::filesystem::path& record() const { return record_; }
  // True if the record has changed since the last query, which should be repeated then.
  [[nodiscard]] bool record_has_changed() const;
  // Tries again to write a record that the last query could not write.
  void retry_record();

 private:
  [[nodiscard]] Result<ProgramOutput> run_lvmconfig(std::chrono::milliseconds limit);
  // Also returns the devices that LVM was allowed to read, in `devices`.
  [[nodiscard]] Result<ProgramOutput> run_vgs(std::vector<HostDevice>& devices,
                                              std::chrono::milliseconds limit);
  [[nodiscard]] Result<std::vector<HostDevice>> find_host_devices(
      const std::string& configuration, std::chrono::milliseconds limit) const;
  [[nodiscard]] Result<model::VgAccess> identify(const ProgramOutput& printed,
                                                 const std::vector<HostDevice>& devices);
  [[nodiscard]] Result<ProgramOutput> run_lvm(
      std::vector<std::string> arguments, std::chrono::milliseconds limit,
      const std::vector<std::string>& environment = {}) const;

  std::string volume_group_;
  std::vector<std::string> lvm_;
  std::filesystem::path record_;
  // The content of the record that the last query used.
  std::optional<std::string> remembered_;
  // The UUID that the last query has found, while it could not be recorded.
  std::string unrecorded_;
  DeviceProbe probe_;
  LvmSettings settings_;
  // The devices that did not respond at the last call, and its error.
  std::vector<std::string> hidden_;
  std::optional<Error> failure_;
};

// Parses the output of `vgs --noheadings -o pv_name,pv_uuid,vg_uuid,vg_systemid` for the group.
// Unavailable if all PVs are missing. FailedPrecondition if a warning reports two devices with the
// same PV id: LVM then reads one of them, but refuses changes. Pure.
[[nodiscard]] Result<model::VgAccess> parse_access(const ProgramOutput& printed,
                                                   std::string_view volume_group);

}  // namespace lvmd::state
