// The main function of lvmd-server, the unprivileged process that serves gRPC.
#pragma once

#include "lib/base/result.hpp"
#include "lvmd/ipc/channel.hpp"
#include "lvmd/server/module.hpp"

namespace lvmd::server {

// Serves until the supervisor requests a shutdown or exits, and then exits the process. On
// shutdown, it ends the streams with Unavailable and then completes the calls in flight [P-STOP-2].
// It never fails a call with Cancelled [P-STOP-4]. Returns only if startup fails.
[[nodiscard]] Status serve(ipc::Channel& control, MakeModules make_modules);

}  // namespace lvmd::server
