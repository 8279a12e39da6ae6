#include <pthread.h>

#include <chrono>
#include <csignal>
#include <cstdlib>
#include <iostream>
#include <memory>
#include <thread>

#include "csi_controller/app/metrics.hpp"
#include "csi_controller/app/options.hpp"
#include "csi_controller/app/sidecar_server.hpp"
#include "csi_controller/controllers/node_cleanup.hpp"
#include "csi_controller/controllers/protection.hpp"
#include "csi_controller/controllers/schedule/schedule_run.hpp"
#include "csi_controller/kube/kube_object_store.hpp"
#include "csi_controller/service/controller_service.hpp"
#include "csi_controller/service/identity_service.hpp"
#include "lib/base/log.hpp"
#include "lib/base/result.hpp"
#include "lib/base/this_process.hpp"
#include "lib/http/endpoint.hpp"
#include "lib/kube/kubeconfig.hpp"

namespace lvmd::controller {
namespace {

using kube::KubeOptions;

constexpr const char* kProgram = "csi-controller";
// How long shutdown waits for running calls. Those that wait for a node are cancelled immediately.
constexpr std::chrono::seconds kShutdownTimeout{1};

// Call this before any thread starts. Threads inherit the mask, so only sigwait gets the signals.
sigset_t block_signals() {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  sigaddset(&signals, SIGINT);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  return signals;
}

Result<KubeOptions> access_of(const Options& options) {
  Result<KubeOptions> access = KubeOptions{.server = options.kube_server,
                                           .token_file = options.kube_token_file,
                                           .ca = {.file = options.kube_ca_file}};
  if (!options.kubeconfig.empty()) access = kube::read_kubeconfig(options.kubeconfig);
  if (access) access->user_agent = kProgram;
  return access;
}

Result<std::unique_ptr<http::Endpoint>> open_endpoint(const std::string& address,
                                                      http::Pages pages) {
  if (address.empty()) return nullptr;
  ASSIGN_OR_RETURN(auto listener, http::listen_at(address));
  return http::Endpoint::open(std::move(listener.fd), std::move(pages));
}

// A signal may end the run at any time. The process is PID 1 in its container, so the kernel
// delivers SIGTERM only if there is a handler.
Status run_once(const Options& options, const Schedule& schedule) {
  static_cast<void>(std::signal(SIGTERM, [](int /*signal*/) { std::_Exit(1); }));
  ASSIGN_OR_RETURN(const auto access, access_of(options));
  ASSIGN_OR_RETURN(const auto stop, kube::StopSignal::open());
  kube::HttpClient http{access, stop.fd()};
  return run_schedule(http, options.controller.driver.group(), schedule);
}

Status run(const Options& options, const sigset_t& signals) {
  ASSIGN_OR_RETURN(const auto access, access_of(options));
  const Driver& driver = options.controller.driver;
  ASSIGN_OR_RETURN(auto stop_moves, kube::StopSignal::open());
  MoveRunner moves{access, std::move(stop_moves)};
  const auto notify_moves = [&moves](const std::string& name) { moves.volume_changed(name); };
  const auto make_protector = [](ObjectStore& objects) {
    return std::make_unique<Protector>(objects);
  };
  ASSIGN_OR_RETURN(const auto store,
                   open_object_store(access, driver, notify_moves, make_protector));
  ASSIGN_OR_RETURN(auto stop_reading, kube::StopSignal::open());
  const BackupAges ages{access, std::move(stop_reading), driver.group(), options.schedules};
  Metrics metrics{&ages, options.runs_moves ? &moves : nullptr};
  CallRunner runner{
      [&metrics](std::string_view method, Code code, std::chrono::nanoseconds duration) {
        metrics.call_ended(method, code, duration);
      }};
  IdentityService identity{runner, *store, driver, LVMD_VERSION};
  ControllerService controller{runner, *store, options.controller};
  const auto endpoint = open_endpoint(options.listen_address, make_pages(*store, metrics));
  RETURN_IF_ERROR(endpoint);
  ASSIGN_OR_RETURN(const auto server, serve_sidecars(options.csi_socket, {&identity, &controller}));
  log::notice(fmt::format("started, version {}, driver {}, socket {}", LVMD_VERSION, driver.name,
                          options.csi_socket));
  const std::jthread cleanup{
      [&](const std::stop_token& stop) { NodeCleanup{*store, options.cleanup}.run(stop); }};
  const std::jthread mover{[&](const std::stop_token& stop) {
    if (options.runs_moves) moves.run(*store, stop);
  }};
  int signal = 0;
  sigwait(&signals, &signal);
  log::notice("stopping");
  store->stop();
  server->Shutdown(std::chrono::system_clock::now() + kShutdownTimeout);
  return {};
}

}  // namespace
}  // namespace lvmd::controller

int main(int argc, char** argv) {
  using namespace lvmd;
  const auto options = controller::parse_options(argc, argv, std::cout, std::cerr);
  if (!options) return options.error();
  limit_heap();
  log::init(controller::kProgram, options->log_level);
  const Status done = options->schedule_to_run
                          ? controller::run_once(*options, *options->schedule_to_run)
                          : controller::run(*options, controller::block_signals());
  if (done) return 0;
  log::error(describe(done.error()));
  return 1;
}
