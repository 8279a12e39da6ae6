// Failpoints: named points in the code at which a test can pause a process, for example to kill it.
#pragma once

#include <string_view>

namespace lvmd {

// Blocks while the first line of /run/lvmd.failpoint is `name` (at most 15 characters), unless a
// later line is the PID of this process. Meanwhile the thread is named `name` in /proc, so that a
// test can find it. Does nothing in a build without tests.
void failpoint(std::string_view name);

}  // namespace lvmd
