// Reads the objects that a backup schedule depends on, and encodes what it writes to a content.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "csi_controller/controllers/schedule/plan.hpp"
#include "lib/api/logical_volume.hpp"
#include "lib/kube/http_client.hpp"

namespace lvmd::controller::backups {

inline constexpr const char* kSnapshotApi = "/apis/snapshot.storage.k8s.io/v1";
// On a VolumeSnapshot and its content. The value is the name of the schedule.
inline constexpr const char* kScheduleLabel = "lvmd.io/schedule";

// Lists the claims, snapshots, contents and LogicalVolumes of the whole cluster, page by page.
// Never returns a partial result.
[[nodiscard]] Result<Observed> observe(kube::HttpClient& http, api::Group group,
                                       const Schedule& schedule);

// Returns the merge patch for Step::Kind::kWriteContent. It fails if the content has changed.
[[nodiscard]] nlohmann::json content_patch(const Content& content, const Schedule& schedule);

}  // namespace lvmd::controller::backups
