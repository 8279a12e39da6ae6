// Exponential backoff with jitter for retries [R-FAIL-3].
#pragma once

#include <chrono>
#include <stop_token>

namespace lvmd::inline api {

inline constexpr std::chrono::milliseconds kFirstRetry{500};
inline constexpr std::chrono::milliseconds kLongestRetry{60'000};

struct BackoffPolicy {
  std::chrono::milliseconds first = kFirstRetry;
  std::chrono::milliseconds longest = kLongestRetry;
};

// For requests that lvmd refuses until space is freed or lvmd.yaml is changed [R-FAIL-10].
inline constexpr BackoffPolicy kRefusalBackoff{.first = std::chrono::seconds{10},
                                               .longest = std::chrono::seconds{300}};

// Returns the delay after `failures` (at least 1) consecutive failures. It starts at `first` and
// doubles with each failure up to `longest`. `jitter` in [0, 1) then varies it by up to ±20 %.
[[nodiscard]] std::chrono::milliseconds retry_after(unsigned failures, double jitter,
                                                    const BackoffPolicy& policy = {});

// Returns a random number in [0, 1). Thread-safe.
[[nodiscard]] double random_jitter();

// Sleeps for `time`, or until a stop is requested.
void pause(const std::stop_token& stop, std::chrono::milliseconds time);

}  // namespace lvmd::inline api
