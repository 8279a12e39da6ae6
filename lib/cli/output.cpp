#include "lib/cli/output.hpp"

#include <fmt/format.h>
#include <unistd.h>
#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <cstdio>
#include <cstdlib>

#include "lib/api/quantity.hpp"

namespace lvmd::cli {
namespace {

std::string to_json(const Json& value, int indent) {
  return value.dump(indent, ' ', /*ensure_ascii=*/false, Json::error_handler_t::replace);
}

// False for a key that YAML 1.1 would read as a number or a boolean, such as the label "n".
bool is_plain_word(const std::string& key) {
  const YAML::Node node{key};
  bool truth = false;
  return !key.empty() && std::isalpha(static_cast<unsigned char>(key.front())) != 0 &&
         !YAML::convert<bool>::decode(node, truth);
}

void emit(YAML::Emitter& yaml, const Json& value) {
  if (value.is_structured() && value.empty()) yaml << YAML::Flow;
  if (value.is_object()) {
    yaml << YAML::BeginMap;
    for (const auto& member : value.items()) {
      yaml << YAML::Key;
      if (!is_plain_word(member.key())) yaml << YAML::DoubleQuoted;
      emit(yaml << member.key() << YAML::Value, member.value());
    }
    yaml << YAML::EndMap;
  } else if (value.is_array()) {
    yaml << YAML::BeginSeq;
    for (const Json& item : value) emit(yaml, item);
    yaml << YAML::EndSeq;
  } else if (value.is_string()) {
    // Without quotes, a volume named "no" or "1" would not be a string.
    yaml << YAML::DoubleQuoted << value.get<std::string>();
  } else if (value.is_null()) {
    yaml << YAML::Null;
  } else {
    yaml << to_json(value, -1);
  }
}

}  // namespace

std::string serialize(const Json& document, Format format) {
  if (format != Format::kYaml) return to_json(document, 2) + "\n";
  YAML::Emitter yaml;
  emit(yaml, document);
  return std::string{yaml.c_str()} + "\n";
}

void print(std::string_view text) {
  static_cast<void>(std::fwrite(text.data(), 1, text.size(), stdout));
  static_cast<void>(std::fflush(stdout));
}

std::string printable(std::string text) {
  std::ranges::replace_if(
      text, [](unsigned char c) { return (c < ' ' && c != '\n') || c == 0x7f; }, '?');
  return text;
}

std::string table(std::vector<Row> rows, bool heading) {
  std::vector<std::size_t> widths;
  for (Row& row : rows) {
    widths.resize(std::max(widths.size(), row.size()));
    for (std::size_t i = 0; i < row.size(); ++i) {
      if (row[i].empty() && (!heading || &row != rows.data())) row[i] = "-";
      std::ranges::replace(row[i], '\n', '?');
      widths[i] = std::max(widths[i], row[i].size());
    }
  }
  std::string text;
  for (const Row& row : rows)
    for (std::size_t i = 0; i < row.size(); ++i) {
      text += row[i];
      if (i + 1 < row.size())
        text.append(widths[i] - row[i].size() + 2, ' ');
      else
        text += '\n';
    }
  return printable(std::move(text));
}

std::string format_size(std::uint64_t bytes) {
  constexpr std::array kSuffixes{"", "Ki", "Mi", "Gi", "Ti", "Pi", "Ei"};
  std::size_t unit = 0;
  while (unit + 1 < kSuffixes.size() && (bytes >> (10 * (unit + 1))) != 0) ++unit;
  const std::uint64_t whole = bytes >> (10 * unit);
  const std::uint64_t tenths = ((bytes - (whole << (10 * unit))) * 10) >> (10 * unit);
  return std::to_string(whole) + (tenths == 0 ? "" : "." + std::to_string(tenths)) +
         kSuffixes[unit];
}

Result<std::uint64_t> parse_size(std::string_view argument, std::string_view text) {
  constexpr std::int64_t kMinBytes = 1 << 20;
  const auto size = parse_wanted_size(text.ends_with('B') ? text.substr(0, text.size() - 1) : text);
  // In other tools, "+1Gi" adds to the present size.
  if (!size || size->value < kMinBytes || text.starts_with('+'))
    return fail(Code::kInvalidArgument,
                "{} \"{}\" is not a size of at least 1Mi: write a number and a unit, such as 10Gi",
                argument, text);
  return static_cast<std::uint64_t>(size->value);
}

double fraction_of(std::uint64_t part, std::uint64_t total) {
  return total == 0 ? 0 : static_cast<double>(part) / static_cast<double>(total);
}

std::string bar(double fraction) {
  constexpr std::size_t kWidth = 20;
  fraction = std::clamp(fraction, 0.0, 1.0);
  const auto filled = static_cast<std::size_t>(fraction * kWidth);
  return fmt::format("[{}{}] {:3}%", std::string(filled, '#'), std::string(kWidth - filled, '-'),
                     static_cast<int>(fraction * 100));
}

std::string colored(Color color, std::string_view text) {
  if (::isatty(STDOUT_FILENO) == 0 || !environment("NO_COLOR").empty() ||
      environment("TERM") == "dumb")
    return std::string{text};
  return fmt::format("\033[{}m{}\033[0m", static_cast<int>(color), text);
}

std::string environment(const char* name) {
  const char* const value = std::getenv(name);  // NOLINT(concurrency-mt-unsafe)
  return value == nullptr ? "" : value;
}

}  // namespace lvmd::cli
