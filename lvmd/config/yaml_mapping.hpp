// Reads a YAML mapping of lvmd.yaml key by key. Detects wrong types and unknown or duplicate keys.
#pragma once

#include <yaml-cpp/yaml.h>

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "lvmd/config/findings.hpp"

namespace lvmd::config {

// Returns the one of `keys` with the smallest edit distance to `misspelt`. Returns nullopt if that
// distance exceeds both 2 and a third of the length of `misspelt`.
[[nodiscard]] std::optional<std::string> nearest_key(std::string_view misspelt,
                                                     const std::vector<std::string>& keys);

struct Entry {
  std::string key;
  int line;
  YAML::Node value;
};

// Compares keys case-insensitively, because TopoLVM accepts "Spare-GB" for "spare-gb".
[[nodiscard]] bool is_same_key(std::string_view a, std::string_view b);

// The location of `key` within the mapping whose location is `mapping`.
[[nodiscard]] Location location_in(const Location& mapping, std::string_view key, int line);

// Returns the entries of the mapping `node` in the order of the file, followed by those that it
// merges with "<<" and does not override. Reports an error for a duplicate key.
[[nodiscard]] std::vector<Entry> read_entries(const YAML::Node& node, const Location& location,
                                              Findings& findings);

struct ListItem {
  std::string text;
  Location location;
};

// Each getter returns no value if the key is missing or null. If the value has the wrong type, it
// reports an error and returns no value. A key that no getter has read counts as unknown.
class YamlMapping {
 public:
  // `node` must be a mapping. `findings` must outlive this object.
  YamlMapping(const YAML::Node& node, Location location, Findings& findings);

  // True if the key is present and not null.
  [[nodiscard]] bool has(std::string_view key) { return find(key) != nullptr; }
  [[nodiscard]] std::optional<std::string> text(std::string_view key);
  // Like text(), but also reports a missing or empty value.
  [[nodiscard]] std::optional<std::string> required_text(std::string_view key);
  [[nodiscard]] std::optional<bool> boolean(std::string_view key);
  [[nodiscard]] std::optional<double> number(std::string_view key);
  // Like number(), but accepts only integers from 0 to `max`, which must be below 2^53.
  [[nodiscard]] std::optional<std::uint64_t> whole_number(std::string_view key, std::uint64_t max);
  // The strings of a list, without invalid items. Empty if the key is missing.
  [[nodiscard]] std::vector<ListItem> items(std::string_view key);
  [[nodiscard]] std::optional<YamlMapping> mapping(std::string_view key);
  // A list of mappings. Empty if the key is missing, and nullopt if the list or an item is invalid.
  [[nodiscard]] std::optional<std::vector<YamlMapping>> mappings(std::string_view key);

  // These report at the line of the item or key, or at the mapping's line if the key is missing.
  void error(std::string_view key, std::string_view reason) const;
  void error(const ListItem& item, std::string_view reason) const;
  void warning(std::string_view key, std::string_view reason) const;
  void warning(const ListItem& item, std::string_view reason) const;
  // See Findings::advice().
  void advice(std::string_view key, std::string_view reason) const;

  // Reports a warning for each key that no getter has read. Call it last.
  void report_unknown_keys() const;

 private:
  // Null if `key` is absent or its value is null.
  [[nodiscard]] const YAML::Node* find(std::string_view key);
  [[nodiscard]] std::optional<std::vector<YAML::Node>> list(std::string_view key);
  [[nodiscard]] Location location_of(std::string_view key) const;
  [[nodiscard]] Location location_of_item(std::string_view key, std::size_t index,
                                          const YAML::Node& item) const;
  [[nodiscard]] std::optional<std::string> text_of(const YAML::Node& node,
                                                   const Location& location) const;

  Location location_;
  Findings* findings_;
  std::vector<Entry> entries_;
  std::set<std::string, std::less<>> known_keys_;
};

}  // namespace lvmd::config
