#include "lib/cli/plan.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <unistd.h>

#include "lib/cli/terminal.hpp"

namespace lvmd::cli {

Status check_is_root() {
  if (::geteuid() == 0) return {};
  return fail(Code::kPermissionDenied, "this command needs root: run it with sudo");
}

Status apply(const PlanOptions& options, const std::vector<Step>& steps) {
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

}  // namespace lvmd::cli
