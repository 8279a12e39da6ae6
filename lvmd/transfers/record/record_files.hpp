// Reads, writes and locks transfer records (see record.hpp) in /run/lvmd/transfers. The directory
// is on a tmpfs, so a reboot removes all records.
//
// A write replaces a record atomically with a rename, so inotify reports IN_MOVED_TO with the
// record's name. Files have mode 0640 and the same group as the directory.
#pragma once

#include <chrono>
#include <filesystem>
#include <span>
#include <utility>
#include <vector>

#include "lib/base/result.hpp"
#include "lib/base/unique_fd.hpp"
#include "lvmd/transfers/record/record.hpp"
#include "lvmd/transfers/record/record_name.hpp"

namespace lvmd::transfers {

// Holds the lock of a transfer until destruction. The mover (the process that runs the transfer)
// holds this lock while it runs. If the lock of an unfinished transfer is free, its mover has died
// or has not started yet.
//
// It is an open file description lock (F_OFD_SETLK) on a lock file that is open for writing, so
// inotify reports IN_CLOSE_WRITE for that file when the mover exits.
class RecordLock {
 public:
  // Creates and locks the file without waiting. Returns FailedPrecondition if it is locked.
  [[nodiscard]] static Result<RecordLock> try_lock(const std::filesystem::path& directory,
                                                   const TransferKey& key);

 private:
  explicit RecordLock(UniqueFd fd) : fd_(std::move(fd)) {}

  UniqueFd fd_;
};

// Returns true if a process holds the lock. Only queries the lock, so it never blocks a mover.
[[nodiscard]] Result<bool> is_locked(const std::filesystem::path& directory,
                                     const TransferKey& key);

// How long a transfer may stay PENDING before lvmd assumes that its mover failed to start.
inline constexpr std::chrono::seconds kStartTimeout{30};

// Returns true if the transfer is still running [P-XFER-3]: it has not ended, and it is either
// locked or has been PENDING for less than `start_timeout`. A lock that cannot be queried counts as
// held, so that a running transfer is never reported as dead.
[[nodiscard]] bool is_live(const std::filesystem::path& directory,
                           const internal::TransferRecord& record, Time now,
                           std::chrono::seconds start_timeout);

// Returns NotFound if the record does not exist, and Internal if it is unreadable or invalid.
[[nodiscard]] Result<internal::TransferRecord> read_record(const std::filesystem::path& directory,
                                                           const TransferKey& key);

// Validates and writes a record. To avoid concurrent writes, the caller must hold the transfer's
// lock, or be the process that is about to start the transfer's mover.
[[nodiscard]] Status write_record(const std::filesystem::path& directory,
                                  const internal::TransferRecord& record);

// Removes the record and the lock file. Succeeds when they do not exist. The caller must hold the
// lock, unless no other process can start the transfer at the same time.
[[nodiscard]] Status remove_record(const std::filesystem::path& directory, const TransferKey& key);

using ListedRecord = std::pair<TransferKey, Result<internal::TransferRecord>>;

// Returns all records, sorted by operation and id. An invalid record is listed as an Error. The
// list is empty if the directory does not exist.
[[nodiscard]] Result<std::vector<ListedRecord>> list_records(
    const std::filesystem::path& directory);

// Replaces the record with as_interrupted() if the transfer has not ended and is not locked.
// Returns true if it did. The caller must be allowed to write records. Idempotent.
[[nodiscard]] Result<bool> record_interruption(const std::filesystem::path& directory,
                                               const TransferKey& key, Time now);

inline constexpr std::chrono::days kRecordRetention{7};
inline constexpr std::size_t kMaxEndedRecords = 1000;

// Returns the keys of ended transfers that are older than kRecordRetention or are not among the
// newest kMaxEndedRecords [P-XFER-2]. Skips unreadable records. This is a pure function.
[[nodiscard]] std::vector<TransferKey> expired_keys(std::span<const ListedRecord> records,
                                                    Time now);

// Removes expired records, unless their transfer has been restarted meanwhile. Idempotent.
[[nodiscard]] Status remove_expired(const std::filesystem::path& directory, Time now);

}  // namespace lvmd::transfers
