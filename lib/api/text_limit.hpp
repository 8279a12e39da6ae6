// The length limits that admission policies enforce on status fields [R-RIGHT-7, R-RIGHT-9].
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace lvmd::inline api {

inline constexpr std::size_t kStatusMessageBytes = 1024;
inline constexpr std::size_t kStatusFieldBytes = 256;

// Truncates `text` to `limit` bytes (at least 3), including a trailing "...". An invalid UTF-8 byte
// counts as the U+FFFD that replaces it in JSON. Idempotent. Call it before you compare a text with
// the stored status. Otherwise the two always differ, and the status is updated endlessly.
[[nodiscard]] std::string truncate_text(std::string_view text,
                                        std::size_t limit = kStatusMessageBytes);

}  // namespace lvmd::inline api
