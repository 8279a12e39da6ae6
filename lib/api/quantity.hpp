// Converts between bytes and Kubernetes quantities such as "1.5Gi" (docs/internals/reconciler.md,
// R-QTY-*).
#pragma once

#include <compare>
#include <cstdint>
#include <string>
#include <string_view>

#include "lib/base/io_limits.hpp"
#include "lib/base/result.hpp"

namespace lvmd::inline api {

// A number of bytes. It is signed, like the sizes in lvmd's gRPC protocol.
struct Quantity {
  std::int64_t value = 0;

  friend auto operator<=>(Quantity, Quantity) = default;
};

// The size of a thick volume is a multiple of this.
inline constexpr std::int64_t kBlockSize = 4096;

// Rounds a fraction of a byte away from zero [R-QTY-1, R-QTY-2]. Returns InvalidArgument if the
// text is not a quantity or the value does not fit into 63 bits.
[[nodiscard]] Result<Quantity> parse_quantity(std::string_view text);

// Parses spec.size and rounds it up to a multiple of kBlockSize. Returns InvalidArgument, with the
// field and the value, unless it is a positive quantity [R-QTY-3].
[[nodiscard]] Result<Quantity> parse_wanted_size(std::string_view text);

// Uses the largest suffix from Ki to Ei that divides the value, or no suffix [R-QTY-4].
[[nodiscard]] std::string format_quantity(Quantity bytes);

// Parses one IO limit as a person writes it: a quantity, or "unlimited" for 0. Returns
// InvalidArgument, naming `field`, if it is out of range.
[[nodiscard]] Result<std::uint64_t> parse_io_limit(const IoLimitKind& kind, std::string_view field,
                                                   std::string_view text);

}  // namespace lvmd::inline api
