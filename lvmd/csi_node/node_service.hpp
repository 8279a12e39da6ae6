// Implements csi.v1.Node, which kubelet calls [P-CSI-6, P-CSI-20 to P-CSI-29]. The service
// validates each call and hands the work to a separate lvmd-mounter process (a mounter).
#pragma once

#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>

#include "csi.grpc.pb.h"
#include "internal/control.pb.h"
#include "lvmd/csi_node/node_checks.hpp"
#include "lvmd/csi_node/node_name.hpp"
#include "lvmd/filesystem/paths/kubelet_target.hpp"
#include "lvmd/mounts/service/call_failures.hpp"
#include "lvmd/mounts/service/mounter_client.hpp"
#include "lvmd/server/health_service.hpp"
#include "lvmd/server/host.hpp"
#include "lvmd/server/pending_call.hpp"
#include "lvmd/server/rpc.hpp"
#include "lvmd/volumes/service/backend.hpp"
#include "lvmd/volumes/service/volume_device.hpp"

namespace lvmd::csi_node {

// Allows one call at a time per volume, so that calls cannot undo each other [P-CSI-21].
// Thread-safe.
class VolumeCalls {
 public:
  // Returns false if a call for the volume is already in progress.
  [[nodiscard]] bool begin(const std::string& volume) {
    const std::lock_guard lock{mutex_};
    return volumes_.insert(volume).second;
  }
  void end(const std::string& volume) {
    const std::lock_guard lock{mutex_};
    volumes_.erase(volume);
  }

 private:
  std::mutex mutex_;
  std::set<std::string> volumes_;
};

// The dependencies of the service. All must outlive it, and `failures` must outlive `mounters`.
struct NodeContext {
  server::Host& host;
  volumes::Backend& backend;
  mounts::MounterClient& mounters;
  mounts::CallFailures& failures;
};

class NodeService final : public ::csi::v1::Node::CallbackService {
 public:
  // `health` and `name` must outlive the service.
  NodeService(const NodeContext& context, const internal::CsiSetup& setup,
              const server::HealthSource& health, NodeName& name);

  server::UnaryReactor* NodeStageVolume(server::Context* context,
                                        const ::csi::v1::NodeStageVolumeRequest* request,
                                        ::csi::v1::NodeStageVolumeResponse* response) override;
  server::UnaryReactor* NodeUnstageVolume(server::Context* context,
                                          const ::csi::v1::NodeUnstageVolumeRequest* request,
                                          ::csi::v1::NodeUnstageVolumeResponse* response) override;
  server::UnaryReactor* NodePublishVolume(server::Context* context,
                                          const ::csi::v1::NodePublishVolumeRequest* request,
                                          ::csi::v1::NodePublishVolumeResponse* response) override;
  server::UnaryReactor* NodeUnpublishVolume(
      server::Context* context, const ::csi::v1::NodeUnpublishVolumeRequest* request,
      ::csi::v1::NodeUnpublishVolumeResponse* response) override;
  server::UnaryReactor* NodeGetVolumeStats(
      server::Context* context, const ::csi::v1::NodeGetVolumeStatsRequest* request,
      ::csi::v1::NodeGetVolumeStatsResponse* response) override;
  server::UnaryReactor* NodeExpandVolume(server::Context* context,
                                         const ::csi::v1::NodeExpandVolumeRequest* request,
                                         ::csi::v1::NodeExpandVolumeResponse* response) override;
  server::UnaryReactor* NodeGetCapabilities(
      server::Context* context, const ::csi::v1::NodeGetCapabilitiesRequest* request,
      ::csi::v1::NodeGetCapabilitiesResponse* response) override;
  server::UnaryReactor* NodeGetInfo(server::Context* context,
                                    const ::csi::v1::NodeGetInfoRequest* request,
                                    ::csi::v1::NodeGetInfoResponse* response) override;
  server::UnaryReactor* NodeGetVolumeHealth(
      server::Context* context, const ::csi::v1::NodeGetVolumeHealthRequest* request,
      ::csi::v1::NodeGetVolumeHealthResponse* response) override;
  server::UnaryReactor* NodeGetStorageHealth(
      server::Context* context, const ::csi::v1::NodeGetStorageHealthRequest* request,
      ::csi::v1::NodeGetStorageHealthResponse* response) override;

 private:
  using MountCall = server::PendingCall<internal::MountReply>;

  // Looks up the volume and adds its device to the job. Returns nullopt for an unmount.
  [[nodiscard]] Result<std::optional<volumes::ResolvedVolume>> find_volume(NodeCall& call) const;
  // Handles a mutating call, and records its failure in `failures_`.
  template <typename Request>
  server::UnaryReactor* change(server::Context& context, std::string_view method,
                               mounts::CsiCall kind, const Request& request, MountCall::Fill fill);
  // Starts a mounter for the call, unless another call for the volume is in progress.
  server::UnaryReactor* start(server::Context& context, const server::CallRecord& record,
                              mounts::CsiCall kind, NodeCall call, MountCall::Fill fill);
  // Starts a mounter that reads the usage of a mount. `convert` maps its result to that of the RPC.
  server::UnaryReactor* read_usage(server::Context& context, const server::CallRecord& record,
                                   internal::MountJob job, MountCall::Fill fill,
                                   mounts::MountResult (*convert)(mounts::MountResult));
  // Records and returns the error of a mutating call that fails before a mounter starts.
  server::UnaryReactor* refuse(server::Context& context, const server::CallRecord& record,
                               mounts::CsiCall kind, const NodeCall& call, const Error& error);

  server::Host& host_;
  volumes::Backend& backend_;
  mounts::MounterClient& mounters_;
  mounts::CallFailures& failures_;
  const server::HealthSource& health_;
  const filesystem::KubeletRoot root_;
  NodeName& name_;
  const std::int64_t max_volumes_;
  // Shared with the mounters' callbacks, which may run after the destruction of the service.
  const std::shared_ptr<VolumeCalls> calls_ = std::make_shared<VolumeCalls>();
};

}  // namespace lvmd::csi_node
