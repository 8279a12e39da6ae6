// A transfer is a backup, restore, backup deletion or repository check, run by an lvmd-mover
// process. Its record holds its progress or result, and no secrets. All functions here are pure.
#pragma once

#include <chrono>
#include <cstddef>
#include <string>
#include <string_view>

#include "internal/transfer.pb.h"
#include "lib/base/result.hpp"
#include "lvmd/transfers/record/record_name.hpp"

namespace lvmd::transfers {

using Time = std::chrono::system_clock::time_point;

[[nodiscard]] google::protobuf::Timestamp to_timestamp(Time time);
[[nodiscard]] Time from_timestamp(const google::protobuf::Timestamp& timestamp);

// Returns true if the phase is SUCCEEDED, FAILED or CANCELLED.
[[nodiscard]] bool has_ended(v1::Phase phase);

// Returns true if a start request with the same id runs the transfer again. That is so after a
// failure or cancellation, and after a successful repository check, whose result may be stale,
// or stream [P-XFER-1, P-XFER-20].
[[nodiscard]] bool can_start_again(const v1::Transfer& transfer);

[[nodiscard]] TransferKey key_of(const internal::TransferRecord& record);

// Returns the record of a transfer that is about to run: PENDING, pid 0, start time `now`.
[[nodiscard]] internal::TransferRecord new_record(const internal::MoverJob& job, Time now);

// Returns the SHA-256 of the caller's request [P-XFER-1]. Excludes what may differ in a retry: the
// credentials, attempt number, settings, restore tag, and all device fields except the names.
[[nodiscard]] std::string spec_digest(const internal::MoverJob& job);

// Returns Internal unless the key is valid, all enum values are known, an ended transfer has a
// completion time, and a failed transfer has an error.
[[nodiscard]] Status check_record(const internal::TransferRecord& record);

// Serialize and parse a record file. Both fail for a record that check_record() rejects.
// from_bytes() also fails if the record has a different key.
[[nodiscard]] Result<std::string> to_bytes(const internal::TransferRecord& record);
[[nodiscard]] Result<internal::TransferRecord> from_bytes(std::string_view bytes,
                                                          const TransferKey& key);

// Returns the record to report for a mover that died without writing its result [P-XFER-3]: FAILED
// at `now` with the transient reason Interrupted. Returns an ended transfer unchanged.
[[nodiscard]] internal::TransferRecord as_interrupted(internal::TransferRecord record, Time now);

}  // namespace lvmd::transfers
