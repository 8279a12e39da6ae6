// Helpers for names: UUIDs, Kubernetes object names, and the names of enum values.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "lib/base/result.hpp"

namespace lvmd::inline api {

// Returns a random, lowercase UUID (RFC 9562, version 4).
[[nodiscard]] Result<std::string> random_uuid();

// True for a lowercase UUID. The LV of every LogicalVolume object has such a name [R-LEDG-1].
[[nodiscard]] bool is_uuid(std::string_view text);

inline constexpr std::size_t kMaxObjectNameLength = 253;

// True for a DNS subdomain name (RFC 1123): the API server accepts only such names for Nodes,
// PersistentVolumes and CSIDrivers. Such a name is never "." or "..", and contains no '/'.
[[nodiscard]] bool is_object_name(std::string_view text);

// True if the text is not empty, and the API server accepts it as the value of a label.
[[nodiscard]] bool is_label_value(std::string_view text);

// True for "NAMESPACE/NAME" if the API server accepts both parts for a PersistentVolumeClaim.
[[nodiscard]] bool is_claim(std::string_view text);

template <typename Enum, std::size_t kSize>
using Names = std::array<std::pair<Enum, std::string_view>, kSize>;

// Returns an empty string for a value that is not in `names`.
template <typename Enum, std::size_t kSize>
[[nodiscard]] std::string_view name_of(const Names<Enum, kSize>& names, Enum value) {
  const auto found = std::ranges::find(names, value, &std::pair<Enum, std::string_view>::first);
  return found == names.end() ? std::string_view{} : found->second;
}

template <typename Enum, std::size_t kSize>
[[nodiscard]] std::optional<Enum> value_of(const Names<Enum, kSize>& names, std::string_view text) {
  const auto found = std::ranges::find(names, text, &std::pair<Enum, std::string_view>::second);
  return found == names.end() ? std::nullopt : std::optional{found->first};
}

}  // namespace lvmd::inline api
