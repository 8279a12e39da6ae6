#include "lib/api/retention.hpp"

#include <algorithm>
#include <array>
#include <optional>

namespace lvmd::inline api {

std::vector<std::size_t> expired_backups(std::span<const std::int64_t> times, const Retention& keep,
                                         std::int64_t now) {
  constexpr std::int64_t kHour = 3600;
  constexpr std::int64_t kDay = 24 * kHour;
  // Weeks begin on Monday, but the times count from 1 January 1970, which was a Thursday.
  constexpr std::int64_t kSinceMonday = 3 * kDay;
  struct Rule {
    std::int64_t period = 0;
    std::int64_t left = 0;
    std::optional<std::int64_t> newer{};
  };
  std::array rules{Rule{.period = kHour, .left = keep.hourly},
                   Rule{.period = kDay, .left = keep.daily},
                   Rule{.period = 7 * kDay, .left = keep.weekly}};
  std::int64_t last = std::max<std::int64_t>(keep.last, 1);
  std::vector<std::size_t> expired;
  for (std::size_t index = times.size(); index-- > 0;) {
    if (times[index] > now + kClockSkewSeconds) continue;
    bool is_kept = last > 0;
    --last;
    for (Rule& rule : rules) {
      const std::int64_t period = (times[index] + kSinceMonday) / rule.period;
      // A rule keeps only the newest backup of each period, which this loop visits first.
      if (rule.newer == period) continue;
      rule.newer = period;
      if (rule.left > 0) is_kept = true;
      --rule.left;
    }
    if (!is_kept) expired.push_back(index);
  }
  std::ranges::reverse(expired);
  return expired;
}

}  // namespace lvmd::inline api
