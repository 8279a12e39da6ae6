#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <filesystem>
#include <thread>

#include "lib/api/names.hpp"
#include "lib/base/unique_fd.hpp"
#include "lvmctl/host.hpp"
#include "lvmctl/lvm.hpp"
#include "lvmctl/setup_storage.hpp"
#include "lvmctl/terminal.hpp"

namespace lvmd::ctl {
namespace {

constexpr const char* kService = "lvmd.service";
constexpr const char* kCsiSocket = "lvmd-csi.socket";
constexpr const char* kCsiDropIn = "/etc/systemd/system/lvmd-csi.socket.d/paths.conf";

constexpr const char* kMirrorOptions = "lvcreate-options: [--type=raid1, --mirrors=1]";

// What lvmd.yaml says, or will say.
struct Settings {
  std::string volume_group;
  std::vector<std::string> thin_pools;
  std::optional<HostConfig::Csi> csi;
  bool mirror = false;
};

// The characters are those of lvm(8).
Status check_lvm_name(std::string_view option, const std::string& name) {
  const auto is_valid = [](unsigned char c) {
    return std::isalnum(c) != 0 || std::string_view{"+_.-"}.contains(static_cast<char>(c));
  };
  if (!name.starts_with('-') && !name.starts_with('.') && std::ranges::all_of(name, is_valid))
    return {};
  return fail(Code::kInvalidArgument,
              "{} \"{}\" is not a name: use letters, digits and + _ . -, and begin with a letter",
              option, name);
}

// A JSON string is a YAML string too.
std::string yaml_string(const std::string& text) {
  return Json(text).dump(-1, ' ', false, Json::error_handler_t::replace);
}

std::string csi_yaml(const HostConfig::Csi& csi) {
  std::string text = fmt::format("csi:\n  kubelet-root: {}\n", yaml_string(csi.kubelet_root));
  if (!csi.node_name.empty()) text += fmt::format("  node-name: {}\n", yaml_string(csi.node_name));
  return text;
}

std::string config_yaml(const Settings& settings, std::uint64_t group_bytes) {
  // 5 % of the group, up to TopoLVM's default, stays free for the expansion and repair of the pool.
  const std::uint64_t spare_gib = std::min<std::uint64_t>((group_bytes / 20) >> 30U, 10);
  std::string text = fmt::format(
      "# lvmd.yaml(5) describes all keys. After a change, run `systemctl reload lvmd`.\n"
      "device-classes:\n"
      "  - name: thick\n    volume-group: {}\n    default: true\n    spare-gb: {}\n"
      "    erase: zero\n",
      yaml_string(settings.volume_group), spare_gib);
  if (settings.mirror) text += fmt::format("    {}\n", kMirrorOptions);
  for (const std::string& pool : settings.thin_pools)
    text += fmt::format(
        "  - name: thin\n    volume-group: {}\n    type: thin\n    spare-gb: 0\n    erase: zero\n"
        "    thin-pool:\n      name: {}\n      overprovision-ratio: 5.0\n"
        "      autoextend:\n        threshold-percent: 70\n        step: 20%\n        reserve: "
        "{}Gi\n",
        yaml_string(settings.volume_group), yaml_string(pool), spare_gib);
  return settings.csi ? text + csi_yaml(*settings.csi) : text;
}

Result<Settings> new_settings(const SetupOptions& options) {
  RETURN_IF_ERROR(check_lvm_name("--volume-group", options.volume_group));
  RETURN_IF_ERROR(check_lvm_name("--thin-pool", options.thin_pool));
  // lvm(8) reserves these for its own volumes.
  for (const std::string_view part :
       {"snapshot", "pvmove", "_cdata", "_cmeta", "_corig", "_mimage", "_mlog", "_pmspare",
        "_rimage", "_rmeta", "_tdata", "_tmeta", "_vorigin", "_vdata"})
    if (part.starts_with('_') ? options.thin_pool.contains(part)
                              : options.thin_pool.starts_with(part))
      return fail(Code::kInvalidArgument,
                  "LVM reserves \"{}\" in a name: choose another --thin-pool", part);
  if (options.pool_size == "0" && !options.thin_pool.empty())
    return fail(Code::kInvalidArgument, "--pool-size 0 means no pool: omit it or --thin-pool");
  Settings settings{.volume_group = options.volume_group.empty() ? "lvmd" : options.volume_group,
                    .thin_pools = {},
                    .csi = {},
                    .mirror = options.mirror};
  if (options.pool_size != "0")
    settings.thin_pools = {options.thin_pool.empty() ? "pool0" : options.thin_pool};
  if (!options.kubernetes) return settings;
  if (!options.kubelet_root.empty() && !options.kubelet_root.starts_with('/'))
    return fail(Code::kInvalidArgument, "--kubelet-root {} is not an absolute path",
                options.kubelet_root);
  const Kubelet kubelet = find_kubelet();
  if (!kubelet.is_found && options.kubelet_root.empty())
    note(fmt::format("warning: found no kubelet, so its directory is assumed to be {}",
                     kubelet.root));
  const std::filesystem::path root =
      options.kubelet_root.empty() ? kubelet.root : options.kubelet_root;
  settings.csi = HostConfig::Csi{};
  settings.csi->kubelet_root = (root / "").lexically_normal().parent_path();
  settings.csi->node_name = options.node_name.empty() ? kubelet.node_name : options.node_name;
  // A socket's path has at most 107 bytes, and lvmd appends 42.
  if (settings.csi->kubelet_root.size() > 65 || settings.csi->kubelet_root == "/")
    return fail(Code::kInvalidArgument,
                "kubelet's directory {} is too long for a socket, or is the root: pass a symbolic "
                "link to it with --kubelet-root",
                settings.csi->kubelet_root);
  if (!settings.csi->node_name.empty() && !is_object_name(settings.csi->node_name))
    return fail(
        Code::kInvalidArgument,
        "\"{}\" is not the name of a Node: pass --node-name with one from `kubectl get nodes`",
        settings.csi->node_name);
  return settings;
}

// An existing file decides. Options that contradict it are refused, and not ignored.
Result<Settings> existing_settings(const Options& all, const HostConfig& config, Settings wanted) {
  const SetupOptions& options = all.setup;
  const auto refuse = [&all](const std::string& change) {
    return fail(Code::kFailedPrecondition,
                "setup does not change the existing {}: {} there, and repeat this command",
                all.config_path, change);
  };
  if (options.volume_group.empty() && config.volume_groups.size() > 1)
    return fail(Code::kInvalidArgument, "{} has several volume groups: pass --volume-group",
                all.config_path);
  const auto group = options.volume_group.empty() ? config.volume_groups.begin()
                                                  : config.volume_groups.find(options.volume_group);
  if (group == config.volume_groups.end())
    return refuse("add a device class for volume group " + wanted.volume_group);
  if (!options.thin_pool.empty() && std::ranges::count(group->second, options.thin_pool) == 0)
    return refuse("add a device class for thin pool " + options.thin_pool);
  if (wanted.csi && !config.csi)
    return refuse(fmt::format("add `csi: {{kubelet-root: {}}}`", wanted.csi->kubelet_root));
  if (!options.kubelet_root.empty() && wanted.csi->kubelet_root != config.csi->kubelet_root)
    return refuse("set csi.kubelet-root");
  if (!options.node_name.empty() && options.node_name != config.csi->node_name)
    return refuse("set csi.node-name");
  const bool is_mirrored = config.is_mirrored(group->first);
  for (const HostConfig::Class& each : config.classes)
    if (options.mirror && each.volume_group == group->first && !each.is_thin && !is_mirrored)
      return refuse(
          fmt::format("add `{}` to each thick class, run `systemctl reload lvmd` after the change",
                      kMirrorOptions));
  return Settings{.volume_group = group->first, .thin_pools = group->second, .csi = config.csi};
}

bool is_active(const std::string& unit) { return unit_property(unit, "ActiveState") == "active"; }

bool is_enabled_and_active(const std::string& unit) {
  return unit_property(unit, "UnitFileState") == "enabled" && is_active(unit);
}

Status check_host(const std::string& socket_path, const Settings& settings) {
  if (unit_property("lvmd.socket", "LoadState") != "loaded")
    return fail(Code::kFailedPrecondition,
                "systemd does not know lvmd's units: install the package lvmd on a host that runs "
                "systemd");
  const auto listens = [](const std::string& path) {
    return Daemon::connect(path, Daemon::Access::kWrite).has_value();
  };
  // Starting a socket unit would take the path from the process that listens on it.
  const bool is_taken =
      (!is_active("lvmd.socket") && !is_active(kService) && listens(socket_path)) ||
      (settings.csi && !is_active(kCsiSocket) && !is_active(kService) &&
       listens(fmt::format("{}/plugins/{}/csi.sock", settings.csi->kubelet_root,
                           settings.csi->driver_name)));
  if (!is_taken && !is_service_foreign()) return {};
  return fail(Code::kFailedPrecondition,
              "TopoLVM is installed on this host: run `lvmctl doctor`, and follow the migration "
              "guide of lvmd's manual");
}

void plan_drop_in(std::vector<Step>& steps, const HostConfig::Csi& csi) {
  if (exists(kCsiDropIn) ||
      (csi.kubelet_root == kDefaultKubeletRoot && csi.driver_name == HostConfig::Csi{}.driver_name))
    return;
  const std::string text = fmt::format(
      "[Socket]\nListenStream=\nListenStream={0}/plugins/{1}/csi.sock\n"
      "ListenStream={0}/plugins_registry/lvmd-{1}-reg.sock\n",
      csi.kubelet_root, csi.driver_name);
  steps.push_back({fmt::format("Write {} for kubelet's directory {}", kCsiDropIn, csi.kubelet_root),
                   [text] { return create_file(kCsiDropIn, text); }});
}

Status start_units(const std::string& config_path, const std::vector<std::string>& units) {
  RETURN_IF_ERROR(execute({"systemctl", "daemon-reload"}));
  RETURN_IF_ERROR(execute({lvmd_program(), "check-config", config_path}));
  // systemd starts no socket of a service that runs, and a client of the others would start it.
  RETURN_IF_ERROR(execute({"systemctl", "stop", "lvmd.socket", "lvmd-ro.socket", kService}));
  for (const std::string& unit : units) RETURN_IF_ERROR(execute({"systemctl", "enable", unit}));
  for (const std::string& unit : units) RETURN_IF_ERROR(execute({"systemctl", "start", unit}));
  return {};
}

Status wait_until_healthy(const std::string& socket_path, const std::string& volume_group) {
  ASSIGN_OR_RETURN(const auto view, read_lvm(volume_group));
  // lvmd needs a moment to notice a new disk.
  const auto disks = std::ssize(view.group.devices);
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes{1};
  for (;; std::this_thread::sleep_for(std::chrono::milliseconds{250})) {
    ASSIGN_OR_RETURN(auto daemon, Daemon::connect(socket_path, Daemon::Access::kWrite));
    ASSIGN_OR_RETURN(const auto node, daemon.status(/*with_volumes=*/false));
    const auto& groups = node.volume_groups();
    const auto group = std::ranges::find(groups, volume_group, &v1::VolumeGroupStatus::name);
    if (group == groups.end())
      return fail(Code::kFailedPrecondition,
                  "the running lvmd does not know volume group {}: run `systemctl reload lvmd`",
                  volume_group);
    if (group->healthy() && group->disks_size() >= disks) return {};
    if (std::chrono::steady_clock::now() > deadline)
      return fail(Code::kUnavailable, "lvmd cannot use volume group {} yet: {}", volume_group,
                  group->message());
  }
}

Result<std::vector<Step>> plan(const Options& options, const Settings& settings, bool has_config) {
  ASSIGN_OR_RETURN(auto storage,
                   plan_storage(options.setup, settings.volume_group, settings.thin_pools));
  std::vector<Step> steps = std::move(storage.steps);
  const std::string& path = options.config_path;
  if (!has_config)
    steps.push_back(
        {fmt::format("Write {} with the {}{}", path,
                     settings.thin_pools.empty() ? "class thick" : "classes thick and thin",
                     settings.csi ? ", for kubelet in " + settings.csi->kubelet_root : ""),
         [path, text = config_yaml(settings, storage.size_bytes)] {
           return create_file(path, text);
         }});
  std::vector<std::string> units{kService};
  if (settings.csi) {
    plan_drop_in(steps, *settings.csi);
    units.insert(units.begin(), kCsiSocket);
  }
  if (!has_config || !std::ranges::all_of(units, is_enabled_and_active))
    steps.push_back({fmt::format("Enable and {} {}", is_active(kService) ? "restart" : "start",
                                 fmt::join(units, " and ")),
                     [path, units] { return start_units(path, units); }});
  return steps;
}

}  // namespace

Status setup(const Options& options) {
  ASSIGN_OR_RETURN(const auto lock, lock_host());
  if (options.config_path != Options{}.config_path || !options.socket_path.empty())
    return fail(Code::kInvalidArgument, "lvmd.service reads {}: omit --config and --socket",
                Options{}.config_path);
  ::umask(022);

  ASSIGN_OR_RETURN(const auto config, read_config(options.config_path));
  ASSIGN_OR_RETURN(Settings settings, new_settings(options.setup));
  if (config) {
    ASSIGN_OR_RETURN(settings, existing_settings(options, *config, settings));
  }
  if (!config && !options.setup.kubernetes && find_kubelet().is_found)
    note("warning: this host has a kubelet, which lvmd serves only if you add --kubernetes");
  const std::string socket_path = config.value_or(HostConfig{}).socket_path;
  RETURN_IF_ERROR(check_host(socket_path, settings));
  ASSIGN_OR_RETURN(const auto steps, plan(options, settings, config.has_value()));
  RETURN_IF_ERROR(ctl::apply(options, steps));
  if (options.dry_run) return {};
  RETURN_IF_ERROR(wait_until_healthy(socket_path, settings.volume_group));
  if (is_structured(options.format)) return {};
  print("lvmd is ready. `lvmctl status` shows its space.\n");
  if (!steps.empty() && !options.setup.disks.empty())
    print(fmt::format("If the disks have held data before, run `lvmd erase-free-space {}` once.\n",
                      settings.volume_group));
  return {};
}

}  // namespace lvmd::ctl
