// What the commands share that change the host without lvmd: they print a plan, ask, and run it.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "lib/base/process.hpp"
#include "lib/base/unique_fd.hpp"
#include "lvmctl/commands.hpp"
#include "lvmctl/host.hpp"
#include "lvmctl/lvm.hpp"

namespace lvmd::ctl {

// One change of the host. A plan has only the steps that are not done yet, so that a command can be
// repeated after any of them.
struct Step {
  std::string description;
  std::function<Status()> run;
};

// Prints the plan. Unless this is a dry run, asks for a confirmation and runs the steps in order.
[[nodiscard]] Status apply(const Options& options, const std::vector<Step>& steps);

// Returns PermissionDenied unless the user is root, and Unavailable while another lvmctl has the
// lock `name`. Closing the result releases it.
[[nodiscard]] Result<UniqueFd> lock_host(const std::string& name = "setup");

// Returns lvmd.yaml, which must exist, for a command that needs root.
[[nodiscard]] Result<HostConfig> required_config(const Options& options);

// Runs a program to its end, even if lvmctl is killed. An error quotes its output.
[[nodiscard]] Status execute(const std::vector<std::string>& command);

// LVM's commands take no UUID, but on the devices of `view` only one volume group has the name.
[[nodiscard]] Status run_lvm(const LvmView& view, std::vector<std::string> arguments);

// Reads a group again, because any time can pass before the user confirms a plan. Returns
// FailedPrecondition unless it is the group of `before`.
[[nodiscard]] Result<LvmView> read_again(const std::string& volume_group, const LvmView& before);

// Starts one of lvmd's programs, such as "lvmd-worker", under the name of the first argument.
[[nodiscard]] Result<Process> start_helper(const std::string& program, ProcessSpec spec);

}  // namespace lvmd::ctl
