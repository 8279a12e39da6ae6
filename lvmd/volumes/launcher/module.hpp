// A module of the supervisor, lvmd's parent process. It starts two processes for each volume group:
// lvmd-observer, which monitors it, and lvmd-worker, which changes it.
#pragma once

#include <memory>

#include "lvmd/supervisor/module.hpp"

namespace lvmd::volumes {

// Returns an error if one of the two binaries cannot be opened. `host` must outlive the module.
[[nodiscard]] Result<std::unique_ptr<supervisor::Module>> make_supervisor_module(
    const supervisor::ModuleContext& context, supervisor::Host& host);

}  // namespace lvmd::volumes
