// The entry points of lvmd-mover, the process that runs one transfer: a backup, a restore, a backup
// deletion or a repository check.
#pragma once

#include "internal/transfer.pb.h"
#include "lib/base/result.hpp"

namespace lvmd::transfers::mover {

// Reads and validates the job (the transfer's parameters) in a sealed memfd, normally standard
// input. Wipes its read buffer, which contains secrets [P-XFER-5]. Returns FailedPrecondition if
// `fd` is not a sealed memfd or the job comes from another version of lvmd, and InvalidArgument if
// the job is invalid.
[[nodiscard]] Result<internal::MoverJob> read_job(int fd);

// Runs the job and writes the result to the transfer's record file. Returns an Error only if it
// cannot do that: another mover holds the lock, or the record cannot be written. Call it once, in a
// dedicated single-threaded process, because it enters new namespaces.
[[nodiscard]] Status run_transfer(const internal::MoverJob& job);

}  // namespace lvmd::transfers::mover
