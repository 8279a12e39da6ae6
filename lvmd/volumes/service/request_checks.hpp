// Validates requests that change a volume against the configuration [P-ORDER-1]. The device class
// is checked first, then its type, then the other fields by protobuf field number. Checks that
// depend on the state of the volume group run later in the worker process, atomically with the
// change.
#pragma once

#include <string>

#include "internal/worker.pb.h"
#include "lib/base/result.hpp"
#include "lvmd.pb.h"
#include "lvmd/model/device_class.hpp"
#include "lvmd/v1/owner.pb.h"
#include "lvmd/v1/volume.pb.h"

namespace lvmd::volumes {

// A validated request, ready to be sent to the worker of its volume group.
struct CheckedChange {
  std::string volume_group;
  std::string volume;
  // Its id is assigned later, when the request is queued.
  internal::WorkerRequest request;
};

// Returns the named device class, or the default class for "" [P-CLASS-1]. If there is no such
// class, returns an error with the code `not_found_code` [P-CLASS-2].
[[nodiscard]] Result<const model::DeviceClass*> find_class(const model::ClassCatalog& catalog,
                                                           const std::string& name,
                                                           Code not_found_code = Code::kNotFound);

// These functions have no side effects. An error names the field, its value and the violated rule.
[[nodiscard]] Result<CheckedChange> check(const model::ClassCatalog& catalog,
                                          const proto::CreateLVRequest& request);
[[nodiscard]] Result<CheckedChange> check(const model::ClassCatalog& catalog,
                                          const proto::RemoveLVRequest& request);
[[nodiscard]] Result<CheckedChange> check(const model::ClassCatalog& catalog,
                                          const proto::ResizeLVRequest& request);
[[nodiscard]] Result<CheckedChange> check(const model::ClassCatalog& catalog,
                                          const proto::CreateLVSnapshotRequest& request,
                                          bool is_for_backup = false);
[[nodiscard]] Result<CheckedChange> check(const model::ClassCatalog& catalog,
                                          const v1::RevertVolumeRequest& request);
[[nodiscard]] Result<CheckedChange> check(const model::ClassCatalog& catalog,
                                          const v1::UndeleteVolumeRequest& request);
[[nodiscard]] Result<CheckedChange> check(const model::ClassCatalog& catalog,
                                          const v1::ReleaseVolumeRequest& request);
[[nodiscard]] Result<CheckedChange> check(const model::ClassCatalog& catalog,
                                          const v1::CreateVolumeRequest& request);
[[nodiscard]] Result<CheckedChange> check(const model::ClassCatalog& catalog,
                                          const v1::SetIoLimitsRequest& request);
[[nodiscard]] Result<CheckedChange> check(const model::ClassCatalog& catalog,
                                          const v1::SetOwnerRequest& request);

}  // namespace lvmd::volumes
