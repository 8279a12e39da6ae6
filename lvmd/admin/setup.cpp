// `lvmctl setup` checks the host, runs the plans for the storage and for the service, and waits
// until lvmd is healthy.
#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <thread>

#include "lib/base/state_directory.hpp"
#include "lib/cli/terminal.hpp"
#include "lib/client/connection.hpp"
#include "lvmd/admin/commands.hpp"
#include "lvmd/admin/plan/service_plan.hpp"
#include "lvmd/admin/plan/storage_plan.hpp"
#include "lvmd/v1/status.grpc.pb.h"

namespace lvmd::admin {
namespace {

ServiceState read_service(bool has_config) {
  return {.has_config = has_config,
          .is_active = cli::unit_property(kService, "ActiveState") == "active",
          .is_enabled = cli::unit_property(kService, "UnitFileState") == "enabled",
          .program = cli::lvmd_program()};
}

Status check_host(const std::string& socket_path, const Settings& settings,
                  const ServiceState& service) {
  if (cli::unit_property("lvmd.socket", "LoadState") != "loaded")
    return fail(
        Code::kFailedPrecondition,
        "systemd does not know lvmd's units: install the package lvmd on a host that runs systemd");
  // Starting a socket unit would take the path from the process that listens on it.
  const bool is_taken = !service.is_active &&
                        cli::unit_property("lvmd.socket", "ActiveState") != "active" &&
                        cli::try_connect(socket_path) == 0;
  // TopoLVM's node plugin may have lvmd embedded, and then has only this socket.
  const bool has_plugin =
      !service.is_active && settings.csi &&
      cli::try_connect(fmt::format("{}/plugins/{}/node/csi-topolvm.sock",
                                   settings.csi->kubelet_root, settings.csi->driver_name)) == 0;
  if (is_taken || has_plugin || cli::is_service_foreign())
    return fail(Code::kFailedPrecondition,
                "TopoLVM is installed on this host: run `lvmctl doctor`, and follow the migration "
                "guide of lvmd's manual");
  std::error_code ignored;
  if (const std::string path = "/dev/" + settings.volume_group;
      cli::exists(path) && !std::filesystem::is_directory(path, ignored))
    return fail(Code::kInvalidArgument, "{} exists: choose another --volume-group", path);
  return {};
}

// Tests whether the file system accepts a file of this size, with an O_TMPFILE file that leaves
// nothing behind. The check passes if the file system does not support O_TMPFILE.
Status check_file_size(const std::string& option) {
  ASSIGN_OR_RETURN(const auto size, cli::parse_size("--loop", option));
  const char* const directory = cli::exists(kStateDirectory) ? kStateDirectory : "/var/lib";
  const UniqueFd fd{::open(directory, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600)};
  if (!fd || ::ftruncate(fd.get(), static_cast<off_t>(size)) == 0 || errno != EFBIG) return {};
  return fail(Code::kInvalidArgument,
              "--loop {} is too large for the file system of {}: pass a smaller size", option,
              kLoopFile);
}

Result<v1::NodeStatus> wait_until_healthy(const std::string& socket_path,
                                          const std::string& volume_group) {
  ASSIGN_OR_RETURN(const auto state, read_state({volume_group}));
  // lvmd needs a moment to notice a new disk.
  const auto disks = std::ssize(state.group.physical_volumes);
  client::Connection connection{socket_path, std::chrono::minutes{1}};
  const auto stub = connection.stub<v1::StatusService>();
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes{1};
  for (;; std::this_thread::sleep_for(std::chrono::milliseconds{250})) {
    const auto node =
        connection.call(*stub, &v1::StatusService::Stub::GetStatus, v1::GetStatusRequest{});
    if (!node)
      return fail(Code::kUnavailable,
                  "lvmd does not respond on {}: `lvmctl doctor` shows the reason", socket_path);
    const auto& groups = node->volume_groups();
    const auto group = std::ranges::find(groups, volume_group, &v1::VolumeGroupStatus::name);
    if (group == groups.end())
      return fail(Code::kFailedPrecondition,
                  "the running lvmd does not know volume group {}: run `systemctl reload lvmd`",
                  volume_group);
    if (group->healthy() && group->disks_size() >= disks) return *node;
    if (std::chrono::steady_clock::now() > deadline)
      return fail(Code::kUnavailable, "lvmd cannot use volume group {} yet: {}", volume_group,
                  group->message());
  }
}

void warn_of_options(const cli::SetupOptions& options, const cli::Kubelet& kubelet,
                     const Settings& settings) {
  if (options.kubernetes && !kubelet.is_found && options.kubelet_root.empty())
    cli::note("warning: found no kubelet, so its directory is assumed to be " + kubelet.root);
  if (!settings.csi && kubelet.is_found)
    cli::note("warning: this host has a kubelet, which lvmd serves only if you add --kubernetes");
}

// Returns what keeps a healthy lvmd from providing volumes of the group.
std::vector<std::string> obstacles_of(const v1::NodeStatus& node, const Settings& settings,
                                      const cli::Kubelet& kubelet) {
  std::vector<std::string> found;
  for (const v1::DeviceClassStatus& each : node.device_classes())
    if (each.volume_group() == settings.volume_group && each.available_bytes() == 0)
      found.push_back(fmt::format(
          "the class {} offers no space: {}", each.name(),
          each.problem().empty() ? "add a --disk, or lower its spare-gb" : each.problem()));
  if (!settings.csi) return found;
  for (const auto& [message, remedy] :
       cli::compare_with_kubelet(kubelet, settings.csi->kubelet_root, settings.csi->node_name))
    found.push_back(fmt::format("{}: {}", message, remedy));
  return found;
}

}  // namespace

Status setup(const cli::GlobalOptions& global, const cli::PlanOptions& plan,
             const cli::SetupOptions& options) {
  ASSIGN_OR_RETURN(const auto lock, cli::lock_host());
  if (global.config_path != config::kDefaultConfigPath || !global.socket_path.empty())
    return fail(Code::kInvalidArgument, "lvmd.service reads {}: omit --config and --socket",
                config::kDefaultConfigPath);
  ASSIGN_OR_RETURN(const auto existing, read_config(global.config_path));
  const config::Config config = existing.value_or(config::Config{});
  cli::Kubelet kubelet = cli::find_kubelet();
  if (!options.node_name.empty()) kubelet.node_name = options.node_name;
  ASSIGN_OR_RETURN(const auto settings, plan_settings(options, existing, kubelet));
  warn_of_options(options, kubelet, settings);
  const ServiceState service = read_service(existing.has_value());
  RETURN_IF_ERROR(check_host(config.socket_path, settings, service));
  if (!options.loop_size.empty()) RETURN_IF_ERROR(check_file_size(options.loop_size));

  StorageRequest request{.options = options, .pools = settings.thin_pools};
  Query query{.volume_group = settings.volume_group,
              .classes = config.catalog.device_classes,
              .with_layout = options.mirror};
  if (options.mirror || options.pool_size != cli::SetupOptions{}.pool_size) {
    ASSIGN_OR_RETURN(const auto state, read_state({settings.volume_group}));
    if (options.mirror)
      std::ranges::copy(disks_to_mirror(state), std::back_inserter(request.options.disks));
    for (const std::string& pool : settings.thin_pools)
      if (state.exists && state.group.find(pool) != nullptr &&
          options.pool_size != cli::SetupOptions{}.pool_size)
        cli::note(fmt::format(
            "{0} exists, so --pool-size has no effect: `lvextend --size +1G {0}` extends it",
            state.path_of(pool)));
  }
  query.disks = request.options.disks;
  for (const std::string& disk : query.disks) {
    std::string array_id = cli::new_uuid();
    std::erase(array_id, '-');
    request.array_ids[disk] = array_id;
  }
  const auto planner = [&](const GroupState& state) -> Result<Steps> {
    ASSIGN_OR_RETURN(auto storage, plan_storage(state, request));
    std::ranges::move(plan_service(service, settings, storage), std::back_inserter(storage.steps));
    return std::move(storage.steps);
  };
  ASSIGN_OR_RETURN(const auto steps, run_job(plan, {query, planner}));
  if (plan.dry_run) return {};
  ASSIGN_OR_RETURN(const auto node, wait_until_healthy(config.socket_path, settings.volume_group));
  const std::vector<std::string> obstacles = obstacles_of(node, settings, kubelet);
  for (const std::string& obstacle : obstacles) cli::note("warning: " + obstacle);
  if (is_structured(plan.format)) return {};
  cli::print(obstacles.empty() ? "lvmd is ready. `lvmctl status` shows its space.\n"
                               : "lvmd runs, but see the warnings above.\n");
  const bool has_new_space = !existing || (steps != 0 && !options.disks.empty());
  if (has_new_space && options.loop_size.empty())
    cli::print(fmt::format(
        "If the free space has held data before, run `lvmd erase-free-space {}` once.\n",
        settings.volume_group));
  return {};
}

}  // namespace lvmd::admin
