#include "lvmctl/cli/command_line.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <cstdio>
#include <cstdlib>
#include <map>
#include <span>

#include "lib/fs_types/fs_type.hpp"
#include "lvmctl/doctor/doctor.hpp"
#include "lvmctl/host/host_config.hpp"
#include "lvmctl/volumes/trim.hpp"

namespace lvmd::cli {
namespace {

// lvmd-admin parses the same arguments, and takes over the process.
Status run_admin(std::vector<const char*> arguments) {
  const std::string program = private_program(kAdminProgram);
  arguments.front() = program.c_str();
  arguments.push_back(nullptr);
  // NOLINTNEXTLINE(cppcoreguidelines-pro-type-const-cast): execv(3) changes nothing.
  ::execv(program.c_str(), const_cast<char* const*>(arguments.data()));
  return fail(Code::kFailedPrecondition, "cannot run {}: install the package lvmd",
              errno_error(errno, program).message);
}

Status print_completion(const GlobalOptions& /*global*/, const std::string& shell) {
  const std::map<std::string, std::string> files{{"bash", "bash-completion/completions/lvmctl"},
                                                 {"zsh", "zsh/site-functions/_lvmctl"},
                                                 {"fish", "fish/vendor_completions.d/lvmctl.fish"}};
  const std::string path = LVMD_DATADIR "/" + files.at(shell);
  if (!exists(path)) return fail(Code::kNotFound, "{} is missing: install the package lvmd", path);
  print(read_text(path));
  return {};
}

CLI::Option* add_volume(CLI::App& app, std::string& volume) {
  return app.add_option("VOLUME", volume, "a volume: NAME, VG/NAME or NAMESPACE/CLAIM")->required();
}

void add_class(CLI::App& app, std::string& device_class, const std::string& description) {
  app.add_option("-c,--class", device_class, description)->type_name("CLASS");
}

void add_yes(CLI::App& app, bool& yes) {
  app.add_flag("-y,--yes", yes, "do not ask for confirmation");
}

void add_attribute(CLI::App& app, VolumeAttributes& attributes, const AttributeKind& kind) {
  const std::string flag = fmt::format("--{}", kind.parameter);
  std::string& value = attributes.*kind.member;
  if (kind.is_boolean())
    app.add_flag_callback(flag, [&value, &kind] { value = kind.true_value; }, kind.help);
  else
    app.add_option(flag, value, kind.help)->type_name("NAME");
}

void add_key_file(CLI::App& app, std::string& key_file) {
  app.add_option("--key-file", key_file, "the whole file is the passphrase; default: a question")
      ->type_name("FILE");
}

void add_limits(CLI::App& app, IoLimitOptions& io_limits) {
  for (std::size_t i = 0; i < kIoLimitKinds.size(); ++i)
    app.add_option(fmt::format("--{}", kIoLimitKinds[i].parameter), io_limits[i],
                   "a quantity, such as 500 or 10Mi, or unlimited")
        ->type_name("LIMIT");
}

void add_plan_options(CLI::App& app, bool& dry_run, bool& yes) {
  app.add_flag("--dry-run", dry_run, "only show the plan");
  add_yes(app, yes);
}

}  // namespace

template <typename Function, typename... Options>
CLI::App& CommandLine::command(CLI::App& parent, const std::string& name,
                               const std::string& description, Function action,
                               Options&... options) {
  CLI::App& app = add_command(parent, name, description);
  actions_[&app] = [this, action, &options...] { return action(global_, options...); };
  return app;
}

CommandLine::CommandLine() {
  add_global_options(app_, global_);
  add_admin_commands(app_, admin_);
  add_host_commands();
  add_volume_commands();
  add_removed_commands();
  add_move_commands();
  add_backup_commands();
  CLI::App& completion = command(app_, "completion", "print the completion script for a shell",
                                 &print_completion, shell_);
  one_of(completion.add_option("SHELL", shell_, "the shell")->required(), {"bash", "zsh", "fish"});
}

void CommandLine::add_host_commands() {
  command(app_, "status", "show health, space and running jobs", &show_status, watch_)
      .add_flag("-w,--watch", watch_, "show each change until Ctrl-C");
  command(app_, "trim", "return the space of deleted files to the thin pools", &trim);
  CLI::App& check = command(app_, "doctor", "check the host, and print a remedy for each finding",
                            &doctor, bundle_, objects_);
  check
      .add_option("--objects", objects_, "also check StorageClasses and PersistentVolumes in JSON")
      ->type_name("FILE");
  check.add_option("--bundle", bundle_, "also write an archive for a bug report")
      ->type_name("FILE")
      ->expected(0, 1)
      ->default_str("lvmd-bundle.tar.gz");
}

void CommandLine::add_volume_commands() {
  const auto add_name = [](CLI::App& app, std::string& name) {
    app.add_option("NAME", name, "the name of the new volume")->required();
  };
  const auto add_size = [](CLI::App& app, std::string& size) {
    app.add_option("SIZE", size, "the size, such as 10Gi")->required();
  };
  const auto add_force = [](CLI::App& app, bool& force) {
    app.add_flag("--force", force, "accept a volume of Kubernetes or of the host");
  };
  CLI::App& list =
      command(app_, "list", "list the volumes", &list_volumes, listed_class_, lists_removed_);
  add_class(list, listed_class_, "only those of this class");
  list.add_flag("--removed", lists_removed_, "list the removed volumes that lvmd still keeps");
  add_volume(command(app_, "describe", "show the details of a volume", &describe_volume, volume_),
             volume_);

  CLI::App& create = command(app_, "create", "create a volume", &create_volume, create_);
  add_name(create, create_.name);
  add_size(create, create_.size);
  add_class(create, create_.device_class, "the device class; default: that of lvmd.yaml");
  for (const AttributeKind& kind : kAttributeKinds) add_attribute(create, create_.attributes, kind);
  add_limits(create, create_.io_limits);

  CLI::App& resize =
      command(app_, "resize", "expand a volume and its file system", &resize_volume, resize_);
  add_volume(resize, resize_.volume);
  add_size(resize, resize_.size);
  add_force(resize, resize_.force);

  CLI::App& snapshot = command(app_, "snapshot", "create a read-only copy of a thin volume",
                               &snapshot_volume, copy_);
  add_volume(snapshot, copy_.volume);
  add_name(snapshot, copy_.name);

  CLI::App& clone =
      command(app_, "clone", "create a writable copy of a thin volume", &clone_volume, copy_);
  add_volume(clone, copy_.volume);
  add_name(clone, copy_.name);
  clone.add_option("--size", copy_.size, "default: that of the source")->type_name("SIZE");

  CLI::App& revert = command(app_, "revert", "roll a thin volume back to one of its snapshots",
                             &revert_volume, revert_);
  add_volume(revert, revert_.volume);
  revert.add_option("SNAPSHOT", revert_.snapshot, "a snapshot of the volume")->required();
  add_yes(revert, revert_.yes);
  add_force(revert, revert_.force);
  CLI::App& remove =
      command(app_, "remove", "remove a volume and its data", &remove_volume, remove_);
  add_volume(remove, remove_.volume);
  add_yes(remove, remove_.yes);
  add_force(remove, remove_.force);

  CLI::App& mount = command(app_, "mount", "mount a volume on the host", &mount_volume, mount_);
  add_volume(mount, mount_.volume);
  mount.add_option("TARGET", mount_.target, "below mount-roots; default: /run/lvmd/mounts/NAME")
      ->type_name("FILE");
  one_of(mount.add_option("--format", mount_.fs_type, "create this file system on a new volume"),
         CLI::detail::split(CLI::detail::find_and_replace(fs_types::names(), " ", ""), ','));
  add_force(mount, mount_.force);
  add_key_file(mount, mount_.key_file);
  mount.add_flag("--read-only", mount_.read_only, "mount it read-only");
  mount.add_option("--options", mount_.mount_options, "mount options, such as noatime,discard")
      ->delimiter(',')
      ->allow_extra_args(false);

  add_volume(command(app_, "unmount", "unmount a volume", &unmount_volume, volume_), volume_);

  CLI::App& limit =
      command(app_, "limit", "change the IO limits of a volume", &limit_volume, limit_);
  add_volume(limit, limit_.volume);
  add_limits(limit, limit_.io_limits);
  add_force(limit, limit_.force);

  CLI::App& passphrase =
      command(app_, "change-passphrase", "change the passphrase of an encrypted volume",
              &change_passphrase, passphrase_);
  add_volume(passphrase, passphrase_.volume);
  add_key_file(passphrase, passphrase_.key_file);
  passphrase
      .add_option("--new-key-file", passphrase_.new_key_file, "the same for the new passphrase")
      ->type_name("FILE");
}

void CommandLine::add_removed_commands() {
  const std::string help = "an ID, NAME or NAMESPACE/CLAIM from `lvmctl list --removed`";
  CLI::App& undelete =
      command(app_, "undelete", "bring removed volumes back", &undelete_volumes, removed_);
  undelete.add_option("REMOVED", removed_.volumes, help)->required();
  undelete.add_option("--name", removed_.new_name, "default: the former name")->type_name("NAME");
  CLI::App& release =
      command(app_, "release", "destroy removed volumes now", &release_volumes, removed_);
  release.add_option("REMOVED", removed_.volumes, help);
  release.add_flag("--all", removed_.all, "release all removed volumes");
  add_yes(release, removed_.yes);
}

void CommandLine::add_move_commands() {
  CLI::App& move =
      command(app_, "move", "move a volume to another device class", &move_volume, move_);
  add_volume(move, move_.volume);
  add_class(move, move_.device_class, "the new device class");
  move.add_flag("--cancel", move_.cancels, "remove the copy")->excludes("--class");
  CLI::Option* const force =
      move.add_flag("--force", move_.force, "confirm that the other copy is lost")
          ->excludes("--class");
  move.add_flag("--complete", move_.completes, "make a copy usable whose source is lost")
      ->excludes("--cancel")
      ->needs(force);

  CLI::App& retire =
      command(app_, "retire-node", "move all claims of a Kubernetes node to other nodes",
              &retire_node, retire_);
  retire.add_option("NODE", retire_.node, "the name of the Node")->required();
  retire
      .add_option("--to", retire_.targets,
                  "a permitted target; may be repeated; default: all nodes")
      ->type_name("NODE")
      ->allow_extra_args(false);
  add_class(retire, retire_.device_class,
            "the device class on the targets; default: that of each volume");
  retire.add_option("--kubeconfig", retire_.kubeconfig, "default: that of kubectl")
      ->type_name("FILE");
  add_plan_options(retire, retire_.dry_run, retire_.yes);

  for (const auto& [app, rate_limit] :
       {std::pair{&move, &move_.rate_limit}, {&retire, &retire_.rate_limit}})
    app->add_option("--rate-limit", *rate_limit, "bytes a second for each volume, or unlimited")
        ->type_name("LIMIT")
        ->capture_default_str();
}

void CommandLine::add_repository(CLI::App& app) {
  app.add_option("-r,--repository", repository_.location,
                 "/var/lib/lvmd/repositories/NAME, s3:URL or rest:URL; default: $RESTIC_REPOSITORY")
      ->type_name("FILE");
  app.add_option("--password-file", repository_.password_file,
                 "default: $RESTIC_PASSWORD_FILE, $RESTIC_PASSWORD, or a question")
      ->type_name("FILE");
  app.add_option("--cacert", repository_.ca_file, "the certificates that the store's must match")
      ->type_name("FILE");
  app.add_option("--option", repository_.options, "an option of restic, such as s3.region=REGION")
      ->type_name("NAME=VALUE")
      ->allow_extra_args(false);
}

void CommandLine::add_backup_commands() {
  repository_.location = environment("RESTIC_REPOSITORY");
  repository_.password_file = environment("RESTIC_PASSWORD_FILE");
  const auto add_backup = [](CLI::App& app, std::string& id) {
    return app.add_option("BACKUP", id, "an id from `lvmctl backup list`");
  };
  CLI::App& backup =
      command(app_, "backup", "back up a volume; list, check, export, delete or prune backups",
              &back_up, repository_, backup_);
  add_volume(backup, backup_.volume)->required(false);
  one_of(backup.add_option("--mode", backup_.mode, "what to copy; auto prefers files"),
         {"auto", "files", "blocks"});
  backup.add_flag("--verify", backup_.verify, "read the backup back from the repository");
  backup.add_option("--schedule", backup_.schedule, "permit `backup prune` to delete the backup")
      ->type_name("NAME");
  CLI::App& list =
      command(backup, "list", "list the backups of a repository", &list_backups, repository_);
  CLI::App& check = command(backup, "check", "read all data of one backup, or of all",
                            &check_backups, repository_, checked_backup_);
  add_backup(check, checked_backup_);
  CLI::App& remove =
      command(backup, "delete", "delete a backup", &delete_backup, repository_, delete_);
  add_backup(remove, delete_.backup_id)->required();
  add_yes(remove, delete_.yes);

  CLI::App& prune = command(backup, "prune", "delete old scheduled backups of this host",
                            &prune_backups, repository_, backup_);
  add_volume(prune, backup_.volume)->required(false)->description("default: all volumes");
  prune.add_option("--schedule", backup_.schedule, "default: all schedules")->type_name("NAME");
  for (const auto& [name, count, what] :
       {std::tuple{"--keep-last", &backup_.keep.last, "keep the last N backups"},
        {"--keep-hourly", &backup_.keep.hourly, "keep one backup for each of the last N hours"},
        {"--keep-daily", &backup_.keep.daily, "the same for days, in UTC"},
        {"--keep-weekly", &backup_.keep.weekly, "the same for weeks"}})
    prune.add_option(name, *count, what)
        ->check(CLI::Range(0, 100000).description(""))
        ->type_name("N");
  add_plan_options(prune, backup_.dry_run, backup_.yes);
  CLI::App& restore = command(app_, "restore", "restore a backup to a new volume", &cli::restore,
                              repository_, restore_);
  add_backup(restore, restore_.backup_id)->required();
  restore.add_option("NAME", restore_.name, "the name of the new volume")->required();
  add_class(restore, restore_.device_class, "the device class; default: that of lvmd.yaml");
  // The backup decides whether the volume is encrypted.
  for (const AttributeKind& kind : kAttributeKinds)
    if (kind.member != &VolumeAttributes::encryption)
      add_attribute(restore, restore_.attributes, kind);
  restore.add_option("--size", restore_.size, "default: that of the backup")->type_name("SIZE");
  // All write to the same member, so that these options may precede or follow a subcommand.
  for (CLI::App* const app : {&backup, &list, &check, &remove, &prune, &restore})
    add_repository(*app);
  add_export_commands(backup);
}

void CommandLine::add_export_commands(CLI::App& backup) {
  CLI::App& app =
      command(app_, "export", "print the Kubernetes objects of volumes", &export_volumes, export_);
  app.add_option("VOLUME", export_.volumes, "default: all volumes of Kubernetes");
  app.add_flag("--claims", export_.claims, "also print the PersistentVolumeClaims");
  app.add_flag("--objects-only", export_.objects_only, "print only the LogicalVolumes")
      ->excludes("--claims");
  app.add_option("--claim", export_.claim, "reserve one volume for this claim, as NAMESPACE/NAME");
  app.add_option("--storage-class", export_.storage_class, "for volumes that record none");
  one_of(app.add_option("--volume-mode", export_.volume_mode, "for volumes that record none"),
         {"Filesystem", "Block"});
  app.add_option("--secret", export_.secret, "the passphrase's NAMESPACE/NAME, if not recorded");
  app.add_option("--options", export_.mount_options, "mount options, for volumes that record none");

  app.add_option("--node", export_.node, "the name of the Node; default: that of lvmd.yaml");

  CLI::App& catalog = command(backup, "catalog", "list the claims that have backups in a storage",
                              &list_catalog, repository_, catalog_);
  CLI::App& backups =
      command(backup, "export", "print the Kubernetes objects of the backups in a storage",
              &export_backups, repository_, backup_export_);
  backups.add_option("BACKUP", backup_export_.catalog.backup_id, "an id; default: all backups");
  backups.add_option("--storage", backup_export_.storage, "the SnapshotBackupStorage")->required();
  backups.add_flag("--claims", backup_export_.claims,
                   "also print namespaces, and claims that restore the newest backups");
  backups.add_flag("--objects-only", backup_export_.objects_only, "print only the LogicalVolumes")
      ->excludes("--claims");
  backups
      .add_option("--storage-class", backup_export_.storage_class,
                  "of the claims; default: the former one")
      ->needs("--claims");
  backups.add_option("--node", backup_export_.node,
                     "the Node that looks the backups up; default: any");
  one_of(backups.add_option("--driver-name", backup_export_.driver,
                            "default: that of lvmd.yaml, or topolvm.io"),
         {"topolvm.io", "topolvm.cybozu.com"});
  for (const auto& [one, wanted] :
       {std::pair{&catalog, &catalog_}, {&backups, &backup_export_.catalog}}) {
    one->add_option("--claim", wanted->claim, "only this claim, as NAMESPACE/NAME");
    one->add_option("-n,--namespace", wanted->namespace_name, "only the claims of this namespace")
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
  if (admin_.command) return run_admin(arguments);
  return actions_.at(chosen)();
}

}  // namespace lvmd::cli
