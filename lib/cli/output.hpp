// Formats what lvmctl prints: tables, JSON, YAML, sizes and bars.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/result.hpp"

namespace lvmd::cli {

using Json = nlohmann::ordered_json;

// The value of --output.
enum class Format : std::uint8_t { kTable, kWide, kJson, kYaml, kName };

[[nodiscard]] inline bool is_structured(Format format) {
  return format == Format::kJson || format == Format::kYaml;
}

// Returns `document` as YAML for kYaml, and otherwise as JSON. The text ends with a newline.
[[nodiscard]] std::string serialize(const Json& document, Format format);

// Writes to standard output, and flushes it. main() reports a failure.
void print(std::string_view text);

using Row = std::vector<std::string>;

// Aligns the rows in columns, and shows an empty cell as "-". Replaces control characters, because
// other users choose some of the texts. The first row is the heading, unless `heading` is false.
[[nodiscard]] std::string table(std::vector<Row> rows, bool heading = true);

// Replaces the control characters of `text`, except newlines, with '?'.
[[nodiscard]] std::string printable(std::string text);

// "512Mi" or "9.9Gi": a binary suffix and at most one decimal, rounded down.
[[nodiscard]] std::string format_size(std::uint64_t bytes);

// Parses a size such as "10Gi", "10GiB" or "1.5T". Returns InvalidArgument, which names `argument`,
// for anything else and for less than 1Mi, where the unit was probably forgotten.
[[nodiscard]] Result<std::uint64_t> parse_size(std::string_view argument, std::string_view text);

// "[#####---------------]  25%". `fraction` is limited to 0 to 1.
[[nodiscard]] std::string bar(double fraction);

// Returns 0 if `total` is 0.
[[nodiscard]] double fraction_of(std::uint64_t part, std::uint64_t total);

enum class Color : std::uint8_t { kRed = 31, kGreen = 32, kYellow = 33 };

// Colors the text if standard output is a terminal, TERM is not "dumb", and NO_COLOR is empty.
[[nodiscard]] std::string colored(Color color, std::string_view text);

// Returns the value of an environment variable, or "" if it is not set.
[[nodiscard]] std::string environment(const char* name);

}  // namespace lvmd::cli
