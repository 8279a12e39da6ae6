// The commands and options of lvmctl, which lvmctl(8) describes. Each command prints its result,
// and returns an error for main() to print.
#pragma once

#include <CLI/CLI.hpp>
#include <functional>
#include <map>
#include <string>

#include "lib/cli/command_line.hpp"
#include "lvmctl/backups/backups.hpp"
#include "lvmctl/cluster/export.hpp"
#include "lvmctl/cluster/retirement.hpp"
#include "lvmctl/volumes/move.hpp"
#include "lvmctl/volumes/removed.hpp"
#include "lvmctl/volumes/volumes.hpp"

namespace lvmd::cli {

// The parser of the arguments, which writes them to the options of each command.
class CommandLine {
 public:
  CommandLine();

  [[nodiscard]] Status run(int argc, const char* const* argv);

  [[nodiscard]] CLI::App& parser() { return app_; }

 private:
  // Adds a command that calls `action` with the global options and `options`, which are members.
  template <typename Function, typename... Options>
  CLI::App& command(CLI::App& parent, const std::string& name, const std::string& description,
                    Function action, Options&... options);
  void add_repository(CLI::App& app);
  void add_host_commands();
  void add_volume_commands();
  void add_removed_commands();
  void add_move_commands();
  void add_backup_commands();
  void add_export_commands(CLI::App& backup);

  CLI::App app_{"lvmctl sets up lvmd, shows its state, and manages volumes and backups.", "lvmctl"};
  GlobalOptions global_;
  AdminOptions admin_;
  std::map<const CLI::App*, std::function<Status()>> actions_;

  bool watch_ = false;
  std::string bundle_;
  std::string objects_;
  std::string shell_;
  std::string listed_class_;
  bool lists_removed_ = false;
  std::string volume_;
  CreateOptions create_;
  ResizeOptions resize_;
  CopyOptions copy_;
  RevertOptions revert_;
  RemoveOptions remove_;
  RemovedOptions removed_;
  MountOptions mount_;
  LimitOptions limit_;
  PassphraseOptions passphrase_;
  MoveOptions move_;
  RetireOptions retire_;
  RepositoryOptions repository_;
  BackupOptions backup_;
  std::string checked_backup_;
  DeleteBackupOptions delete_;
  RestoreOptions restore_;
  CatalogOptions catalog_;
  ExportOptions export_;
  BackupExportOptions backup_export_;
};

}  // namespace lvmd::cli
