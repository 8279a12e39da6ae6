// Finds the devices of a volume group (VG) by running vgs in a child process with a timeout.
//
// LVM selects devices by its configuration, devices file and system ID, and reads the label of
// each. So lvmd hides the devices that hang, and those whose contents workloads control (see
// device_stack.hpp). The timeout covers a device that starts to hang later.
#pragma once

#include <chrono>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/result.hpp"
#include "lib/base/run_program.hpp"
#include "lvmd/lvm/state/device_probe.hpp"
#include "lvmd/lvm/state/device_stack.hpp"
#include "lvmd/model/vg_devices.hpp"

namespace lvmd::state {

// Returns the command line that runs lvm, such as {"/usr/sbin/lvm"}. `setup` is the message with
// which lvmd configures a child process.
template <typename Setup>
[[nodiscard]] std::vector<std::string> lvm_program(const Setup& setup) {
  const auto& prefix = setup.lvm_command_prefix();
  if (prefix.empty()) return {setup.lvm_path()};
  return {prefix.begin(), prefix.end()};
}

inline constexpr std::chrono::seconds kDiscoveryTimeout{10};

// The settings of the host's lvm.conf(5) that lvmd needs for its own work.
struct LvmSettings {
  std::filesystem::path locking_dir = "/run/lock/lvm";
  // Empty if LVM writes no archives.
  std::filesystem::path archive_dir{};
  // thin_pool_autoextend_threshold. LVM refuses to create a thin volume in a pool whose usage
  // exceeds this percentage. 100 turns the check off.
  unsigned autoextend_percent = 100;
  // True if thin_check_options has only "-q", which is the default of Debian's LVM.
  bool has_bare_thin_check = false;
};

// The devices that LVM may read at one moment, before the host's own filters apply.
struct HostScan {
  // The output of lvmconfig.
  std::string configuration;
  std::vector<HostDevice> devices;
  // The kernel names of the devices that hang.
  std::vector<std::string> unresponsive;
};

// Not thread-safe.
class VgDiscovery {
 public:
  // `lvm` is the non-empty command prefix, such as {"/usr/sbin/lvm"}. `record` is the file that
  // stores the VG's UUID (see group_identity.hpp).
  VgDiscovery(std::string volume_group, std::vector<std::string> lvm, std::filesystem::path record,
              DeviceProbe probe = DeviceProbe{})
      : volume_group_(std::move(volume_group)),
        lvm_(std::move(lvm)),
        record_(std::move(record)),
        probe_(std::move(probe)) {}

  // Returns the VG's devices, and records its UUID if none is recorded. Does not take LVM's lock.
  // Blocks for at most DeviceProbe::kReadTimeout plus `limit` for each LVM command. Errors:
  //   Unavailable         The VG does not exist, this host may not use it, or its UUID differs
  //                       from the recorded one.
  //   FailedPrecondition  Two devices have the same PV UUID.
  //   DeadlineExceeded    An LVM command timed out, or the VG was not found while some devices
  //                       hang. The caller should retry soon.
  [[nodiscard]] Result<model::VgAccess> query(std::chrono::milliseconds limit = kDiscoveryTimeout);
  // The limit for the next query(). It doubles with each consecutive timeout of LVM, up to eight
  // times kDiscoveryTimeout, because on an overloaded host no attempt would finish otherwise.
  [[nodiscard]] std::chrono::seconds next_limit() const { return next_limit_; }

  // The two steps of query(), for a caller that must not record a UUID. They return LVM's errors
  // unchanged.
  [[nodiscard]] Result<HostScan> scan_host(std::chrono::milliseconds limit);
  [[nodiscard]] Result<model::VgAccess> find_group(const HostScan& host,
                                                   std::chrono::milliseconds limit);

  // Call it if LVM does not find the VG. Returns Unavailable, with the remedy, if its disks are
  // attached and only the devices file hides them [P-COND-6].
  [[nodiscard]] Status check_not_hidden(const HostScan& host) const;

  // Runs an LVM command that changes nothing on the devices of `host`. Does not take LVM's locks.
  [[nodiscard]] Result<ProgramOutput> run_query(const HostScan& host,
                                                std::vector<std::string> arguments,
                                                std::chrono::milliseconds limit) const;

  // Returns the settings that the last query() or refresh_settings() read.
  [[nodiscard]] const LvmSettings& settings() const { return settings_; }
  // Reloads the settings without reading any device. Keeps the previous settings if LVM fails.
  [[nodiscard]] Status refresh_settings();

  [[nodiscard]] const std::filesystem::path& record() const { return record_; }
  // Returns true if the UUID file has changed since the last query(), which is then outdated.
  [[nodiscard]] bool record_has_changed() const;
  // Retries writing the UUID file if the last query() could not write it.
  void retry_record();

 private:
  [[nodiscard]] Result<ProgramOutput> run_lvmconfig(std::chrono::milliseconds limit);
  [[nodiscard]] Result<ProgramOutput> run_vgs(const HostScan& host,
                                              std::chrono::milliseconds limit) const;
  [[nodiscard]] Result<std::vector<HostDevice>> find_host_devices(
      const std::string& configuration, std::chrono::milliseconds limit) const;
  [[nodiscard]] Result<model::VgAccess> identify(const ProgramOutput& printed, const HostScan& host,
                                                 bool may_record);
  [[nodiscard]] Result<ProgramOutput> run_lvm(
      std::vector<std::string> arguments, std::chrono::milliseconds limit,
      const std::vector<std::string>& environment = {}) const;

  std::string volume_group_;
  std::vector<std::string> lvm_;
  std::filesystem::path record_;
  // The contents of the UUID file at the last query.
  std::optional<std::string> recorded_;
  // A discovered UUID that could not be written to the file yet.
  std::string unrecorded_;
  DeviceProbe probe_;
  LvmSettings settings_;
  // The devices that hung during the last query, and the error of that query.
  std::vector<std::string> hidden_;
  std::optional<Error> failure_;
  std::chrono::seconds next_limit_ = kDiscoveryTimeout;
};

// Parses the output of `vgs --noheadings -o pv_name,pv_uuid,vg_uuid,vg_systemid`. Returns
// Unavailable if all PVs are missing. Returns FailedPrecondition if LVM warns that two devices have
// the same PV UUID, because LVM then refuses changes.
[[nodiscard]] Result<model::VgAccess> parse_access(const ProgramOutput& printed,
                                                   std::string_view volume_group);

}  // namespace lvmd::state
