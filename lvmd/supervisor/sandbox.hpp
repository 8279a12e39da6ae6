// Drops the privileges of a child process. lvmd.service grants what all children need together, and
// the supervisor restricts each one. Call these functions only between fork and exec: they cannot
// be undone.
#pragma once

#include "lib/base/result.hpp"
#include "lvmd/supervisor/child.hpp"
#include "lvmd/supervisor/rights.hpp"

namespace lvmd::supervisor {

// Confines lvmd-server. It runs as `account`, with no_new_privs and without supplementary groups or
// capabilities. It gets its own network, IPC and mount namespaces, a /dev without block devices, a
// seccomp filter, a memory limit and a high OOM score.
[[nodiscard]] Status confine_server(const Account& account);

// Restricts a child that keeps running as root, and every program that it executes, to `rights`.
[[nodiscard]] Status confine(const Rights& rights);

}  // namespace lvmd::supervisor
