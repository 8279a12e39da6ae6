// Writes the record, the file in which a mover process reports a transfer's progress and result.
#pragma once

#include <chrono>
#include <string>
#include <string_view>

#include "internal/transfer.pb.h"
#include "lib/base/result.hpp"
#include "lib/base/unique_fd.hpp"
#include "lvmd/transfers/mover/step_result.hpp"
#include "lvmd/transfers/record/record_files.hpp"

namespace lvmd::transfers::mover {

// Writes progress at most once a second [P-XFER-14], and a new step or the result immediately.
// Holds the transfer's lock. There is one per process. Not thread-safe.
class RecordWriter {
 public:
  using Clock = std::chrono::steady_clock;

  // Takes the transfer's lock and writes a RUNNING record. Keeps the directory open, because it
  // is not mounted in the mover's sandbox. Returns FailedPrecondition if another mover holds the
  // lock.
  [[nodiscard]] static Result<RecordWriter> begin(const internal::MoverJob& job);

  // The caller may modify the transfer at any time; tick() writes the changes.
  [[nodiscard]] v1::Transfer& transfer() { return *record_.mutable_transfer(); }

  // Sets the step ("opening", "copying", "verifying") and writes the record. Counts as progress.
  void step(std::string_view name);
  void reset_progress();
  // Writes the record if it has changed and a second has passed. Only logs a failed write.
  void tick();
  // Returns the time at which the progress counters last changed or reset_stall_timer() was last
  // called.
  [[nodiscard]] Clock::time_point last_progress() const { return last_progress_; }
  void reset_stall_timer() { last_progress_ = Clock::now(); }

  // These write the final record: SUCCEEDED, or FAILED or CANCELLED according to `failure`.
  [[nodiscard]] Status succeed();
  [[nodiscard]] Status end(const TransferFailure& failure);

 private:
  RecordWriter(UniqueFd directory, transfers::RecordLock lock, internal::TransferRecord record);
  [[nodiscard]] std::string directory() const;
  [[nodiscard]] Status write();

  UniqueFd directory_;
  transfers::RecordLock lock_;
  internal::TransferRecord record_;
  std::string written_;
  std::string counters_;
  Clock::time_point last_write_{};
  Clock::time_point last_progress_ = Clock::now();
};

}  // namespace lvmd::transfers::mover
