// Plans lvmd.yaml and lvmd's units for `lvmctl setup`. All functions are pure.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "lib/cli/host.hpp"
#include "lib/cli/options.hpp"
#include "lvmd/admin/plan/step.hpp"
#include "lvmd/config/config.hpp"

namespace lvmd::admin {

inline constexpr const char* kService = "lvmd.service";
inline constexpr const char* kCsiSocket = "lvmd-csi.socket";
inline constexpr const char* kCsiDropIn = "/etc/systemd/system/lvmd-csi.socket.d/paths.conf";

// What lvmd.yaml says, or will say.
struct Settings {
  std::string volume_group{};
  std::set<std::string> thin_pools{};
  std::optional<config::CsiSettings> csi{};
};

// An existing file decides. Options that contradict it are refused, and not ignored.
[[nodiscard]] Result<Settings> plan_settings(const cli::SetupOptions& options,
                                             const std::optional<config::Config>& config,
                                             const cli::Kubelet& kubelet);

struct ServiceState {
  bool has_config = false;
  bool has_drop_in = false;
  // Of kService and kCsiSocket.
  std::set<std::string> active_units{};
  std::set<std::string> enabled_units{};
  // The path of the daemon.
  std::string program{};
};

[[nodiscard]] Steps plan_service(const ServiceState& state, const Settings& settings,
                                 model::Bytes group_size);

}  // namespace lvmd::admin
