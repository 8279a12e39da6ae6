// Interprets YAML nodes by the rules of YAML 1.1, as TopoLVM's YAML library does.
#pragma once

#include <yaml-cpp/yaml.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <variant>

namespace lvmd::config {

struct Null {
  friend bool operator==(Null, Null) = default;
};

// Integers from 0 to 2^64 − 1 are std::uint64_t. All other numbers are double.
using Scalar = std::variant<Null, bool, std::uint64_t, double, std::string>;

// Interprets an unquoted scalar. Recognises null and ~; true, yes, on, y and their opposites;
// numbers in base 2, 8 (010 is 8), 10 and 16; .inf and .nan. Anything else is a string.
[[nodiscard]] Scalar resolve_plain(std::string_view text);

// True if `text` is the canonical spelling of `value`. False for yes (true), 0x10 (16) and 1.50
// (1.5), where it is unclear which string the author meant.
[[nodiscard]] bool is_canonical_spelling(const Scalar& value, std::string_view text);

// The line of the node, starting at 1. For an alias, it is the line of the anchor.
[[nodiscard]] int line_of(const YAML::Node& node);

// The value of `node`, which must be a scalar or null. A quoted scalar is always a string.
[[nodiscard]] Scalar resolve(const YAML::Node& node);

// True for null, ~ and an empty value.
[[nodiscard]] bool is_null(const YAML::Node& node);

// Builds an error message such as "expected text, found a list".
[[nodiscard]] std::string expected(std::string_view what, const YAML::Node& found);

}  // namespace lvmd::config
