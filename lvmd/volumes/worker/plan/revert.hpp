// Pure functions that plan the revert of a thin volume to one of its snapshots (P-REVERT, ADR 58).
#pragma once

#include <cstdint>
#include <string>

#include "lvmd/volumes/worker/plan/plan.hpp"

namespace lvmd::volumes::worker {

struct RevertRequest {
  std::string name;
  std::string device_class;
  std::string snapshot;
  // In the format of RFC 3339.
  std::string request_time;
  // The host's clock, in seconds since 1970.
  std::int64_t now = 0;
};

// Returns true if this request has given the volume its content.
[[nodiscard]] bool is_reverted(const model::LogicalVolume& lv, const RevertRequest& request);

// Plans the tag that records the attempt, so that there is no second one, whatever the outcome of
// the first. The plan is empty if is_reverted(). Returns FailedPrecondition for a request that has
// expired or is not newer than the recorded one [P-REVERT-2].
[[nodiscard]] Result<Plan> plan_revert_attempt(const model::VolumeGroup& group,
                                               const model::ClassCatalog& catalog,
                                               const RevertRequest& request);

// Plans the revert. The worker checks later that the volume is not in use.
[[nodiscard]] Result<Plan> plan_revert(const model::VolumeGroup& group,
                                       const model::ClassCatalog& catalog,
                                       const RevertRequest& request);

// Gives the replacement the name of its volume, which no longer exists.
[[nodiscard]] lvm::LvmCommand replace_command(const std::string& group, const Intent& intent);

}  // namespace lvmd::volumes::worker
