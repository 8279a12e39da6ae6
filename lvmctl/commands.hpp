// The commands of lvmctl. lvmctl(8) describes them and their options. Each prints its result, and
// returns an error for main() to print.
#pragma once

#include <array>
#include <string>
#include <vector>

#include "lib/api/retention.hpp"
#include "lib/base/io_limits.hpp"
#include "lib/base/result.hpp"
#include "lvmctl/daemon.hpp"
#include "lvmctl/output.hpp"

namespace lvmd::ctl {

struct RepositoryOptions {
  std::string location;
  std::string password_file;
  std::string ca_file;
  // Each is NAME=VALUE.
  std::vector<std::string> options;
};

struct SetupOptions {
  std::vector<std::string> disks;
  std::string loop_size;
  std::string volume_group;
  std::string thin_pool;
  std::string pool_size = "50%";
  bool kubernetes = false;
  std::string kubelet_root;
  std::string node_name;
  bool mirror = false;
  // Set by `disk replace`, which may create a lost volume group again.
  bool is_replacement = false;
};

struct ExportOptions {
  std::vector<std::string> volumes;
  bool claims = false;
  bool objects_only = false;
  std::string node;
  std::string claim;
  std::string namespace_name;
  std::string storage_class;
  std::string volume_mode;
  std::string secret;
  std::string mount_options;
  std::string storage;
  std::string driver;
};

struct MoveOptions {
  std::string rate_limit = "100Mi";
  bool cancels = false;
  bool completes = false;
  // For retire-node.
  std::string node;
  std::vector<std::string> targets;
  std::string kubeconfig;
};

// The command line. A command reads only the members for which it has an argument.
struct Options {
  std::string config_path = "/etc/topolvm/lvmd.yaml";
  // If empty, the socket of the configuration.
  std::string socket_path;
  Format format = Format::kTable;
  bool yes = false;
  bool force = false;
  bool dry_run = false;

  // An existing volume, and the name of a new one.
  std::string volume;
  std::string name;
  std::string device_class;
  std::string size;

  VolumeAttributes attributes;
  // In the order of kIoLimitKinds. Empty if the option is absent.
  std::array<std::string, kIoLimitKinds.size()> io_limits;
  std::string key_file;
  std::string new_key_file;
  std::string target;
  std::string fs_type;
  std::vector<std::string> mount_options;
  bool read_only = false;

  RepositoryOptions repository;
  std::string backup_id;
  std::string mode = "auto";
  bool verify = false;
  std::string schedule;
  Retention keep;

  std::string disk;
  std::string new_disk;
  bool repairs = false;

  bool watch = false;
  std::string bundle;
  SetupOptions setup;
  ExportOptions exports;
  MoveOptions moves;
};

// Connects to the socket that the options select.
[[nodiscard]] Result<Daemon> connect(const Options& options, Daemon::Access access);

// An error without a message only sets the exit code: the output already shows the problem.
[[nodiscard]] Status show_status(const Options& options);
[[nodiscard]] Status doctor(const Options& options);
[[nodiscard]] Status setup(const Options& options);

[[nodiscard]] Status list_disks(const Options& options);
[[nodiscard]] Status resize_disk(const Options& options);
[[nodiscard]] Status reattach_disk(const Options& options);
[[nodiscard]] Status remove_disk(const Options& options);
[[nodiscard]] Status repair(const Options& options);
[[nodiscard]] Status scrub(const Options& options);

[[nodiscard]] Status list_volumes(const Options& options);
[[nodiscard]] Status describe_volume(const Options& options);

[[nodiscard]] Status create_volume(const Options& options);
[[nodiscard]] Status resize_volume(const Options& options);
[[nodiscard]] Status snapshot_volume(const Options& options);
[[nodiscard]] Status clone_volume(const Options& options);
[[nodiscard]] Status revert_volume(const Options& options);
[[nodiscard]] Status move_volume(const Options& options);
[[nodiscard]] Status retire_node(const Options& options);
[[nodiscard]] Status remove_volume(const Options& options);
[[nodiscard]] Status mount_volume(const Options& options);
[[nodiscard]] Status unmount_volume(const Options& options);
[[nodiscard]] Status limit_volume(const Options& options);
[[nodiscard]] Status change_passphrase(const Options& options);

[[nodiscard]] Status back_up(const Options& options);
[[nodiscard]] Status restore(const Options& options);
[[nodiscard]] Status list_backups(const Options& options);
[[nodiscard]] Status check_backups(const Options& options);
[[nodiscard]] Status delete_backup(const Options& options);
[[nodiscard]] Status prune_backups(const Options& options);
[[nodiscard]] Status list_catalog(const Options& options);

[[nodiscard]] Status export_volumes(const Options& options);
[[nodiscard]] Status export_backups(const Options& options);

// Returns the bytes a second of --rate-limit, or 0 for "unlimited".
[[nodiscard]] Result<std::uint64_t> parse_rate_limit(const std::string& text);

}  // namespace lvmd::ctl
