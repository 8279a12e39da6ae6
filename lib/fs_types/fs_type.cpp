#include "lib/fs_types/fs_type.hpp"

#include <algorithm>
#include <array>

namespace lvmd::fs_types {

// NOLINTNEXTLINE(readability-redundant-declaration): redundant only in a unity build.
extern const FsType kExt4, kXfs, kBtrfs;

std::span<const FsType* const> all() {
  static constexpr std::array kAll{&kExt4, &kXfs, &kBtrfs};
  return kAll;
}

const FsType* find(std::string_view name) {
  const auto found = std::ranges::find(all(), name, &FsType::name);
  return found == all().end() ? nullptr : *found;
}

std::string driver_of(std::string_view type) {
  for (const FsType* known : all())
    if (std::ranges::contains(known->aliases, type)) return std::string{known->name};
  return std::string{type};
}

std::string names() {
  std::string text;
  for (const FsType* type : all()) text.append(text.empty() ? "" : ", ").append(type->name);
  return text;
}

}  // namespace lvmd::fs_types
