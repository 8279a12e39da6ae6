// Helpers for reading and writing YAML with yaml-cpp.
#pragma once

#include <yaml-cpp/yaml.h>

#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "lib/api/text_fields.hpp"
#include "lib/base/result.hpp"

namespace lvmd::reconciler::directory {

[[nodiscard]] bool is_utf8(std::string_view text);

// Returns true for a quoted scalar, or a plain one that is not a number, boolean or null.
[[nodiscard]] bool is_string(const YAML::Node& node);

// Emits `text` as a YAML string, with quotes only where they are needed.
void emit_string(YAML::Emitter& out, const std::string& text);

// Emits one entry of a mapping, with a string, number or boolean as its value.
void put(YAML::Emitter& out, const char* field, const std::string& text);
template <typename T>
  requires std::is_arithmetic_v<T>
void put(YAML::Emitter& out, const char* field, T value) {
  out << YAML::Key << field << YAML::Value << value;
}

// Parses `text` as a YAML mapping, or fails with InvalidArgument.
[[nodiscard]] Result<YAML::Node> parse_mapping(const std::string& text);

// Returns a short description of the node for error messages.
[[nodiscard]] std::string quote(const YAML::Node& node);

// Returns the line of the first stray token, such as an unmatched ']', or nullopt if there is none.
// Call it before YAML::LoadAll, which loops on such a token until memory is exhausted. Throws
// YAML::ParserException for other syntax errors.
[[nodiscard]] std::optional<int> line_of_stray_text(const std::string& text);

// Reads the fields of a YAML mapping. Continues after an invalid field, and keeps the first error,
// an InvalidArgument that names the field and its value.
class MappingReader {
 public:
  // `name` is the mapping's path for messages, such as "spec.backup", or empty for the document.
  explicit MappingReader(const YAML::Node& node, std::string name = {})
      : node_(node), name_(std::move(name)) {}

  // Returns "" if the field is missing or null.
  std::string text(const std::string& field);

  // Reads each of `fields` with text() into its member of `out`.
  template <typename T, std::size_t kSize>
  void read_strings(const StringFields<T, kSize>& fields, T& out) {
    for (const auto& [field, member] : fields) out.*member = text(field);
  }

  // Like text(), but a value that is not empty must be an absolute path.
  std::string path(const std::string& field);

  // Returns false if the field is missing or null.
  bool flag(const std::string& field);

  // Reads a required field. `kind` describes the type for the error message, such as "a number".
  template <typename T>
  T value(const std::string& field, std::string_view kind) {
    const YAML::Node node = node_[field];
    T value{};
    if (!node || !node.IsScalar() || !YAML::convert<T>::decode(node, value))
      add_error("{} must be {}, not {}", name_of(field), kind, quote(node));
    return value;
  }

  void require(const std::string& field, const std::string& value) {
    if (value.empty()) add_error("{} is missing", name_of(field));
  }

  template <typename... Arguments>
  void add_error(fmt::format_string<Arguments...> format, Arguments&&... arguments) {
    if (status_)
      status_ = fail(Code::kInvalidArgument, format, std::forward<Arguments>(arguments)...);
  }

  [[nodiscard]] const Status& status() const { return status_; }

  // Returns `value`, or the first error.
  template <typename T>
  [[nodiscard]] Result<T> result(T value) const {
    RETURN_IF_ERROR(status_);
    return value;
  }

 private:
  [[nodiscard]] std::string name_of(const std::string& field) const {
    return name_.empty() ? field : fmt::format("{}.{}", name_, field);
  }

  const YAML::Node node_;
  const std::string name_;
  Status status_;
};

}  // namespace lvmd::reconciler::directory
