// Reads the device classes and option classes of lvmd.yaml.
#pragma once

#include "lvmd/config/yaml_mapping.hpp"
#include "lvmd/model/device_class.hpp"

namespace lvmd::config {

// Reports errors and warnings through `root`, the top-level mapping of the file. The result has no
// io_cgroups, and is valid only if no error was reported.
[[nodiscard]] model::ClassCatalog read_catalog(YamlMapping& root);

}  // namespace lvmd::config
