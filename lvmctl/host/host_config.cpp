#include "lvmctl/host/host_config.hpp"

#include <fcntl.h>
#include <strings.h>
#include <yaml-cpp/yaml.h>

#include <algorithm>

#include "lib/base/files.hpp"
#include "lib/base/unique_fd.hpp"

namespace lvmd::cli {
namespace {

// Keys are case-insensitive, as in TopoLVM, and a mapping may merge others.
std::optional<YAML::Node> member(const std::optional<YAML::Node>& mapping, const char* key,
                                 int depth = 0) {
  constexpr int kMaxDepth = 8;
  if (!mapping || depth > kMaxDepth) return std::nullopt;
  if (mapping->IsSequence()) {
    for (const auto& merged : *mapping)
      if (auto found = member(YAML::Node{merged}, key, depth + 1)) return found;
    return std::nullopt;
  }
  if (!mapping->IsMap()) return std::nullopt;
  for (const auto& entry : *mapping)
    if (::strcasecmp(entry.first.Scalar().c_str(), key) == 0)
      return entry.second.IsNull() ? std::nullopt : std::optional{entry.second};
  const YAML::Node merged = (*mapping)["<<"];
  return merged ? member(merged, key, depth + 1) : std::nullopt;
}

std::string text_of(const std::optional<YAML::Node>& mapping, const char* key,
                    const std::string& otherwise = "") {
  const auto value = member(mapping, key);
  return value && !value->Scalar().empty() ? value->Scalar() : otherwise;
}

std::vector<YAML::Node> items_of(const std::optional<YAML::Node>& mapping, const char* key) {
  const auto list = member(mapping, key);
  if (!list || !list->IsSequence()) return {};
  return {list->begin(), list->end()};
}

HostConfig config_of(const YAML::Node& document) {
  HostConfig config;
  config.socket_path = text_of(document, "socket-name", config.socket_path);
  config.restic = text_of(member(document, "transfers"), "restic");
  if (const auto csi = member(document, "csi")) {
    const HostConfig::Csi defaults;
    config.csi = {.driver_name = text_of(csi, "driver-name", defaults.driver_name),
                  .kubelet_root = text_of(csi, "kubelet-root", defaults.kubelet_root),
                  .node_name = text_of(csi, "node-name")};
    for (const YAML::Node& option : items_of(csi, "extra-mount-options"))
      config.csi->extra_mount_options.push_back(option.Scalar());
  }
  for (const YAML::Node& option_class : items_of(document, "lvcreate-option-classes"))
    config.option_classes.insert(text_of(option_class, "name"));
  for (const YAML::Node& device_class : items_of(document, "device-classes")) {
    config.device_classes.insert(text_of(device_class, "name"));
    if (const auto flag = member(device_class, "default"); flag && flag->as<bool>(false))
      config.device_classes.emplace();
    auto& pools = config.volume_groups[text_of(device_class, "volume-group")];
    const std::string pool = text_of(member(device_class, "thin-pool"), "name");
    if (text_of(device_class, "type") == "thin" && !std::ranges::contains(pools, pool))
      pools.push_back(pool);
  }
  return config;
}

}  // namespace

Result<std::optional<HostConfig>> read_config(const std::string& path) {
  const UniqueFd fd{::open(path.c_str(), O_RDONLY | O_CLOEXEC)};
  if (!fd && errno == ENOENT) return std::nullopt;
  if (!fd) return fail_errno(errno, path);
  ASSIGN_OR_RETURN(const auto text, read_all(fd.get(), path));
  try {
    return config_of(YAML::Load(text));
  } catch (const YAML::Exception&) {
    return fail(Code::kFailedPrecondition,
                "{0} is not valid YAML: `lvmd check-config {0}` shows the place", path);
  }
}

std::string restic_program(const HostConfig& config) {
  if (!config.restic.empty()) return config.restic;
  const std::string bundled = private_program("restic");
  return exists(bundled) ? bundled : "/usr/bin/restic";
}

}  // namespace lvmd::cli
