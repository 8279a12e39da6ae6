// Timestamps of CLOCK_MONOTONIC, which can be compared between all processes of one host.
#pragma once

#include <chrono>
#include <compare>
#include <cstdint>

namespace lvmd {

// The default value is earlier than every measured time.
struct MonotonicTime {
  std::int64_t nanoseconds = 0;

  friend auto operator<=>(MonotonicTime, MonotonicTime) = default;
};

// Thread-safe. The result never decreases.
[[nodiscard]] MonotonicTime monotonic_now();

[[nodiscard]] inline std::chrono::nanoseconds operator-(MonotonicTime later,
                                                        MonotonicTime earlier) {
  return std::chrono::nanoseconds{later.nanoseconds - earlier.nanoseconds};
}

}  // namespace lvmd
