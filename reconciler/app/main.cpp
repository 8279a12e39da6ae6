#include <pthread.h>

#include <csignal>
#include <memory>

#include "lib/base/log.hpp"
#include "lib/base/result.hpp"
#include "lib/base/this_process.hpp"
#include "lib/client/lvmd_client.hpp"
#include "lib/http/endpoint.hpp"
#include "lib/kube/kubeconfig.hpp"
#include "reconciler/app/controller.hpp"
#include "reconciler/app/metrics.hpp"
#include "reconciler/app/options.hpp"
#include "reconciler/moves/move_controller.hpp"
#include "reconciler/stores/directory/directory_store.hpp"
#include "reconciler/stores/kube/kube_store.hpp"

namespace lvmd::reconciler {
namespace {

struct Stores {
  std::unique_ptr<VolumeStore> volumes;
  // Null without --online-snapshots.
  std::unique_ptr<SnapshotCatalog> catalog{};
  // Null without --online-snapshots, and for the directory store.
  std::unique_ptr<BackupLocationStore> backup_locations{};
};

Result<kube::KubeOptions> kube_access(const Options& options) {
  Result<kube::KubeOptions> access = kube::KubeOptions{.server = options.kube_server,
                                                       .token_file = options.kube_token_file,
                                                       .ca = {.file = options.kube_ca_file}};
  if (!options.kubeconfig.empty()) access = kube::read_kubeconfig(options.kubeconfig);
  if (access) access->node_name = options.node_name;
  return access;
}

Result<Stores> open_kube_stores(const Options& options) {
  const auto access = kube_access(options);
  RETURN_IF_ERROR(access);
  ASSIGN_OR_RETURN(auto volumes, kube_store::open_kube_store(*access));
  if (!options.online_snapshots) return Stores{.volumes = std::move(volumes)};
  ASSIGN_OR_RETURN(auto catalog, kube_store::open_snapshot_catalog(*access));
  ASSIGN_OR_RETURN(auto backup_locations, kube_store::open_backup_location_store(*access));
  return Stores{.volumes = std::move(volumes),
                .catalog = std::move(catalog),
                .backup_locations = std::move(backup_locations)};
}

Result<Stores> open_stores(const Options& options) {
  if (options.store == StoreKind::kKube) return open_kube_stores(options);
  ASSIGN_OR_RETURN(auto store,
                   directory::DirectoryStore::open({.directory = options.manifests,
                                                    .state_directory = options.state_directory,
                                                    .delete_after = options.delete_after,
                                                    .node_name = options.node_name}));
  return Stores{.volumes = std::move(store),
                .catalog = options.online_snapshots ? directory::make_snapshot_catalog() : nullptr};
}

// Call it before any thread starts. Threads inherit the mask, so only sigwait receives the signals.
sigset_t block_signals() {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  sigaddset(&signals, SIGINT);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  return signals;
}

// Null without --listen-address.
Result<std::unique_ptr<http::Endpoint>> open_endpoint(const Options& options,
                                                      const Controller& runner) {
  if (options.listen_address.empty()) return nullptr;
  ASSIGN_OR_RETURN(auto listener, http::listen_at(options.listen_address));
  return http::Endpoint::open(
      std::move(listener.fd),
      make_pages({.is_store_ready = [&runner] { return runner.is_store_ready(); },
                  .is_lvmd_connected = [&runner] { return runner.is_lvmd_connected(); },
                  .metrics = [&runner, node = options.node_name] { return runner.metrics(node); },
                  .orphans = [&runner] { return runner.orphans(); }}));
}

// Null without --move-address.
Result<std::unique_ptr<MoveController>> open_moves(const Options& options, VolumeStore& store,
                                                   client::VolumeService& service) {
  if (options.move_address.empty()) return nullptr;
  static_cast<void>(std::signal(SIGPIPE, SIG_IGN));
  ASSIGN_OR_RETURN(const auto access, kube_access(options));
  ASSIGN_OR_RETURN(auto identity, TlsIdentity::generate());
  ASSIGN_OR_RETURN(auto stop, kube::StopSignal::open());
  return std::make_unique<MoveController>(
      MoveController::Setup{access, options.lvmd_socket, options.move_address}, store, service,
      std::move(identity), std::move(stop));
}

Status run(const Options& options, const sigset_t& signals) {
  ASSIGN_OR_RETURN(const auto stores, open_stores(options));
  const auto service = client::make_lvmd_client(options.lvmd_socket, client::kCallTimeout,
                                                !options.move_address.empty());
  ASSIGN_OR_RETURN(const auto moves, open_moves(options, *stores.volumes, *service));
  const auto transfers = client::make_transfer_client(options.lvmd_socket);
  const auto uses = client::make_volume_use_client(options.lvmd_socket);
  Controller runner{*stores.volumes,
                    *service,
                    options.dry_run ? Mode::kDryRun : Mode::kAct,
                    {.remove_after = options.remove_orphans_after},
                    {.transfers = transfers.get(),
                     .catalog = stores.catalog.get(),
                     .gate = options.restore_gate,
                     .backup_locations = stores.backup_locations.get()},
                    uses.get()};
  if (moves) runner.set_listener([&moves](const Key& key) { moves->changed(key); });
  RETURN_IF_ERROR(runner.start());
  const auto endpoint = open_endpoint(options, runner);
  RETURN_IF_ERROR(endpoint);
  log::notice(fmt::format("started, version {}, node {}, lvmd at {}", LVMD_VERSION,
                          options.node_name, options.lvmd_socket));
  int signal = 0;
  sigwait(&signals, &signal);
  log::notice("stopping");
  runner.stop();
  return {};
}

}  // namespace
}  // namespace lvmd::reconciler

int main(int argc, char** argv) {
  using namespace lvmd;
  const auto options = reconciler::parse_options(argc, argv);
  if (!options) return options.error();
  limit_heap();
  log::init("lvmd-reconciler", options->log_level);
  const sigset_t signals = reconciler::block_signals();
  const Status done = reconciler::run(*options, signals);
  if (done) return 0;
  log::error(describe(done.error()));
  return 1;
}
