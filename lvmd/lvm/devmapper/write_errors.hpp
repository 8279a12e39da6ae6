// Remembers that the kernel could not write a volume's cached data [P-SNAP-14].
//
// The kernel reports such an error once, and keeps the data in the page cache as if it had been
// written. So the volume's users read data that a snapshot would lack, until the volume is closed.
// `device` is the number of an active LV. The functions are thread-safe and idempotent.
#pragma once

#include <sys/types.h>

#include "lib/base/result.hpp"

namespace lvmd::devmapper {

// Creates the file of lib/base/fault_record.hpp.
[[nodiscard]] Status record_write_error(dev_t device);

// Records an error if the thin volume is open, and its pool has begun to fail writes for lack of
// space. Call it after a flush whose result is unknown.
[[nodiscard]] Status record_write_error_if_pool_fails(dev_t device);

// Forgets earlier errors if `fd` is the only open descriptor of the volume. Call it before a new
// user gets the volume. If there are errors, it waits up to 5 s for udev to close the volume.
void forget_write_errors_if_unused(int fd, dev_t device);

}  // namespace lvmd::devmapper
