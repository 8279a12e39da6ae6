#include "lvmd/config/reload.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "lvmd/config/config_file.hpp"

namespace lvmd::config {
namespace {

// Keeps the current value, and adds a warning if the file has a different one.
template <typename Value>
void keep(std::string_view key, Value& value, const Value& running,
          std::vector<std::string>& warnings) {
  if (value == running) return;
  warnings.push_back(
      fmt::format("{} has changed and needs a restart; until then lvmd uses the old value", key));
  value = running;
}

template <typename Class>
void compare(std::string_view title, const std::vector<Class>& before,
             const std::vector<Class>& after, std::vector<std::string>& sections) {
  std::vector<std::string> changes;
  for (const Class& now : after) {
    const auto found = std::ranges::find(before, now.name, &Class::name);
    if (found == before.end())
      changes.push_back(fmt::format("{} added", now.name));
    else if (!(*found == now))
      changes.push_back(fmt::format("{} changed", now.name));
  }
  for (const Class& old : before)
    if (!std::ranges::contains(after, old.name, &Class::name))
      changes.push_back(fmt::format("{} removed", old.name));
  if (!changes.empty()) sections.push_back(fmt::format("{}: {}", title, fmt::join(changes, ", ")));
}

}  // namespace

Result<Reload> reload_config(const std::string& path, const Config& running) {
  ASSIGN_OR_RETURN(auto parsed, load_config(path));
  Reload reload{.config = std::move(parsed.config), .warnings = std::move(parsed.warnings)};
  Config& config = reload.config;
  keep("socket-name", config.socket_path, running.socket_path, reload.warnings);
  keep("socket-group", config.socket_group, running.socket_group, reload.warnings);
  keep("metrics-address", config.metrics_address, running.metrics_address, reload.warnings);
  keep("mount-roots", config.mount_roots, running.mount_roots, reload.warnings);
  keep("lvm-command-prefix", config.lvm_command_prefix, running.lvm_command_prefix,
       reload.warnings);
  keep("transfers", config.transfers, running.transfers, reload.warnings);
  // The default of io-limit-cgroups depends on csi.
  if (config.csi.has_value() != running.csi.has_value())
    config.catalog.io_cgroups = running.catalog.io_cgroups;
  keep("csi", config.csi, running.csi, reload.warnings);
  return reload;
}

std::string describe_change(const model::ClassCatalog& before, const model::ClassCatalog& after) {
  std::vector<std::string> sections;
  compare("device classes", before.device_classes, after.device_classes, sections);
  compare("lvcreate-option-classes", before.option_classes, after.option_classes, sections);
  if (before.mkfs_option_classes != after.mkfs_option_classes ||
      before.io_cgroups != after.io_cgroups)
    sections.emplace_back("mkfs-option-classes or io-limit-cgroups changed");
  if (!sections.empty()) return fmt::format("{}", fmt::join(sections, "; "));
  return before == after ? "no class changed" : "the order of the classes changed";
}

}  // namespace lvmd::config
