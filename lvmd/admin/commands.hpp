// The commands of lvmd-admin. Each reads the host, calls a planner of plan/, and prints its result.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "lib/cli/options.hpp"
#include "lib/cli/plan.hpp"
#include "lvmd/admin/host/executor.hpp"
#include "lvmd/config/config.hpp"

namespace lvmd::admin {

// Runs a command of lvmctl(8), with its arguments. Returns an error for main() to print.
[[nodiscard]] Status run_command(int argc, const char* const* argv);

// What the files of this directory share.

// Returns nullopt if there is no such file.
[[nodiscard]] Result<std::optional<config::Config>> read_config(const std::string& path);

// Prints the plan of the job, and runs it if the options say so. Returns the number of its steps.
[[nodiscard]] Result<std::size_t> run_job(const cli::PlanOptions& options, Job job);

[[nodiscard]] Status setup(const cli::GlobalOptions& global, const cli::PlanOptions& plan,
                           const cli::SetupOptions& options);

// `states` must have the geometry.
void print_disks(std::span<const GroupState> states, cli::Format format);

// Runs one of the commands with which lvmctl and LVM call lvmd-admin. Returns nullopt if the first
// word names none.
[[nodiscard]] std::optional<Status> run_internal_command(std::span<const std::string> words);

}  // namespace lvmd::admin
