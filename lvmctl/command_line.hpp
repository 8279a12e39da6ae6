// The commands and options of lvmctl.
#pragma once

#include <CLI/CLI.hpp>
#include <map>
#include <string>

#include "lvmctl/commands.hpp"

namespace lvmd::ctl {

using Run = Status (*)(const Options&);

// The parser of the arguments, which writes them to `options`.
class CommandLine {
 public:
  CommandLine();

  [[nodiscard]] Status run(int argc, const char* const* argv);

  [[nodiscard]] CLI::App& parser() { return app_; }

 private:
  CLI::App& command(CLI::App& parent, const std::string& name, const std::string& description,
                    Run action);
  CLI::Option* add_volume(CLI::App& app);
  void add_class(CLI::App& app, const std::string& description);
  void add_yes(CLI::App& app);
  void add_attribute(CLI::App& app, const AttributeKind& kind);
  void add_key_file(CLI::App& app);
  void add_limits(CLI::App& app);
  void add_repository(CLI::App& app);
  void add_host_commands();
  void add_plan_options(CLI::App& app);
  void add_setup();
  void add_disk_commands();
  void add_volume_commands();
  void add_move_commands();
  void add_backup_commands();
  void add_export_commands(CLI::App& backup);

  CLI::App app_{"lvmctl sets up lvmd, shows its state, and manages volumes and backups.", "lvmctl"};
  Options options_;
  std::string format_ = "table";
  std::map<const CLI::App*, Run> actions_;
};

}  // namespace lvmd::ctl
