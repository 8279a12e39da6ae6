// The handlers of csi.v1.Controller, independent of gRPC. docs/internals/csi.md specifies their
// errors.
#pragma once

#include "csi_controller/service/driver.hpp"
#include "csi_controller/service/object_store.hpp"
#include "csi_controller/service/waiter.hpp"
#include "lib/base/result.hpp"

namespace lvmd::controller {

// Clears `request.accessibility_requirements` before it waits for the node.
[[nodiscard]] Status handle(csi_v1::CreateVolumeRequest& request,
                            csi_v1::CreateVolumeResponse& response, ObjectStore& store,
                            const Driver& driver, const CallLimit& limit);
[[nodiscard]] Status handle(const csi_v1::DeleteVolumeRequest& request, ObjectStore& store,
                            const CallLimit& limit);
[[nodiscard]] Status handle(const csi_v1::ControllerExpandVolumeRequest& request,
                            csi_v1::ControllerExpandVolumeResponse& response, ObjectStore& store,
                            const CallLimit& limit);
[[nodiscard]] Status handle(const csi_v1::ControllerModifyVolumeRequest& request,
                            ObjectStore& store, const CallLimit& limit);
[[nodiscard]] Status handle(const csi_v1::ValidateVolumeCapabilitiesRequest& request,
                            csi_v1::ValidateVolumeCapabilitiesResponse& response,
                            ObjectStore& store, const Driver& driver);
[[nodiscard]] Status handle(const csi_v1::GetCapacityRequest& request,
                            csi_v1::GetCapacityResponse& response, const ObjectStore& store,
                            const Driver& driver);
// If `attach_required` is true, both report each volume as published to its node [C-ATTACH-3].
[[nodiscard]] Status handle(const csi_v1::ListVolumesRequest& request,
                            csi_v1::ListVolumesResponse& response, const ObjectStore& store,
                            const Driver& driver, bool attach_required);
[[nodiscard]] Status handle(const csi_v1::ControllerGetVolumeRequest& request,
                            csi_v1::ControllerGetVolumeResponse& response, ObjectStore& store,
                            const Driver& driver, bool attach_required);
[[nodiscard]] Status handle(const csi_v1::ControllerListVolumeHealthRequest& request,
                            csi_v1::ControllerListVolumeHealthResponse& response,
                            const ObjectStore& store);
[[nodiscard]] Status handle(const csi_v1::ControllerGetVolumeHealthRequest& request,
                            csi_v1::ControllerGetVolumeHealthResponse& response,
                            ObjectStore& store);
[[nodiscard]] Status handle(const csi_v1::ControllerPublishVolumeRequest& request,
                            ObjectStore& store, const Driver& driver, const CallLimit& limit);
[[nodiscard]] Status handle(const csi_v1::ControllerUnpublishVolumeRequest& request);

[[nodiscard]] Status handle(const csi_v1::CreateSnapshotRequest& request,
                            csi_v1::CreateSnapshotResponse& response, ObjectStore& store,
                            const Driver& driver, const CallLimit& limit);
[[nodiscard]] Status handle(const csi_v1::DeleteSnapshotRequest& request, ObjectStore& store,
                            const CallLimit& limit);
[[nodiscard]] Status handle(const csi_v1::ListSnapshotsRequest& request,
                            csi_v1::ListSnapshotsResponse& response, const ObjectStore& store);
[[nodiscard]] Status handle(const csi_v1::GetSnapshotRequest& request,
                            csi_v1::GetSnapshotResponse& response, ObjectStore& store);

}  // namespace lvmd::controller
