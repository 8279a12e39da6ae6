// Identifies transfers (backups, restores, deletions and checks) and names their files.
//
// Backup `x` has the record file "backup-x" and the lock file ".backup-x.lock". Only lock names
// begin with a dot, so names never collide, even for an id such as "x.lock" [P-XFER-1].
#pragma once

#include <compare>
#include <optional>
#include <string>
#include <string_view>

#include "internal/transfer.pb.h"
#include "lib/base/result.hpp"

namespace lvmd::transfers {

struct TransferKey {
  v1::Operation operation = v1::OPERATION_UNSPECIFIED;
  std::string id;

  friend auto operator<=>(const TransferKey&, const TransferKey&) = default;
};

// Returns "backup", "restore", "delete" or "check"; empty for an unknown number.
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
