// Result<T>: a value, or the Error that explains why there is none.
#pragma once

#include <expected>
#include <string_view>
#include <utility>

#include "lib/base/error.hpp"

namespace lvmd {

template <typename T>
using Result = std::expected<T, Error>;

using Status = Result<void>;

// An error that converts to any Result. The methods add a reason and metadata, as those of Error
// do:
//   return fail(Code::kNotFound, "…", name).because(reason::kVolumeNotFound).with(key::kLv, name);
class Failure : public std::unexpected<Error> {
 public:
  explicit Failure(Error error) : std::unexpected<Error>(std::move(error)) {}

  [[nodiscard]] Failure because(std::string_view new_reason) && {
    return Failure{std::move(error()).because(new_reason)};
  }
  template <typename Value>
  [[nodiscard]] Failure with(std::string_view key, const Value& value) && {
    return Failure{std::move(error()).with(key, value)};
  }
  template <typename Value>
  [[nodiscard]] Failure about(std::string_view field, const Value& value) && {
    return Failure{std::move(error()).about(field, value)};
  }
};

// Shorthand for `return std::unexpected(make_error(...))`.
template <typename... Args>
[[nodiscard]] Failure fail(Code code, fmt::format_string<Args...> format, Args&&... args) {
  return Failure{make_error(code, format, std::forward<Args>(args)...)};
}

[[nodiscard]] inline Failure fail_errno(int errno_value, std::string_view what) {
  return Failure{errno_error(errno_value, what)};
}

}  // namespace lvmd

// NOLINTBEGIN(cppcoreguidelines-macro-usage,bugprone-macro-parentheses): only a macro can return.

// Evaluates a std::expected. If it holds an error, returns that error from the calling function.
#define RETURN_IF_ERROR(...) LVMD_RETURN_IF_ERROR(LVMD_CONCAT(result_, __COUNTER__), __VA_ARGS__)

// The same, and otherwise moves the value to `target`, which may be a declaration:
//   ASSIGN_OR_RETURN(const auto text, read_file(path));
// Expands to several statements, so the body of an `if` needs braces.
#define ASSIGN_OR_RETURN(target, ...) \
  LVMD_ASSIGN_OR_RETURN(LVMD_CONCAT(result_, __COUNTER__), target, __VA_ARGS__)

#define LVMD_RETURN_IF_ERROR(result, ...)                                                    \
  do {                                                                                       \
    if (const auto& result = (__VA_ARGS__); !result) return std::unexpected(result.error()); \
  } while (false)
#define LVMD_ASSIGN_OR_RETURN(result, target, ...)                \
  auto result = (__VA_ARGS__);                                    \
  if (!result) return std::unexpected(std::move(result).error()); \
  target = *std::move(result)
#define LVMD_CONCAT(a, b) LVMD_CONCAT_EXPANDED(a, b)
#define LVMD_CONCAT_EXPANDED(a, b) a##b

// NOLINTEND(cppcoreguidelines-macro-usage,bugprone-macro-parentheses)
