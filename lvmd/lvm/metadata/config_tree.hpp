// Parses LVM's metadata text into a tree of sections with typed accessors.
//
// The parser accepts the subset of the lvm.conf(5) syntax in which LVM writes metadata: keys have
// no quotes and no '/', and lists have brackets and commas. It copies no strings, so it is several
// times faster than libdevmapper's parser.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "lib/base/result.hpp"

namespace lvmd::metadata {

// A section, a value, or an element of a list.
struct ConfigNode {
  enum class Kind : std::uint8_t { kSection, kList, kText, kNumber, kFraction };

  // Empty for a list element and for the root.
  std::string_view key{};
  // The value of a kText node, with escape sequences not yet decoded.
  std::string_view text{};
  std::int64_t number = 0;
  // The indexes of the first child, the next sibling and the parent. 0 means no child or sibling.
  std::uint32_t child = 0;
  std::uint32_t next = 0;
  std::uint32_t parent = 0;
  Kind kind = Kind::kSection;
};

// A view of one "{ ... }" section, valid as long as its tree. Accessors return Unimplemented, with
// the path of the key, for a value that they cannot read. If a key repeats, the first one applies.
class ConfigSection {
 public:
  ConfigSection(const ConfigNode* nodes, std::uint32_t index) : nodes_(nodes), index_(index) {}

  // Returns the path from the root, for example "vg0/logical_volumes/lv1".
  [[nodiscard]] std::string path() const;

  [[nodiscard]] bool has(std::string_view key) const { return find(key) != nullptr; }
  // Returns an integer from 0 to `max`. number_or() returns `fallback` if the key is missing.
  [[nodiscard]] Result<std::uint64_t> number(std::string_view key,
                                             std::uint64_t max = INT64_MAX) const;
  [[nodiscard]] Result<std::uint64_t> number_or(std::string_view key, std::uint64_t fallback) const;
  [[nodiscard]] Result<std::string> text(std::string_view key) const;
  [[nodiscard]] Result<std::string> text_or_empty(std::string_view key) const;
  // Returns a list of strings, or an empty list if the key is missing. Accepts a single string too.
  [[nodiscard]] Result<std::vector<std::string>> texts(std::string_view key) const;
  // Returns the areas of a segment as (name, first extent) pairs. Empty if the key is missing.
  [[nodiscard]] Result<std::vector<std::pair<std::string, std::uint64_t>>> areas(
      std::string_view key) const;
  // Returns the subsections with their names, in the order in which they appear.
  [[nodiscard]] std::vector<std::pair<std::string_view, ConfigSection>> sections() const;

 private:
  [[nodiscard]] const ConfigNode* find(std::string_view key) const;
  // Counts the node `first` and its following siblings.
  [[nodiscard]] std::size_t count(std::uint32_t first) const;
  // Treats a single value as a list with one element.
  [[nodiscard]] std::vector<const ConfigNode*> elements(std::string_view key) const;

  // All nodes of the tree.
  const ConfigNode* nodes_;
  std::uint32_t index_;
};

class ConfigTree {
 public:
  // Returns Unimplemented for invalid syntax or too deep nesting. `text` must outlive the tree.
  [[nodiscard]] static Result<ConfigTree> parse(const std::string& text);
  static Result<ConfigTree> parse(std::string&& text) = delete;

  [[nodiscard]] ConfigSection root() const { return {nodes_.data(), 0}; }

 private:
  explicit ConfigTree(std::vector<ConfigNode> nodes) : nodes_(std::move(nodes)) {}

  std::vector<ConfigNode> nodes_;
};

// Returns the section's "id" without dashes (32 characters), or Unimplemented if it is not a UUID.
[[nodiscard]] Result<std::string> parse_id(const ConfigSection& section);

// Returns the flags in the list `key`, or an empty list if the key is missing. Returns
// Unimplemented for a flag that is not in `known`.
[[nodiscard]] Result<std::vector<std::string>> parse_flags(const ConfigSection& section,
                                                           std::string_view key,
                                                           std::span<const std::string_view> known);

}  // namespace lvmd::metadata
