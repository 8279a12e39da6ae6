// The error type of all programs. The function that detects a failure sets the code, the message
// and the reason. Its callers return the Error unchanged, up to the gRPC handler.
#pragma once

#include <fmt/format.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "lib/base/reason.hpp"

namespace lvmd {

// The values equal gRPC's status codes. An Error never has the code kOk.
enum class Code : std::uint8_t {
  kOk = 0,
  kCancelled = 1,
  kUnknown = 2,
  kInvalidArgument = 3,
  kDeadlineExceeded = 4,
  kNotFound = 5,
  kAlreadyExists = 6,
  kPermissionDenied = 7,
  kResourceExhausted = 8,
  kFailedPrecondition = 9,
  kAborted = 10,
  kOutOfRange = 11,
  kUnimplemented = 12,
  kInternal = 13,
  kUnavailable = 14,
};

// The name of the code in gRPC ("NOT_FOUND").
[[nodiscard]] std::string_view to_string(Code code);

struct Error {
  Code code = Code::kInternal;
  // One human-readable sentence that names the field or the object, and the value.
  std::string message;
  // Set if the rollback of an incomplete change also failed. Says what was left behind and how
  // to remove it.
  std::optional<std::string> rollback{};
  // A machine-readable reason from reason.hpp. If empty, the code's name is used [P-CODE-20].
  std::string reason{};
  // Machine-readable details. The keys are from reason.hpp, and each occurs at most once.
  std::vector<std::pair<std::string, std::string>> metadata{};

  // because() sets the reason, and with() adds an entry to the metadata.
  [[nodiscard]] Error because(std::string_view new_reason) && {
    reason = new_reason;
    return std::move(*this);
  }
  template <typename Value>
  [[nodiscard]] Error with(std::string_view key, const Value& value) && {
    metadata.emplace_back(key, fmt::format("{}", value));
    return std::move(*this);
  }

  // Adds the name and the value of the invalid request field to the metadata.
  template <typename Value>
  [[nodiscard]] Error about(std::string_view field, const Value& value) && {
    return std::move(*this).with(key::kField, field).with(key::kValue, value);
  }

  friend bool operator==(const Error&, const Error&) = default;
};

// The reason, or the name of the code if the error has no reason. Never empty.
[[nodiscard]] std::string_view reason_of(const Error& error);

// Returns the message, followed by `rollback` if that is set.
[[nodiscard]] std::string describe(const Error& error);

template <typename... Args>
[[nodiscard]] Error make_error(Code code, fmt::format_string<Args...> format, Args&&... args) {
  return Error{.code = code, .message = fmt::format(format, std::forward<Args>(args)...)};
}

// An Error with the message "<what>: <text of errno>". The code is kNotFound for ENOENT,
// kPermissionDenied for EACCES and EPERM, otherwise kInternal.
[[nodiscard]] Error errno_error(int errno_value, std::string_view what);

}  // namespace lvmd
