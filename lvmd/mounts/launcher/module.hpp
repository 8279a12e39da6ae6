// The supervisor module that starts an lvmd-mounter process for each mount job of lvmd-server.
#pragma once

#include <memory>

#include "lvmd/supervisor/module.hpp"

namespace lvmd::mounts {

// Fails if the lvmd-mounter executable cannot be opened. `host` must outlive the module.
[[nodiscard]] Result<std::unique_ptr<supervisor::Module>> make_supervisor_module(
    const supervisor::ModuleContext& context, supervisor::Host& host);

}  // namespace lvmd::mounts
