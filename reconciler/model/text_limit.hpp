// The limits of the admission policies for the texts of a status [R-RIGHT-7, R-RIGHT-9].
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace lvmd::reconciler {

inline constexpr std::size_t kStatusMessageBytes = 1024;
inline constexpr std::size_t kStatusFieldBytes = 256;

// The text if it has at most `limit` bytes; otherwise its first characters and "...", within the
// limit, which must be at least 3. A byte that is not UTF-8 counts as the U+FFFD that replaces it
// in JSON. Idempotent. Truncate a text before it is compared with the stored status: otherwise the
// two always differ, and the status is written again and again.
[[nodiscard]] std::string truncate_text(std::string_view text,
                                        std::size_t limit = kStatusMessageBytes);

}  // namespace lvmd::reconciler
