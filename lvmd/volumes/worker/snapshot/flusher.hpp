// lvmd-flusher is the child process that writes the cached data of a snapshot's source to the disk,
// and keeps its file system frozen while LVM takes the snapshot [P-SNAP-13]. Each of these steps
// can wait for space in the pool, so the worker, which extends the pool, does none of them. The
// process runs the lvmd-worker binary under another name.
//
// It writes FlushReport characters to its standard output. It thaws the file system and exits when
// its standard input ends, so it needs no help if the worker dies.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <filesystem>
#include <span>

#include "lib/base/process.hpp"
#include "lib/base/result.hpp"

namespace lvmd::volumes::worker {

inline constexpr const char* kFlusherName = "lvmd-flusher";

// The longest time for which a frozen file system waits for the worker.
inline constexpr std::chrono::seconds kFreezeTimeout{30};

enum class FlushMode : char {
  kFreeze = 'f',
  // Leaves a file system on the LV itself thawed, because LVM will freeze it.
  kFlushOnly = 'o',
  // Only thaws what a killed flusher has left frozen.
  kThaw = 't',
};

enum class FlushReport : char {
  // After each of these three, all writes that ended before the start of the process are on disk.
  kFrozen = 'f',
  kNotMounted = 'n',
  kNeedsFreeze = 'm',
  // Follows kFrozen after kFreezeTimeout, before the thaw.
  kExpired = 'x',
  // The text of the error follows each of these two.
  kWriteError = 'w',
  kFailed = 'e',
};

// Starts the process for the LV with the number `device`. While a flusher runs, the directory
// `records` has a file with that number as its name. If the file remains, the file system may be
// frozen, and the next flusher thaws it. The flushers of one volume run one after the other.
[[nodiscard]] Result<Process> start_flusher(const std::filesystem::path& records, dev_t device,
                                            FlushMode mode);

// The main function of lvmd-flusher. Returns the exit code, which is 0 if nothing stays frozen.
[[nodiscard]] int run_flusher(std::span<char* const> arguments);

}  // namespace lvmd::volumes::worker
