// What the commands share that print a plan, ask for a confirmation, and carry the plan out.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "lib/base/result.hpp"
#include "lib/base/unique_fd.hpp"
#include "lib/cli/output.hpp"

namespace lvmd::cli {

struct PlanOptions {
  Format format = Format::kTable;
  // Do not ask for a confirmation.
  bool yes = false;
  bool dry_run = false;
};

// One change. A plan has only the steps that are not done yet, so that a command can be repeated
// after any of them.
struct Step {
  std::string description;
  std::function<Status()> run;
};

// Prints the plan. Unless this is a dry run, asks for a confirmation and runs the steps in order.
[[nodiscard]] Status apply(const PlanOptions& options, const std::vector<Step>& steps);

// Returns PermissionDenied unless the user is root.
[[nodiscard]] Status check_is_root();

// Like check_is_root(), and returns Unavailable while another command has the lock `name`. Closing
// the result releases it.
[[nodiscard]] Result<UniqueFd> lock_host(const std::string& name = "setup");

}  // namespace lvmd::cli
