// Validation and truncation of UTF-8 text.
#pragma once

#include <cstddef>
#include <string_view>

namespace lvmd {

// Returns the size of the first character in bytes, or 0 if it is incomplete or invalid. As in
// protobuf, overlong forms and surrogates are invalid. `text` must not be empty.
[[nodiscard]] std::size_t character_size(std::string_view text);

// Truncates `text` to at most `limit` bytes without splitting a valid UTF-8 character.
[[nodiscard]] std::string_view truncate_utf8(std::string_view text, std::size_t limit);

}  // namespace lvmd
