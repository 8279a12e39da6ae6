// Validates a job: the parameters that an lvmd-mover process needs to run one transfer, such as a
// backup. Every process that receives a job validates it.
#pragma once

#include "internal/transfer.pb.h"
#include "lib/base/result.hpp"

namespace lvmd::transfers {

// Returns true for a backup, a restore or a stream. The other operations need only a restic
// repository.
[[nodiscard]] bool needs_volume(v1::Operation operation);

// Returns true unless the job starts regardless of transfers.max-running. Of a move, only the first
// round waits, because the others are short or a pod waits for them [P-MOVE-4].
[[nodiscard]] bool obeys_limit(const internal::MoverJob& job);

// Validates the id, names, location, options, certificates and credentials, and checks that the
// fields fit the operation. Returns InvalidArgument with the field name, never with a secret.
[[nodiscard]] Status check_job(const internal::MoverJob& job);

// Returns InvalidArgument unless all paths are absolute and the stall timeout is set.
[[nodiscard]] Status check_settings(const internal::MoverSettings& settings);

}  // namespace lvmd::transfers
