#include <cstdint>
#include <ranges>
#include <vector>

#include "lib/api/retention.hpp"
#include "tests/support/catch_runner/catch.hpp"

namespace {

constexpr std::int64_t kOneHour = 3600;
// 2026-01-05T00:00:00Z.
constexpr std::int64_t kMonday = 1767571200;

// Takes and returns hours since kMonday. The clock shows the hour 1000.
std::vector<int> kept(const std::vector<int>& hours, const lvmd::Retention& keep) {
  std::vector<std::int64_t> times;
  times.reserve(hours.size());
  for (const int hour : hours) times.push_back(kMonday + (hour * kOneHour));
  std::vector<int> rest = hours;
  const auto expired = expired_backups(times, keep, kMonday + (1000 * kOneHour));
  for (const std::size_t index : std::views::reverse(expired))
    rest.erase(rest.begin() + static_cast<std::ptrdiff_t>(index));
  return rest;
}

}  // namespace

TEST_CASE("retention keeps the newest backup of each period that has one [C-SCHED-2]", "[api]") {
  using Hours = std::vector<int>;
  const Hours hours{-1, 0, 23, 24, 167, 168, 400, 401, 401};
  CHECK(kept(hours, {.last = 2}) == Hours{401, 401});
  CHECK(kept(hours, {.hourly = 3}) == Hours{168, 400, 401});
  CHECK(kept(hours, {.daily = 5}) == Hours{23, 24, 167, 168, 401});
  CHECK(kept(hours, {.weekly = 9}) == Hours{-1, 167, 168, 401});
  CHECK(kept(hours, {.hourly = 2, .weekly = 2}) == Hours{168, 400, 401});
}

TEST_CASE("retention keeps the last backup, whatever the clock did [C-SCHED-2]", "[api]") {
  using Hours = std::vector<int>;
  CHECK(kept({}, {.last = 1}).empty());
  CHECK(kept({1, 2}, {}) == Hours{2});
  CHECK(kept({1, 2, 5000, 5001}, {.last = 1}) == Hours{2, 5000, 5001});
}
