#include "lvmd/admin/commands.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/stat.h>

#include <algorithm>

#include "lib/cli/command_line.hpp"
#include "lib/cli/host.hpp"
#include "lib/cli/terminal.hpp"
#include "lvmd/admin/host/repair.hpp"
#include "lvmd/admin/plan/repair_plan.hpp"
#include "lvmd/config/config_file.hpp"
#include "lvmd/model/condition.hpp"
#include "lvmd/model/erasure.hpp"
#include "lvmd/model/tags.hpp"

namespace lvmd::admin {
namespace {

// One group that cannot be read does not stop the work on the others.
struct Groups {
  std::vector<GroupState> states;
  Status complete;

  // Replaces NotFound with the error of a group that could not be read, because that group may have
  // what the user has named.
  template <typename T>
  [[nodiscard]] Result<T> explain(Result<T> found) const {
    if (!found && found.error().code == Code::kNotFound) RETURN_IF_ERROR(complete);
    return found;
  }
  [[nodiscard]] const GroupState& at(const std::string& name) const {
    return *std::ranges::find(states, name, &GroupState::name);
  }
};

class Commands {
 public:
  Commands(config::Config config, const cli::PlanOptions& plan)
      : config_(std::move(config)), plan_(plan) {}

  [[nodiscard]] Status list_disks() const {
    const Groups groups = read_groups({}, /*with_layout=*/true);
    print_disks(groups.states, plan_.format);
    return groups.complete;
  }

  [[nodiscard]] Status change_disk(cli::AdminCommand command,
                                   const cli::DiskOptions& options) const {
    ASSIGN_OR_RETURN(const auto lock, cli::lock_host());
    const Groups groups = read_groups({options.disk}, /*with_layout=*/false);
    std::vector<RecordedPv> records;
    for (const GroupState& state : groups.states)
      std::ranges::move(read_recorded_pvs(state.name), std::back_inserter(records));
    ASSIGN_OR_RETURN(const auto disk,
                     groups.explain(find_disk(groups.states, records, options.disk)));
    Job job{query(disk.volume_group),
            [=](const GroupState& state) { return plan_disk(state, command, disk, options); }};
    job.query.with_layout = !disk.member || command == cli::AdminCommand::kResizeDisk ||
                            command == cli::AdminCommand::kChooseDisk;
    job.query.with_users = [command](const model::LogicalVolume& lv) {
      return is_lost(lv) || command == cli::AdminCommand::kChooseDisk;
    };
    if (!options.new_disk.empty()) job.query.disks = {options.new_disk};
    // The query names the disk, because udev may not report its superblock after it has left the
    // array.
    if (disk.member)
      for (const auto& member :
           groups.at(disk.volume_group).find_array(disk.member->array)->members)
        if (member.id == disk.member->member && !member.paths.empty())
          job.query.disks.push_back(member.paths.front());
    ASSIGN_OR_RETURN(const auto steps, run_job(plan_, std::move(job)));
    if (steps == 0 && command == cli::AdminCommand::kResizeDisk)
      cli::note(
          "The kernel reports no new space. Enlarge the partition first, or rescan a SCSI disk. A "
          "mirror grows only if both of its disks have.");
    if (steps != 0 && !plan_.dry_run) cli::note("All steps are complete.");
    if (command == cli::AdminCommand::kRemoveDisk)
      warn_of_named_disk(groups.at(disk.volume_group), disk);
    // The copy of a mirror can reveal lost sectors.
    if (steps == 0 || plan_.dry_run || !disk.member) return {};
    ASSIGN_OR_RETURN(const auto after, read_state(query(disk.volume_group)));
    note_arrays(after, model::ArrayHealth::kSharedDrive);
    return {};
  }

  [[nodiscard]] Status repair(const cli::RepairOptions& options) const {
    const Groups groups = read_groups({}, /*with_layout=*/false);
    ASSIGN_OR_RETURN(const auto target,
                     groups.explain(find_repair_target(groups.states, options.volume)));
    const GroupState& found = groups.at(target.volume_group);
    const model::LogicalVolume& lv = *found.group.find(target.name);
    const bool is_pool = lv.role == model::LvRole::kThinPool;
    ASSIGN_OR_RETURN(const auto lock, is_pool ? cli::lock_host() : Result<UniqueFd>{});
    // udev does not scan a volume that has a UUID as its name.
    Job job{query(target.volume_group), [=, snapshot = cli::new_uuid()](const GroupState& state) {
              return plan_repair(state, target, options, snapshot);
            }};
    job.query.with_users = [&target](const model::LogicalVolume& each) {
      return each.name == target.name || each.pool == target.name;
    };
    if (!model::attributes_of(lv.tags).encryption.empty() && !options.accepts && !plan_.dry_run) {
      ASSIGN_OR_RETURN(const auto state, read_state(job.query));
      RETURN_IF_ERROR(job.plan(state));
      ASSIGN_OR_RETURN(job.passphrase, cli::read_passphrase("--key-file", options.key_file,
                                                            "Passphrase of " + lv.name, false));
      if (job.passphrase.empty())
        return fail(Code::kInvalidArgument, "--key-file {} is empty", options.key_file);
      RETURN_IF_ERROR(run_fsck(state, lv, job.passphrase, FsckMode::kOnlyUnlock));
    }
    ASSIGN_OR_RETURN(const auto steps, run_job(plan_, std::move(job)));
    if (!is_pool) return {};
    if (steps == 0)
      cli::note(
          fmt::format("The kernel reports no damage of {}. --force checks it anyway.", lv.name));
    return plan_.dry_run ? Status{} : report_damaged_volumes(target);
  }

  [[nodiscard]] Status scrub(const cli::ScrubOptions& options) const {
    // A scrub takes hours, and must not delay the replacement of a disk.
    ASSIGN_OR_RETURN(const auto lock, cli::lock_host("scrub"));
    Groups groups = read_groups({}, /*with_layout=*/false);
    std::vector<cli::Step> steps;
    for (const GroupState& state : groups.states) {
      auto prepared =
          prepare({query(state.name),
                   [options](const GroupState& now) { return plan_scrub(now, options); }},
                  state, plan_.yes && steps.empty());
      if (prepared)
        std::ranges::move(*prepared, std::back_inserter(steps));
      else
        groups.complete = fail(Code::kFailedPrecondition, "volume group {} was not scrubbed: {}",
                               state.name, prepared.error().message);
    }
    if (steps.empty()) RETURN_IF_ERROR(groups.complete);
    RETURN_IF_ERROR(cli::apply(plan_, steps));
    if (steps.empty()) cli::note("There is no mirror.");
    if (!steps.empty() && !plan_.dry_run) RETURN_IF_ERROR(report_scrub());
    return groups.complete;
  }

 private:
  [[nodiscard]] Query query(const std::string& volume_group) const {
    return {.volume_group = volume_group, .classes = config_.catalog.device_classes};
  }

  [[nodiscard]] Groups read_groups(const std::vector<std::string>& disks, bool with_layout) const {
    Groups groups;
    for (const std::string& name : config_.volume_groups()) {
      Query each = query(name);
      each.disks = disks;
      each.with_layout = with_layout;
      if (auto state = read_state(each))
        groups.states.push_back(*std::move(state));
      else
        groups.complete = std::unexpected(state.error());
    }
    return groups;
  }

  static Result<Steps> plan_disk(const GroupState& state, cli::AdminCommand command,
                                 const DiskId& disk, const cli::DiskOptions& options) {
    using enum cli::AdminCommand;
    if (command == kResizeDisk) return plan_resize(state, disk.pv);
    if (command == kRemoveDisk)
      return disk.member ? plan_member_removal(state, *disk.member, options)
                         : plan_pv_removal(state, disk.pv, options);
    if (command == kReattachDisk)
      return disk.member ? plan_member_return(state, *disk.member) : plan_pv_return(state, disk.pv);
    if (disk.member) return plan_choice(state, *disk.member, options.force);
    return fail(Code::kInvalidArgument, "{} is not a disk of an md array: see `lvmctl disk list`",
                options.disk);
  }

  static void warn_of_named_disk(const GroupState& state, const DiskId& disk) {
    const model::PhysicalVolume* const pv = disk.member ? nullptr : state.find_pv(disk.pv);
    if (pv == nullptr) return;
    for (const model::DeviceClass& each : state.classes)
      for (const std::string& option : each.lvcreate_options)
        if (std::ranges::contains(pv->paths, option))
          cli::note(
              fmt::format("warning: the class {} names {}: change that too", each.name, option));
  }

  // Returns the worst health.
  static model::ArrayHealth note_arrays(const GroupState& state, model::ArrayHealth least) {
    model::ArrayHealth worst = model::ArrayHealth::kOk;
    for (const model::PhysicalVolume& pv : state.group.physical_volumes) {
      const auto& [health, message] = pv.array_finding;
      if (health >= least)
        cli::note((health == model::ArrayHealth::kNotice ? "notice: " : "warning: ") + message);
      worst = std::max(worst, health);
    }
    return worst;
  }

  [[nodiscard]] Status report_damaged_volumes(const RepairTarget& pool) const {
    ASSIGN_OR_RETURN(const auto state, read_state(query(pool.volume_group)));
    std::string damaged;
    for (const model::LogicalVolume& lv : state.group.logical_volumes)
      if (const auto claim = model::claim_of(lv.tags);
          lv.pool == pool.name && !model::is_removed(lv) &&
          model::find_value(lv.tags, model::kDamagedKey))
        damaged += fmt::format("\n  {}{}{}: {}", lv.name, claim ? " of the claim " : "",
                               claim.value_or(""), condition_of_damage(state.group, lv).message);
    if (damaged.empty()) return {};
    return fail(Code::kFailedPrecondition,
                "the pool works, but these of its volumes are damaged:{}", damaged);
  }

  [[nodiscard]] Status report_scrub() const {
    std::vector<std::string> differing;
    model::ArrayHealth worst = model::ArrayHealth::kOk;
    for (const GroupState& state : read_groups({}, /*with_layout=*/false).states) {
      worst = std::max(worst, note_arrays(state, model::ArrayHealth::kNotice));
      for (const model::LogicalVolume& lv : state.group.logical_volumes)
        if (lv.pool.empty() && condition_of(state.group, lv).reason == model::kCopiesDiffer)
          differing.push_back(state.path_of(lv.name));
    }
    if (!differing.empty())
      return fail(
          Code::kFailedPrecondition,
          "the copies of {} differ: check the disks and the data, and run `lvmctl scrub --repair`",
          fmt::join(differing, ", "));
    if (worst == model::ArrayHealth::kOk) cli::note("All copies are equal.");
    return worst > model::ArrayHealth::kNotice ? fail(Code::kFailedPrecondition, "") : Status{};
  }

  config::Config config_;
  cli::PlanOptions plan_;
};

}  // namespace

Result<std::optional<config::Config>> read_config(const std::string& path) {
  if (!cli::exists(path)) return std::nullopt;
  auto parsed = config::load_config(path);
  if (!parsed) return fail(Code::kFailedPrecondition, "{}", parsed.error().message);
  return std::move(parsed->config);
}

Result<std::size_t> run_job(const cli::PlanOptions& options, Job job) {
  ASSIGN_OR_RETURN(auto state, read_state(job.query));
  ASSIGN_OR_RETURN(const auto steps, prepare(std::move(job), std::move(state), options.yes));
  RETURN_IF_ERROR(cli::apply(options, steps));
  return steps.size();
}

Status run_command(int argc, const char* const* argv) {
  const std::span arguments{argv, static_cast<std::size_t>(argc)};
  const std::vector<std::string> words{arguments.begin() + 1, arguments.end()};
  if (auto done = run_internal_command(words)) return *std::move(done);
  CLI::App app{"lvmd-admin is started by lvmctl. See lvmctl(8).", cli::kAdminProgram};
  cli::GlobalOptions global;
  cli::AdminOptions options;
  cli::add_global_options(app, global);
  cli::add_admin_commands(app, options);
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? Status{} : fail(Code::kInvalidArgument, "");
  }
  if (!options.command) return fail(Code::kInvalidArgument, "{}", app.get_description());
  RETURN_IF_ERROR(cli::check_is_root());
  ::umask(022);
  using enum cli::AdminCommand;
  const cli::PlanOptions plan{
      .format = global.format, .yes = options.yes, .dry_run = options.dry_run};
  if (options.command == kSetup) return setup(global, plan, options.setup);
  ASSIGN_OR_RETURN(auto config, read_config(global.config_path));
  if (!config)
    return fail(Code::kFailedPrecondition, "{} does not exist: run `lvmctl setup`",
                global.config_path);
  const Commands commands{*std::move(config), plan};
  if (options.command == kListDisks) return commands.list_disks();
  if (options.command == kRepair) return commands.repair(options.repair);
  if (options.command == kScrub) return commands.scrub(options.scrub);
  return commands.change_disk(*options.command, options.disk);
}

}  // namespace lvmd::admin
