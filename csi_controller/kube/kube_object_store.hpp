// Implements ObjectStore with a Kubernetes API server. See the C-KUBE rules in
// docs/internals/csi.md, and R-KUBE-3 to R-KUBE-7, R-KUBE-11, R-KUBE-14 and R-KUBE-15 in
// docs/internals/reconciler.md.
#pragma once

#include <functional>
#include <memory>

#include "csi_controller/service/driver.hpp"
#include "csi_controller/service/object_store.hpp"
#include "csi_controller/service/persistent_volumes.hpp"
#include "lib/base/result.hpp"
#include "lib/kube/kubeconfig.hpp"

namespace lvmd::controller {

// Gets the name of each changed or deleted LogicalVolume that is the source or the target of a
// move.
using MoveListener = std::function<void(const std::string&)>;

// The store outlives the controller, but is not usable before this function has returned.
using MakeController = std::function<std::unique_ptr<PersistentVolumeController>(ObjectStore&)>;

// Starts to list and watch in the background, and retries while the API server is unavailable.
// Also runs the controller that `make_controller` returns, if that is set.
[[nodiscard]] Result<std::unique_ptr<ObjectStore>> open_object_store(
    const kube::KubeOptions& options, const Driver& driver, MoveListener listener = {},
    const MakeController& make_controller = {});

}  // namespace lvmd::controller
