// Lenient access to JSON objects from the API server. A member that is missing or has the wrong
// type reads as empty, 0 or false.
#pragma once

#include <cstddef>
#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>

#include "lib/api/logical_volume.hpp"
#include "lib/api/text_fields.hpp"
#include "lib/base/result.hpp"

namespace lvmd::kube {

// Returns Unavailable if the text is not JSON.
[[nodiscard]] Result<nlohmann::json> parse_response(std::string_view text);

// Returns JSON null if the member is missing.
[[nodiscard]] const nlohmann::json& member(const nlohmann::json& object, const char* name);

[[nodiscard]] std::string string_member(const nlohmann::json& object, const char* name);
[[nodiscard]] std::int64_t integer_member(const nlohmann::json& object, const char* name);
[[nodiscard]] bool bool_member(const nlohmann::json& object, const char* name);
[[nodiscard]] StringMap map_member(const nlohmann::json& object, const char* name);

// Copies the string members that `fields` lists into `out`.
template <typename T, std::size_t kSize>
void read_string_fields(const nlohmann::json& object, const StringFields<T, kSize>& fields,
                        T& out) {
  for (const auto& [name, member] : fields) out.*member = string_member(object, name);
}

// Returns the CSI handle that a VolumeSnapshotContent names, or "".
[[nodiscard]] std::string snapshot_handle_of(const nlohmann::json& content);

// Returns null for an empty text. In a merge patch, null removes the field.
[[nodiscard]] nlohmann::json text_or_null(const std::string& text);

// Serializes a request body. Replaces each invalid UTF-8 byte with U+FFFD.
[[nodiscard]] std::string to_body(const nlohmann::json& value);

}  // namespace lvmd::kube
