#include "lib/base/timestamp.hpp"

#include <array>
#include <chrono>
#include <cstddef>

#include "lib/base/parse_number.hpp"

namespace lvmd {
namespace {

// Parses a number of exactly `count` digits and removes it from the text.
std::optional<std::int64_t> digits(std::string_view& text, std::size_t count) {
  const auto number = parse_number<std::int64_t>(text.substr(0, count));
  if (text.size() < count || !number || *number < 0 || text.front() == '-') return std::nullopt;
  text.remove_prefix(count);
  return number;
}

bool consume(std::string_view& text, char c) {
  if (!text.starts_with(c)) return false;
  text.remove_prefix(1);
  return true;
}

// Nanoseconds of ".123"; 0 when there is no fraction.
std::int64_t fraction(std::string_view& text) {
  if (!consume(text, '.')) return 0;
  std::int64_t nanoseconds = 0;
  std::int64_t unit = 100'000'000;
  while (!text.empty() && text.front() >= '0' && text.front() <= '9') {
    nanoseconds += (text.front() - '0') * unit;
    unit /= 10;
    text.remove_prefix(1);
  }
  return nanoseconds;
}

// Returns the offset from UTC in seconds.
std::optional<std::int64_t> zone(std::string_view& text) {
  if (consume(text, 'Z')) return 0;
  const std::int64_t sign = text.starts_with('-') ? -1 : 1;
  if (!consume(text, '-') && !consume(text, '+')) return std::nullopt;
  const auto hours = digits(text, 2);
  if (!hours || !consume(text, ':')) return std::nullopt;
  const auto minutes = digits(text, 2);
  if (!minutes) return std::nullopt;
  return sign * (*hours * 3600 + *minutes * 60);
}

}  // namespace

std::optional<UnixTime> parse_time(std::string_view text) {
  // "2024-01-31T12:34:56": the year, then five two-digit numbers that follow these separators.
  constexpr std::string_view kSeparators = "--T::";
  std::array<std::int64_t, 6> numbers{};
  for (std::size_t i = 0; i < numbers.size(); ++i) {
    if (i > 0 && !consume(text, kSeparators[i - 1])) return std::nullopt;
    const auto number = digits(text, i == 0 ? 4 : 2);
    if (!number) return std::nullopt;
    numbers[i] = *number;
  }
  const auto [year, month, day, hour, minute, second] = numbers;
  const std::int64_t nanoseconds = fraction(text);
  const auto offset = zone(text);
  if (!offset || !text.empty()) return std::nullopt;
  const std::chrono::year_month_day date{std::chrono::year{static_cast<int>(year)},
                                         std::chrono::month{static_cast<unsigned>(month)},
                                         std::chrono::day{static_cast<unsigned>(day)}};
  if (!date.ok()) return std::nullopt;
  const std::int64_t days = std::chrono::sys_days{date}.time_since_epoch().count();
  return UnixTime{.seconds = days * 86400 + hour * 3600 + minute * 60 + second - *offset,
                  .nanoseconds = nanoseconds};
}

}  // namespace lvmd
