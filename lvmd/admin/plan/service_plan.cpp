#include "lvmd/admin/plan/service_plan.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <filesystem>

#include "lib/api/names.hpp"
#include "lvmd/model/capacity/available.hpp"
#include "lvmd/model/erasure.hpp"

namespace lvmd::admin {
namespace {

// The overprovision-ratio of the thin class that setup writes to lvmd.yaml.
constexpr double kOverprovision = 5;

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
  return cli::Json(text).dump(-1, ' ', false, cli::Json::error_handler_t::replace);
}

std::string csi_yaml(const config::CsiSettings& csi) {
  std::string text = fmt::format("csi:\n  kubelet-root: {}\n", yaml_string(csi.kubelet_root));
  if (!csi.node_name.empty()) text += fmt::format("  node-name: {}\n", yaml_string(csi.node_name));
  return text;
}

// Returns the space that stays free for the expansion and repair of the pool: 5 % of the group, up
// to TopoLVM's default. If the host has nearly filled the group, it is an eighth of the free space.
std::uint64_t spare_gib_of(const StoragePlan& storage) {
  constexpr std::uint64_t kTopolvmSpareBytes = 10 * model::kGiB;
  const std::uint64_t share_of_group = storage.group.size().value / 20;
  const std::uint64_t share_of_free = storage.free.value / 8;
  return std::min({share_of_group, share_of_free, kTopolvmSpareBytes}) / model::kGiB;
}

std::string describe_classes(const Settings& settings, const StoragePlan& storage) {
  const auto offer = [](model::Bytes size) {
    return size.value == 0 ? "NOTHING" : cli::format_size(size.value);
  };
  std::string text =
      fmt::format("The default class thick will offer {}",
                  offer(minus_floor_zero(storage.free, {spare_gib_of(storage) * model::kGiB})));
  for (const std::string& pool : settings.thin_pools) {
    const auto free =
        model::provisionable(storage.group, {.name = pool, .overprovision_ratio = kOverprovision});
    text += fmt::format(", and thin {} in the pool {}", offer(free.value_or(model::Bytes{})), pool);
    if (const auto* const lv = storage.group.find(pool); lv != nullptr && model::skips_zeroing(*lv))
      text += ". That pool does not zero new chunks, so its volumes can read each other's old data";
  }
  for (const model::LogicalVolume& lv : storage.group.logical_volumes)
    if (lv.role == model::LvRole::kThinPool && !settings.thin_pools.contains(lv.name))
      text += fmt::format(
          ". lvmd will not use the existing thin pool {0} ({1}): to share that pool and let lvmd "
          "extend it, pass "
          "--thin-pool {0}",
          lv.name, cli::format_size(lv.size.value));
  return text;
}

std::string config_yaml(const Settings& settings, std::uint64_t spare_gib) {
  std::string text = fmt::format(
      "# lvmd.yaml(5) describes all keys. After a change, run `systemctl reload lvmd`.\n"
      "device-classes:\n"
      "  - name: thick\n    volume-group: {}\n    default: true\n    spare-gb: {}\n"
      "    erase: zero\n    keep-removed: 24h\n",
      yaml_string(settings.volume_group), spare_gib);
  for (const std::string& pool : settings.thin_pools)
    text += fmt::format(
        "  - name: thin\n    volume-group: {}\n    type: thin\n    spare-gb: 0\n    erase: zero\n"
        "    keep-removed: 24h\n"
        "    thin-pool:\n      name: {}\n      overprovision-ratio: {:.1f}\n"
        "      autoextend:\n        threshold-percent: 70\n        step: 20%\n        reserve: "
        "{}Gi\n",
        yaml_string(settings.volume_group), yaml_string(pool), kOverprovision, spare_gib);
  return settings.csi ? text + csi_yaml(*settings.csi) : text;
}

Result<Settings> new_settings(const cli::SetupOptions& options, const cli::Kubelet& kubelet) {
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
  Settings settings{.volume_group = options.volume_group.empty() ? "lvmd" : options.volume_group};
  if (options.pool_size != "0")
    settings.thin_pools = {options.thin_pool.empty() ? "pool0" : options.thin_pool};
  if (!options.kubernetes) return settings;
  if (!options.kubelet_root.empty() && !options.kubelet_root.starts_with('/'))
    return fail(Code::kInvalidArgument, "--kubelet-root {} is not an absolute path",
                options.kubelet_root);
  const std::filesystem::path root =
      options.kubelet_root.empty() ? kubelet.root : options.kubelet_root;
  settings.csi = config::CsiSettings{};
  settings.csi->kubelet_root = (root / "").lexically_normal().parent_path();
  settings.csi->node_name = options.node_name.empty() ? kubelet.node_name : options.node_name;
  // The path of a socket must fit into sun_path (unix(7)) with its terminating zero.
  constexpr std::size_t kSocketPathLimitBytes = 107;
  constexpr std::string_view kSocketBelowRoot = "/plugins_registry/lvmd-topolvm.io-reg.sock";
  if (settings.csi->kubelet_root.size() > kSocketPathLimitBytes - kSocketBelowRoot.size() ||
      settings.csi->kubelet_root == "/")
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

Step start_step(const ServiceState& state) {
  return {"start",
          fmt::format("Enable and {} {}", state.is_active ? "restart" : "start", kService),
          {action::Run{{"systemctl", "daemon-reload"}},
           action::Run{{state.program, "check-config", std::string{config::kDefaultConfigPath}}},
           action::Run{{"systemctl", "enable", kService}},
           action::Run{{"systemctl", "restart", kService}}}};
}

}  // namespace

Result<Settings> plan_settings(const cli::SetupOptions& options,
                               const std::optional<config::Config>& config,
                               const cli::Kubelet& kubelet) {
  ASSIGN_OR_RETURN(auto wanted, new_settings(options, kubelet));
  if (!config) return wanted;
  const auto refuse = [](const std::string& change) {
    return fail(Code::kFailedPrecondition,
                "setup does not change the existing {}: {} there, and repeat this command",
                config::kDefaultConfigPath, change);
  };
  const std::vector<std::string> groups = config->volume_groups();
  if (options.volume_group.empty() && groups.size() > 1)
    return fail(Code::kInvalidArgument, "{} has several volume groups: pass --volume-group",
                config::kDefaultConfigPath);
  Settings settings{
      .volume_group = options.volume_group.empty() ? groups.front() : options.volume_group,
      .csi = config->csi};
  if (!std::ranges::contains(groups, settings.volume_group))
    return refuse("add a device class for volume group " + settings.volume_group);
  for (const model::DeviceClass& each : config->catalog.device_classes)
    if (each.volume_group == settings.volume_group && each.thin_pool)
      settings.thin_pools.insert(each.thin_pool->name);
  if (!options.thin_pool.empty() && !settings.thin_pools.contains(options.thin_pool))
    return refuse("add a device class for thin pool " + options.thin_pool);
  if (!wanted.csi) return settings;
  if (!config->csi)
    return refuse(fmt::format("add `csi: {{kubelet-root: {}}}`", wanted.csi->kubelet_root));
  if (!options.kubelet_root.empty() && wanted.csi->kubelet_root != config->csi->kubelet_root)
    return refuse("set csi.kubelet-root");
  if (!options.node_name.empty() && options.node_name != config->csi->node_name)
    return refuse("set csi.node-name");
  return settings;
}

Steps plan_service(const ServiceState& state, const Settings& settings,
                   const StoragePlan& storage) {
  Steps steps;
  const std::string path{config::kDefaultConfigPath};
  std::string kubelet;
  if (const auto& csi = settings.csi)
    kubelet = fmt::format(" for kubelet in {}{}", csi->kubelet_root,
                          csi->node_name.empty() ? "" : " on the Node " + csi->node_name);
  if (!state.has_config)
    steps.push_back(
        {"write-config",
         fmt::format("Write {}{}. {}", path, kubelet, describe_classes(settings, storage)),
         {action::CreateFile{path, config_yaml(settings, spare_gib_of(storage))}}});
  if (!state.has_config || !state.is_active || !state.is_enabled)
    steps.push_back(start_step(state));
  return steps;
}

}  // namespace lvmd::admin
