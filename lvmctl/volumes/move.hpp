// `lvmctl move` copies a volume to another class, and then exchanges the names of the two LVs.
#pragma once

#include <cstdint>
#include <string>

#include "lib/base/result.hpp"
#include "lib/cli/options.hpp"

namespace lvmd::cli {

inline constexpr const char* kDefaultRateLimit = "100Mi";

struct MoveOptions {
  std::string volume;
  std::string device_class;
  std::string rate_limit = kDefaultRateLimit;
  bool cancels = false;
  bool completes = false;
  bool force = false;
};
[[nodiscard]] Status move_volume(const GlobalOptions& global, const MoveOptions& options);

// Returns the bytes a second of --rate-limit, or 0 for "unlimited".
[[nodiscard]] Result<std::uint64_t> parse_rate_limit(const std::string& text);

}  // namespace lvmd::cli
