// The commands with which other programs call lvmd-admin:
//
//   check-group NAME [POOL...]   for `lvmctl doctor`; prints the findings as JSON
//   check-filter                 the same, for what LVM reads without lvmd's filter
//   query-lvm ARGUMENT...        runs an LVM command that changes nothing
//   query-users DEVICE           prints what uses a volume
//   thin-repair ARGUMENT...      LVM's tool for the repair of a pool
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "lib/cli/terminal.hpp"
#include "lvmd/admin/commands.hpp"
#include "lvmd/admin/host/repair.hpp"
#include "lvmd/lvm/state/device_stack.hpp"
#include "lvmd/model/condition.hpp"

namespace lvmd::admin {
namespace {

struct Findings {
  cli::Json all = cli::Json::array();

  void error(const std::string& message, const std::string& remedy) {
    all.push_back({{"isError", true}, {"message", message}, {"remedy", remedy}});
  }
  void warn(const std::string& message, const std::string& remedy) {
    all.push_back({{"isError", false}, {"message", message}, {"remedy", remedy}});
  }
};

void check_group(Findings& findings, const std::string& name, std::span<const std::string> pools) {
  const auto state = read_state({name});
  if (!state) return findings.error(state.error().message, "check the disks, and the kernel's log");
  if (!state->exists)
    return findings.error(
        "LVM finds no volume group " + name,
        "attach its disks, replace them with `lvmctl disk replace`, or create a new "
        "group with `lvmctl setup --disk DISK`");
  if (const Status current = model::check_current(state->group); !current)
    return findings.error(current.error().message, "");
  for (const model::PhysicalVolume& pv : state->group.physical_volumes)
    if (pv.missing || pv.array_finding.health > model::ArrayHealth::kNotice)
      findings.error(condition_of(state->group, pv).message, "");
  for (const std::string& pool : pools)
    if (const auto* const lv = state->group.find(pool);
        lv == nullptr || lv->role != model::LvRole::kThinPool)
      findings.error("there is no thin pool " + state->path_of(pool),
                     fmt::format("create it with `lvmctl setup --volume-group {}`", name));
  if (const std::string shortage = loop_file_shortage(); !shortage.empty())
    findings.warn(shortage, "remove other files from that file system, or enlarge it");
}

void check_filter(Findings& findings) {
  const auto exposed = read_exposed_devices();
  if (!exposed)
    findings.warn(exposed.error().message, "check /etc/lvm/lvm.conf");
  else if (!exposed->empty())
    findings.warn(
        fmt::format("LVM commands that you run can read what pods write to {}",
                    fmt::join(*exposed, " and ")),
        "hide these devices from LVM, as \"The content of volumes\" in lvmd(8) describes");
}

Status print_lvm_query(std::span<const std::string> command) {
  ASSIGN_OR_RETURN(const auto printed, query_lvm({command.begin(), command.end()}));
  cli::print(printed.out);
  cli::note(printed.errors);
  return {};
}

}  // namespace

std::optional<Status> run_internal_command(std::span<const std::string> words) {
  if (words.empty()) return std::nullopt;
  const std::string& verb = words.front();
  const auto arguments = words.subspan(1);
  if (verb == kThinRepairCommand) return run_thin_repair(arguments);
  if (verb == "query-lvm") return print_lvm_query(arguments);
  if (verb == "query-users" && arguments.size() == 1) {
    cli::print(describe_users(state::device_number_of(arguments[0])));
    return Status{};
  }
  Findings findings;
  if (verb == "check-group" && !arguments.empty())
    check_group(findings, arguments[0], arguments.subspan(1));
  else if (verb == "check-filter")
    check_filter(findings);
  else
    return std::nullopt;
  cli::print(serialize(findings.all, cli::Format::kJson));
  return Status{};
}

}  // namespace lvmd::admin
