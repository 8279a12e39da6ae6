// The options that both lvmctl and lvmd-admin read. lvmctl(8) describes them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "lib/cli/output.hpp"

namespace lvmd::cli {

// The program that runs the commands of AdminCommand for lvmctl.
inline constexpr const char* kAdminProgram = "lvmd-admin";

// The options of all commands.
struct GlobalOptions {
  std::string config_path = "/etc/topolvm/lvmd.yaml";
  // If empty, the socket of the configuration.
  std::string socket_path;
  Format format = Format::kTable;
};

struct SetupOptions {
  std::vector<std::string> disks{};
  std::string loop_size{};
  std::string volume_group{};
  std::string thin_pool{};
  std::string pool_size = "50%";
  bool kubernetes = false;
  std::string kubelet_root{};
  std::string node_name{};
  bool mirror = false;
};

struct DiskOptions {
  // A path, a serial number or an id.
  std::string disk;
  std::string new_disk;
  bool force = false;
};

struct RepairOptions {
  // A thin pool or a volume.
  std::string volume{};
  std::string key_file{};
  bool force = false;
  bool allows_old_commit = false;
  bool accepts = false;
};

struct ScrubOptions {
  bool repairs = false;
};

enum class AdminCommand : std::uint8_t {
  kSetup,
  kListDisks,
  kResizeDisk,
  // Also `disk replace`.
  kRemoveDisk,
  kReattachDisk,
  kChooseDisk,
  kRepair,
  kScrub,
};

struct AdminOptions {
  std::optional<AdminCommand> command;
  bool yes = false;
  bool dry_run = false;
  SetupOptions setup;
  DiskOptions disk;
  RepairOptions repair;
  ScrubOptions scrub;
};

}  // namespace lvmd::cli
