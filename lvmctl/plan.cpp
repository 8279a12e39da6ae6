#include "lvmctl/plan.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <unistd.h>

#include "lib/base/run_program.hpp"
#include "lvmctl/terminal.hpp"

namespace lvmd::ctl {
namespace {

Status check_is_root() {
  if (::geteuid() == 0) return {};
  return fail(Code::kPermissionDenied, "this command needs root: run it with sudo");
}

}  // namespace

Status apply(const Options& options, const std::vector<Step>& steps) {
  const bool is_text = !is_structured(options.format);
  Json described = Json::array();
  for (const Step& step : steps) described.push_back(step.description);
  if (is_text) {
    print(steps.empty() ? "Nothing needs to change.\n" : "Plan:\n");
    for (std::size_t i = 0; i < steps.size(); ++i)
      print(fmt::format("  {}. {}\n", i + 1, printable(steps[i].description)));
  }
  const bool changes = !steps.empty() && !options.dry_run;
  if (changes) RETURN_IF_ERROR(confirm(options.yes, "Make these changes?"));
  for (std::size_t i = 0; changes && i < steps.size(); ++i) {
    note(fmt::format("[{}/{}] {}", i + 1, steps.size(), steps[i].description));
    RETURN_IF_ERROR(steps[i].run());
  }
  if (!is_text) print(serialize({{"changed", changes}, {"steps", described}}, options.format));
  return {};
}

Result<UniqueFd> lock_host(const std::string& name) {
  RETURN_IF_ERROR(check_is_root());
  UniqueFd lock{::open(fmt::format("/run/lvmctl-{}.lock", name).c_str(),
                       O_WRONLY | O_CREAT | O_CLOEXEC, 0600)};
  if (lock && ::flock(lock.get(), LOCK_EX | LOCK_NB) == 0) return lock;
  return fail(Code::kUnavailable, "another `lvmctl {}` is running{}: wait for its end", name,
              name == "setup" ? ", or a command for a disk or a pool" : "");
}

Result<HostConfig> required_config(const Options& options) {
  RETURN_IF_ERROR(check_is_root());
  ASSIGN_OR_RETURN(auto config, read_config(options.config_path));
  if (config) return *std::move(config);
  return fail(Code::kFailedPrecondition, "{} does not exist: run `lvmctl setup`",
              options.config_path);
}

Status execute(const std::vector<std::string>& command) {
  ASSIGN_OR_RETURN(const auto result, run_to_completion(command));
  if (result.status.succeeded()) return {};
  return fail(Code::kInternal, "`{}` {}: {}", fmt::join(command, " "), describe(result.status),
              result.output);
}

Status run_lvm(const LvmView& view, std::vector<std::string> arguments) {
  arguments.insert(arguments.begin(), "lvm");
  arguments.push_back("--config=" + view.settings);
  return execute(arguments);
}

Result<LvmView> read_again(const std::string& volume_group, const LvmView& before) {
  // A reading times out while lvmd's changes hold LVM's lock, and that must not end hours of work.
  constexpr int kMostReadings = 10;
  auto view = read_lvm(volume_group);
  for (int count = 1;
       !view && view.error().message.contains("LVM did not report") && count < kMostReadings;
       ++count) {
    note("trying again: " + view.error().message);
    view = read_lvm(volume_group);
  }
  if (!view || view->group.uuid == before.group.uuid) return view;
  return fail(Code::kFailedPrecondition,
              "volume group {} has appeared, disappeared or been replaced since the plan: repeat "
              "this command",
              volume_group);
}

Result<Process> start_helper(const std::string& program, ProcessSpec spec) {
  const std::string path = LVMD_LIBEXECDIR "/" + program;
  const UniqueFd file{::open(path.c_str(), O_PATH | O_CLOEXEC)};
  if (!file) return fail_errno(errno, path);
  spec.executable = file.get();
  return Process::start(spec);
}

}  // namespace lvmd::ctl
