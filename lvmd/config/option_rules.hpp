// Rules for the lvcreate options of device classes and option classes.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "lib/base/result.hpp"
#include "lvmd/config/yaml_mapping.hpp"

namespace lvmd::config {

// Returns InvalidArgument unless liblvm2cmd parses `argument` as exactly one argument. The library
// splits a command at spaces, removes quotes, and treats a leading '#' as the start of a comment
// (lvm_split in tools/lvmcmdline.c of lvm2).
[[nodiscard]] Status check_command_argument(std::string_view argument);

// Reads the list at `key` and reports each item that fails check_command_argument().
[[nodiscard]] std::vector<ListItem> read_command_arguments(YamlMapping& mapping,
                                                           std::string_view key);

// The kind of class that has the options. An option class can apply to thick and thin volumes.
enum class ClassKind : std::uint8_t { kThickClass, kThinClass, kOptionClass };

// Reports an error for each option that would make lvcreate fail or not create the requested volume
// [P-CFG-40]. Reports a warning for each questionable option [P-CFG-41, P-CFG-42].
void check_options(const YamlMapping& mapping, const std::vector<ListItem>& items,
                   ClassKind target);

// Returns the item that sets the lvcreate option `name` ("stripes") in any spelling, or null.
[[nodiscard]] const ListItem* find_option(const std::vector<ListItem>& items,
                                          std::string_view name);

}  // namespace lvmd::config
