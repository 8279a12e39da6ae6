// Tables that map the string fields of API objects to struct members, for both JSON and YAML.
#pragma once

#include <array>
#include <cstddef>
#include <string>
#include <utility>

#include "lib/api/condition.hpp"
#include "lib/api/csi_status.hpp"
#include "lib/api/logical_volume.hpp"
#include "lib/api/snapshot_class.hpp"
#include "lib/api/transfer.hpp"

namespace lvmd::inline api {

template <typename T, std::size_t kSize>
using StringFields = std::array<std::pair<const char*, std::string T::*>, kSize>;

inline constexpr StringFields<VolumeSpec, 8> kSpecStringFields{{
    // nodeName is read first, so that the object's node is known even if other fields are invalid.
    {"nodeName", &VolumeSpec::node_name},
    {"name", &VolumeSpec::name},
    {"deviceClass", &VolumeSpec::device_class},
    {"lvcreateOptionClass", &VolumeSpec::lvcreate_option_class},
    {"source", &VolumeSpec::source},
    {"accessType", &VolumeSpec::access_type},
    {"vgName", &VolumeSpec::vg_name},
    {"ioLimits", &VolumeSpec::io_limits},
}};

inline constexpr StringFields<Condition, 5> kConditionStringFields{{
    {"type", &Condition::type},
    {"status", &Condition::status},
    {"reason", &Condition::reason},
    {"message", &Condition::message},
    {"lastTransitionTime", &Condition::last_transition_time},
}};

// The fields of status.snapshot.
inline constexpr StringFields<SnapshotStatus, 10> kSnapshotStringFields{{
    {"startTime", &SnapshotStatus::start_time},
    {"completionTime", &SnapshotStatus::completion_time},
    {"duration", &SnapshotStatus::duration},
    {"message", &SnapshotStatus::message},
    {"repository", &SnapshotStatus::repository},
    {"snapshotID", &SnapshotStatus::snapshot_id},
    {"backupID", &SnapshotStatus::backup_id},
    {"listing", &SnapshotStatus::listing},
    {"version", &SnapshotStatus::version},
    {"retryRequestedAt", &SnapshotStatus::retry_requested_at},
}};

// The fields of status.snapshot.error.
inline constexpr StringFields<TransferError, 3> kErrorStringFields{{
    {"code", &TransferError::code},
    {"reason", &TransferError::reason},
    {"message", &TransferError::message},
}};

inline constexpr StringFields<CsiFailure, 3> kCsiFailureStringFields{{
    {"call", &CsiFailure::call},
    {"reason", &CsiFailure::reason},
    {"message", &CsiFailure::message},
}};

// The keys of a repository's Secret or credentials file, other than RESTIC_PASSWORD.
inline constexpr StringFields<Credentials, 5> kCredentialStringFields{{
    {"AWS_ACCESS_KEY_ID", &Credentials::access_key_id},
    {"AWS_SECRET_ACCESS_KEY", &Credentials::secret_access_key},
    {"AWS_SESSION_TOKEN", &Credentials::session_token},
    {"RESTIC_REST_USERNAME", &Credentials::rest_user},
    {"RESTIC_REST_PASSWORD", &Credentials::rest_password},
}};

}  // namespace lvmd::inline api
