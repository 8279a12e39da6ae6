// Validates TransferService requests and converts them to jobs for lvmd-mover (the process that
// runs a backup or another transfer) [P-ORDER-1]. The privileged supervisor and the mover validate
// each job again.
#pragma once

#include <span>
#include <string>

#include "internal/transfer.pb.h"
#include "lib/base/result.hpp"
#include "lvmd/model/device_class.hpp"
#include "lvmd/model/membership.hpp"
#include "lvmd/v1/transfer.pb.h"
#include "lvmd/volumes/service/read_model.hpp"

namespace lvmd::transfers {

// Checks the device class, then the other fields in field number order. `local_roots` are the
// directories that may contain local repositories. Errors never contain a credential. The returned
// job lacks the settings and the fields that locate_volume() sets.
[[nodiscard]] Result<internal::MoverJob> check(const model::ClassCatalog& catalog,
                                               std::span<const std::string> local_roots,
                                               const v1::StartBackupRequest& request);
[[nodiscard]] Result<internal::MoverJob> check(const model::ClassCatalog& catalog,
                                               std::span<const std::string> local_roots,
                                               const v1::StartRestoreRequest& request);
[[nodiscard]] Result<internal::MoverJob> check(const model::ClassCatalog& catalog,
                                               std::span<const std::string> local_roots,
                                               const v1::DeleteBackupRequest& request);
[[nodiscard]] Result<internal::MoverJob> check(const model::ClassCatalog& catalog,
                                               std::span<const std::string> local_roots,
                                               const v1::StartCheckRequest& request);
[[nodiscard]] Result<internal::MoverJob> check(const model::ClassCatalog& catalog,
                                               std::span<const std::string> local_roots,
                                               const v1::StartStreamRequest& request);

// Sets the job's device. The volume must belong to `device_class` and be active. It must be
// read-only for a backup [P-XFER-7] and writable for a restore. A stream needs the tags of its move
// [P-MOVE-4]. Ignores a job without a volume.
[[nodiscard]] Status locate_volume(const model::ClassCatalog& catalog,
                                   const volumes::ReadModel& read_model,
                                   const std::string& device_class, model::Caller caller,
                                   internal::MoverJob& job);

[[nodiscard]] Status check(const v1::TransferName& name);

}  // namespace lvmd::transfers
