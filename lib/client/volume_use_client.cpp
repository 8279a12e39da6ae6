#include <memory>

#include "lib/client/connection.hpp"
#include "lib/client/lvmd_client.hpp"
#include "lvmd/v1/mount.grpc.pb.h"

namespace lvmd::client {
namespace {

VolumeUses to_uses(const v1::VolumesInUse& message) {
  VolumeUses uses{.csi_driver = message.csi_driver()};
  for (const v1::VolumeInUse& volume : message.volumes()) {
    // The name is the volume ID of one object. If two volume groups have it, the CSI driver refuses
    // both.
    VolumeUse& use = uses.volumes[volume.name()];
    use.staged = use.staged || volume.staged();
    use.publications += volume.publications();
    for (const v1::FailedCall& failure : volume.failures())
      use.failures.push_back(
          {.call = failure.call(), .reason = failure.reason(), .message = failure.message()});
  }
  return uses;
}

class VolumeUseClient final : public VolumeUseService {
 public:
  explicit VolumeUseClient(const std::string& socket_path)
      : lvmd_(socket_path, kCallTimeout), mounts_(lvmd_.stub<v1::MountService>()) {}

  Status watch(const Callback& callback) override {
    return lvmd_.watch_stream<v1::VolumesInUse>(
        [&](grpc::ClientContext& context) {
          return mounts_->Watch(&context, v1::WatchMountsRequest{});
        },
        [&](const v1::VolumesInUse& message, grpc::ClientContext& /*context*/) {
          callback(to_uses(message));
        });
  }

  void stop() override { lvmd_.cancel_all(); }

 private:
  Connection lvmd_;
  std::unique_ptr<v1::MountService::Stub> mounts_;
};

}  // namespace

std::unique_ptr<VolumeUseService> make_volume_use_client(const std::string& socket_path) {
  return std::make_unique<VolumeUseClient>(socket_path);
}

}  // namespace lvmd::client
