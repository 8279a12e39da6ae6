#include "lib/cli/command_line.hpp"

#include <fmt/format.h>

#include <map>

namespace lvmd::cli {
namespace {

CLI::App& add_admin_command(CLI::App& parent, const std::string& name,
                            const std::string& description, AdminCommand command,
                            AdminOptions& options) {
  CLI::App& app = add_command(parent, name, description);
  app.preparse_callback([&options, command](std::size_t /*count*/) { options.command = command; });
  if (command == AdminCommand::kListDisks) return app;
  app.add_flag("--dry-run", options.dry_run, "only show the plan");
  app.add_flag("-y,--yes", options.yes, "do not ask for confirmation");
  return app;
}

void add_setup_options(CLI::App& app, SetupOptions& setup) {
  app.add_option("--disk", setup.disks, "an empty disk for the volume group; may be repeated")
      ->type_name("FILE");
  app.add_option("--loop", setup.loop_size, "use a file of this size as the disk, for a trial")
      ->type_name("SIZE")
      ->excludes("--disk");
  app.add_flag("--mirror", setup.mirror, "keep all data on pairs of disks (md RAID 1)")
      ->excludes("--loop");
  app.add_option("--volume-group", setup.volume_group, "a new or existing group; default: lvmd")
      ->type_name("NAME");
  app.add_option("--thin-pool", setup.thin_pool, "a new or existing thin pool; default: pool0")
      ->type_name("NAME");
  app.add_option("--pool-size", setup.pool_size, "a size, a share of the free space, or 0 for none")
      ->type_name("SIZE")
      ->capture_default_str();
  app.add_flag("--kubernetes", setup.kubernetes, "make lvmd the CSI driver of this node");
  app.add_option("--kubelet-root", setup.kubelet_root, "kubelet's directory; default: detected")
      ->type_name("FILE")
      ->needs("--kubernetes");
  app.add_option("--node-name", setup.node_name, "the name of the Node; default: detected")
      ->type_name("NAME")
      ->needs("--kubernetes");
}

void add_disk_commands(CLI::App& disk, AdminOptions& options) {
  using enum AdminCommand;
  const auto add = [&](const std::string& name, const std::string& description,
                       AdminCommand command) -> CLI::App& {
    CLI::App& app = add_admin_command(disk, name, description, command, options);
    app.add_option(name == "replace" ? "OLD" : "DISK", options.disk.disk,
                   "a path, a serial number, or an id from `lvmctl disk list`")
        ->type_name("FILE")
        ->required();
    return app;
  };
  add_admin_command(disk, "list", "list the disks, and the volumes on each", kListDisks, options);
  add("resize", "use the new space of an enlarged disk", kResizeDisk);
  CLI::App& remove =
      add("remove", "move all data to the other disks, and remove a disk", kRemoveDisk);
  CLI::App& replace =
      add("replace", "replace a working or a dead disk with a new one", kRemoveDisk);
  replace.add_option("NEW", options.disk.new_disk, "an empty disk")->type_name("FILE")->required();
  for (CLI::App* const app : {&remove, &replace})
    app->add_flag(
        "--force", options.disk.force,
        "accept the loss of the mirror, of a stopped array, of the host's LVs, or of the erasure");
  add("reattach", "use a disk again that was missing, has failed or is being removed",
      kReattachDisk);
  add("choose", "continue with the data of this disk, if the disks of a mirror differ", kChooseDisk)
      .add_flag("--force", options.disk.force,
                "accept the damage that a stale disk causes in a group with other PVs");
}

void add_repair_options(CLI::App& app, RepairOptions& repair) {
  app.add_option("VOLUME", repair.volume,
                 "a thin pool or a volume: NAME, VG/NAME or NAMESPACE/CLAIM")
      ->required();
  app.add_flag("--force", repair.force, "check a pool that works, or risk data without a snapshot");
  app.add_flag("--allow-old-commit", repair.allows_old_commit,
               "if a pool's last state is lost, take an older one, which can mix up volumes");
  app.add_flag("--accept", repair.accepts, "use a volume again that has lost data with its pool")
      ->excludes("--allow-old-commit");
  app.add_option("--key-file", repair.key_file,
                 "the whole file is the passphrase; default: a question")
      ->type_name("FILE");
}

}  // namespace

CLI::Option* one_of(CLI::Option* option, const std::vector<std::string>& values) {
  const auto check = [values](const std::string& value) {
    if (std::ranges::contains(values, value)) return std::string{};
    return fmt::format("\"{}\" is not one of {}", value, fmt::join(values, ", "));
  };
  return option->check(check)->type_name(fmt::format("{}", fmt::join(values, "|")));
}

CLI::App& add_command(CLI::App& parent, const std::string& name, const std::string& description) {
  CLI::App& app = *parent.add_subcommand(name, description);
  app.footer("`lvmctl --help` shows the options of all commands, such as -o json.");
  return app;
}

void add_global_options(CLI::App& app, GlobalOptions& options) {
  app.set_version_flag("--version", "lvmctl " LVMD_VERSION);
  // Subcommands inherit this, so that the global options may follow them.
  app.fallthrough()->require_subcommand(0, 1);
  app.footer("`lvmctl COMMAND --help` describes a command. The manual page is lvmctl(8).");
  const auto set_format = [&options](const std::string& name) {
    const std::map<std::string, Format> formats{{"table", Format::kTable},
                                                {"wide", Format::kWide},
                                                {"json", Format::kJson},
                                                {"yaml", Format::kYaml},
                                                {"name", Format::kName}};
    options.format = formats.at(name);
  };
  one_of(
      app.add_option_function<std::string>("-o,--output", set_format, "the format of the result"),
      {"table", "wide", "json", "yaml", "name"});
  app.add_option("--config", options.config_path, "lvmd's configuration file")
      ->type_name("FILE")
      ->capture_default_str();
  app.add_option("--socket", options.socket_path, "lvmd's socket; default: that of --config")
      ->type_name("FILE");
}

void add_admin_commands(CLI::App& app, AdminOptions& options) {
  using enum AdminCommand;
  add_setup_options(add_admin_command(app, "setup", "prepare disks, configure lvmd and start it",
                                      kSetup, options),
                    options.setup);
  add_disk_commands(
      add_admin_command(app, "disk", "list, resize, remove or replace disks", kListDisks, options),
      options);
  add_repair_options(
      add_admin_command(app, "repair", "repair a thin pool, or the file system of a volume",
                        kRepair, options),
      options.repair);
  add_admin_command(app, "scrub", "compare the copies of all mirrors", kScrub, options)
      .add_flag("--repair", options.scrub.repairs, "make the copies equal");
}

}  // namespace lvmd::cli
