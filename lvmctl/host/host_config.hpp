// What lvmctl reads of lvmd.yaml.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "lib/base/result.hpp"
#include "lib/cli/host.hpp"

namespace lvmd::cli {

// The keys of lvmd.yaml that lvmctl needs. `lvmd check-config` validates the file, this does not.
struct HostConfig {
  struct Csi {
    std::string driver_name = "topolvm.io";
    std::string kubelet_root = kDefaultKubeletRoot;
    std::string node_name;
    std::vector<std::string> extra_mount_options{};
  };

  std::string socket_path = "/run/topolvm/lvmd.sock";
  // The volume groups of the device classes, each with its thin pools.
  std::map<std::string, std::vector<std::string>> volume_groups;
  // The names of the device classes, with "" if one is the default, and of the option classes.
  std::set<std::string> device_classes;
  std::set<std::string> option_classes;
  std::optional<Csi> csi;
  // Empty for the default.
  std::string restic;
};

// Returns nullopt if there is no such file.
[[nodiscard]] Result<std::optional<HostConfig>> read_config(const std::string& path);

// Returns the path of the restic that lvmd runs with this configuration.
[[nodiscard]] std::string restic_program(const HostConfig& config);

}  // namespace lvmd::cli
