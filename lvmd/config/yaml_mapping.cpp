#include "lvmd/config/yaml_mapping.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <ranges>
#include <utility>
#include <variant>

#include "lvmd/config/node.hpp"

namespace lvmd::config {
namespace {

// The Levenshtein distance, computed one table row at a time.
std::size_t distance(std::string_view a, std::string_view b) {
  std::vector<std::size_t> row(b.size() + 1);
  std::ranges::copy(std::views::iota(std::size_t{0}, row.size()), row.begin());
  for (std::size_t i = 0; i < a.size(); ++i) {
    std::size_t diagonal = row[0];
    row[0] = i + 1;
    for (std::size_t j = 0; j < b.size(); ++j) {
      const std::size_t replaced = diagonal + (a[i] == b[j] ? 0 : 1);
      diagonal = row[j + 1];
      row[j + 1] = std::min({replaced, row[j] + 1, diagonal + 1});
    }
  }
  return row.back();
}

}  // namespace

std::optional<std::string> nearest_key(std::string_view misspelt,
                                       const std::vector<std::string>& keys) {
  const std::size_t limit = std::max<std::size_t>(2, misspelt.size() / 3);
  const auto to_misspelt = [misspelt](const std::string& key) { return distance(misspelt, key); };
  const auto nearest = std::ranges::min_element(keys, {}, to_misspelt);
  if (nearest == keys.end() || to_misspelt(*nearest) > limit) return std::nullopt;
  return *nearest;
}

namespace {

// Limits the recursion if an anchor merges itself.
constexpr int kMaxMergeDepth = 8;

class EntryReader {
 public:
  EntryReader(const Location& location, Findings& findings)
      : location_(location), findings_(findings) {}

  void add(const YAML::Node& node, int merge_depth) {
    const std::size_t first_of_node = entries_.size();
    std::vector<Entry> merges;
    for (const auto& pair : node) {
      const int line = line_of(pair.first);
      if (!pair.first.IsScalar()) {
        findings_.error({.line = line, .key = location_.key}, expected("a key", pair.first));
        continue;
      }
      const std::string& key = pair.first.Scalar();
      if (key == "<<" && pair.first.Tag() != "!")
        merges.push_back({.key = key, .line = line, .value = pair.second});
      else
        add({.key = key, .line = line, .value = pair.second}, first_of_node);
    }
    for (const Entry& merge : merges) add_merged(merge, merge_depth + 1);
  }

  std::vector<Entry> take() && { return std::move(entries_); }

 private:
  void add(Entry entry, std::size_t first_of_node) {
    const auto earlier = std::ranges::find_if(
        entries_, [&entry](const Entry& other) { return is_same_key(other.key, entry.key); });
    if (earlier == entries_.end())
      entries_.push_back(std::move(entry));
    else if (earlier >= entries_.begin() + static_cast<std::ptrdiff_t>(first_of_node))
      findings_.error(location_in(location_, entry.key, entry.line),
                      fmt::format("is given twice; the first is on line {}", earlier->line));
  }

  // "<<: *anchor" or "<<: [*one, *two]".
  void add_merged(const Entry& merge, int depth) {
    const Location location = location_in(location_, merge.key, merge.line);
    const bool is_list =
        merge.value.IsSequence() &&
        std::ranges::all_of(merge.value, [](const YAML::Node& n) { return n.IsMap(); });
    if (depth > kMaxMergeDepth)
      findings_.error(location, "merges mappings that are nested too deeply");
    else if (merge.value.IsMap())
      add(merge.value, depth);
    else if (is_list)
      for (const YAML::Node& part : merge.value) add(part, depth);
    else
      findings_.error(location, expected("a mapping or a list of mappings", merge.value));
  }

  const Location& location_;
  Findings& findings_;
  std::vector<Entry> entries_;
};

}  // namespace

bool is_same_key(std::string_view a, std::string_view b) {
  const auto lower = [](char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c + 32) : c; };
  return std::ranges::equal(a, b, {}, lower, lower);
}

Location location_in(const Location& mapping, std::string_view key, int line) {
  return {.line = line,
          .key = mapping.key.empty() ? std::string{key} : fmt::format("{}.{}", mapping.key, key)};
}

std::vector<Entry> read_entries(const YAML::Node& node, const Location& location,
                                Findings& findings) {
  EntryReader reader{location, findings};
  reader.add(node, 0);
  return std::move(reader).take();
}

YamlMapping::YamlMapping(const YAML::Node& node, Location location, Findings& findings)
    : location_(std::move(location)),
      findings_(&findings),
      entries_(read_entries(node, location_, findings)) {}

std::optional<std::string> YamlMapping::text(std::string_view key) {
  const YAML::Node* const node = find(key);
  return node == nullptr ? std::nullopt : text_of(*node, location_of(key));
}

std::optional<std::string> YamlMapping::required_text(std::string_view key) {
  if (!has(key)) {
    error(key, "is required");
    return std::nullopt;
  }
  auto value = text(key);
  if (!value || !value->empty()) return value;
  error(key, "must not be empty");
  return std::nullopt;
}

std::optional<bool> YamlMapping::boolean(std::string_view key) {
  const YAML::Node* const node = find(key);
  if (node == nullptr) return std::nullopt;
  if (node->IsScalar()) {
    const Scalar value = resolve(*node);
    if (const bool* const boolean = std::get_if<bool>(&value)) return *boolean;
  }
  error(key, expected("true or false", *node));
  return std::nullopt;
}

std::optional<double> YamlMapping::number(std::string_view key) {
  const YAML::Node* const node = find(key);
  if (node == nullptr) return std::nullopt;
  if (node->IsScalar()) {
    const Scalar value = resolve(*node);
    if (const double* const number = std::get_if<double>(&value)) return *number;
    if (const auto* const whole = std::get_if<std::uint64_t>(&value))
      return static_cast<double>(*whole);
  }
  error(key, expected("a number", *node));
  return std::nullopt;
}

std::optional<std::uint64_t> YamlMapping::whole_number(std::string_view key, std::uint64_t max) {
  // A double represents every whole number below 2^53 exactly.
  const std::optional<double> value = number(key);
  if (!value) return std::nullopt;
  const YAML::Node& node = *find(key);
  if (*value < 0)
    error(key, fmt::format("must not be negative: {}", node.Scalar()));
  else if (std::floor(*value) != *value)
    error(key, expected("a whole number", node));
  else if (*value > static_cast<double>(max))
    error(key, fmt::format("{} is too large: the maximum is {}", node.Scalar(), max));
  else
    return static_cast<std::uint64_t>(*value);
  return std::nullopt;
}

std::vector<ListItem> YamlMapping::items(std::string_view key) {
  std::vector<ListItem> result;
  const auto items = list(key);
  if (!items) return result;
  for (std::size_t i = 0; i < items->size(); ++i) {
    Location location = location_of_item(key, i, (*items)[i]);
    if (auto text = text_of((*items)[i], location))
      result.push_back({.text = std::move(*text), .location = std::move(location)});
  }
  return result;
}

std::optional<YamlMapping> YamlMapping::mapping(std::string_view key) {
  const YAML::Node* const node = find(key);
  if (node == nullptr) return std::nullopt;
  if (node->IsMap()) return YamlMapping{*node, location_of(key), *findings_};
  error(key, expected("a mapping", *node));
  return std::nullopt;
}

std::optional<std::vector<YamlMapping>> YamlMapping::mappings(std::string_view key) {
  const auto items = list(key);
  if (!items) return std::nullopt;
  std::vector<YamlMapping> mappings;
  for (std::size_t i = 0; i < items->size(); ++i) {
    const YAML::Node& item = (*items)[i];
    Location location = location_of_item(key, i, item);
    if (item.IsMap())
      mappings.emplace_back(item, std::move(location), *findings_);
    else
      findings_->error(location, expected("a mapping", item));
  }
  if (mappings.size() != items->size()) return std::nullopt;
  return mappings;
}

void YamlMapping::error(std::string_view key, std::string_view reason) const {
  findings_->error(location_of(key), reason);
}

void YamlMapping::error(const ListItem& item, std::string_view reason) const {
  findings_->error(item.location, reason);
}

void YamlMapping::advice(std::string_view key, std::string_view reason) const {
  findings_->advice(location_of(key), reason);
}

void YamlMapping::warning(std::string_view key, std::string_view reason) const {
  findings_->warning(location_of(key), reason);
}

void YamlMapping::warning(const ListItem& item, std::string_view reason) const {
  findings_->warning(item.location, reason);
}

void YamlMapping::report_unknown_keys() const {
  for (const Entry& entry : entries_) {
    const auto is_entry = [&entry](const std::string& key) { return is_same_key(key, entry.key); };
    const auto known = std::ranges::find_if(known_keys_, is_entry);
    if (known == known_keys_.end()) {
      const auto nearest = nearest_key(entry.key, {known_keys_.begin(), known_keys_.end()});
      warning(entry.key, nearest ? fmt::format("unknown key; did you mean \"{}\"?", *nearest)
                                 : "unknown key; it has no effect");
    } else if (*known != entry.key) {
      warning(entry.key, fmt::format("is read as \"{}\": use this spelling", *known));
    }
  }
}

const YAML::Node* YamlMapping::find(std::string_view key) {
  known_keys_.emplace(key);
  const auto found = std::ranges::find_if(
      entries_, [key](const Entry& entry) { return is_same_key(entry.key, key); });
  return found == entries_.end() || is_null(found->value) ? nullptr : &found->value;
}

std::optional<std::vector<YAML::Node>> YamlMapping::list(std::string_view key) {
  const YAML::Node* const node = find(key);
  if (node == nullptr) return std::vector<YAML::Node>{};
  if (node->IsSequence()) return std::vector<YAML::Node>(node->begin(), node->end());
  error(key, expected("a list", *node));
  return std::nullopt;
}

Location YamlMapping::location_of(std::string_view key) const {
  const auto found = std::ranges::find_if(
      entries_, [key](const Entry& entry) { return is_same_key(entry.key, key); });
  return location_in(location_, key, found == entries_.end() ? location_.line : found->line);
}

Location YamlMapping::location_of_item(std::string_view key, std::size_t index,
                                       const YAML::Node& item) const {
  Location location = location_of(key);
  location.key += fmt::format("[{}]", index);
  location.line = line_of(item);
  return location;
}

std::optional<std::string> YamlMapping::text_of(const YAML::Node& node,
                                                const Location& location) const {
  if (!node.IsScalar()) {
    findings_->error(location, expected("text", node));
    return std::nullopt;
  }
  const Scalar value = resolve(node);
  if (is_canonical_spelling(value, node.Scalar())) return node.Scalar();
  const std::string_view kind = std::holds_alternative<bool>(value) ? "a boolean" : "a number";
  findings_->error(location,
                   fmt::format("{} is {} in YAML: put it in quotes", node.Scalar(), kind));
  return std::nullopt;
}

}  // namespace lvmd::config
