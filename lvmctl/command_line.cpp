#include "lvmctl/command_line.hpp"

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <cstdio>
#include <cstdlib>
#include <map>
#include <span>

#include "lib/fs_types/fs_type.hpp"
#include "lvmctl/commands.hpp"
#include "lvmctl/host.hpp"

namespace lvmd::ctl {
namespace {

// The values of an option, which its help shows and completion offers.
CLI::Option* one_of(CLI::Option* option, const std::vector<std::string>& values) {
  const auto check = [values](const std::string& value) {
    if (std::ranges::count(values, value) > 0) return std::string{};
    return fmt::format("\"{}\" is not one of {}", value, fmt::join(values, ", "));
  };
  return option->check(check)->type_name(fmt::format("{}", fmt::join(values, "|")));
}

Status print_completion(const Options& options) {
  const std::map<std::string, std::string> files{{"bash", "bash-completion/completions/lvmctl"},
                                                 {"zsh", "zsh/site-functions/_lvmctl"},
                                                 {"fish", "fish/vendor_completions.d/lvmctl.fish"}};
  const std::string path = LVMD_DATADIR "/" + files.at(options.name);
  if (!exists(path)) return fail(Code::kNotFound, "{} is missing: install the package lvmd", path);
  print(read_text(path));
  return {};
}

}  // namespace

CommandLine::CommandLine() {
  app_.set_version_flag("--version", "lvmctl " LVMD_VERSION);
  // Subcommands inherit this, so that the global options may follow them.
  app_.fallthrough()->require_subcommand(0, 1);
  app_.footer("`lvmctl COMMAND --help` describes a command. The manual page is lvmctl(8).");
  one_of(app_.add_option("-o,--output", format_, "the format of the result"),
         {"table", "wide", "json", "yaml", "name"});
  app_.add_option("--config", options_.config_path, "lvmd's configuration file")
      ->type_name("FILE")
      ->capture_default_str();
  app_.add_option("--socket", options_.socket_path, "lvmd's socket; default: that of --config")
      ->type_name("FILE");
  add_setup();
  add_host_commands();
  add_disk_commands();
  add_volume_commands();
  add_move_commands();
  add_backup_commands();
  CLI::App& completion =
      command(app_, "completion", "print the completion script for a shell", &print_completion);
  one_of(completion.add_option("SHELL", options_.name, "the shell")->required(),
         {"bash", "zsh", "fish"});
}

CLI::App& CommandLine::command(CLI::App& parent, const std::string& name,
                               const std::string& description, Run action) {
  CLI::App& app = *parent.add_subcommand(name, description);
  app.footer("`lvmctl --help` shows the options of all commands, such as -o json.");
  actions_[&app] = action;
  return app;
}

CLI::Option* CommandLine::add_volume(CLI::App& app) {
  return app.add_option("VOLUME", options_.volume, "a volume: NAME, VG/NAME or NAMESPACE/CLAIM")
      ->required();
}

void CommandLine::add_class(CLI::App& app, const std::string& description) {
  app.add_option("-c,--class", options_.device_class, description)->type_name("CLASS");
}

void CommandLine::add_yes(CLI::App& app) {
  app.add_flag("-y,--yes", options_.yes, "do not ask for confirmation");
}

void CommandLine::add_attribute(CLI::App& app, const AttributeKind& kind) {
  const std::string flag = fmt::format("--{}", kind.parameter);
  std::string& value = options_.attributes.*kind.member;
  if (kind.is_boolean())
    app.add_flag_callback(flag, [&value, &kind] { value = kind.true_value; }, kind.help);
  else
    app.add_option(flag, value, kind.help)->type_name("NAME");
}

void CommandLine::add_key_file(CLI::App& app) {
  app.add_option("--key-file", options_.key_file,
                 "the whole file is the passphrase; default: a question")
      ->type_name("FILE");
}

void CommandLine::add_limits(CLI::App& app) {
  for (std::size_t i = 0; i < kIoLimitKinds.size(); ++i)
    app.add_option(fmt::format("--{}", kIoLimitKinds[i].parameter), options_.io_limits[i],
                   "a quantity, such as 500 or 10Mi, or unlimited")
        ->type_name("LIMIT");
}

void CommandLine::add_plan_options(CLI::App& app) {
  app.add_flag("--dry-run", options_.dry_run, "only show the plan");
  add_yes(app);
}

void CommandLine::add_setup() {
  SetupOptions& setup = options_.setup;
  CLI::App& app = command(app_, "setup", "prepare disks, configure lvmd and start it", &ctl::setup);
  app.add_option("--disk", setup.disks, "an empty disk for the volume group; may be repeated")
      ->type_name("FILE");
  app.add_option("--loop", setup.loop_size, "use a file of this size as the disk, for a trial")
      ->type_name("SIZE")
      ->excludes("--disk");
  app.add_flag("--mirror", setup.mirror, "keep all data on two disks (RAID 1)")->excludes("--loop");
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
  add_plan_options(app);
}

void CommandLine::add_disk_commands() {
  CLI::App& disk = command(app_, "disk", "list, resize, remove or replace disks", &list_disks);
  command(disk, "list", "list the disks, and the volumes on each", &list_disks);
  CLI::App& resize = command(disk, "resize", "use the new space of an enlarged disk", &resize_disk);
  CLI::App& remove =
      command(disk, "remove", "move all data to the other disks, and remove a disk", &remove_disk);
  CLI::App& replace =
      command(disk, "replace", "replace a working or a dead disk with a new one", &remove_disk);
  CLI::App& reattach =
      command(disk, "reattach", "use a disk again that was missing, has failed or is being removed",
              &reattach_disk);
  for (CLI::App* const app : {&resize, &remove, &replace, &reattach})
    app->add_option(app == &replace ? "OLD" : "DISK", options_.disk,
                    "a path, a serial number, or an id from `lvmctl disk list`")
        ->type_name("FILE")
        ->required();
  replace.add_option("NEW", options_.new_disk, "an empty disk")->type_name("FILE")->required();
  for (CLI::App* const app : {&remove, &replace})
    app->add_flag(
        "--force", options_.force,
        "accept the loss of a mirror's leg, of the host's LVs on a dead disk, or of the erasure");
  CLI::App& repair =
      command(app_, "repair", "repair a thin pool, or the file system of a volume", &ctl::repair);
  add_volume(repair)->description("a thin pool or a volume: NAME, VG/NAME or NAMESPACE/CLAIM");
  repair.add_flag("--force", options_.force,
                  "check a pool that works, or risk data without a snapshot");
  add_key_file(repair);
  CLI::App& scrub = command(app_, "scrub", "compare the copies of all mirrors", &ctl::scrub);
  scrub.add_flag("--repair", options_.repairs, "make the copies equal");
  for (CLI::App* const app : {&resize, &remove, &replace, &reattach, &repair, &scrub})
    add_plan_options(*app);
}

void CommandLine::add_host_commands() {
  command(app_, "status", "show health, space and running jobs", &show_status)
      .add_flag("-w,--watch", options_.watch, "show each change until Ctrl-C");
  command(app_, "doctor", "check the host, and print a remedy for each finding", &doctor)
      .add_option("--bundle", options_.bundle, "also write an archive for a bug report")
      ->type_name("FILE")
      ->expected(0, 1)
      ->default_str("lvmd-bundle.tar.gz");
}

void CommandLine::add_volume_commands() {
  const auto add_name = [this](CLI::App& app) {
    app.add_option("NAME", options_.name, "the name of the new volume")->required();
  };
  const auto add_size = [this](CLI::App& app) {
    app.add_option("SIZE", options_.size, "the size, such as 10Gi")->required();
  };
  const auto add_force = [this](CLI::App& app) {
    app.add_flag("--force", options_.force, "accept a volume of Kubernetes or of the host");
  };
  add_class(command(app_, "list", "list the volumes", &list_volumes), "only those of this class");
  add_volume(command(app_, "describe", "show the details of a volume", &describe_volume));

  CLI::App& create = command(app_, "create", "create a volume", &create_volume);
  add_name(create);
  add_size(create);
  add_class(create, "the device class; default: that of lvmd.yaml");
  for (const AttributeKind& kind : kAttributeKinds) add_attribute(create, kind);
  add_limits(create);

  CLI::App& resize = command(app_, "resize", "expand a volume and its file system", &resize_volume);
  add_volume(resize);
  add_size(resize);
  add_force(resize);

  CLI::App& snapshot =
      command(app_, "snapshot", "create a read-only copy of a thin volume", &snapshot_volume);
  add_volume(snapshot);
  add_name(snapshot);

  CLI::App& clone =
      command(app_, "clone", "create a writable copy of a thin volume", &clone_volume);
  add_volume(clone);
  add_name(clone);
  clone.add_option("--size", options_.size, "default: that of the source")->type_name("SIZE");

  CLI::App& revert =
      command(app_, "revert", "roll a thin volume back to one of its snapshots", &revert_volume);
  add_volume(revert);
  revert.add_option("SNAPSHOT", options_.name, "a snapshot of the volume")->required();
  add_yes(revert);
  add_force(revert);
  CLI::App& remove = command(app_, "remove", "remove a volume and its data", &remove_volume);
  add_volume(remove);
  add_yes(remove);
  add_force(remove);

  CLI::App& mount = command(app_, "mount", "mount a volume on the host", &mount_volume);
  add_volume(mount);
  mount.add_option("TARGET", options_.target, "below mount-roots; default: /run/lvmd/mounts/NAME")
      ->type_name("FILE");
  one_of(mount.add_option("--format", options_.fs_type, "create this file system on a new volume"),
         CLI::detail::split(CLI::detail::find_and_replace(fs_types::names(), " ", ""), ','));
  add_force(mount);
  add_key_file(mount);
  mount.add_flag("--read-only", options_.read_only, "mount it read-only");
  mount.add_option("--options", options_.mount_options, "mount options, such as noatime,discard")
      ->delimiter(',')
      ->allow_extra_args(false);

  add_volume(command(app_, "unmount", "unmount a volume", &unmount_volume));

  CLI::App& limit = command(app_, "limit", "change the IO limits of a volume", &limit_volume);
  add_volume(limit);
  add_limits(limit);
  add_force(limit);

  CLI::App& passphrase =
      command(app_, "change-passphrase", "change the passphrase of an encrypted volume",
              &change_passphrase);
  add_volume(passphrase);
  add_key_file(passphrase);
  passphrase.add_option("--new-key-file", options_.new_key_file, "the same for the new passphrase")
      ->type_name("FILE");
}

void CommandLine::add_repository(CLI::App& app) {
  RepositoryOptions& repository = options_.repository;
  app.add_option("-r,--repository", repository.location,
                 "/var/lib/lvmd/repositories/NAME, s3:URL or rest:URL; default: $RESTIC_REPOSITORY")
      ->type_name("FILE");
  app.add_option("--password-file", repository.password_file,
                 "default: $RESTIC_PASSWORD_FILE, $RESTIC_PASSWORD, or a question")
      ->type_name("FILE");
  app.add_option("--cacert", repository.ca_file, "the certificates that the store's must match")
      ->type_name("FILE");
  app.add_option("--option", repository.options, "an option of restic, such as s3.region=REGION")
      ->type_name("NAME=VALUE")
      ->allow_extra_args(false);
}

void CommandLine::add_backup_commands() {
  options_.repository.location = environment("RESTIC_REPOSITORY");
  options_.repository.password_file = environment("RESTIC_PASSWORD_FILE");
  const auto add_backup = [this](CLI::App& app) {
    return app.add_option("BACKUP", options_.backup_id, "an id from `lvmctl backup list`");
  };
  CLI::App& backup = command(
      app_, "backup", "back up a volume; list, check, export, delete or prune backups", &back_up);
  add_volume(backup)->required(false);
  one_of(backup.add_option("--mode", options_.mode, "what to copy; auto prefers files"),
         {"auto", "files", "blocks"});
  backup.add_flag("--verify", options_.verify, "read the backup back from the repository");
  backup.add_option("--schedule", options_.schedule, "permit `backup prune` to delete the backup")
      ->type_name("NAME");
  CLI::App& list = command(backup, "list", "list the backups of a repository", &list_backups);
  CLI::App& check =
      command(backup, "check", "read all data of one backup, or of all", &check_backups);
  add_backup(check);
  CLI::App& remove = command(backup, "delete", "delete a backup", &delete_backup);
  add_backup(remove)->required();
  add_yes(remove);

  CLI::App& prune =
      command(backup, "prune", "delete old scheduled backups of this host", &prune_backups);
  add_volume(prune)->required(false)->description("default: all volumes");
  prune.add_option("--schedule", options_.schedule, "default: all schedules")->type_name("NAME");
  for (const auto& [name, count, what] :
       {std::tuple{"--keep-last", &options_.keep.last, "keep the last N backups"},
        {"--keep-hourly", &options_.keep.hourly, "keep one backup for each of the last N hours"},
        {"--keep-daily", &options_.keep.daily, "the same for days, in UTC"},
        {"--keep-weekly", &options_.keep.weekly, "the same for weeks"}})
    prune.add_option(name, *count, what)
        ->check(CLI::Range(0, 100000).description(""))
        ->type_name("N");
  add_plan_options(prune);
  CLI::App& restore = command(app_, "restore", "restore a backup to a new volume", &ctl::restore);
  add_backup(restore)->required();
  restore.add_option("NAME", options_.name, "the name of the new volume")->required();
  add_class(restore, "the device class; default: that of lvmd.yaml");
  // The backup decides whether the volume is encrypted.
  for (const AttributeKind& kind : kAttributeKinds)
    if (kind.member != &VolumeAttributes::encryption) add_attribute(restore, kind);
  restore.add_option("--size", options_.size, "default: that of the backup")->type_name("SIZE");
  for (CLI::App* const app : {&backup, &list, &check, &remove, &prune, &restore})
    add_repository(*app);
  add_export_commands(backup);
}

void CommandLine::add_export_commands(CLI::App& backup) {
  ExportOptions& exports = options_.exports;
  CLI::App& app =
      command(app_, "export", "print the Kubernetes objects of volumes", &export_volumes);
  app.add_option("VOLUME", exports.volumes, "default: all volumes of Kubernetes");
  app.add_flag("--claims", exports.claims, "also print the PersistentVolumeClaims");
  app.add_flag("--objects-only", exports.objects_only, "print only the LogicalVolumes")
      ->excludes("--claims");
  app.add_option("--claim", exports.claim, "reserve one volume for this claim, as NAMESPACE/NAME");
  app.add_option("--storage-class", exports.storage_class, "for volumes that record none");
  one_of(app.add_option("--volume-mode", exports.volume_mode, "for volumes that record none"),
         {"Filesystem", "Block"});
  app.add_option("--secret", exports.secret, "the passphrase's NAMESPACE/NAME, if not recorded");
  app.add_option("--options", exports.mount_options, "mount options, for volumes that record none");

  app.add_option("--node", exports.node, "the name of the Node; default: that of lvmd.yaml");

  CLI::App& catalog =
      command(backup, "catalog", "list the claims that have backups in a storage", &list_catalog);
  CLI::App& backups =
      command(backup, "export", "print the Kubernetes objects of the backups in a storage",
              &export_backups);
  backups.add_option("BACKUP", options_.backup_id, "an id; default: all backups");
  backups.add_option("--storage", exports.storage, "the SnapshotBackupStorage")->required();
  backups.add_flag("--claims", exports.claims,
                   "also print namespaces, and claims that restore the newest backups");
  backups.add_flag("--objects-only", exports.objects_only, "print only the LogicalVolumes")
      ->excludes("--claims");
  backups
      .add_option("--storage-class", exports.storage_class,
                  "of the claims; default: the former one")
      ->needs("--claims");
  backups.add_option("--node", exports.node, "the Node that looks the backups up; default: any");
  one_of(backups.add_option("--driver-name", exports.driver,
                            "default: that of lvmd.yaml, or topolvm.io"),
         {"topolvm.io", "topolvm.cybozu.com"});
  for (CLI::App* const one : {&catalog, &backups}) {
    one->add_option("--claim", exports.claim, "only this claim, as NAMESPACE/NAME");
    one->add_option("-n,--namespace", exports.namespace_name, "only the claims of this namespace")
        ->excludes("--claim");
    add_repository(*one);
  }
}

Status CommandLine::run(int argc, const char* const* argv) {
  // The parser's error would repeat the password.
  for (const std::string_view word : std::span{argv, static_cast<std::size_t>(argc)})
    if (word == "--password" || word.starts_with("--password="))
      return fail(Code::kInvalidArgument,
                  "other users can see arguments, so there is no --password: use --password-file");
  std::vector<const char*> arguments(argv, argv + argc);
  if (argc > 1 && std::string_view{arguments[1]} == "help") {
    arguments.erase(arguments.begin() + 1);
    arguments.push_back("--help");
  }
  std::string problem;
  try {
    app_.parse(argc, arguments.data());
  } catch (const CLI::ParseError& error) {
    // --help and --version end the parsing too.
    if (error.get_exit_code() == 0) {
      app_.exit(error);
      return {};
    }
    problem = error.what();
  }
  const CLI::App* chosen = &app_;
  std::string words = "lvmctl";
  while (!chosen->get_subcommands().empty()) {
    chosen = chosen->get_subcommands().front();
    words += " " + chosen->get_name();
  }
  if (const auto rest = app_.remaining();
      chosen == &app_ && !rest.empty() && !rest[0].starts_with('-'))
    problem = fmt::format("there is no command \"{}\"", rest[0]);
  if (!problem.empty()) return fail(Code::kInvalidArgument, "{}: see `{} --help`", problem, words);
  if (chosen == &app_) {
    print(app_.help());
    return fail(Code::kInvalidArgument, "");
  }
  options_.format = std::map<std::string, Format>{
      {"table", Format::kTable},
      {"wide", Format::kWide},
      {"json", Format::kJson},
      {"yaml", Format::kYaml},
      {"name",
       Format::kName}}.at(format_);
  return actions_.at(chosen)(options_);
}

}  // namespace lvmd::ctl
