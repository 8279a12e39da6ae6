// The part of lvmctl's command line that lvmd-admin parses too. The parser writes to the options,
// which must outlive it.
#pragma once

#include <CLI/CLI.hpp>
#include <string>
#include <vector>

#include "lib/cli/options.hpp"

namespace lvmd::cli {

// Restricts an option to these values, which its help shows and completion offers.
CLI::Option* one_of(CLI::Option* option, const std::vector<std::string>& values);

CLI::App& add_command(CLI::App& parent, const std::string& name, const std::string& description);

// Call it before the first command is added.
void add_global_options(CLI::App& app, GlobalOptions& options);

// Adds setup, disk, repair and scrub.
void add_admin_commands(CLI::App& app, AdminOptions& options);

}  // namespace lvmd::cli
