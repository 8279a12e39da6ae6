// Reloads lvmd.yaml while lvmd is running [P-RELOAD-1, P-RELOAD-3].
#pragma once

#include <string>
#include <vector>

#include "lib/base/result.hpp"
#include "lvmd/config/config.hpp"

namespace lvmd::config {

struct Reload {
  // The new configuration. Settings that need a restart keep their current values.
  Config config;
  // The warnings about the file, and one for each changed key that needs a restart.
  std::vector<std::string> warnings;
};

// Reads the file again. Returns the error of load_config() if the file is unreadable or invalid.
[[nodiscard]] Result<Reload> reload_config(const std::string& path, const Config& running);

// Describes the differences for the log, such as "device classes: ssd added, hdd changed".
[[nodiscard]] std::string describe_change(const model::ClassCatalog& before,
                                          const model::ClassCatalog& after);

}  // namespace lvmd::config
