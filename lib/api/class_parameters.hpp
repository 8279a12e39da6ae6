// The keys of the parameters of a StorageClass [C-PARAM-2]. All functions are pure.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "lib/base/attributes.hpp"
#include "lib/base/io_limits.hpp"

namespace lvmd::api {

inline constexpr std::string_view kDeviceClassParameter = "device-class";
inline constexpr std::string_view kOptionClassParameter = "lvcreate-option-class";
inline constexpr std::string_view kFullCopyParameter = "allow-full-copy";

// Returns all keys, without their prefix.
[[nodiscard]] inline std::vector<std::string_view> volume_parameters() {
  std::vector keys{kDeviceClassParameter, kOptionClassParameter, kFullCopyParameter};
  for (const AttributeKind& kind : kAttributeKinds) keys.push_back(kind.parameter);
  for (const IoLimitKind& kind : kIoLimitKinds) keys.push_back(kind.parameter);
  return keys;
}

// Returns the key without its prefix, or nullopt if it has neither of TopoLVM's prefixes.
[[nodiscard]] inline std::optional<std::string_view> without_driver_prefix(std::string_view key) {
  for (const std::string_view prefix : {"topolvm.io/", "topolvm.cybozu.com/"})
    if (key.starts_with(prefix)) return key.substr(prefix.size());
  return std::nullopt;
}

}  // namespace lvmd::api
