// The IO limits of a volume, with the keys of io.max in cgroup v2 [P-IO-1]. All functions are pure.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "lib/base/result.hpp"

namespace lvmd {

// Each limit is per second. 0 means unlimited.
struct IoLimits {
  std::uint64_t read_bytes = 0;
  std::uint64_t write_bytes = 0;
  std::uint64_t reads = 0;
  std::uint64_t writes = 0;

  [[nodiscard]] bool is_unlimited() const { return *this == IoLimits{}; }
  friend bool operator==(const IoLimits&, const IoLimits&) = default;
};

struct IoLimitKind {
  // The key in io.max.
  std::string_view key;
  // The name of the StorageClass parameter without its prefix, and of lvmctl's option.
  std::string_view parameter;
  std::uint64_t IoLimits::* member;
  std::uint64_t min;
  std::uint64_t max;
};

// The kernel refuses a limit of 1, and reads 2^32 - 1 operations as "max". Below one page a second,
// a single write takes longer than a second.
inline constexpr std::array<IoLimitKind, 4> kIoLimitKinds{{
    {"rbps", "read-bytes-per-second", &IoLimits::read_bytes, 4096, 1ULL << 50U},
    {"wbps", "write-bytes-per-second", &IoLimits::write_bytes, 4096, 1ULL << 50U},
    {"riops", "read-iops", &IoLimits::reads, 2, 1'000'000'000},
    {"wiops", "write-iops", &IoLimits::writes, 2, 1'000'000'000},
}};

inline constexpr std::string_view kNoIoLimits = "unlimited";

// Returns the limits that are set, such as "wbps=1048576,wiops=100", or kNoIoLimits.
[[nodiscard]] std::string to_string(const IoLimits& limits, char separator = ',');

// The inverse of to_string(). Also accepts an empty text and the value "max". Returns
// InvalidArgument, naming `field`, for an unknown or repeated key and for a value out of range.
[[nodiscard]] Result<IoLimits> parse_io_limits(std::string_view field, std::string_view text,
                                               char separator = ',');

}  // namespace lvmd
