// Moves one range of extents with pvmove(8), and closes two gaps of that command [P-DISK-3]:
// - It reports success after read and write errors. The kernel shows them only during the copy.
// - At its start and at its end it holds LVM's lock, and waits for the I/O of the volumes. In a
//   full thin pool, that I/O waits for an extension, which needs the lock.
#pragma once

#include <span>

#include "lib/base/result.hpp"
#include "lvmd/volumes/worker/execution/group_reader.hpp"

namespace lvmd::volumes::worker {

// Aborts the moves of the group, and loses only the progress of their current segments. If
// `erases`, lvmd later erases the partial copies. Blocks. Idempotent.
[[nodiscard]] Status abort_moves(GroupReader& group, bool erases);

// The main() of lvmd-pvmove, which lvmd-admin starts, and which outlives it:
//
//   lvmd-pvmove VG erase|keep [SOURCE:FIRST-LAST DESTINATION:FIRST-LAST]
//
// It prints its progress as lines with a percentage. Without ranges, it waits for an earlier run,
// and undoes what a killed one has left. The exit code is that of an Error: Aborted if the caller
// should read the group and try again, and FailedPrecondition if the source cannot be read.
[[nodiscard]] int run_pvmove(std::span<char* const> arguments);

}  // namespace lvmd::volumes::worker
