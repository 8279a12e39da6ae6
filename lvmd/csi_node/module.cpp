#include "lvmd/csi_node/module.hpp"

#include <fmt/format.h>

#include <string>
#include <utility>

#include "csi.grpc.pb.h"
#include "lib/base/log.hpp"
#include "lvmd/csi_node/node_name.hpp"
#include "lvmd/csi_node/node_service.hpp"
#include "lvmd/ipc/version.hpp"
#include "lvmd/server/rpc.hpp"
#include "pluginregistration.grpc.pb.h"

namespace lvmd::csi_node {
namespace {

// Reports the driver's name, capabilities and readiness [P-CSI-4, P-CSI-5].
class IdentityService final : public ::csi::v1::Identity::CallbackService {
 public:
  // The references must outlive the service.
  IdentityService(server::Host& host, std::string driver_name, const server::HealthSource& health)
      : host_(host), driver_name_(std::move(driver_name)), health_(health) {}

  server::UnaryReactor* GetPluginInfo(server::Context* context,
                                      const ::csi::v1::GetPluginInfoRequest* request,
                                      ::csi::v1::GetPluginInfoResponse* response) override;
  server::UnaryReactor* GetPluginCapabilities(
      server::Context* context, const ::csi::v1::GetPluginCapabilitiesRequest* request,
      ::csi::v1::GetPluginCapabilitiesResponse* response) override;
  server::UnaryReactor* Probe(server::Context* context, const ::csi::v1::ProbeRequest* request,
                              ::csi::v1::ProbeResponse* response) override;

 private:
  server::Host& host_;
  const std::string driver_name_;
  const server::HealthSource& health_;
};

using ::csi::v1::PluginCapability;

server::UnaryReactor* IdentityService::GetPluginInfo(
    server::Context* context, const ::csi::v1::GetPluginInfoRequest* /*request*/,
    ::csi::v1::GetPluginInfoResponse* response) {
  const auto record = host_.record("GetPluginInfo", *context, log::Priority::kDebug);
  return server::guarded(*context, record, [&] {
    response->set_name(driver_name_);
    response->set_vendor_version(std::string{ipc::version()});
    return server::respond(*context, record, {});
  });
}

server::UnaryReactor* IdentityService::GetPluginCapabilities(
    server::Context* context, const ::csi::v1::GetPluginCapabilitiesRequest* /*request*/,
    ::csi::v1::GetPluginCapabilitiesResponse* response) {
  const auto record = host_.record("GetPluginCapabilities", *context, log::Priority::kDebug);
  return server::guarded(*context, record, [&] {
    response->add_capabilities()->mutable_service()->set_type(
        PluginCapability::Service::VOLUME_ACCESSIBILITY_CONSTRAINTS);
    response->add_capabilities()->mutable_volume_expansion()->set_type(
        PluginCapability::VolumeExpansion::ONLINE);
    return server::respond(*context, record, {});
  });
}

server::UnaryReactor* IdentityService::Probe(server::Context* context,
                                             const ::csi::v1::ProbeRequest* /*request*/,
                                             ::csi::v1::ProbeResponse* response) {
  const auto record = host_.record("Probe", *context, log::Priority::kDebug);
  return server::guarded(*context, record, [&] {
    const auto report = health_.check("");
    if (!report) return server::respond(*context, record, std::unexpected(report.error()));
    response->mutable_ready()->set_value(report->serves);
    return server::respond(*context, record, {});
  });
}

// Lets kubelet discover the driver [P-CSI-3].
class RegistrationService final : public ::pluginregistration::Registration::CallbackService {
 public:
  // `host` and `node_name` must outlive the service.
  RegistrationService(server::Host& host, const internal::CsiSetup& setup, NodeName& node_name);

  server::UnaryReactor* GetInfo(server::Context* context,
                                const ::pluginregistration::InfoRequest* request,
                                ::pluginregistration::PluginInfo* response) override;
  server::UnaryReactor* NotifyRegistrationStatus(
      server::Context* context, const ::pluginregistration::RegistrationStatus* request,
      ::pluginregistration::RegistrationStatusResponse* response) override;

 private:
  server::Host& host_;
  NodeName& node_name_;
  const ::pluginregistration::PluginInfo info_;
};

// The CSI version to announce. kubelet accepts any 1.x.
constexpr const char* kSpecificationVersion = "1.0.0";

::pluginregistration::PluginInfo plugin_info(const internal::CsiSetup& setup) {
  ::pluginregistration::PluginInfo info;
  info.set_type("CSIPlugin");
  info.set_name(setup.driver_name());
  info.set_endpoint(setup.endpoint());
  info.add_supported_versions(kSpecificationVersion);
  return info;
}

RegistrationService::RegistrationService(server::Host& host, const internal::CsiSetup& setup,
                                         NodeName& node_name)
    : host_(host), node_name_(node_name), info_(plugin_info(setup)) {}

server::UnaryReactor* RegistrationService::GetInfo(
    server::Context* context, const ::pluginregistration::InfoRequest* /*request*/,
    ::pluginregistration::PluginInfo* response) {
  const auto record = host_.record("GetInfo", *context, log::Priority::kDebug);
  return server::guarded(*context, record, [&] {
    node_name_.refresh();
    *response = info_;
    return server::respond(*context, record, {});
  });
}

server::UnaryReactor* RegistrationService::NotifyRegistrationStatus(
    server::Context* context, const ::pluginregistration::RegistrationStatus* request,
    ::pluginregistration::RegistrationStatusResponse* /*response*/) {
  const auto record = host_.record("NotifyRegistrationStatus", *context, log::Priority::kDebug);
  return server::guarded(*context, record, [&] {
    if (request->plugin_registered())
      log::notice(fmt::format("kubelet has registered the CSI driver {}", info_.name()));
    else
      log::error(
          fmt::format("kubelet has refused the CSI driver {}: {}", info_.name(), request->error()));
    return server::respond(*context, record, {});
  });
}

class CsiModule final : public ServerModule {
 public:
  CsiModule(const NodeContext& context, const internal::CsiSetup& setup,
            server::HealthSource& health)
      : name_(setup.node_name(), health),
        identity_(context.host, setup.driver_name(), health),
        node_(context, setup, health, name_),
        registration_(context.host, setup, name_) {}

  server::HealthSource& health() override { return name_; }

  std::vector<grpc::Service*> services(server::SocketKind kind) override {
    if (kind == server::SocketKind::kCsi) return {&identity_, &node_};
    if (kind == server::SocketKind::kRegistration) return {&registration_};
    return {};
  }

 private:
  NodeName name_;
  IdentityService identity_;
  NodeService node_;
  RegistrationService registration_;
};

}  // namespace

std::unique_ptr<ServerModule> make_server_module(server::Host& host,
                                                 const internal::ServerSetup& setup,
                                                 server::HealthSource& health,
                                                 volumes::Backend& backend,
                                                 mounts::ServerModule& mounts) {
  const NodeContext context{.host = host,
                            .backend = backend,
                            .mounters = mounts.mounters(),
                            .failures = mounts.call_failures()};
  return std::make_unique<CsiModule>(context, setup.csi(), health);
}

}  // namespace lvmd::csi_node
