#include "lvmd/mounts/service/module.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "lib/base/reason.hpp"
#include "lvmd/ipc/convert.hpp"
#include "lvmd/mounts/service/content_record.hpp"
#include "lvmd/mounts/service/mount_checks.hpp"
#include "lvmd/mounts/service/use_watch.hpp"
#include "lvmd/server/broadcast.hpp"
#include "lvmd/server/latest_stream.hpp"
#include "lvmd/server/pending_call.hpp"
#include "lvmd/server/rpc.hpp"
#include "lvmd/v1/mount.grpc.pb.h"
#include "lvmd/volumes/service/change_call.hpp"

namespace lvmd::mounts {
namespace {

class MountService final : public v1::MountService::CallbackService {
 public:
  // Mounts are allowed only below `roots`. The references must outlive the service.
  MountService(server::Host& host, volumes::Backend& backend, MounterClient& mounters,
               server::Broadcast<v1::VolumesInUse>& uses, std::vector<std::string> roots)
      : host_(host),
        backend_(backend),
        mounters_(mounters),
        uses_(uses),
        roots_(std::move(roots)) {}

  server::UnaryReactor* Mount(server::Context* context, const v1::MountRequest* request,
                              v1::MountResponse* response) override;
  server::UnaryReactor* Unmount(server::Context* context, const v1::UnmountRequest* request,
                                v1::UnmountResponse* response) override;
  server::UnaryReactor* ListMounts(server::Context* context, const v1::ListMountsRequest* request,
                                   v1::ListMountsResponse* response) override;
  server::UnaryReactor* GrowFileSystem(server::Context* context,
                                       const v1::GrowFileSystemRequest* request,
                                       v1::GrowFileSystemResponse* response) override;
  server::UnaryReactor* GetUsage(server::Context* context, const v1::GetUsageRequest* request,
                                 v1::GetUsageResponse* response) override;
  server::UnaryReactor* ChangePassphrase(server::Context* context,
                                         const v1::ChangePassphraseRequest* request,
                                         v1::ChangePassphraseResponse* response) override;
  grpc::ServerWriteReactor<v1::VolumesInUse>* Watch(server::Context* context,
                                                    const v1::WatchMountsRequest* request) override;

 private:
  using MountCall = server::PendingCall<internal::MountReply>;

  template <typename Request>
  server::UnaryReactor* checked_call(server::Context& context, server::CallRecord record,
                                     const Request& request, MountCall::Fill fill);
  server::UnaryReactor* submit(server::Context& context, const server::CallRecord& record,
                               internal::MountJob job, MountCall::Fill fill);

  server::Host& host_;
  volumes::Backend& backend_;
  MounterClient& mounters_;
  server::Broadcast<v1::VolumesInUse>& uses_;
  const std::vector<std::string> roots_;
};

server::UnaryReactor* MountService::submit(server::Context& context,
                                           const server::CallRecord& record, internal::MountJob job,
                                           MountCall::Fill fill) {
  if (auto begun = host_.begin_call(); !begun) return respond(context, record, begun);
  auto* const call = new MountCall{record, std::move(fill), host_.calls()};
  submit_and_record(backend_, mounters_, std::move(job), call->completion());
  return call;
}

template <typename Request>
server::UnaryReactor* MountService::checked_call(server::Context& context,
                                                 server::CallRecord record, const Request& request,
                                                 MountCall::Fill fill) {
  return guarded(context, record, [&]() -> server::UnaryReactor* {
    record.set_volume(request.name());
    const auto catalog = backend_.catalog();
    auto checked = check(*catalog, roots_, request);
    if (!checked) return respond(context, record, std::unexpected(checked.error()));
    if (checked->device_class != nullptr)
      record.set_volume_group(checked->device_class->volume_group);
    if (auto filled =
            fill_in_device(*catalog, backend_.read_model(), volumes::caller_of(record), *checked);
        !filled)
      return respond(context, record, filled);
    return submit(context, record, std::move(checked->job), std::move(fill));
  });
}

server::UnaryReactor* MountService::Mount(server::Context* context, const v1::MountRequest* request,
                                          v1::MountResponse* response) {
  return checked_call(*context, host_.record("Mount", *context, log::Priority::kInfo), *request,
                      [this, response](const internal::MountReply& reply) {
                        if (!reply.mounts().mounts().empty())
                          *response->mutable_mount() =
                              to_message(*backend_.catalog(), reply.mounts().mounts(0));
                      });
}

server::UnaryReactor* MountService::Unmount(server::Context* context,
                                            const v1::UnmountRequest* request,
                                            v1::UnmountResponse* response) {
  return checked_call(*context, host_.record("Unmount", *context, log::Priority::kInfo), *request,
                      [response](const internal::MountReply& reply) {
                        for (const internal::MountedVolume& mount : reply.mounts().mounts())
                          response->add_targets(mount.target());
                      });
}

server::UnaryReactor* MountService::ListMounts(server::Context* context,
                                               const v1::ListMountsRequest* /*request*/,
                                               v1::ListMountsResponse* response) {
  const server::CallRecord record = host_.record("ListMounts", *context, log::Priority::kDebug);
  return guarded(*context, record, [&] {
    internal::MountJob job;
    job.mutable_list();
    return submit(*context, record, std::move(job),
                  [this, response](const internal::MountReply& reply) {
                    const auto catalog = backend_.catalog();
                    for (const internal::MountedVolume& mount : reply.mounts().mounts())
                      *response->add_mounts() = to_message(*catalog, mount);
                  });
  });
}

server::UnaryReactor* MountService::GrowFileSystem(server::Context* context,
                                                   const v1::GrowFileSystemRequest* request,
                                                   v1::GrowFileSystemResponse* response) {
  return checked_call(*context, host_.record("GrowFileSystem", *context, log::Priority::kInfo),
                      *request,
                      [response](const internal::MountReply& reply) { *response = reply.grown(); });
}

server::UnaryReactor* MountService::GetUsage(server::Context* context,
                                             const v1::GetUsageRequest* request,
                                             v1::GetUsageResponse* response) {
  return checked_call(*context, host_.record("GetUsage", *context, log::Priority::kDebug), *request,
                      [response](const internal::MountReply& reply) { *response = reply.usage(); });
}

server::UnaryReactor* MountService::ChangePassphrase(server::Context* context,
                                                     const v1::ChangePassphraseRequest* request,
                                                     v1::ChangePassphraseResponse* /*response*/) {
  return checked_call(*context, host_.record("ChangePassphrase", *context, log::Priority::kInfo),
                      *request, [](const internal::MountReply& /*reply*/) {});
}

grpc::ServerWriteReactor<v1::VolumesInUse>* MountService::Watch(
    server::Context* context, const v1::WatchMountsRequest* /*request*/) {
  return new server::LatestStream<v1::VolumesInUse>{
      uses_, host_.record("WatchMounts", *context, log::Priority::kDebug), host_.streams()};
}

std::optional<filesystem::KubeletRoot> kubelet_of(const internal::ServerSetup& setup) {
  if (!setup.has_csi()) return std::nullopt;
  return filesystem::KubeletRoot{.path = setup.csi().kubelet_root(),
                                 .driver = setup.csi().driver_name()};
}

bool has_group(const volumes::Backend& backend, std::string_view volume_group) {
  const auto catalog = backend.catalog();
  return std::ranges::contains(catalog->device_classes, volume_group,
                               &model::DeviceClass::volume_group);
}

// A job that names no volume counts for every volume group.
std::string describe_waits(std::vector<MounterClient::Job> jobs,
                           const volumes::ReadModel& read_model, std::string_view volume_group) {
  std::erase_if(jobs, [&](const MounterClient::Job& job) {
    if (!job.volume_group.empty()) return job.volume_group != volume_group;
    const auto group = read_model.group(volume_group);
    return !job.volume.empty() && group && (*group)->find(job.volume) == nullptr;
  });
  if (jobs.empty()) return {};
  if (jobs.size() == 1) return jobs.front().warning();
  return fmt::format("{}; see the log for {} more slow mount operations", jobs.front().warning(),
                     jobs.size() - 1);
}

class ServerModuleImpl final : public ServerModule {
 public:
  ServerModuleImpl(server::Host& host, const internal::ServerSetup& setup,
                   volumes::Backend& backend)
      : backend_(backend),
        mounters_([&host](const internal::ChildEvent& event) { return host.send(event); }),
        uses_(kubelet_of(setup), failures_,
              [&backend](std::string_view group) { return has_group(backend, group); }),
        service_(host, backend, mounters_, uses_.feed(),
                 {setup.mount_roots().begin(), setup.mount_roots().end()}) {}

  MounterClient& mounters() override { return mounters_; }
  CallFailures& call_failures() override { return failures_; }

  std::vector<grpc::Service*> services(server::SocketKind kind) override {
    if (kind != server::SocketKind::kFull) return {};
    return {&service_};
  }
  Status start() override {
    RETURN_IF_ERROR(uses_.start());
    backend_.health().set_mount_warning([this](std::string_view volume_group) {
      return describe_waits(mounters_.slow_jobs(), backend_.read_model(), volume_group);
    });
    return mounters_.open();
  }

  Result<bool> handle(server::SupervisorFrame& frame) override {
    const internal::ControlFrame& message = frame.message;
    if (message.has_mounter_refused()) {
      mounters_.refused(message.mounter_refused().number(),
                        ipc::from_proto(message.mounter_refused().error()));
      return true;
    }
    if (!message.has_mounter_started()) return false;
    ASSIGN_OR_RETURN(auto channel, server::extract_channel(frame));
    mounters_.started(message.mounter_started().number(), std::move(channel));
    return true;
  }

  Status reconfigure(const internal::Configuration& /*configuration*/) override {
    uses_.refresh();
    return {};
  }

  // A mount may take minutes, or hang. Its mounter finishes it without the server.
  void stop(const Error& reason) override {
    uses_.feed().end(reason);
    mounters_.end(make_error(Code::kUnavailable,
                             "lvmd is stopping; operations in progress continue: retry the call "
                             "after lvmd restarts to get the result")
                      .because(reason::kStopping));
  }
  void detach() override {
    backend_.health().set_mount_warning(nullptr);
    uses_.stop();
  }

 private:
  volumes::Backend& backend_;
  // Declared before the mounters, because their callbacks record failures.
  CallFailures failures_;
  MounterClient mounters_;
  UseWatch uses_;
  MountService service_;
};

}  // namespace

std::unique_ptr<ServerModule> make_server_module(server::Host& host,
                                                 const internal::ServerSetup& setup,
                                                 volumes::Backend& backend) {
  return std::make_unique<ServerModuleImpl>(host, setup, backend);
}

}  // namespace lvmd::mounts
