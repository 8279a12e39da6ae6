// The part of the supervisor (lvmd's privileged parent process) that starts movers (one process per
// backup, restore, backup deletion or repository check) and detects the version of restic.
#pragma once

#include <memory>

#include "lvmd/supervisor/module.hpp"

namespace lvmd::transfers {

// Creates the directories for transfers, or returns an error. `host` must outlive the module.
[[nodiscard]] Result<std::unique_ptr<supervisor::Module>> make_supervisor_module(
    const supervisor::ModuleContext& context, supervisor::Host& host);

}  // namespace lvmd::transfers
