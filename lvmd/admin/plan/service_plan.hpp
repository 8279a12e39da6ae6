// Plans lvmd.yaml and lvmd's units for `lvmctl setup`. All functions are pure.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "lib/cli/host.hpp"
#include "lib/cli/options.hpp"
#include "lvmd/admin/plan/step.hpp"
#include "lvmd/admin/plan/storage_plan.hpp"
#include "lvmd/config/config.hpp"

namespace lvmd::admin {

inline constexpr const char* kService = "lvmd.service";

// What lvmd.yaml says, or will say.
struct Settings {
  std::string volume_group{};
  std::set<std::string> thin_pools{};
  std::optional<config::CsiSettings> csi{};
};

// If lvmd.yaml exists, the settings come from it, and an option that contradicts it is an error.
[[nodiscard]] Result<Settings> plan_settings(const cli::SetupOptions& options,
                                             const std::optional<config::Config>& config,
                                             const cli::Kubelet& kubelet);

struct ServiceState {
  bool has_config = false;
  bool is_active = false;
  bool is_enabled = false;
  // The path of the daemon.
  std::string program{};
};

// `storage` is the plan of the steps that precede these. The step that writes lvmd.yaml says what
// each class will offer, and names the pools of the group that lvmd will not use.
[[nodiscard]] Steps plan_service(const ServiceState& state, const Settings& settings,
                                 const StoragePlan& storage);

}  // namespace lvmd::admin
