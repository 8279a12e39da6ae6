// Parses lvmd.yaml.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "lib/base/result.hpp"
#include "lvmd/config/config.hpp"

namespace lvmd::config {

struct ParsedConfig {
  Config config;
  // One line "FILE:LINE: KEY: REASON" for each questionable setting, in the order of the file. With
  // `strict: true`, most of these are errors instead.
  std::vector<std::string> warnings;
};

// Parses `text` as TopoLVM does (null means unset, keys are case-insensitive) and validates it.
// Throws no exception. Returns InvalidArgument with one line "FILE:LINE: KEY: REASON" for each
// error, in the order of the file. FILE is `file_name`.
[[nodiscard]] Result<ParsedConfig> parse_config(std::string_view text, std::string_view file_name);

// Reads the file and calls parse_config(). A read error names the path.
[[nodiscard]] Result<ParsedConfig> load_config(const std::string& path);

}  // namespace lvmd::config
