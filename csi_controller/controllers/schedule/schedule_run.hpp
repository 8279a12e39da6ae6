// One run of a backup schedule, which a CronJob starts [C-SCHED-1, C-SCHED-2, C-SCHED-4].
#pragma once

#include "csi_controller/controllers/schedule/schedule.hpp"
#include "lib/api/logical_volume.hpp"
#include "lib/kube/http_client.hpp"

namespace lvmd::controller {

// Creates a VolumeSnapshot of each claim whose previous one has ended, waits up to ten minutes for
// them, and deletes the expired ones. Continues with the other claims after an error, and returns
// one at the end. The objects are its only state, so it can be killed, and runs can be concurrent.
// Returns FailedPrecondition and changes nothing if the snapshot class makes no backups.
[[nodiscard]] Status run_schedule(kube::HttpClient& http, api::Group group,
                                  const Schedule& schedule);

}  // namespace lvmd::controller
