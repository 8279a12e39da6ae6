// Runs LVM and other programs for lvmd-admin. The functions need root, and block.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "lib/base/process.hpp"
#include "lvmd/admin/plan/state.hpp"
#include "lvmd/admin/plan/step.hpp"

namespace lvmd::admin {

// Runs a program to its end, even if lvmd-admin is killed. An error quotes its output.
[[nodiscard]] Status run(const action::Run& program);

// LVM's commands take no UUID, but on the devices of `state` only one volume group has the name.
[[nodiscard]] Status run(const GroupState& state, const action::Lvm& lvm);

using ReportRow = std::vector<std::string>;

// Runs one of LVM's reporting commands, and returns the `fields` of each row. Sizes are in bytes,
// hidden LVs have no brackets, and UUIDs have no dashes.
[[nodiscard]] Result<std::vector<ReportRow>> lvm_report(const GroupState& state,
                                                        std::vector<std::string> command,
                                                        const std::string& fields);

// Returns 0 for an empty field.
[[nodiscard]] std::uint64_t number_of(const std::string& field);

// Starts one of lvmd's programs, such as "lvmd-worker", under the name of the first argument.
[[nodiscard]] Result<Process> start_helper(const std::string& program, ProcessSpec spec);

}  // namespace lvmd::admin
