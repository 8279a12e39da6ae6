// Strict parsing of numbers.
#pragma once

#include <charconv>
#include <optional>
#include <string_view>
#include <system_error>

namespace lvmd {

// Returns nullopt unless the whole text is a number that fits the type, without spaces or '+'.
// `format` is passed to std::from_chars(), for example as the base.
template <typename Number, typename... Format>
[[nodiscard]] std::optional<Number> parse_number(std::string_view text, Format... format) {
  Number number{};
  const char* const begin = text.data();
  const char* const end = begin + text.size();
  const auto [parsed, error] = std::from_chars(begin, end, number, format...);
  if (error != std::errc{} || parsed != end) return std::nullopt;
  return number;
}

}  // namespace lvmd
