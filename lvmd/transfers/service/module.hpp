// The lvmd-server module that serves TransferService: backups, restores, backup deletions and
// repository checks.
#pragma once

#include <memory>

#include "lvmd/server/host.hpp"
#include "lvmd/server/module.hpp"
#include "lvmd/volumes/service/backend.hpp"

namespace lvmd::transfers {

// Both references must outlive the module. Call backend.detach() before destroying the module,
// so that the backend no longer calls back into it.
[[nodiscard]] std::unique_ptr<server::Module> make_server_module(server::Host& host,
                                                                 const internal::ServerSetup& setup,
                                                                 volumes::Backend& backend);

}  // namespace lvmd::transfers
