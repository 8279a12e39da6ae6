// Identifies transfers (backups, restores, deletions and checks) and names their files.
//
// Backup `x` has the record file "backup-x" and the lock file ".backup-x.lock". Only lock names
// begin with a dot, so names never collide, even for an id such as "x.lock" [P-XFER-1].
#pragma once

#include <array>
#include <compare>
#include <optional>
#include <string>
#include <string_view>

#include "internal/transfer.pb.h"
#include "lib/base/result.hpp"

namespace lvmd::transfers {

inline constexpr std::array kOperations{v1::OPERATION_BACKUP, v1::OPERATION_RESTORE,
                                        v1::OPERATION_DELETE, v1::OPERATION_CHECK,
                                        v1::OPERATION_SEND,   v1::OPERATION_RECEIVE};

// True for the two ends of a round of a move, which need no repository.
[[nodiscard]] inline bool is_stream(v1::Operation operation) {
  return operation == v1::OPERATION_SEND || operation == v1::OPERATION_RECEIVE;
}

struct TransferKey {
  v1::Operation operation = v1::OPERATION_UNSPECIFIED;
  std::string id;

  friend auto operator<=>(const TransferKey&, const TransferKey&) = default;
};

// Returns a word such as "backup"; empty for an unknown number.
[[nodiscard]] std::string_view operation_name(v1::Operation operation);

// Returns "backup-<id>". The key must pass check_key().
[[nodiscard]] std::string record_name(const TransferKey& key);
// Returns ".backup-<id>.lock". The key must pass check_key().
[[nodiscard]] std::string lock_name(const TransferKey& key);

// Returns InvalidArgument if the operation is unknown or the id is invalid.
[[nodiscard]] Status check_key(const TransferKey& key);

// Returns "backup x", for messages.
[[nodiscard]] std::string describe(const TransferKey& key);

// The inverses of record_name() and lock_name(). They return nullopt for any other file name.
[[nodiscard]] std::optional<TransferKey> key_of_record(std::string_view file_name);
[[nodiscard]] std::optional<TransferKey> key_of_lock(std::string_view file_name);

}  // namespace lvmd::transfers
