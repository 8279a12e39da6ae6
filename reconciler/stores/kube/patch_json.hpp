// JSON merge patches for LogicalVolume objects. Each patch includes the resourceVersion, so the API
// server returns 409 instead of overwriting a concurrent change [R-KUBE-8, R-KUBE-9].
#pragma once

#include <string>

#include "lib/api/logical_volume.hpp"
#include "reconciler/stores/kube/kube_store.hpp"

namespace lvmd::reconciler::kube_store {

// Adds the reconciler's finalizer and labels, and the annotations for the device class, the backup
// to restore [R-ONLINE-2] and the object's own backup [R-IMPORT-5]. Keeps other finalizers.
[[nodiscard]] std::string finalizer_patch(const LogicalVolume& object);

// Removes the reconciler's finalizer and keeps the others.
[[nodiscard]] std::string finalizer_removal_patch(const LogicalVolume& object);

// Sets the fields of VolumeStatus, and keeps other status fields.
[[nodiscard]] std::string status_patch(const LogicalVolume& object, const VolumeStatus& status);

}  // namespace lvmd::reconciler::kube_store
