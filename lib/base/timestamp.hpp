// Parses the timestamps of RFC 3339.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string_view>

namespace lvmd {

// The time since 1970. Unlike std::chrono::system_clock, it can represent every year of a file.
struct UnixTime {
  std::int64_t seconds = 0;
  std::int64_t nanoseconds = 0;

  friend auto operator<=>(const UnixTime&, const UnixTime&) = default;
};

// Reads a text such as "2026-01-31T12:00:00Z". It may have a fraction and an offset from UTC.
[[nodiscard]] std::optional<UnixTime> parse_time(std::string_view text);

}  // namespace lvmd
