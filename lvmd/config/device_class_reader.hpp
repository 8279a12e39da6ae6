// Reads the `device-classes` and `lvcreate-option-classes` sections of lvmd.yaml. Both functions
// take the top-level mapping of the file and report errors and warnings through it.
#pragma once

#include <vector>

#include "lvmd/config/mapping.hpp"
#include "lvmd/model/device_class.hpp"

namespace lvmd::config {

// If two classes have the same name, returns the later one and reports a warning.
[[nodiscard]] std::vector<model::OptionClass> read_option_classes(Mapping& root);

// Reads `mkfs-option-classes` [P-MKFS-1].
[[nodiscard]] std::vector<model::MkfsOptionClass> read_mkfs_option_classes(Mapping& root);

// The result is valid only if no error was reported.
[[nodiscard]] std::vector<model::DeviceClass> read_device_classes(Mapping& root);

}  // namespace lvmd::config
