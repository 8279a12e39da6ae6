// Keeps the first error while many fields are parsed, so that the caller checks only once.
#pragma once

#include <optional>
#include <utility>

#include "lib/base/result.hpp"

namespace lvmd {

class FieldReader {
 public:
  // Returns the value. If `value` is an error, remembers it and returns a default T.
  template <typename T>
  T unwrap(Result<T> value) {
    if (value) return *std::move(value);
    if (!error_) error_ = std::move(value.error());
    return T{};
  }
  // Returns the first error that unwrap() received, if any.
  [[nodiscard]] Status finish() const {
    if (error_) return std::unexpected(*error_);
    return {};
  }
  template <typename T>
  [[nodiscard]] Result<T> finish(T value) const {
    if (error_) return std::unexpected(*error_);
    return value;
  }

 private:
  std::optional<Error> error_;
};

}  // namespace lvmd
